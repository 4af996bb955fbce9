/**
 * The queueing delay samples of one measurement round. Congestion control uses them to detect a
 * queue on the path.
 */

import type { Millis } from "../../../base/process.ts";

/**
 * The delay threshold is an eighth of the round-trip time, clamped to 4 to 16 ms (RFC 9406, section
 * 4.2).
 */
const THRESHOLD_FRACTION = 1 / 8;
export const MIN_QUEUE_DELAY_MS: Millis = 4;
const MAX_THRESHOLD_MS: Millis = 16;

/**
 * With jitter, a round's minimum exceeds the long-term minimum, so the threshold grows by this
 * fraction of the spread.
 */
const JITTER_FRACTION = 1 / 4;

/**
 * The minimum number of samples that can indicate a queue. A single sample may have been delayed by
 * scheduling.
 */
const MIN_SAMPLES = 3;

/**
 * Allows for serialization delay: on a slow path, each datagram waits while the preceding one or
 * two are transmitted.
 */
const SERIALIZATION_BYTES = 2500;

export class QueueDelaySamples {
  #maxDelayMs: Millis = 0;

  count = 0;
  /** The minimum queueing delay; Infinity without samples. */
  minDelayMs: Millis = Infinity;
  /**
   * The path's capacity without queueing: the bytes in flight at the minimum delay, minus the
   * queued bytes. It is kept across rounds.
   */
  capacityBytes = 0;

  /** Whether there are enough samples to indicate a queue. */
  get isConclusive(): boolean {
    return this.count >= MIN_SAMPLES;
  }

  /** Adds a queueing delay that was measured with `inFlightBytes` in flight. */
  add(delayMs: Millis, inFlightBytes: number, roundTripMs: Millis): void {
    this.count++;
    this.#maxDelayMs = Math.max(this.#maxDelayMs, delayMs);
    if (delayMs >= this.minDelayMs) return;
    this.minDelayMs = delayMs;
    this.capacityBytes = inFlightBytes * roundTripMs / (roundTripMs + delayMs);
  }

  /**
   * Whether even the minimum delay exceeds the threshold.
   *
   * @param overflowDelayMs The delay above which the receiver's own buffer overflows.
   * @param rate The delivery rate, in bytes per millisecond.
   */
  indicatesQueue(roundTripMs: Millis, overflowDelayMs: Millis, rate: number): boolean {
    if (!this.isConclusive) return false;
    const thresholdMs = Math.max(
      MIN_QUEUE_DELAY_MS,
      Math.min(roundTripMs * THRESHOLD_FRACTION, MAX_THRESHOLD_MS, overflowDelayMs),
    ) +
      Math.min(SERIALIZATION_BYTES / rate, MAX_THRESHOLD_MS);
    const spreadMs = this.#maxDelayMs - this.minDelayMs;
    return this.minDelayMs > thresholdMs + Math.min(JITTER_FRACTION * spreadMs, MAX_THRESHOLD_MS);
  }

  /** Discards the samples. */
  reset(): void {
    this.minDelayMs = Infinity;
    this.#maxDelayMs = 0;
    this.count = 0;
  }
}
