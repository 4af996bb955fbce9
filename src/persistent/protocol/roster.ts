/**
 * The members, and what a batch has changed about them: kept if the batch becomes durable, undone
 * if it doesn't.
 *
 * @module
 */

import type { Millis } from "../../core/protocol/process.ts";
import { Backoff } from "./backoff.ts";
import type { DeliveryLink } from "./delivery_link.ts";
import type { MemberId } from "./messages.ts";
import type { MemberRecord, MessageLog } from "./message_log.ts";

/** How far a member's session has got. */
interface Progress {
  /** It needs nothing up to this number. Never below the record's. */
  cursor: number;
  /** Its last heartbeat. */
  aliveAt: Millis;
  /** Since when its process has seemed dead; null while it seems alive. Only while it is online.
   * The record has it too, unless the store has failed since. */
  lostSince: Millis | null;
}

/** A member, or a recent one. */
export class Member implements Progress {
  readonly id: MemberId;
  /** Its record in the store, including the open batch; null if it isn't a member. */
  record: MemberRecord | null;
  cursor: number;
  aliveAt: Millis;
  lostSince: Millis | null;
  /** Whether it has sent a heartbeat since the coordinator started. */
  isHeard = false;
  /** Whether its process is known to have ended. */
  isGone = false;
  /** Its delivery connection. */
  link: DeliveryLink | null = null;
  /** The session that is being connected, if any. */
  connecting: string | null = null;
  /** The session that was last tried. */
  dialed: string | null = null;
  /** The store's name at that attempt. */
  dialedStore: string | null = null;
  /** Whether that attempt waits for the participant to connect. */
  isAwaited = false;
  /** When to retry connecting. */
  retryAt: Millis = Infinity;
  readonly backoff = new Backoff();

  constructor(id: MemberId, record: MemberRecord | null, now: Millis) {
    this.id = id;
    this.record = record;
    this.cursor = record?.cursor ?? 0;
    this.aliveAt = now;
    this.lostSince = record?.state === "online" ? record.offlineSince : null;
  }
}

/** What to undo if a batch fails. */
interface Before {
  readonly record: MemberRecord | null;
  /** Null if the batch began no session. */
  progress: Progress | null;
}

/** All members, by ID. */
export class Roster {
  readonly #log: MessageLog;
  readonly #members = new Map<MemberId, Member>();
  /** The state, before the open batch, of members it changed. */
  readonly #before = new Map<Member, Before>();
  #size = 0;

  constructor(log: MessageLog, now: Millis) {
    this.#log = log;
    for (const record of log.members()) {
      this.#members.set(record.id, new Member(record.id, record, now));
      this.#size++;
    }
  }

  /** The number of members, with the open batch. */
  get size(): number {
    return this.#size;
  }

  /** Whether the open batch has changed any. */
  get isChanged(): boolean {
    return this.#before.size > 0;
  }

  /** All known members; one with a null record isn't one. */
  values(): IterableIterator<Member> {
    return this.#members.values();
  }

  /** Finds a member. */
  get(id: MemberId): Member | undefined {
    return this.#members.get(id);
  }

  /** Begins a session of a new or known member, with a heartbeat. */
  begin(record: MemberRecord, now: Millis): void {
    const member = this.#members.get(record.id) ?? new Member(record.id, null, now);
    this.#members.set(record.id, member);
    const before = this.#keep(member);
    const { cursor, aliveAt, lostSince } = member;
    before.progress ??= { cursor, aliveAt, lostSince };
    if (member.record === null) this.#size++;
    member.record = record;
    member.cursor = record.cursor;
    member.aliveAt = now;
    member.lostSince = null;
    member.isGone = false;
    this.#log.saveMember(record);
  }

  /** Changes a member's record, and saves its progress too. */
  save(member: Member, change: Partial<MemberRecord>): void {
    this.#keep(member);
    member.record = { ...member.record!, cursor: member.cursor, ...change };
    this.#log.saveMember(member.record);
  }

  /** Forgets a member. */
  remove(member: Member): void {
    this.#keep(member);
    this.#size--;
    member.record = null;
    this.#log.removeMember(member.id);
  }

  /** The batch is durable. Returns the members it changed, and forgets those that have left. */
  commit(): Member[] {
    const changed = [...this.#before.keys()];
    this.#before.clear();
    for (const member of changed) {
      if (member.record === null) this.#members.delete(member.id);
      else member.cursor = Math.max(member.cursor, member.record.cursor);
    }
    return changed;
  }

  /** The batch has failed. Returns the members it had changed. Heartbeats still count. */
  rollBack(): Member[] {
    for (const [member, { record, progress }] of this.#before) {
      this.#size += Number(record !== null) - Number(member.record !== null);
      member.record = record;
      if (progress !== null) Object.assign(member, progress);
    }
    return this.commit();
  }

  #keep(member: Member): Before {
    const known = this.#before.get(member);
    if (known !== undefined) return known;
    const before = { record: member.record, progress: null };
    this.#before.set(member, before);
    return before;
  }
}
