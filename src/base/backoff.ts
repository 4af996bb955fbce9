/** Exponential backoff, without jitter. */

import type { Millis } from "./process.ts";

/** Delays between retries: they start at `initialMs` and double up to `maxMs`. */
export class Backoff {
  readonly #initialMs: Millis;
  readonly #maxMs: Millis;
  #delayMs: Millis;

  constructor(initialMs: Millis, maxMs: Millis) {
    this.#initialMs = initialMs;
    this.#maxMs = maxMs;
    this.#delayMs = initialMs;
  }

  /** The delay that {@linkcode next} will return. */
  get delayMs(): Millis {
    return this.#delayMs;
  }

  /** Returns the current delay, and doubles the delay for the next call. */
  next(): Millis {
    const delayMs = this.#delayMs;
    this.#delayMs = Math.min(2 * delayMs, this.#maxMs);
    return delayMs;
  }

  reset(): void {
    this.#delayMs = this.#initialMs;
  }
}

/** A polled timer that is due immediately, and then after each delay of a {@linkcode Backoff}. */
export class RetryTimer {
  readonly #backoff: Backoff;
  #dueAt: Millis = -Infinity;

  constructor(initialMs: Millis, maxMs: Millis) {
    this.#backoff = new Backoff(initialMs, maxMs);
  }

  /** When the timer is due; -Infinity means immediately. */
  get dueAt(): Millis {
    return this.#dueAt;
  }

  /** Returns whether the timer is due, and if so schedules the next retry. */
  fireIfDue(now: Millis): boolean {
    if (now < this.#dueAt) return false;
    this.#dueAt = now + this.#backoff.next();
    return true;
  }

  /** Makes the timer due immediately and resets its delay. */
  restart(): void {
    this.#dueAt = -Infinity;
    this.#backoff.reset();
  }
}
