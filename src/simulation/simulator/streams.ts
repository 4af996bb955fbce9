/**
 * The PRNG streams of a simulated run. Each purpose has its own stream, so that drawing from one
 * doesn't affect the others.
 */

import { Random } from "../../base/random.ts";

/** Supplies PRNG streams, as an alternative to deriving them from the seed. */
export interface StreamSource {
  stream(labels: readonly number[]): Random;
}

/** The options that determine a run's random numbers. */
export interface SeedOptions {
  readonly seed: number;
  /** Records or replays the streams. If undefined, they are derived from the seed. */
  readonly draws?: StreamSource;
}

/** Returns the run's PRNG stream with these labels. */
export function randomStream({ seed, draws }: SeedOptions, ...labels: readonly number[]): Random {
  return draws?.stream(labels) ?? new Random([seed, ...labels]);
}
