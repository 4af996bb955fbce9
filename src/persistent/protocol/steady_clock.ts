/** The clock on which a coordinator stamps messages and measures td. */

import type { Millis } from "../../base/process.ts";
import type { MessageLog } from "./message_log.ts";

/**
 * The coordinator's clock during one run, in whole milliseconds since the Unix epoch. It never goes
 * back, even between runs.
 *
 * If the system clock was set back while the coordinator was down, this clock continues from the
 * latest time in the store, so that durations stay correct. It then runs ahead of the system clock
 * until the next start.
 */
export class SteadyClock {
  #aheadMs: Millis;
  #latestTime: Millis;
  /**
   * When the system clock was last set ahead (as read after the jump), and how far this clock
   * jumped.
   */
  #adjustedAt: Millis = -Infinity;
  #adjustmentMs: Millis = 0;

  /**
   * @param latest The latest time in the store.
   * @param now The host's clock, which never goes back during a run.
   */
  constructor(latest: Millis, now: Millis) {
    this.#latestTime = latest;
    this.#aheadMs = Math.max(0, latest - now);
  }

  /** Returns this clock's time for the host time `now`. */
  read(now: Millis): Millis {
    this.#latestTime = Math.max(this.#latestTime, Math.floor(now + this.#aheadMs));
    return this.#latestTime;
  }

  /**
   * Handles the system clock being set ahead by `ms`.
   *
   * @param now The host's clock after the change.
   * @returns The size of this clock's jump, which is less than `ms` if it was running ahead.
   */
  setAhead(ms: Millis, now: Millis): Millis {
    const absorbedMs = Math.min(this.#aheadMs, ms);
    this.#aheadMs -= absorbedMs;
    this.#adjustmentMs = Math.floor(ms - absorbedMs);
    this.#adjustedAt = this.read(now);
    return this.#adjustmentMs;
  }

  /**
   * Converts a past time, computed by subtracting a duration from the current reading, into the
   * reading that this clock had at that moment. The two differ if the clock has jumped since.
   */
  readingAt(time: Millis): Millis {
    return time < this.#adjustedAt ? time - this.#adjustmentMs : time;
  }
}

/** Returns the latest timestamp in a store. */
export function latestTime(log: Pick<MessageLog, "lastAt" | "members">): Millis {
  let latest = log.lastAt;
  for (const { offlineSince } of log.members()) latest = Math.max(latest, offlineSince ?? 0);
  return latest;
}
