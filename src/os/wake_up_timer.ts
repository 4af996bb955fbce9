/** One timer for all of a protocol's deadlines. */

import { setImmediate } from "node:timers";
import type { Millis } from "../base/process.ts";

/**
 * A timer that may fire early: the callback checks what is due and sets the timer again. So the
 * timer needs to be reset only when a deadline moves earlier.
 *
 * It fires at the end of a turn of the event loop, after pending input has been handled, so that a
 * process that was suspended doesn't mistake unread messages for silence.
 */
export class WakeUpTimer {
  readonly #onWake: () => void;
  #timer: ReturnType<typeof setTimeout> | undefined;
  #dueAt: Millis = Infinity;

  constructor(onWake: () => void) {
    this.#onWake = onWake;
  }

  /** When the timer fires; Infinity if it isn't set, -Infinity if it is stopped. */
  get at(): Millis {
    return this.#dueAt;
  }

  /** Makes the timer fire no later than `at`. Both times must come from the same clock. */
  set(at: Millis, now: Millis): void {
    if (at >= this.#dueAt) return;
    clearTimeout(this.#timer);
    this.#dueAt = at;
    this.#timer = setTimeout(this.#onTimeout, Math.max(0, at - now));
  }

  /** Stops the timer permanently. */
  stop(): void {
    clearTimeout(this.#timer);
    this.#dueAt = -Infinity;
  }

  readonly #onTimeout = (): void => {
    this.#dueAt = Infinity;
    setImmediate(this.#wake);
  };

  readonly #wake = (): void => {
    if (this.#dueAt !== -Infinity) this.#onWake();
  };
}
