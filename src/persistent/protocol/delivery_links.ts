/**
 * The coordinator's delivery connections: one to each member that is online, made anew when it ends.
 *
 * @module
 */

import type { Millis } from "../../core/protocol/process.ts";
import type { DeliveryLink } from "./delivery_link.ts";
import { PERSISTENT_LANDMARKS } from "./landmarks.ts";
import type { CoordinatorOutbox } from "./message_log.ts";
import type { LinkEnd, MemberId } from "./messages.ts";
import { isOutbound } from "./outbound_address.ts";
import type { Presence } from "./presence.ts";
import type { Pushes } from "./pushes.ts";
import type { Recovery } from "./recovery.ts";
import type { Member, Roster } from "./roster.ts";
import type { LogPosition } from "./store_history.ts";

/** What the connections depend on. */
export interface DeliveryLinksWorld {
  readonly recovery: Recovery;
  readonly outbox: CoordinatorOutbox;
  readonly roster: Roster;
  readonly presence: Presence;
  readonly pushes: Pushes;
  makeLink(link: number, session: string, position: number): DeliveryLink;
}

/** A connection that came up too late. */
interface LateLink {
  readonly link: number;
  readonly id: MemberId;
  readonly session: string;
}

/** The connections. */
export class DeliveryLinks {
  readonly #world: DeliveryLinksWorld;
  /** Those that are open, with their members. */
  readonly #links = new Map<number, Member>();
  /** Those that nobody wants any more, unless the batch fails. */
  #late: LateLink[] = [];
  #retryAt: Millis = Infinity;
  #delivered = 0;
  /** The store's name that the open connections were told. */
  #store: string;

  constructor(world: DeliveryLinksWorld) {
    this.#world = world;
    this.#store = world.recovery.timeline.store;
  }

  /** When `retry` has something to do. */
  get deadline(): Millis {
    return this.#retryAt;
  }

  /** Messages that were acknowledged, each counted once for each member that has it. */
  get delivered(): number {
    return this.#delivered;
  }

  /** Members whose connection is open. */
  members(): Iterable<Member> {
    return this.#links.values();
  }

  // --- what happens to them

  /** One is up: see {@linkcode Coordinator.linkOpened}. */
  opened(
    link: number,
    id: MemberId,
    session: string,
    logged: number,
    now: Millis,
    at?: Millis,
    diverged?: LogPosition,
  ): void {
    const { outbox, roster, presence, pushes, makeLink } = this.#world;
    const member = roster.get(id);
    if (member?.connecting === session) member.connecting = null;
    if (member === undefined || !isWanted(member, session) || member.link !== null) {
      PERSISTENT_LANDMARKS.openedTooLate.pass();
      this.#late.push({ link, id, session });
    } else if (!this.#isConsistent(member, logged, presence.time(now), at, diverged)) {
      outbox.closeLink(link, "invalid");
      this.#retryLater(member, now);
    } else {
      member.cursor = Math.max(member.cursor, logged);
      member.link = makeLink(link, session, member.cursor);
      this.#links.set(link, member);
      pushes.wake(member);
      member.backoff.reset();
      presence.heard(member, presence.time(now));
    }
  }

