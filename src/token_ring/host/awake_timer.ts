/** A timeout that doesn't count the time while the process is suspended. */

import { setImmediate } from "node:timers";
import type { Millis } from "../../base/process.ts";

/** The timer reads the clock at least this often, and at least `MIN_POLLS` times in all. */
const MAX_POLL_MS: Millis = 1000;
const MIN_POLLS = 10;

/**
 * Fires once the process has been running for the given time. After Ctrl-Z and `fg`, or a closed
 * lid, it waits for the remaining time. It fires after pending input has been handled, so that a
 * reply that arrived meanwhile isn't missed.
 */
export class AwakeTimer {
  readonly #onTimeout: () => void;
  readonly #pollMs: Millis;
  #leftMs: Millis;
  #polledAt = performance.now();
  #timer: ReturnType<typeof setTimeout> | undefined;

  /** Starts the timer. It never fires if `ms` is Infinity. */
  constructor(ms: Millis, onTimeout: () => void) {
    this.#onTimeout = onTimeout;
    this.#leftMs = ms;
    this.#pollMs = Math.min(MAX_POLL_MS, ms / MIN_POLLS);
    if (ms < Infinity) this.#wait();
  }

  stop(): void {
    clearTimeout(this.#timer);
    this.#leftMs = Infinity;
  }

  #wait(): void {
    this.#timer = setTimeout(() => this.#poll(), Math.min(this.#leftMs, this.#pollMs));
  }

  #poll(): void {
    const now = performance.now();
    // A busy machine delays a poll slightly, and a suspension by much more.
    this.#leftMs -= Math.min(now - this.#polledAt, 2 * this.#pollMs);
    this.#polledAt = now;
    if (this.#leftMs > 0) this.#wait();
    else setImmediate(() => this.#leftMs <= 0 && this.#onTimeout());
  }
}
