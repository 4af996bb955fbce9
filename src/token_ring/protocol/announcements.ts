/**
 * Schedules the messages that a node repeats until they take effect: `want` while it waits for the
 * token, and `hello` while it is in no view.
 *
 * A `want` goes to every node, so it costs more than a hop of the token. A node whose user locks in
 * a loop avoids it: the node adds itself to the token's waiting list before the next request is
 * made. A wrong prediction costs one rotation of the token.
 */

import { Backoff } from "../../base/backoff.ts";
import type { Millis } from "../../base/process.ts";
import type { RingTiming } from "./ring_options.ts";

export class Announcements {
  readonly #timing: RingTiming;
  /** When to send `want` next; Infinity if no request is waiting. */
  wantAt: Millis = Infinity;
  readonly #wantBackoff: Backoff;
  #proxyWantAt: Millis = -Infinity;
  /** Until this time, the token will probably arrive without a `want`. */
  #tokenExpectedUntil: Millis = -Infinity;
  /** When the lock was last released here. */
  #releasedAt: Millis = -Infinity;
  /** Whether the latest request came within `repeatMs` of a release. */
  #isLooping = false;
  /** Until this time, another request is predicted. */
  #requestExpectedUntil: Millis = -Infinity;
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
    this.#isLooping = now < this.#releasedAt + this.#timing.repeatMs;
    this.#requestExpectedUntil = -Infinity;
  }

  lockReleased(now: Millis): void {
    this.#releasedAt = now;
    if (this.#isLooping) this.#requestExpectedUntil = now + this.#timing.repeatMs;
  }

  /** Returns whether the lock will probably be requested here before the token has gone around. */
  expectsRequest(now: Millis): boolean {
    return now < this.#requestExpectedUntil;
  }

  /** Called when the token has arrived, or no request is waiting. */
  stopWanting(): void {
    this.wantAt = Infinity;
  }

  /**
   * Called after passing the token on. It will return if this node expects a request, and may
   * return soon if other nodes are waiting.
   */
  tokenPassed(areOthersWaiting: boolean, isWaiting: boolean, now: Millis): void {
    const { wantFirstMs, rotationMs } = this.#timing;
    if (this.expectsRequest(now)) this.#tokenExpectedUntil = now + wantFirstMs;
    else this.#tokenExpectedUntil = areOthersWaiting ? now + rotationMs : -Infinity;
    this.#requestExpectedUntil = -Infinity;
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

  /** Returns whether a `want` on behalf of a joining node is due, and if so records it. */
  claimProxyWant(now: Millis): boolean {
    if (now < this.#proxyWantAt) return false;
    this.#proxyWantAt = now + this.#timing.wantMaxMs;
    return true;
  }

  sentHello(now: Millis): void {
    this.helloAt = now + this.#timing.helloMs;
  }
}
