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

/**
 * Thrown when an invariant of this program is violated. Only the test runner catches this error.
 */
export class BrokenInvariant extends Error {
  override readonly name = "BrokenInvariant";
}

/**
 * Throws unless the condition holds.
 *
 * @param message States the invariant, such as "acknowledgements never decrease".
 * @throws {BrokenInvariant} if the condition is false.
 */
export function assert(condition: unknown, message: string): asserts condition {
  if (!condition) throw new BrokenInvariant(message);
}
