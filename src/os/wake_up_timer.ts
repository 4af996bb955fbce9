/** One timer for all of a protocol's deadlines. */

import { setImmediate } from "node:timers";
import type { Millis } from "../base/process.ts";

/**
 * A timer that may fire early: the callback checks what is due and sets the timer again. So it only
 * needs resetting for an earlier deadline.
 *
 * It fires at the end of a turn of the event loop, after pending input, so that a process that was
 * suspended doesn't mistake unread messages for silence.
 */
export class WakeUpTimer {
  readonly #onWake: () => void;
  #timer: ReturnType<typeof setTimeout> | undefined;
  #dueAt: Millis = Infinity;

  constructor(onWake: () => void) {
    this.#onWake = onWake;
  }

  /** When it fires; Infinity if not set, -Infinity if stopped. */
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
