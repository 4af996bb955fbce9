/**
 * Who may ask the coordinator for what, and how it changes a member.
 *
 * @module
 */

import type { Millis } from "../../core/protocol/process.ts";
import type { Address } from "../../core/protocol/address.ts";
import {
  MAX_MEMBERS,
  type ReconnectRequest,
  type RegisterRequest,
  type Request,
  type Standing,
} from "./messages.ts";
import type { MessageLog } from "./message_log.ts";
import type { Member, Roster } from "./roster.ts";
import type { cursorAfterReturn } from "./td_rule.ts";
import { PERSISTENT_LANDMARKS } from "./landmarks.ts";
import { describePlace } from "./outbound_address.ts";
import type { Presence } from "./presence.ts";
import type { Recovery } from "./recovery.ts";

/** Why a request is refused. */
export interface Refusal {
  readonly reason: string;
  readonly standing?: Standing;
}

/** A request to change the membership. */
export type MembershipRequest = Exclude<Request, { readonly type: "msend" }>;

/** The rules. */
export class MembershipRules {
  readonly #tdMs: Millis;
  readonly #log: MessageLog;
  readonly #roster: Roster;
  readonly #cursorAfterReturn: typeof cursorAfterReturn;
  readonly #ages: Pick<MessageLog, "firstSince">;
  readonly #presence: Presence;
  readonly #recovery: Recovery;

  constructor(
    tdMs: Millis,
    log: MessageLog,
    roster: Roster,
    rule: typeof cursorAfterReturn,
    ages: Pick<MessageLog, "firstSince">,
    presence: Presence,
    recovery: Recovery,
  ) {
    this.#recovery = recovery;
    this.#presence = presence;
    this.#ages = ages;
    this.#tdMs = Math.floor(tdMs);
    this.#log = log;
    this.#roster = roster;
    this.#cursorAfterReturn = rule;
  }

  /** Redoes a registration or deregistration that the requester's log has, but a restore has undone. */
  reconcile(request: RegisterRequest | ReconnectRequest, now: Millis): void {
    const { id, position, address } = request;
    const relation = this.#recovery.restoreAfter(id, position);
    if (relation === undefined || position === undefined) return;
    const member = this.#roster.get(id);
    if (member?.record) {
      // A process with another log may have taken the member over.
      if (position.isMember || member.isHeard) return;
      PERSISTENT_LANDMARKS.revivedRemoved.pass();
      this.#remove(member);
      return;
    }
    // A log that ends before the backup does is that of a member that was removed before it.
    const { restore, isAhead } = relation;
    const cursor = restore.membersAfter ?? restore.after;
    const hasJoinedSince = position.isMember &&
      (isAhead || position.logged >= Math.min(cursor, restore.after));
    if (!hasJoinedSince || this.#refuseNewcomer() !== null) return;
    PERSISTENT_LANDMARKS.readmitted.pass();
    const session = request.request;
    const offlineSince = restore.at;
    this.#roster.begin({ id, address, state: "offline", session, cursor, offlineSince }, now);
  }

  /** Returns why a request must be refused, or null. */
  refuse(request: Request, now: Millis): Refusal | null {
    const { type, id } = request;
    const member = this.#roster.get(id);
    const record = member?.record ?? null;
    if (type === "register" && record === null) return this.#refuseNewcomer();
    if (member === undefined || record === null) {
      return { reason: `${id} is not registered: register first`, standing: "unknown" };
    }
    if (type === "register" || type === "reconnect") {
      const isAlive = this.#presence.isAlive(member, now);
      return (isAlive ? refusePlace(member, request) : null) ??
        this.#refuseLoss(member, request, now);
    }
    if (request.session !== undefined && request.session !== record.session) {
      PERSISTENT_LANDMARKS.replacedRefused.pass();
      return { reason: `Another process has taken over ${id}`, standing: "replaced" };
    }
    const isLeaving = type === "disconnect" || type === "deregister";
    if (isLeaving && request.session === undefined && this.#presence.isAlive(member, now)) {
      PERSISTENT_LANDMARKS.strangerRefused.pass();
      return refuseStranger(member, type);
    }
    if (type === "deregister" || record.state === "online") return null;
    const reason = isLeaving ? `${id} is already offline` : `${id} is offline: reconnect first`;
    return { reason, standing: "offline" };
  }

  #refuseNewcomer(): Refusal | null {
    if (this.#roster.size < MAX_MEMBERS) return null;
    return { reason: `There are already ${MAX_MEMBERS} members, which is the limit` };
  }

  /** How many messages the member would get if it came back now. */
  waitingFor(member: Member, now: Millis): number {
    return this.#log.lastSeq - this.#cursorOf(member, now);
  }

  #refuseLoss(
    member: Member,
    request: RegisterRequest | ReconnectRequest,
    now: Millis,
  ): Refusal | null {
    if (request.type === "reconnect" || !request.unlessWaiting) return null;
    const count = this.waitingFor(member, now);
    if (count === 0) return null;
    const waiting = count === 1 ? "1 message is" : `${count} messages are`;
    const reason = `${waiting} waiting for ${member.id}: join to get them, or deregister first`;
    return { reason, standing: "offline" };
  }

