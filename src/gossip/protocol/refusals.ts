/**
 * Decides when a refused TCP connection may shorten the suspicion of a silent member.
 *
 * The machine of a killed process refuses connections, but so does a firewall. So the node that is
 * refused asks all other members to try both of the member's ports. One that gets through answers
 * `ack`, and the suspicion then takes its full time. One that is refused too answers `nack`, as in
 * Lifeguard (Dadgar, Phillips and Currey, 2018). The member is dead if, after one probe timeout,
 *
 * - nobody has reached it,
 * - all others have answered, or have had a second timeout to do so, and
 * - another node confirms it, by a `nack` or by reporting the death, or all others refuse too.
 *
 * The other nodes then have refusals of their own, so they accept the report without asking again.
 *
 * After one such verification, further refusals at that address are ignored until it accepts a
 * connection. So a firewall that stays causes at most one wrong report per node.
 *
 * @module
 */

import type { Millis } from "../../core/protocol/process.ts";
import type { GossipOutbox } from "./gossip_options.ts";
import { GOSSIP_LANDMARKS } from "./landmarks.ts";
import type { MemberTable } from "./member_table.ts";
import {
  MAX_MEMBERS,
  type MemberRecord,
  type MembershipMessage,
  type NodeName,
  REFUSAL_PROBE,
} from "./messages.ts";

/** A verification pings its member this often per probe timeout, and repeats its requests with every
 * second ping. */
const PINGS_PER_TIMEOUT = 4;

/** A refusal supports another node's report for this many probe timeouts. */
const FRESH_TIMEOUTS = 8;

/** What verifications need from the node. */
export interface RefusalOutbox extends Pick<GossipOutbox, "check"> {
  send(address: string, body: MembershipMessage): void;
}

/** A member's port has refused, and the member hasn't been reached since. */
interface Verification {
  readonly record: MemberRecord;
  readonly refusedAt: Millis;
  /** The members that were asked and haven't answered; null if another node does the asking. */
  readonly awaited: Set<NodeName> | null;
  hasNack: boolean;
  pings: number;
  /** When to ping or decide next; Infinity if only an answer can change anything. */
  dueAt: Millis;
}

/** Other nodes' requests to try a member's port. */
interface Request {
  readonly record: MemberRecord;
  /** Their addresses. */
  readonly requesters: Set<string>;
}

/** The refusals that one node has met. */
export class Refusals {
  readonly #table: MemberTable;
  readonly #outbox: RefusalOutbox;
  readonly #timeoutMs: Millis;
  /** Only of members that are up. */
  readonly #verifications = new Map<NodeName, Verification>();
  readonly #requests = new Map<NodeName, Request>();
  /** Suspects that another node has reported dead. */
  readonly #reported = new Set<NodeName>();
  /** Addresses whose refusals are ignored, oldest first. */
  readonly #distrusted = new Set<string>();

  /** @param timeoutMs The probe timeout. */
  constructor(table: MemberTable, outbox: RefusalOutbox, timeoutMs: Millis) {
    this.#table = table;
    this.#outbox = outbox;
    this.#timeoutMs = timeoutMs;
  }

