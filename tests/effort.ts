/**
 * How much a test that draws its cases at random does: little in the gate, and as many times that as
 * the environment says in `deno task test:long`.
 *
 * ```ts
 * import { effort } from "./effort.ts";
 *
 * for (let seed = 1; seed <= effort(20); seed++) {
 *   // One case.
 * }
 * ```
 *
 * @module
 */

import { optionalEnv } from "./permissions.ts";

const TIMES = Number(optionalEnv("MPCOMM_EFFORT") ?? 1);

/** So many cases, given how many are usual. */
export function effort(usual: number): number {
  return Math.max(1, Math.round(usual * TIMES));
}
