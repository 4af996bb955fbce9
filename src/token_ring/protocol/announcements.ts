/**
 * Schedules the messages that a node repeats until they take effect: `want` while it waits for the
 * token, and `hello` while it is in no view.
 */

import { Backoff } from "../../base/backoff.ts";
import type { Millis } from "../../base/process.ts";
import type { RingTiming } from "./ring_options.ts";

export class Announcements {
  readonly #timing: RingTiming;
  /** When to send `want` next; Infinity if no request is waiting. */
  wantAt: Millis = Infinity;
  readonly #wantBackoff: Backoff;
  /**
   * Until this time, the token will probably arrive without a `want`, because other nodes are
   * waiting for it too.
   */
  #tokenExpectedUntil: Millis = -Infinity;
  /** When to send `hello` next, if the node is in no view. */
  helloAt: Millis;

  constructor(timing: RingTiming, now: Millis) {
    this.#timing = timing;
    this.#wantBackoff = new Backoff(timing.wantFirstMs, timing.wantMaxMs);
    this.helloAt = now;
  }

  lockRequested(now: Millis): void {
    this.wantAt = Math.max(now, this.#tokenExpectedUntil);
    this.#wantBackoff.reset();
  }

  /** Called when the token has arrived, or no request is waiting. */
  stopWanting(): void {
    this.wantAt = Infinity;
  }

  /**
   * Called after passing the token on. If other nodes are waiting for the token, it will return
   * soon.
   */
  tokenPassed(areOthersWaiting: boolean, isWaiting: boolean, now: Millis): void {
    if (areOthersWaiting) this.#tokenExpectedUntil = now + this.#timing.rotationMs;
    if (isWaiting) this.wantAt = now + this.#wantBackoff.delayMs;
  }

  /**
   * Called when the token was dropped. Makes `want` due immediately, so that the token's next owner
   * learns of the request.
   */
  tokenDropped(): void {
    this.wantAt = -Infinity;
  }

  sentWant(now: Millis): void {
    this.wantAt = now + this.#wantBackoff.next();
  }

  sentHello(isStarting: boolean, now: Millis): void {
    this.helloAt = now + (isStarting ? this.#timing.firstHelloMs : this.#timing.helloMs);
  }
}
