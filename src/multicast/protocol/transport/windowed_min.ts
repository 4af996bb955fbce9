/** A windowed minimum filter. */

import type { Millis } from "../../../base/process.ts";

/** The minimum of the recent samples. A sample expires after one to two windows. */
export class WindowedMin {
  readonly #windowMs: Millis;
  #currentMin = Infinity;
  #nextMin = Infinity;
  #nextRotationAt: Millis = -Infinity;
  #nextCount = 0;

  /** The number of samples that the minimum covers. */
  count = 0;

  constructor(windowMs: Millis) {
    this.#windowMs = windowMs;
  }

  /** The current minimum; Infinity if there are no samples. */
  get value(): number {
    return this.#currentMin;
  }

  add(value: number, now: Millis): void {
    if (now >= this.#nextRotationAt) {
      this.#currentMin = this.#nextMin;
      this.#nextMin = Infinity;
      this.count = this.#nextCount;
      this.#nextCount = 0;
      this.#nextRotationAt = now + this.#windowMs;
    }
    this.count++;
    this.#nextCount++;
    this.#nextMin = Math.min(this.#nextMin, value);
    this.#currentMin = Math.min(this.#currentMin, value);
  }
}
