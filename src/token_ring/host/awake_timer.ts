/** A timeout that doesn't count the time while the process is suspended. */

import { setImmediate } from "node:timers";
import type { Millis } from "../../base/process.ts";

/** The timer reads the clock at least this often, and at least `MIN_POLLS` times in total. */
const MAX_POLL_MS: Millis = 1000;
const MIN_POLLS = 10;

/**
 * Fires once the process has been running for the given time. After a suspension (Ctrl-Z and `fg`,
 * or a closed laptop lid), the timer waits for the remaining time. It fires only after pending
 * input has been handled, so that a reply that arrived during the suspension isn't missed.
 */
export class AwakeTimer {
  readonly #onTimeout: () => void;
  readonly #pollMs: Millis;
  #remainingMs: Millis;
  #polledAt = performance.now();
  #timer: ReturnType<typeof setTimeout> | undefined;

  /** Starts the timer, which never fires if `timeoutMs` is Infinity. */
  constructor(timeoutMs: Millis, onTimeout: () => void) {
    this.#onTimeout = onTimeout;
    this.#remainingMs = timeoutMs;
    this.#pollMs = Math.min(MAX_POLL_MS, timeoutMs / MIN_POLLS);
    if (timeoutMs < Infinity) this.#schedulePoll();
  }

  /** Postpones the timeout, unless the timer has fired. */
  extend(extraMs: Millis): void {
    if (this.#remainingMs > 0) this.#remainingMs += extraMs;
  }

  stop(): void {
    clearTimeout(this.#timer);
    this.#remainingMs = Infinity;
  }

  #schedulePoll(): void {
    this.#timer = setTimeout(() => this.#poll(), Math.min(this.#remainingMs, this.#pollMs));
  }

  #poll(): void {
    const now = performance.now();
    // Count at most two intervals: a busy machine delays a poll slightly, so a longer gap is a
    // suspension.
    this.#remainingMs -= Math.min(now - this.#polledAt, 2 * this.#pollMs);
    this.#polledAt = now;
    if (this.#remainingMs > 0) this.#schedulePoll();
    else setImmediate(() => this.#remainingMs <= 0 && this.#onTimeout());
  }
}
