/**
 * The td rule and its clock. A coordinator stores a group's messages in a log, and td is how long it
 * keeps them for a member that is offline. The rule determines which messages a reconnecting member
 * receives, and which messages can be pruned.
 *
 * A member that was offline for at most td receives all messages that it hasn't received yet,
 * however old. After a longer absence, it receives only the messages sent within td before its
 * reconnect request. All times are whole milliseconds on the coordinator's clock, and both limits
 * are inclusive.
 */

import type { Millis } from "../../base/process.ts";
import type { MessageLog } from "./message_log.ts";
import type { Member } from "./roster.ts";

export interface Reconnection {
  /** The member has all messages up to this one. */
  readonly cursor: number;
  /** The time since which the member counts as offline. */
  readonly offlineSince: Millis;
  /** When the member's request arrived. */
  readonly arrivedAt: Millis;
  readonly tdMs: Millis;
}

/** Returns the sequence number after which a reconnecting member resumes. */
export function cursorAfterReconnect(
  reconnection: Reconnection,
  log: Pick<MessageLog, "firstSince">,
): number {
  const { cursor, offlineSince, arrivedAt, tdMs } = reconnection;
  const cutoffTime = arrivedAt - offlineSince <= tdMs ? 0 : arrivedAt - tdMs;
  return Math.max(cursor, log.firstSince(cutoffTime) - 1);
}

/**
 * Returns the sequence number up to which messages can be pruned.
 *
 * An online member needs all messages that it hasn't acknowledged. So does a member that is offline
 * or has exited, as long as it can still reconnect within td. After that, it needs at most the
 * messages of the last td.
 *
 * "Now" is the time of the latest message, although the coordinator's clock may be well past it. If
 * the system clock were set back before a restart, the coordinator would continue from the store's
 * time, and would need messages that a later time had pruned. No other stored time is suitable: a
 * member's offline time is erased when it reconnects.
 */
export function prunableUpTo(
  members: Iterable<Pick<Member, "record" | "cursor" | "hasExited">>,
  log: MessageLog,
  tdMs: Millis,
  ageIndex: Pick<MessageLog, "firstSince"> = log,
): number {
  const now = log.lastAt;
  let upTo = log.lastSeq;
  let expiredUpTo: number | null = null;
  for (const { record, cursor, hasExited } of members) {
    if (record === null || cursor >= upTo) continue;
    const { state, offlineSince } = record;
    const isOffline = state === "offline" || hasExited && offlineSince !== null;
    const isOfflineBeyondTd = isOffline && now - offlineSince! > tdMs;
    if (isOfflineBeyondTd) expiredUpTo ??= ageIndex.firstSince(now - Math.floor(tdMs)) - 1;
    upTo = Math.min(upTo, isOfflineBeyondTd ? Math.max(cursor, expiredUpTo!) : cursor);
  }
  return upTo;
}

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
