/**
 * What a node repeats until it is heard: that it waits for the token, or that it is in no view.
 *
 * @module
 */

import type { Millis } from "../../core/protocol/process.ts";
import type { RingTimes } from "./ring_options.ts";

/** When to send `want` and `hello`. */
export class Announcements {
  readonly #times: RingTimes;
  /** When to send `want` next; Infinity if nothing is wanted. */
  wantAt: Millis = Infinity;
  #wantPauseMs: Millis;
  /** By then the token will probably come unasked, because others wait for it too. */
  #comesUntil: Millis = -Infinity;
  /** When to send `hello` next, if the node is in no view. */
  helloAt: Millis;

  constructor(times: RingTimes, now: Millis) {
    this.#times = times;
    this.#wantPauseMs = times.wantFirstMs;
    this.helloAt = now;
  }

  /** The lock was requested here. */
  wanted(now: Millis): void {
    this.wantAt = Math.max(now, this.#comesUntil);
    this.#wantPauseMs = this.#times.wantFirstMs;
  }

  /** Nobody here waits, or the token has come. */
  satisfied(): void {
    this.wantAt = Infinity;
  }

  /** The token was passed on. If others wait for it, it returns soon. */
  passed(doOthersWait: boolean, isWaiting: boolean, now: Millis): void {
    if (doOthersWait) this.#comesUntil = now + this.#times.flightMs;
    if (isWaiting) this.wantAt = now + this.#wantPauseMs;
  }

  /** The token is gone: whoever makes a new one must hear of the request at once. */
  lost(): void {
    this.wantAt = -Infinity;
  }

  /** `want` was sent. */
  saidWant(now: Millis): void {
    this.wantAt = now + this.#wantPauseMs;
    this.#wantPauseMs = Math.min(2 * this.#wantPauseMs, this.#times.wantLastMs);
  }

  /** `hello` was sent. */
  saidHello(isStarting: boolean, now: Millis): void {
    this.helloAt = now + (isStarting ? this.#times.firstHelloMs : this.#times.helloMs);
  }
}
