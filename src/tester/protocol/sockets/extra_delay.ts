/** A delay that a script adds to one link, and may change at any time. */

import type { Millis } from "../../../base/process.ts";

/** Keeps packets that leave together apart, so that rounding can't swap them. */
const GAP_MS = 0.001;

export class ExtraDelay {
  delayMs: Millis = 0;
  #busyUntil: Millis = -Infinity;

  /** Returns the next packet's delay. It overtakes none, even if the delay has been lowered. */
  next(sentAt: Millis): Millis {
    const leavesAt = Math.max(sentAt + this.delayMs, this.#busyUntil);
    if (leavesAt > sentAt) this.#busyUntil = leavesAt + GAP_MS;
    return leavesAt - sentAt;
  }
}
