/**
 * Loss-based rate control: slows a sender down until most of what it sends on a path is useful.
 *
 * A window can't do that, because each loss releases a retransmission within a round trip. On a
 * short path without a queue, even one datagram per round trip may be far too much. TCP is slowed
 * down there by its minimum timeout of 200 ms, which would be a high price for a random loss.
 */

import type { Millis } from "../../../base/process.ts";

/**
 * A sample is lossy if a smaller fraction of its bytes was useful.
 *
 * Trade-off: a higher value wastes less at a bottleneck, but also yields to less random loss.
 */
const LOSSY_FRACTION = 0.6;

/** Outside these fractions, a short sample is conclusive. */
const FLOODED_FRACTION = 0.25;
const CLEAN_FRACTION = 0.9;

/** Reported losses get this weight, because a receiver backs off, and reports some of them late. */
const LOSS_WEIGHT = 1.25;

/** A lossy sample cuts the rate to its useful fraction, but keeps at least this much. */
const MIN_DECREASE_FACTOR = 0.4;

/** A short sample spans this many bytes and round trips. A full one has more bytes, or more time. */
const SHORT_SAMPLE_BYTES = 16_000;
const SAMPLE_ROUND_TRIPS = 3;
const FULL_SAMPLE_BYTES = 48_000;
const FULL_SAMPLE_MS: Millis = 300;

/** Below this round trip, one flooded sample sets a limit, since a wrong one is soon lifted. */
const FAST_FLOOD_ROUND_TRIP_MS: Millis = 20;

/** Timers can't resolve a shorter round trip. */
const MIN_ROUND_TRIP_MS: Millis = 1;

/**
 * The rate grows by this fraction per sample. Once no sample has been lossy for a while, each clean
 * one doubles the fraction, up to the maximum.
 */
const MIN_GROWTH = 0.1;
const MAX_GROWTH = 1;
const SLOW_GROWTH_MS: Millis = 1000;

/** The limit is lifted after this long without a retransmission. */
const LIMIT_TTL_MS: Millis = 5000;

/** In bytes per millisecond. Above the maximum, there is no limit. */
const MIN_RATE = 8;
const MAX_RATE = 250_000;

/**
 * A limited sender stays within this many bytes and round trips of the first gap. Otherwise the gaps
 * would pile up, and the requests for them would flood the way back.
 */
const MAX_UNACKED_BYTES = 16_000;
const MAX_UNACKED_ROUND_TRIPS = 8;

export class RateLimit {
  #sampleStart = { at: 0, sentBytes: 0, ackedBytes: 0 };
  #ackedBytes = 0;
  #resentBytes = 0;
  #lostBytes = 0;
  #wasLossy = false;
  #lossyAt: Millis = -Infinity;
  #growth = MIN_GROWTH;

  /** In bytes per millisecond, including retransmissions. */
  rate = Infinity;
  /** When the rate allows the next retransmission. */
  retransmitAt: Millis = -Infinity;

  get isActive(): boolean {
    return this.rate < Infinity;
  }

  /** Returns the room for new segments after `sentBytes` in total. */
  openBytes(sentBytes: number, roundTripMs: Millis): number {
    if (!this.isActive) return Infinity;
    const maxUnackedBytes = MAX_UNACKED_BYTES + MAX_UNACKED_ROUND_TRIPS * roundTripMs * this.rate;
    return maxUnackedBytes - (sentBytes - this.#ackedBytes);
  }

  /** Records that the first `ackedBytes` of the stream have arrived. */
  onAcked(ackedBytes: number): void {
    this.#ackedBytes = ackedBytes;
  }

  /** Records bytes that have to be retransmitted, for the first time or again. */
  onLoss(bytes: number): void {
    this.#lostBytes += bytes;
  }

  onRetransmitted(bytes: number, now: Millis): void {
    this.#resentBytes += bytes;
    this.retransmitAt = Math.max(this.retransmitAt, now) + bytes / this.rate;
  }

  /**
   * Adjusts the rate if a sample is complete.
   *
   * @param sentBytes The stream's total so far, without retransmissions.
   */
  update(sentBytes: number, roundTripMs: Millis, now: Millis): void {
    if (now >= this.retransmitAt + LIMIT_TTL_MS) this.rate = Infinity;
    const newBytes = sentBytes - this.#sampleStart.sentBytes;
    const totalBytes = newBytes + this.#resentBytes;
    const elapsedMs = now - this.#sampleStart.at;
    const isRecovering = this.isActive && this.#lostBytes === 0 &&
      now >= this.#lossyAt + SLOW_GROWTH_MS;
    // Once the bottleneck seems to be gone, the rate doubles each round trip, as in slow start.
    const roundTrips = isRecovering && this.#growth > 2 * MIN_GROWTH ? 1 : SAMPLE_ROUND_TRIPS;
    const minSampleMs = roundTrips * Math.max(roundTripMs, MIN_ROUND_TRIP_MS);
    const minSampleBytes = isRecovering ? SHORT_SAMPLE_BYTES / 2 : SHORT_SAMPLE_BYTES;
    if (totalBytes < minSampleBytes || elapsedMs < minSampleMs) return;
    // Both estimates can be too low: acknowledgements stop at a gap, and the reported losses may
    // belong to an earlier sample.
    const usefulBytes = Math.max(
      this.#ackedBytes - this.#sampleStart.ackedBytes,
      totalBytes - LOSS_WEIGHT * this.#lostBytes,
    );
    const fraction = usefulBytes / totalBytes;
    const isConclusive = fraction < FLOODED_FRACTION || fraction > CLEAN_FRACTION;
    if (!isConclusive && totalBytes < FULL_SAMPLE_BYTES && elapsedMs < FULL_SAMPLE_MS) return;
    if (fraction < FLOODED_FRACTION && roundTripMs < FAST_FLOOD_ROUND_TRIP_MS) {
      this.rate = Math.min(this.rate, totalBytes / minSampleMs);
    }
    this.#adjust(fraction, totalBytes / elapsedMs, now);
    this.#sampleStart = { at: now, sentBytes, ackedBytes: this.#ackedBytes };
    this.#resentBytes = this.#lostBytes = 0;
  }

  #adjust(usefulFraction: number, sendingRate: number, now: Millis): void {
    const isLossy = usefulFraction < LOSSY_FRACTION;
    if (isLossy) {
      // The first lossy sample may span an outage or an idle time, so its rate means nothing.
      if (this.#wasLossy) this.rate = Math.min(this.rate, sendingRate);
      this.rate *= Math.max(usefulFraction, MIN_DECREASE_FACTOR);
      this.#lossyAt = now;
    }
    this.#wasLossy = isLossy;
    const speedsUp = usefulFraction > CLEAN_FRACTION && now >= this.#lossyAt + SLOW_GROWTH_MS;
    this.#growth = speedsUp ? Math.min(2 * this.#growth, MAX_GROWTH) : MIN_GROWTH;
    this.rate = Math.max(MIN_RATE, (1 + this.#growth) * this.rate);
    if (this.rate > MAX_RATE) this.rate = Infinity;
  }
}
