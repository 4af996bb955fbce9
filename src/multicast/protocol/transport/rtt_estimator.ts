/**
 * Round-trip estimation: the estimator of Jacobson 1988 ("Congestion Avoidance and Control",
 * appendix A), with the constants of RFC 6298 and a far lower minimum.
 */

import type { Millis } from "../../../base/process.ts";
import { TRANSPORT_COVERAGE } from "../coverage.ts";
import { WindowedMin } from "./windowed_min.ts";

/** Assumed before the first measurement. */
const INITIAL_RTT_MS = 200;

/**
 * The shortest retransmission timeout. A host's timers tick once a millisecond; below two ticks a
 * retransmission would race the acknowledgement on any local network.
 */
const MIN_TIMEOUT_MS = 2;

/**
 * The maximum retransmission timeout after backoff. On a slow path, twice the base timeout applies
 * if that is longer.
 */
const MAX_TIMEOUT_MS = 1000;

/**
 * A sample that is this many times shorter than the smoothed round-trip time restarts the estimate.
 */
const RESTART_FACTOR = 4;

/** A reply can't arrive sooner than this fraction of the minimum round-trip time. */
const TOO_EARLY_FRACTION = 3 / 4;

/**
 * The reordering window before any reordering is observed, as a fraction of the round-trip time.
 */
const INITIAL_REORDERING_FRACTION = 1 / 16;

/** The reordering window exceeds the longest observed delay by this factor. */
const REORDERING_MARGIN = 1.25;

/** The maximum reordering window, in quarters of a round trip. */
const MAX_REORDERING_QUARTERS = 4;

/** Observed reordering is remembered for between one and two of these periods. */
const REORDERING_MEMORY_MS: Millis = 10_000;

/** Enough doublings to get from the minimum timeout to the maximum. */
const MAX_DOUBLINGS = 10;

/** Smoothed round-trip time to one process. */
export class RttEstimator {
  #smoothedMs = -1;
  #deviationMs = 0;
  /** The number of timeouts since the last sample. */
  #timeoutCount = 0;
  /**
   * The cap on the reordering window, in quarters of a round trip. `#lastSpuriousRequestAt` is when
   * the window last proved too short.
   */
  #reorderingQuarters = 1;
  #lastSpuriousRequestAt: Millis = -Infinity;
  /** The longest recent delay of a reordered segment. Negated, since the filter keeps minima. */
  readonly #negatedMaxDelay = new WindowedMin(REORDERING_MEMORY_MS);

  /** The minimum round-trip time; Infinity before the first sample. */
  minMs: Millis = Infinity;
  latestMs: Millis = 0;
  minTimeoutMs: Millis = MIN_TIMEOUT_MS;

  /** Whether a datagram that arrives this soon after a request is too early to be the reply. */
  isTooEarly(elapsedMs: Millis): boolean {
    return this.isMeasured && elapsedMs < TOO_EARLY_FRACTION * this.minMs;
  }

  get smoothedMs(): Millis {
    return this.#smoothedMs < 0 ? INITIAL_RTT_MS : this.#smoothedMs;
  }

  get isMeasured(): boolean {
    return this.#smoothedMs >= 0;
  }

  /** Adds a sample. Never sample a retransmitted segment (Karn's rule). */
  sample(roundTripMs: Millis): void {
    this.#timeoutCount = 0;
    this.latestMs = roundTripMs;
    this.minMs = Math.min(this.minMs, roundTripMs);
    // An estimate can be far too high, for example after a pause during the handshake, and the
    // average would take too long to adapt.
    if (this.#smoothedMs < 0 || roundTripMs < this.#smoothedMs / RESTART_FACTOR) {
      if (this.#smoothedMs >= 0) TRANSPORT_COVERAGE.estimateRestarted.hit();
      this.#smoothedMs = roundTripMs;
      this.#deviationMs = roundTripMs / 2;
      return;
    }
    this.#deviationMs += (Math.abs(roundTripMs - this.#smoothedMs) - this.#deviationMs) / 4;
    this.#smoothedMs += (roundTripMs - this.#smoothedMs) / 8;
  }

  /**
   * Returns the retransmission timeout: the smoothed time plus 4 deviations, doubled for each
   * failed attempt.
   */
  timeoutMs(failureCount = 0): Millis {
    const factor = 2 ** Math.min(failureCount, MAX_DOUBLINGS);
    const timeoutMs = Math.max(this.#baseTimeoutMs, this.minTimeoutMs) * factor;
    const { maxTimeoutMs } = this;
    if (timeoutMs <= maxTimeoutMs) return timeoutMs;
    TRANSPORT_COVERAGE.maxTimeoutReached.hit();
    return maxTimeoutMs;
  }

  /** The timeout at which the backoff ends. */
  get maxTimeoutMs(): Millis {
    return Math.max(MAX_TIMEOUT_MS, 2 * this.#baseTimeoutMs);
  }

  get #baseTimeoutMs(): Millis {
    return this.#smoothedMs < 0
      ? INITIAL_RTT_MS
      : this.#smoothedMs + Math.max(4 * this.#deviationMs, 1);
  }

  /**
   * The timeout for a first transmission. After a timeout the estimate may be too low, and
   * retransmissions give no sample to correct it, so the backoff stays until the next valid sample
   * (Karn and Partridge 1987, "Improving Round-Trip Time Estimates in Reliable Transport
   * Protocols").
   */
  get firstTimeoutMs(): Millis {
    return this.timeoutMs(this.#timeoutCount);
  }

  onTimeout(): void {
    this.#timeoutCount++;
  }

  /**
   * Records that a gap was filled by a reordered segment after `delayMs`. For a gap that was filled
   * by a repair, `delayMs` is 0.
   *
   * @param isSpurious Whether the reordered segment had already been requested.
   */
  onGapFilled(delayMs: Millis, isSpurious: boolean, now: Millis): void {
    if (this.#negatedMaxDelay.value === Infinity) {
      this.#negatedMaxDelay.add(-this.reorderingWindowMs, now);
    }
    this.#negatedMaxDelay.add(-delayMs, now);
    if (isSpurious) {
      this.#reorderingQuarters = Math.min(this.#reorderingQuarters + 1, MAX_REORDERING_QUARTERS);
    } else if (now > this.#lastSpuriousRequestAt + REORDERING_MEMORY_MS) {
      this.#reorderingQuarters = 1;
    }
    if (isSpurious) this.#lastSpuriousRequestAt = now;
  }

  /**
   * The reordering window: how long to wait before a gap counts as a loss. It is slightly above the
   * recent reordering delay, but at most a quarter of a round trip, plus a quarter for each
   * spurious request, as in RACK (RFC 8985, section 6.2).
   */
  get reorderingWindowMs(): Millis {
    if (!this.isMeasured) return 1;
    const delayMs = this.#negatedMaxDelay.value === Infinity
      ? INITIAL_REORDERING_FRACTION * this.smoothedMs
      : -REORDERING_MARGIN * this.#negatedMaxDelay.value;
    return Math.max(
      1,
      Math.min(delayMs, this.#reorderingQuarters * this.smoothedMs / MAX_REORDERING_QUARTERS),
    );
  }
}
