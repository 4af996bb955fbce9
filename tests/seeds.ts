/**
 * The seed of randomized tests. It is fixed, so that a test fails only because of a change.
 * `MPCOMM_SEED` sets another number, and `MPCOMM_SEED=random` draws one.
 *
 * ```ts
 * import { firstSeed } from "./seeds.ts";
 *
 * for (let seed = firstSeed(), i = 0; i < 20; i++, seed = (seed + 1) % 2 ** 32) {
 *   // One case.
 * }
 * ```
 */

import { optionalEnv } from "./permissions.ts";

const GIVEN = optionalEnv("MPCOMM_SEED") ?? "20261030";

if (!/^(?:\d+|random)$/.test(GIVEN)) {
  throw new TypeError(`MPCOMM_SEED must be a whole number or "random", not "${GIVEN}"`);
}

/** A seed below 2 ** 32. */
export function firstSeed(): number {
  return GIVEN === "random"
    ? crypto.getRandomValues(new Uint32Array(1))[0]!
    : Number(GIVEN) % 2 ** 32;
}
