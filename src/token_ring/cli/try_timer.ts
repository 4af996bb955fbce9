/** Limits the wait of `lock --try` while no holder is known. */

import type { Millis } from "../../base/process.ts";
import { AwakeTimer } from "../host/awake_timer.ts";

/** The wait for a reply. It normally arrives much sooner, unless the node is paused. */
const REPLY_TIMEOUT_MS: Millis = 5000;

/**
 * Replacing a lost token takes a little over a lease. A split vote, or a node that can send but not
 * receive, adds to that.
 */
const TAKEOVER_LEASES = 3;

export class TryTimer {
  readonly #timer: AwakeTimer;
  #takeoverMs: Millis = 0;

  constructor(onTimeout: (reason: string) => void) {
    this.#timer = new AwakeTimer(REPLY_TIMEOUT_MS, () => {
      const seconds = Math.round((REPLY_TIMEOUT_MS + this.#takeoverMs) / 1000);
      onTimeout(`didn't get the lock within ${seconds} s, and no holder is known`);
    });
  }

  /** Adds the time that a ring with this lease needs to replace its token. */
  allowTakeover(leaseMs: Millis): void {
    const extraMs = Math.max(0, TAKEOVER_LEASES * leaseMs - this.#takeoverMs);
    this.#takeoverMs += extraMs;
    this.#timer.extend(extraMs);
  }

  stop(): void {
    this.#timer.stop();
  }
}