  /** Grants a request. Returns the number to answer with. */
  apply(request: MembershipRequest, now: Millis): number {
    switch (request.type) {
      case "register":
        this.#recovery.noteChange(request.id);
        return this.#begin(request, this.#log.lastSeq, now);
      case "reconnect":
        return this.#return(request, this.#roster.get(request.id)!, now);
      case "move":
        // The next attempt to connect goes there.
        PERSISTENT_LANDMARKS.moved.pass();
        this.#roster.save(this.#roster.get(request.id)!, { address: request.address });
        return this.#log.lastSeq;
      case "disconnect": {
        const member = this.#roster.get(request.id)!;
        this.#roster.save(member, { state: "offline", offlineSince: now });
        return this.#log.lastSeq;
      }
      case "deregister":
        this.#remove(this.#roster.get(request.id)!);
        return this.#log.lastSeq;
    }
  }

  #remove(member: Member): void {
    this.#recovery.noteChange(member.id);
    this.#roster.remove(member);
  }

  #return(request: ReconnectRequest, member: Member, now: Millis): number {
    const cursor = this.#cursorOf(member, now);
    const { returnedInTime, returnedLate } = PERSISTENT_LANDMARKS;
    (cursor === member.cursor ? returnedInTime : returnedLate).pass();
    return this.#begin(request, cursor, now);
  }

  /** Begins a session that gets the messages above `cursor`. */
  #begin(request: RegisterRequest | ReconnectRequest, cursor: number, now: Millis): number {
    const { id, address, request: session } = request;
    const before = this.#roster.get(id)?.record;
    this.#roster.begin(
      { ...before, id, address, state: "online", session, cursor, offlineSince: null },
      now,
    );
    return cursor;
  }

  #cursorOf(member: Member, arrival: Millis): number {
    const { cursor } = member;
    const since = this.#offlineSince(member, arrival);
    return this.#cursorAfterReturn({ cursor, since, arrival, tdMs: this.#tdMs }, this.#ages);
  }

  /** Since when a member counts as offline: now if it seems to be alive; if it has died, since its
   * last heartbeat. */
  #offlineSince(member: Member, now: Millis): Millis {
    const { state, offlineSince } = member.record!;
    if (state === "offline") return offlineSince!;
    return this.#presence.isAlive(member, now) ? now : member.lostSince ?? member.aliveAt;
  }
}

/** A process may have only one place, and a place only one process. */
function refusePlace(
  living: Member,
  { id, address, takeOver }: RegisterRequest | ReconnectRequest,
): Refusal | null {
  const { address: other } = living.record!;
  if (takeOver || isSame(address, other)) return null;
  PERSISTENT_LANDMARKS.placeRefused.pass();
  return { reason: `${id} is already online ${describePlace(other)}`, standing: "online" };
}

/** Without a session, a request may come from an old process: it must not end a living one. */
function refuseStranger({ id, record }: Member, type: "disconnect" | "deregister"): Refusal {
  const { address } = record!;
  return {
    reason: `${id} is online ${describePlace(address)}: only the process there can ${type} it`,
    standing: "online",
  };
}

function isSame(one: Address, other: Address): boolean {
  return one.host === other.host && one.port === other.port;
}
