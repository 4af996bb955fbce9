/**
 * Compares a stream's throughput with its peak. A stream that backs off from its own queue keeps
 * its throughput, whereas one that backs off from another flow's queue loses it.
 */

import type { Millis } from "../../../base/process.ts";

/** A sample spans at least this many rounds and this much time, since single rounds are noisy. */
const MIN_SAMPLE_ROUNDS = 4;
const MIN_SAMPLE_MS: Millis = 500;

const COLLAPSE_FRACTION = 1 / 2;

export class ThroughputHistory {
  /** In bytes per millisecond. */
  #peakRate = 0;
  #sampleBytes = 0;
  #sampleMs: Millis = 0;
  #sampleRounds = 0;

  /** Whether the latest sample is far below the peak. */
  hasCollapsed = false;

  /** Adds a round in which the path limited the stream. */
  addRound(deliveredBytes: number, durationMs: Millis): void {
    this.#sampleBytes += deliveredBytes;
    this.#sampleMs += durationMs;
    if (++this.#sampleRounds < MIN_SAMPLE_ROUNDS || this.#sampleMs < MIN_SAMPLE_MS) return;
    const rate = this.#sampleBytes / this.#sampleMs;
    this.#peakRate = Math.max(this.#peakRate, rate);
    this.hasCollapsed = rate < COLLAPSE_FRACTION * this.#peakRate;
    this.#sampleBytes = this.#sampleMs = this.#sampleRounds = 0;
  }

  forgetPeak(): void {
    this.#peakRate = 0;
    this.hasCollapsed = false;
  }
}
