/**
 * Where tests that draw their cases at random begin: at the seed that `MPCOMM_SEED` gives, and at a
 * fresh one without it. The gate gives one, so that what a change breaks is the change's own fault;
 * `deno task test:long` looks for what nobody has seen yet. Loaded before the tests (`--preload`), it
 * holds for fast-check too, which prints the seed of what fails.
 *
 * ```ts
 * import { firstSeed } from "./seeds.ts";
 *
 * for (let seed = firstSeed(), i = 0; i < 20; i++, seed = (seed + 1) % 2 ** 32) {
 *   // One case.
 * }
 * ```
 *
 * @module
 */

import fc from "fast-check";
import { optionalEnv } from "./permissions.ts";

const GIVEN = optionalEnv("MPCOMM_SEED");

if (GIVEN !== undefined) fc.configureGlobal({ seed: Number(GIVEN) });

/** A seed below 2 ** 32. */
export function firstSeed(): number {
  return GIVEN === undefined
    ? crypto.getRandomValues(new Uint32Array(1))[0]!
    : Number(GIVEN) % 2 ** 32;
}
