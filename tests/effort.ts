/**
 * How many cases a randomized test tries: few by default, and `MPCOMM_EFFORT` times as many in
 * `deno task campaigns long`.
 *
 * ```ts
 * import { effort } from "./effort.ts";
 *
 * for (let seed = 1; seed <= effort(20); seed++) {
 *   // One case.
 * }
 * ```
 */

import { optionalEnv } from "./permissions.ts";

const TIMES = Number(optionalEnv("MPCOMM_EFFORT") ?? 1);

/** So many cases, given how many are usual. */
export function effort(usual: number): number {
  return Math.max(1, Math.round(usual * TIMES));
}