  /** Whether a participant's answer to `open` fits the store. If not, it gets another `open`. */
  #isConsistent(
    member: Member,
    logged: number,
    time: Millis,
    at: Millis | undefined,
    diverged: LogPosition | undefined,
  ): boolean {
    const { recovery, pushes } = this.#world;
    if (diverged !== undefined) {
      recovery.checkLog(diverged, time);
      return false;
    }
    return member.dialedStore === this.#store && !recovery.checkLastMessage(logged, at, time) &&
      logged <= pushes.lastSeq;
  }

  /** An attempt to connect failed: see {@linkcode Coordinator.linkFailed}. */
  failed(id: MemberId, session: string, now: Millis, isGone: boolean): void {
    const { roster, presence } = this.#world;
    const member = roster.get(id);
    if (member === undefined || member.connecting !== session) return;
    member.connecting = null;
    if (!isWanted(member, session)) return;
    presence.time(now);
    member.isGone = isGone;
    presence.lost(member);
    this.#retryLater(member, now);
  }

  /** A participant has everything up to `seq`. */
  acknowledged(link: number, seq: number, now: Millis): void {
    const { presence, pushes } = this.#world;
    const member = this.#links.get(link);
    if (member === undefined) return; // Closed in the meantime.
    if (!member.link!.acknowledge(seq, pushes.lastSeq)) {
      this.reopen(member, "invalid", now);
      presence.lost(member);
      return;
    }
    // Another session's log doesn't matter to this one.
    if (!isWanted(member, member.link!.session)) return;
    this.#delivered += Math.max(0, seq - member.cursor);
    member.cursor = Math.max(member.cursor, seq);
    if (member.link!.sent < pushes.lastSeq) pushes.wake(member);
    presence.heard(member, presence.time(now));
  }

  /** One has ended. */
  closed(link: number, now: Millis): void {
    const { presence } = this.#world;
    const member = this.#links.get(link);
    if (member === undefined) return; // We closed it.
    const { session } = member.link!;
    this.#links.delete(link);
    member.link = null;
    if (!isWanted(member, session)) return;
    presence.time(now);
    presence.lost(member);
    this.#retryLater(member, now);
  }

  // --- what the coordinator does with them

  /** Closes a member's connection, and makes another one a little later. */
  reopen(member: Member, why: LinkEnd, now: Millis): void {
    this.#drop(member, why);
    this.#retryLater(member, now);
  }

  /** A member's next messages, up to `last`, are no longer in the store. A new connection begins after
   * them, which tells the participant. */
  skip(member: Member, last: number, now: Millis): void {
    PERSISTENT_LANDMARKS.deletedSkipped.pass();
    member.cursor = Math.max(member.cursor, last);
    this.reopen(member, "invalid", now);
  }

  /** Makes connections match what is durable about the store's name, and about members that a batch has
   * changed, or would have changed. */
  settle(changed: Iterable<Member>, store: string, now: Millis): void {
    for (const { link, id, session } of this.#late) {
      const member = this.#world.roster.get(id);
      const isOver = member === undefined || !isWanted(member, session);
      this.#world.outbox.closeLink(link, isOver ? whyOver(member) : "invalid");
    }
    this.#late = [];
    for (const member of changed) this.#settle(member);
    if (store === this.#store) return;
    this.#store = store;
    for (const member of this.#links.values()) this.reopen(member, "invalid", now);
  }

  #settle(member: Member): void {
    const { record, link } = member;
    if (link !== null && !isWanted(member, link.session)) this.#drop(member, whyOver(member));
    if (record?.state !== "online") {
      member.retryAt = Infinity;
    } else if (
      member.dialed !== record.session || member.isAwaited !== isOutbound(record.address)
    ) {
      if (member.link !== null) this.#drop(member, "invalid"); // The direction has changed.
      member.backoff.reset();
      this.#connect(member);
    } else if (member.link === null && member.connecting === null && member.retryAt === Infinity) {
      this.#connect(member); // A failed batch would have replaced this session.
    }
  }

  /** Connects to members due for a retry. */
  retry(now: Millis): void {
    if (now < this.#retryAt) return;
    this.#retryAt = Infinity;
    for (const member of this.#world.roster.values()) {
      if (member.retryAt <= now) this.#connect(member);
      this.#retryAt = Math.min(this.#retryAt, member.retryAt);
    }
  }

  #connect(member: Member): void {
    const { id, address, session } = member.record!;
    member.retryAt = Infinity;
    member.dialed = member.connecting = session;
    member.isAwaited = isOutbound(address);
    const { timeline } = this.#world.recovery;
    member.dialedStore = timeline.store;
    this.#world.outbox.connect(id, address, session, member.cursor, timeline);
  }

  #drop(member: Member, why: LinkEnd): void {
    const { link } = member.link!;
    this.#world.outbox.closeLink(link, why);
    this.#links.delete(link);
    member.link = null;
  }

  #retryLater(member: Member, now: Millis): void {
    // Waiting costs nothing, and a participant that connects has a backoff of its own.
    member.retryAt = member.isAwaited ? now : member.backoff.after(now);
    this.#retryAt = Math.min(this.#retryAt, member.retryAt);
  }
}

/** Whether the member should have a delivery connection of this session. */
function isWanted({ record }: Member, session: string): boolean {
  return record?.state === "online" && record.session === session;
}

/** Why a session of a member, or of one that was, is over. */
function whyOver(member: Member | undefined): LinkEnd {
  return member?.record?.state === "online" ? "replaced" : "left";
}
