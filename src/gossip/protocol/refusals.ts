/**
 * Decides when a refused TCP connection may shorten the suspicion of a silent member.
 *
 * The machine of a killed process refuses connections, but so does a firewall. So a node whose
 * connection is refused starts a verification: it asks all other members to try both of the silent
 * member's ports. A node that gets through replies with `ack`, and the suspicion then runs for its
 * full time. A node whose connection is also refused replies with `nack`, as in Lifeguard (Dadgar,
 * Phillips and Currey, 2018). The member is declared dead if, after one probe timeout,
 *
 * - no node has reached it,
 * - all other nodes have replied, or have had four probe timeouts to do so, and
 * - another node confirms the refusal, by a `nack` or by reporting the death, or the ports of all
 *   other members refuse connections too.
 *
 * By then, the other nodes have had their own connections refused, so they accept the death report
 * without verifying it again.
 *
 * After one verification, further refusals at that address are ignored until the address accepts a
 * connection. A permanent firewall therefore causes at most one false report per node.
 *
 * SWIM's timeouts alone are either slow or wrong on a busy machine, and asking only a sample of the
 * nodes would miss the one that gets through.
 */

import type { Millis } from "../../base/process.ts";
import type { Contact } from "./contacts.ts";
import { GOSSIP_COVERAGE_POINTS } from "./coverage.ts";
import type { GossipOutbox } from "./gossip_options.ts";
import type { MemberTable } from "./member_table.ts";
import {
  MAX_MEMBERS,
  type MemberRecord,
  type MembershipMessage,
  type NodeName,
  PORT_CHECK_PROBE,
} from "./messages.ts";

/**
 * A verification pings the silent member this many times per probe timeout, and resends the ping
 * requests to the other members with every second ping.
 */
const PINGS_PER_TIMEOUT = 4;

/**
 * The other members have this many probe timeouts to reply. A reply takes two round trips, and
 * between regions each may exceed a probe timeout.
 */
const REPLY_WAIT_IN_TIMEOUTS = 4;

/** A refusal corroborates another node's report for this many probe timeouts. */
const REFUSAL_VALIDITY_IN_TIMEOUTS = 8;

export interface RefusalOutbox extends Pick<GossipOutbox, "checkPort"> {
  send(address: string, body: MembershipMessage, to: NodeName): void;
}

/**
 * The state for a member whose port has refused a connection, and that hasn't been reached since.
 */
interface Verification {
  readonly record: MemberRecord;
  readonly refusedAt: Millis;
  /**
   * The members that were asked to try the port and haven't replied; null if this node doesn't lead
   * the verification.
   */
  readonly pendingMembers: Set<NodeName> | null;
  hasNack: boolean;
  pingCount: number;
  /** When to send the next ping or decide; Infinity if only a reply can change the outcome. */
  dueAt: Millis;
}

/** Other nodes' requests to try a member's port. */
interface PortCheckRequest {
  readonly record: MemberRecord;
  /** The requesters' names, by address. */
  readonly requesters: Map<string, NodeName>;
}

export class RefusalVerifier {
  readonly #table: MemberTable;
  readonly #outbox: RefusalOutbox;
  readonly #timeoutMs: Millis;
  /** The verifications in progress. Only members that are up have one. */
  readonly #verifications = new Map<NodeName, Verification>();
  readonly #portCheckRequests = new Map<NodeName, PortCheckRequest>();
  /** Suspects that another node has reported dead. */
  readonly #reportedDeadNames = new Set<NodeName>();
  /** Addresses whose refusals are ignored, oldest first. */
  readonly #distrustedAddresses = new Set<string>();

  /** @param timeoutMs The probe timeout. */
  constructor(table: MemberTable, outbox: RefusalOutbox, timeoutMs: Millis) {
    this.#table = table;
    this.#outbox = outbox;
    this.#timeoutMs = timeoutMs;
  }

