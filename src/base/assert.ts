/**
 * Run-time assertions. A broken invariant is always our bug, never bad input. Crashing immediately,
 * near the cause, is better than delivering in the wrong order later.
 *
 * ```ts
 * import { assert } from "./assert.ts";
 *
 * const first: number | undefined = [7][0];
 * assert(first !== undefined, "the list has a first element");
 * console.assert(first + 1 === 8);
 * ```
 */

/** An invariant of this program does not hold. Only the test runner catches it. */
export class BrokenInvariant extends Error {
  override readonly name = "BrokenInvariant";
}

/**
 * Throws unless the condition holds.
 *
 * @param message The invariant as a statement: "acknowledgements never go back".
 * @throws {BrokenInvariant} if the condition is false.
 */
export function assert(condition: unknown, message: string): asserts condition {
  if (!condition) throw new BrokenInvariant(message);
}
