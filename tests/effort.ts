/**
 * How many cases a randomized test tries: `MPCOMM_EFFORT` times its full number. The default is a
 * quick sample. CI runs the full number, and `deno task campaigns long` five times that.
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

/** Whether the effort is above CI's, as in the nightly campaigns. */
export const IS_NIGHTLY: boolean = TIMES > 1;

/**
 * So many cases, given the full number.
 *
 * @param least How many the test needs, if it asserts something about all of its cases together.
 */
export function effort(full: number, least = 1): number {
  return Math.max(least, Math.round(full * TIMES));
}

/**
 * Whether to declare a case of a matrix that is too slow to run whole in CI. Above effort 1, every
 * case runs. Choose CI's sample so that each value of each dimension occurs.
 *
 * @param isInCi Whether the case runs at effort 1.
 * @param isQuick Whether it also runs below effort 1.
 */
export function isSampled(isInCi: boolean, isQuick = isInCi): boolean {
  return IS_NIGHTLY || (isInCi && (TIMES === 1 || isQuick));
}

/** `Deno.test` for a slow test without cases to reduce, which is skipped below effort 1. */
export function longTest(name: string, fn: () => void): void {
  if (TIMES >= 1) Deno.test(name, fn);
  else Deno.test.ignore(`${name} (skipped: it needs MPCOMM_EFFORT=1)`, fn);
}