  /** When `tick` must be called next. */
  get deadline(): Millis {
    let earliestAt = Infinity;
    // This getter runs after every message, and the map is nearly always empty.
    if (this.#verifications.size === 0) return earliestAt;
    for (const { dueAt } of this.#verifications.values()) earliestAt = Math.min(earliestAt, dueAt);
    return earliestAt;
  }

  /**
   * Handles a refused connection.
   *
   * @param silentMembers The members at this address that are suspects, or haven't replied to the
   * current probe.
   */
  refused(address: string, silentMembers: readonly MemberRecord[], now: Millis): void {
    const isTrusted = !this.#distrustedAddresses.has(address);
    const requests = this.#takeRequests(address);
    if (silentMembers.length + requests.length === 0) return this.#awaitNextMessage(address, now);
    for (const { record, requesters } of requests) {
      const isUp = this.#table.isUp(record.name);
      if (isUp && !isTrusted) continue;
      this.#replyToRequesters(requesters, { type: "nack", target: record.name });
      if (isUp && !this.#verifications.has(record.name)) this.#startVerification(record, null, now);
    }
    if (!isTrusted) return;
    for (const record of silentMembers) {
      if (this.#verifications.get(record.name)?.pendingMembers) continue;
      const otherNames = this.#table.upNames.filter((name) => name !== record.name);
      this.#startVerification(record, new Set(otherNames), now);
    }
  }

  /**
   * Handles an accepted connection: a process is listening at the address, though it may be paused.
   */
  accepted(address: string): void {
    for (const { record, requesters } of this.#takeRequests(address)) {
      this.#replyToRequesters(requesters, {
        type: "ack",
        target: record.name,
        probe: PORT_CHECK_PROBE,
      });
    }
    for (const [name, { record }] of this.#verifications) {
      if (record.address === address) this.#verifications.delete(name);
    }
    this.#distrustedAddresses.delete(address);
  }

  /** Tries a member's port on behalf of `requester`, whose own connection was refused. */
  checkPortFor(record: MemberRecord, requester: Contact): void {
    const existingRequest = this.#portCheckRequests.get(record.name);
    const requesters = existingRequest?.record.address === record.address
      ? existingRequest.requesters
      : new Map<string, NodeName>();
    if (requesters.size < MAX_MEMBERS) requesters.set(requester.address, requester.name);
    this.#portCheckRequests.set(record.name, { record, requesters });
    this.#outbox.checkPort(record.address);
  }

  /** Records that the target's port has refused a connection from another member too. */
  receiveNack(target: NodeName, from: NodeName, now: Millis): void {
    const verification = this.#verifications.get(target);
    if (!verification?.pendingMembers?.delete(from) || !this.#isRefusalRecent(verification, now)) {
      return;
    }
    verification.hasNack = true;
    if (verification.dueAt === Infinity) verification.dueAt = now;
  }

  /**
   * Records another node's report that this suspect is dead. Returns whether the suspect's port has
   * recently refused a connection from this node too.
   */
  recordDeathReport(name: NodeName, now: Millis): boolean {
    const verification = this.#verifications.get(name);
    if (verification !== undefined && !this.#isRefusalRecent(verification, now)) {
      this.#verifications.delete(name);
    }
    this.#reportedDeadNames.add(name);
    if (verification === undefined || !this.#verifications.has(name)) return false;
    if (verification.dueAt === Infinity) {
      verification.dueAt = Math.max(now, verification.refusedAt + this.#timeoutMs);
    }
    return true;
  }

  /** Records that the member has replied to this node or to another node. */
  markReached(name: NodeName): void {
    this.#portCheckRequests.delete(name);
    this.#reportedDeadNames.delete(name);
    if (this.#endVerification(name)) GOSSIP_COVERAGE_POINTS.refusalDisproved.hit();
  }

  /** Handles a change of a member's record. */
  memberChanged({ name, address, incarnation, state }: MemberRecord): void {
    this.#reportedDeadNames.delete(name);
    const recordBeingVerified = this.#verifications.get(name)?.record;
    const isSameProcess = recordBeingVerified?.incarnation === incarnation &&
      recordBeingVerified.address === address;
    if (state !== "suspect" || !isSameProcess) this.#endVerification(name);
    if (state === "alive") this.recheck(address);
    if (state === "dead" || state === "left") this.#portCheckRequests.delete(name);
  }

  /** Retries a distrusted address: the firewall may be gone, or a new process may be listening. */
  recheck(address: string): void {
    if (this.#distrustedAddresses.has(address)) this.#outbox.checkPort(address);
  }

  /** Advances the verifications. Returns the members found dead. */
  tick(now: Millis): NodeName[] {
    if (now < this.deadline) return [];
    const verifications = [...this.#verifications.values()];
    const allPortsRefuse =
      verifications.filter(({ pendingMembers }) => pendingMembers !== null).length ===
        this.#table.upCount;
    const deadNames: NodeName[] = [];
    for (const verification of verifications) {
      if (this.#isDead(verification, allPortsRefuse, now)) deadNames.push(verification.record.name);
      else if (now >= verification.dueAt) this.#advanceVerification(verification, now);
    }
    return deadNames;
  }

  #startVerification(
    record: MemberRecord,
    pendingMembers: Set<NodeName> | null,
    now: Millis,
  ): void {
    const verification: Verification = {
      record,
      refusedAt: now,
      pendingMembers,
      hasNack: false,
      pingCount: 0,
      dueAt: now,
    };
    this.#verifications.set(record.name, verification);
    this.#advanceVerification(verification, now);
  }

  /** Ends a verification and distrusts the address. Returns whether one was in progress. */
  #endVerification(name: NodeName): boolean {
    const verification = this.#verifications.get(name);
    if (verification === undefined) return false;
    this.#verifications.delete(name);
    this.#distrust(verification.record.address);
    return true;
  }

  #advanceVerification(verification: Verification, now: Millis): void {
    const { record: { name: target, address }, pendingMembers, refusedAt } = verification;
    const endsAt = refusedAt + REPLY_WAIT_IN_TIMEOUTS * this.#timeoutMs;
    if (pendingMembers === null || now >= endsAt) {
      verification.dueAt = Infinity;
      return;
    }
    const pingCount = ++verification.pingCount;
    verification.dueAt = Math.max(
      now,
      refusedAt + this.#timeoutMs * (pingCount / PINGS_PER_TIMEOUT),
    );
    this.#outbox.send(address, { type: "ping", target, probe: 0 }, target);
    if (pingCount % 2 === 0) return;
    for (const name of pendingMembers) {
      if (!this.#table.isUp(name)) pendingMembers.delete(name);
      else {
        const request = { type: "ping-request", target, address, probe: PORT_CHECK_PROBE } as const;
        this.#outbox.send(this.#table.get(name)!.address, request, name);
      }
    }
  }

  /** Applies the rule at the top of this file. */
  #isDead(verification: Verification, allPortsRefuse: boolean, now: Millis): boolean {
    const { record, refusedAt, pendingMembers, hasNack } = verification;
    const timeoutsToWait = pendingMembers === null || pendingMembers.size === 0
      ? 1
      : REPLY_WAIT_IN_TIMEOUTS;
    const isConfirmed = hasNack || this.#reportedDeadNames.has(record.name) || allPortsRefuse;
    return isConfirmed && now >= refusedAt + timeoutsToWait * this.#timeoutMs;
  }

  #isRefusalRecent({ refusedAt }: Verification, now: Millis): boolean {
    return now < refusedAt + REFUSAL_VALIDITY_IN_TIMEOUTS * this.#timeoutMs;
  }

  #takeRequests(address: string): PortCheckRequest[] {
    const requests = [...this.#portCheckRequests.values()].filter(({ record }) =>
      record.address === address
    );
    for (const { record } of requests) this.#portCheckRequests.delete(record.name);
    return requests;
  }

  #replyToRequesters(requesters: ReadonlyMap<string, NodeName>, body: MembershipMessage): void {
    for (const [address, name] of requesters) this.#outbox.send(address, body, name);
  }

  /**
   * Handles a refusal by a member that has replied in the meantime. That reply may have been its
   * last, so only its next message shows that the refusal was misleading.
   */
  #awaitNextMessage(address: string, now: Millis): void {
    if (this.#distrustedAddresses.has(address)) return;
    const record = this.#table.records.find((member) =>
      member.address === address && this.#table.isUp(member.name)
    );
    if (record === undefined) this.#distrust(address);
    else if (!this.#verifications.has(record.name)) this.#startVerification(record, null, now);
  }

  #distrust(address: string): void {
    this.#distrustedAddresses.add(address);
    if (this.#distrustedAddresses.size > MAX_MEMBERS) {
      this.#distrustedAddresses.delete(this.#distrustedAddresses.values().next().value!);
    }
  }
}
