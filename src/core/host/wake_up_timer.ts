/**
 * One timer for all of a protocol's deadlines.
 *
 * @module
 */

import { setImmediate } from "node:timers";
import type { Millis } from "../protocol/process.ts";

/**
 * A timer that may fire early: the callback checks what is due and sets it for the rest. So it is
 * only reset for something earlier.
 *
 * It fires at the end of an event loop turn, after pending input: a process that was suspended must
 * not mistake unread messages for silence.
 */
export class WakeUpTimer {
  readonly #onWake: () => void;
  #timer: ReturnType<typeof setTimeout> | undefined;
  #at: Millis = Infinity;

  /** A timer that isn't set. */
  constructor(onWake: () => void) {
    this.#onWake = onWake;
  }

  /** When it fires; Infinity if not set, -Infinity if stopped. */
  get at(): Millis {
    return this.#at;
  }

  /** Fires by then. Both times are of the same clock. */
  set(at: Millis, now: Millis): void {
    if (at >= this.#at) return;
    clearTimeout(this.#timer);
    this.#at = at;
    this.#timer = setTimeout(this.#ring, Math.max(0, at - now));
  }

  /** Stops the timer for good. */
  stop(): void {
    clearTimeout(this.#timer);
    this.#at = -Infinity;
  }

  readonly #ring = (): void => {
    this.#at = Infinity;
    setImmediate(this.#wake);
  };

  readonly #wake = (): void => {
    if (this.#at !== -Infinity) this.#onWake();
  };
}