  /** When `tick` must be called next. */
  get deadline(): Millis {
    let at = Infinity;
    // Read after every message, and nearly always empty.
    if (this.#verifications.size === 0) return at;
    for (const { dueAt } of this.#verifications.values()) at = Math.min(at, dueAt);
    return at;
  }

  /** A connection was refused.
   *
   * @param silent The members at this address that this node suspects, or probes in vain. */
  refused(address: string, silent: readonly MemberRecord[], now: Millis): void {
    const isTrusted = !this.#distrusted.has(address);
    const requests = this.#takeRequests(address);
    if (silent.length + requests.length === 0) return this.#distrustIfUnexplained(address);
    for (const { record, requesters } of requests) {
      const isUp = this.#table.isUp(record.name);
      if (isUp && !isTrusted) continue;
      this.#answer(requesters, { type: "nack", target: record.name });
      if (isUp && !this.#verifications.has(record.name)) this.#begin(record, null, now);
    }
    if (!isTrusted) return;
    for (const record of silent) {
      if (this.#verifications.get(record.name)?.awaited) continue;
      const others = this.#table.upNames.filter((name) => name !== record.name);
      this.#begin(record, new Set(others), now);
    }
  }

  /** A connection was accepted: a process listens there, though it may be stopped. */
  accepted(address: string): void {
    for (const { record, requesters } of this.#takeRequests(address)) {
      this.#answer(requesters, { type: "ack", target: record.name, probe: REFUSAL_PROBE });
    }
    for (const [name, { record }] of this.#verifications) {
      if (record.address === address) this.#verifications.delete(name);
    }
    this.#distrusted.delete(address);
  }

  /** The node at `requester` was refused by this member, and asks us to try. */
  requested(record: MemberRecord, requester: string): void {
    const known = this.#requests.get(record.name);
    const requesters = known?.record.address === record.address
      ? known.requesters
      : new Set<string>();
    if (requesters.size < MAX_MEMBERS) requesters.add(requester);
    this.#requests.set(record.name, { record, requesters });
    this.#outbox.check(record.address);
  }

  /** Another member was refused by the target too. */
  receiveNack(target: NodeName, from: NodeName, now: Millis): void {
    const verification = this.#verifications.get(target);
    if (!verification?.awaited?.delete(from) || !this.#isFresh(verification, now)) return;
    verification.hasNack = true;
    if (verification.dueAt === Infinity) verification.dueAt = now;
  }

  /** Another node reports this suspect as dead. Returns whether it has lately refused this node too. */
  reported(name: NodeName, now: Millis): boolean {
    const verification = this.#verifications.get(name);
    if (verification !== undefined && !this.#isFresh(verification, now)) {
      this.#verifications.delete(name);
    }
    this.#reported.add(name);
    if (verification === undefined || !this.#verifications.has(name)) return false;
    if (verification.dueAt === Infinity) {
      verification.dueAt = Math.max(now, verification.refusedAt + this.#timeoutMs);
    }
    return true;
  }

  /** The member has answered, to this node or to another. */
  reached(name: NodeName): void {
    this.#requests.delete(name);
    this.#reported.delete(name);
    if (this.#end(name)) GOSSIP_LANDMARKS.refusalDisproved.pass();
  }

  /** There is news of a member. */
  changed({ name, address, incarnation, state }: MemberRecord): void {
    this.#reported.delete(name);
    const known = this.#verifications.get(name)?.record;
    const isSame = known?.incarnation === incarnation && known.address === address;
    if (state !== "suspect" || !isSame) this.#end(name);
    if (state === "alive") this.recheck(address);
    if (state === "dead" || state === "left") this.#requests.delete(name);
  }

  /** Tries a distrusted address: the firewall may be gone, or a new process may listen. */
  recheck(address: string): void {
    if (this.#distrusted.has(address)) this.#outbox.check(address);
  }

  /** Does what is due. Returns the members that are dead. */
  tick(now: Millis): NodeName[] {
    if (now < this.deadline) return [];
    const all = [...this.#verifications.values()];
    const isAlone = all.filter(({ awaited }) => awaited !== null).length === this.#table.upCount;
    const dead: NodeName[] = [];
    for (const verification of all) {
      if (this.#isDead(verification, isAlone, now)) dead.push(verification.record.name);
      else if (now >= verification.dueAt) this.#pursue(verification, now);
    }
    return dead;
  }

  #begin(record: MemberRecord, awaited: Set<NodeName> | null, now: Millis): void {
    const verification = { record, refusedAt: now, awaited, hasNack: false, pings: 0, dueAt: now };
    this.#verifications.set(record.name, verification);
    this.#pursue(verification, now);
  }

  /** Returns whether there was a verification. */
  #end(name: NodeName): boolean {
    const verification = this.#verifications.get(name);
    if (verification === undefined) return false;
    this.#verifications.delete(name);
    this.#distrust(verification.record.address);
    return true;
  }

  #pursue(verification: Verification, now: Millis): void {
    const { record: { name: target, address }, awaited, refusedAt } = verification;
    const endsAt = refusedAt + 2 * this.#timeoutMs;
    if (awaited === null || now >= endsAt) {
      verification.dueAt = Infinity;
      return;
    }
    const pings = ++verification.pings;
    verification.dueAt = Math.max(now, refusedAt + this.#timeoutMs * (pings / PINGS_PER_TIMEOUT));
    this.#outbox.send(address, { type: "ping", target, probe: 0 });
    if (pings % 2 === 0) return;
    for (const name of awaited) {
      if (!this.#table.isUp(name)) awaited.delete(name);
      else {
        const request = { type: "ping-request", target, address, probe: REFUSAL_PROBE } as const;
        this.#outbox.send(this.#table.get(name)!.address, request);
      }
    }
  }

  /** The rule at the top of this file. */
  #isDead(verification: Verification, isAlone: boolean, now: Millis): boolean {
    const { record, refusedAt, awaited, hasNack } = verification;
    const timeouts = awaited === null || awaited.size === 0 ? 1 : 2;
    const isConfirmed = hasNack || this.#reported.has(record.name) || isAlone;
    return isConfirmed && now >= refusedAt + timeouts * this.#timeoutMs;
  }

  #isFresh({ refusedAt }: Verification, now: Millis): boolean {
    return now < refusedAt + FRESH_TIMEOUTS * this.#timeoutMs;
  }

  #takeRequests(address: string): Request[] {
    const requests = [...this.#requests.values()].filter(({ record }) =>
      record.address === address
    );
    for (const { record } of requests) this.#requests.delete(record.name);
    return requests;
  }

  #answer(requesters: ReadonlySet<string>, body: MembershipMessage): void {
    for (const requester of requesters) this.#outbox.send(requester, body);
  }

  /** A refusal that nobody waits for: the member has answered meanwhile. */
  #distrustIfUnexplained(address: string): void {
    const isAwaited = this.#verifications.values().some(({ record }) => record.address === address);
    if (!isAwaited) this.#distrust(address);
  }

  #distrust(address: string): void {
    this.#distrusted.add(address);
    if (this.#distrusted.size > MAX_MEMBERS) {
      this.#distrusted.delete(this.#distrusted.values().next().value!);
    }
  }
}
