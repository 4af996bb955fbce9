/** A windowed minimum filter. */

import type { Millis } from "../../../base/process.ts";

/** The minimum of the recent samples. A sample expires after one to two windows. */
export class WindowedMin {
  readonly #windowMs: Millis;
  #value = Infinity;
  #next = Infinity;
  #rotateAt: Millis = -Infinity;
  #nextCount = 0;

  /** The number of samples that the minimum covers. */
  count = 0;

  constructor(windowMs: Millis) {
    this.#windowMs = windowMs;
  }

  /** Infinity if there are no samples. */
  get value(): number {
    return this.#value;
  }

  add(value: number, now: Millis): void {
    if (now >= this.#rotateAt) {
      this.#value = this.#next;
      this.#next = Infinity;
      this.count = this.#nextCount;
      this.#nextCount = 0;
      this.#rotateAt = now + this.#windowMs;
    }
    this.count++;
    this.#nextCount++;
    this.#next = Math.min(this.#next, value);
    this.#value = Math.min(this.#value, value);
  }
}
