/**
 * Which members seem to be alive, by their heartbeats and a clock that may jump.
 *
 * @module
 */

import type { Millis } from "../../core/protocol/process.ts";
import type { Member, Roster } from "./roster.ts";
import type { SteadyClock } from "./td_rule.ts";
import { PERSISTENT_LANDMARKS } from "./landmarks.ts";
import { SILENT_SIGNS } from "./limits.ts";

/** If this much more time has passed since the clock was last read than there is between two signs of
 * life, the coordinator was suspended or its machine slept, so it couldn't hear anybody. Otherwise
 * it reads the clock at least that often. */
const STALL_SIGNS = 1.5;

/** Notes heartbeats, and their absence. */
export class Presence {
  readonly #roster: Roster;
  readonly #clock: SteadyClock;
  readonly #stallMs: Millis;
  /** A member that is silent for this long may be dead. */
  readonly silenceMs: Millis;
  /** When the clock was last read. */
  #readAt: Millis;

  constructor(roster: Roster, clock: SteadyClock, now: Millis, signOfLifeMs: Millis) {
    this.#stallMs = STALL_SIGNS * signOfLifeMs;
    this.silenceMs = SILENT_SIGNS * signOfLifeMs;
    this.#roster = roster;
    this.#clock = clock;
    this.#readAt = now;
  }

  /** Reads the clock. */
  time(now: Millis): Millis {
    const at = this.#clock.read(now);
    if (at - this.#readAt > this.#stallMs) {
      PERSISTENT_LANDMARKS.overslept.pass();
      // Members that seemed alive before still count as alive, as after a restart.
      for (const member of this.#roster.values()) {
        if (member.lostSince === null) member.aliveAt = at;
      }
    }
    return this.#readAt = at;
  }

  /** Somebody has set the machine's clock ahead by `ms`, so members have been offline for less time
   * than it shows. */
  clockSetAhead(ms: Millis, now: Millis): void {
    const jumpMs = this.#clock.setAhead(ms, now);
    const at = this.time(now);
    for (const member of this.#roster.values()) {
      const { record } = member;
      if (record === null || record.offlineSince === null) continue;
      const offlineSince = Math.min(at, record.offlineSince + jumpMs);
      if (member.lostSince !== null) member.lostSince = offlineSince;
      this.#roster.save(member, { offlineSince });
    }
  }

  /** A heartbeat. */
  heard(member: Member, now: Millis): void {
    member.aliveAt = now;
    member.isHeard = true;
    member.isGone = false;
    member.lostSince = null;
    if (member.record!.offlineSince !== null) this.#roster.save(member, { offlineSince: null });
  }

  /** Whether its process seems to be alive and reachable. */
  isAlive({ record, aliveAt, lostSince }: Member, now: Millis): boolean {
    return record!.state === "online" && lostSince === null && now - aliveAt <= this.silenceMs;
  }

  /** It seems to have died: if so, right after its last heartbeat. */
  lost(member: Member): void {
    if (member.lostSince !== null) return;
    member.lostSince = member.aliveAt;
    this.#roster.save(member, { offlineSince: member.lostSince });
  }
}
