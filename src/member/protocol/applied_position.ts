/**
 * Asks a program how far it has got. A pipe shows only what the program has read, and one short
 * `restore` may keep it busy for minutes.
 */

import type { Millis } from "../../base/process.ts";

const REFRESH_INTERVAL_MS: Millis = 500;

export class AppliedPosition {
  readonly #ask: () => void;
  #unansweredCount = 0;
  #askedAt: Millis = -Infinity;
  #askedPosition = 0;

  /** The program's latest answer. */
  value = 0;

  /** @param ask Writes the event `applied-wanted`. */
  constructor(ask: () => void) {
    this.#ask = ask;
  }

  /** Whether the program has applied all events before the latest request. */
  get isConfirmed(): boolean {
    return this.#unansweredCount === 0;
  }

  request(): void {
    this.#unansweredCount++;
    this.#ask();
  }

  /** Asks again from time to time, if the program has been given more. */
  refresh(deliveredPosition: number, now: Millis): void {
    if (deliveredPosition === this.#askedPosition || !this.isConfirmed) return;
    if (now - this.#askedAt < REFRESH_INTERVAL_MS) return;
    this.#askedAt = now;
    this.#askedPosition = deliveredPosition;
    this.request();
  }

  confirm(position: number): void {
    this.#unansweredCount--;
    this.value = position;
  }
}
