/**
 * CUBIC's window growth after a loss (RFC 9438). CUBIC is the default TCP congestion control of
 * most systems, so a stream that follows it gets a fair share next to TCP flows.
 */

import type { Millis } from "../../../base/process.ts";

/** CUBIC counts its window in TCP segments of this size. */
const SEGMENT_BYTES = 1448;

/** The scaling constant, in segments per second cubed (section 5.1). */
const C = 0.4;

/** The multiplicative decrease factor (section 4.6). */
const BETA = 0.7;

/**
 * The additive increase, in segments per round trip, that matches Reno's throughput with this
 * `BETA` (section 4.3).
 */
const RENO_INCREASE = 3 * (1 - BETA) / (1 + BETA);

/** One flow's window since its latest loss. */
export class Cubic {
  /** The window just before and just after the loss, in segments. */
  readonly #maxWindow: number;
  readonly #reducedWindow: number;
  readonly #lossAt: Millis;

  /**
   * Starts from a loss at this window size. Fast convergence (section 4.7) is omitted, because a
   * flow that starts late has a smaller window than the other flows anyway.
   */
  constructor(windowBytes: number, now: Millis) {
    this.#maxWindow = windowBytes / SEGMENT_BYTES;
    this.#reducedWindow = this.#maxWindow * BETA;
    this.#lossAt = now;
  }

  /** Returns the window at time `now`. */
  bytesAt(now: Millis, roundTripMs: Millis): number {
    const seconds = (now - this.#lossAt) / 1000;
    const secondsPastMax = seconds -
      cubeRoot(Math.max(0, this.#maxWindow - this.#reducedWindow) / C);
    const cubicWindow = this.#maxWindow + C * secondsPastMax * secondsPastMax * secondsPastMax;
    const renoWindow = this.#reducedWindow +
      RENO_INCREASE * (now - this.#lossAt) / Math.max(1, roundTripMs);
    return Math.max(this.#reducedWindow, cubicWindow, renoWindow) * SEGMENT_BYTES;
  }
}

/** Computes the cube root by Newton's method, because `Math.cbrt` may differ between engines. */
function cubeRoot(value: number): number {
  if (value === 0) return 0;
  let root = Math.max(1, value / 3);
  for (let next = root;; root = next) {
    next = (2 * root + value / (root * root)) / 3;
    if (next >= root) return root;
  }
}
