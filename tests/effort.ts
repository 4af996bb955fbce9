/**
 * How many cases a randomized test tries: `MPCOMM_EFFORT` times its full number. The default is a
 * quick sample. CI runs the full number, and `deno task campaigns long` thirty times that.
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

const TIMES = Number(optionalEnv("MPCOMM_EFFORT") ?? 0.15);

/**
 * So many cases, given the full number.
 *
 * @param least How many the test needs, if it asserts something about all of its cases together.
 */
export function effort(full: number, least = 1): number {
  return Math.max(least, Math.round(full * TIMES));
}

/** `Deno.test` for long simulations of the system suite, which plain `deno test` leaves out. */
export function longTest(name: string, fn: () => void): void {
  if (TIMES >= 1) Deno.test(name, fn);
  else Deno.test.ignore(`${name} (skipped: it needs MPCOMM_EFFORT=1)`, fn);
}
