/**
 * The SWIM failure detector (Das, Gupta and Motivala, SWIM: Scalable Weakly-consistent
 * Infection-style Process Group Membership Protocol, 2002, sections 3.1 and 4.2).
 *
 * Each protocol period probes one member. If the member doesn't reply to a ping in time, other
 * members are asked to ping it, and the host tries to connect to its TCP port. The ping is also
 * repeated, because a lost datagram is likelier than a crash. A member that is still silent at the
 * end of the period becomes a suspect, and a suspect that doesn't refute the suspicion in time is
 * declared dead. If its port refuses connections and no other member reaches it either, it is
 * declared dead sooner (`refusals.ts`). So a killed process is detected quickly, while a slow one
 * gets plenty of time.
 *
 * Suspicions and deaths are reported to the outbox's `reportFailure`. Every change of a member's
 * record, from any source, must be passed to `memberChanged`.
 */

import { assert } from "../../base/assert.ts";
import type { Millis } from "../../base/process.ts";
import type { Random } from "../../base/random.ts";
import type { Contact } from "./contacts.ts";
import { GOSSIP_COVERAGE_POINTS } from "./coverage.ts";
import type { GossipOutbox, MembershipOptions } from "./gossip_options.ts";
import type { MemberChange, MemberTable } from "./member_table.ts";
import {
  type Ack,
  type MemberRecord,
  type MembershipMessage,
  type MemberState,
  type Nack,
  type NodeName,
  type PingRequest,
  PORT_CHECK_PROBE,
} from "./messages.ts";
import { RefusalVerifier } from "./refusals.ts";
import { Suspicions } from "./suspicions.ts";

/** An unanswered ping is repeated after this fraction of the probe timeout. */
const PING_REPEAT_FRACTION = 1 / 2;

/** The maximum number of members asked to probe a suspect, halfway through its suspicion. */
const SUSPECT_PROBE_FANOUT = 32;

export interface DetectorOutbox extends Pick<GossipOutbox, "checkPort"> {
  send(address: string, body: MembershipMessage, to: NodeName): void;
  /** Piggybacks this record on the next message. */
  piggyback(record: MemberRecord): void;
  /** Reports a member as suspect or dead. */
  reportFailure(record: MemberRecord, now: Millis): void;
}

/** The probe of one protocol period. */
interface Probe {
  readonly target: NodeName;
  readonly id: number;
  /** When to repeat the ping. */
  pingAt: Millis;
  /** When to start the indirect probes. */
  readonly indirectAt: Millis;
  isIndirectSent: boolean;
  hasReply: boolean;
}

export class FailureDetector {
  readonly #options: MembershipOptions;
  readonly #table: MemberTable;
  readonly #outbox: DetectorOutbox;
  readonly #probeOrder: ProbeOrder;
  readonly #suspicions: Suspicions;
  readonly #refusals: RefusalVerifier;
  readonly #relays = new PingRelays();
  /** Null if there was no member to probe in this period. */
  #probe: Probe | null = null;
  #periodEndsAt: Millis;
  #lastProbeId = 0;

  constructor(
    options: MembershipOptions,
    table: MemberTable,
    outbox: DetectorOutbox,
    random: Random,
    now: Millis,
  ) {
    this.#options = options;
    this.#table = table;
    this.#outbox = outbox;
    this.#probeOrder = new ProbeOrder(table, random);
    this.#suspicions = new Suspicions(options.suspicionMs, options.probeTimeoutMs);
    this.#refusals = new RefusalVerifier(table, outbox, options.probeTimeoutMs);
    // A random offset keeps nodes that start together from probing at the same time.
    this.#periodEndsAt = now + random.float() * options.probeIntervalMs;
  }

  /** When the first suspicion expires; Infinity if no member is suspected. */
  get suspicionDeadline(): Millis {
    return this.#suspicions.firstExpiresAt;
  }

  /** When `tick` must be called next. */
  get deadline(): Millis {
    const earliestAt = Math.min(
      this.#periodEndsAt,
      this.#suspicions.deadline,
      this.#refusals.deadline,
    );
    const probe = this.#probe;
    if (probe === null || probe.hasReply) return earliestAt;
    return Math.min(earliestAt, probe.pingAt, probe.isIndirectSent ? Infinity : probe.indirectAt);
  }

  /** Handles a change of a member's record. */
  memberChanged(record: MemberRecord, change: MemberChange, now: Millis): void {
    const { name, state } = record;
    if (change === "up") this.#probeOrder.add(name);
    if (state === "suspect") this.#suspicions.start(name, now);
    else this.#suspicions.end(name);
    this.#refusals.memberChanged(record);
  }

  /**
   * Handles another node's report that this suspect is dead. The suspect is probed directly, unless
   * its port has refused a connection from this node too.
   */
  receiveDeathReport(name: NodeName, now: Millis): void {
    if (!this.#refusals.recordDeathReport(name, now)) this.#suspicions.startNotifying(name, now);
  }

  /**
   * Records a message from a member. Any message counts as a reply to the current probe of that
   * member.
   */
  recordMessageFrom(name: NodeName): void {
    if (this.#probe?.target === name) this.#probe.hasReply = true;
    this.#refusals.markReached(name);
  }

  /** Pings the target on behalf of the requesting node. */
  receivePingRequest(message: PingRequest, requester: Contact): void {
    const { target } = message;
    const probeId = ++this.#lastProbeId;
    const record = this.#table.get(target);
    this.#relays.add(probeId, message, requester);
    if (record?.state === "suspect") this.#outbox.piggyback(record);
    this.#outbox.send(message.address, { type: "ping", target, probe: probeId }, target);
    if (message.probe === PORT_CHECK_PROBE && record?.address === message.address) {
      this.#refusals.checkPortFor(record, requester);
    }
  }

  /** Handles an ack for a direct, indirect or relayed ping. */
  receiveAck({ target, probe: probeId }: Ack): void {
    const probe = this.#probe;
    if (probe?.target === target && probe.id === probeId) this.recordMessageFrom(target);
    // The ack may mean only that the target's TCP port accepted a connection, so the target stays a
    // suspect.
    if (probeId === PORT_CHECK_PROBE) this.#refusals.markReached(target);
    const relay = this.#relays.take(probeId, target);
    if (relay === undefined) return;
    GOSSIP_COVERAGE_POINTS.pingRelayed.hit();
    // If the target has just refuted a suspicion, its record passes the refutation on to the
    // requester.
    const record = this.#table.get(target);
    if (record !== undefined) this.#outbox.piggyback(record);
    const { name, address } = relay.requester;
    this.#outbox.send(address, { type: "ack", target, probe: relay.probe }, name);
  }

  /** Records that the target's port has refused a connection from another member too. */
  receiveNack({ target }: Nack, from: NodeName, now: Millis): void {
    this.#refusals.receiveNack(target, from, now);
  }

  /** A connection to this address was accepted. */
  accepted(address: string): void {
    this.#refusals.accepted(address);
  }

  /** A connection to this address was refused. */
  refused(address: string, now: Millis): void {
    const probe = this.#probe;
    const isSilent = probe !== null && probe.isIndirectSent && !probe.hasReply;
    const silentNames = new Set(this.#suspicions.names);
    if (isSilent) silentNames.add(probe.target);
    const silentMembers = [...silentNames].filter((name) => this.#table.isUp(name))
      .map((name) => this.#table.get(name)!)
      .filter((record) => record.address === address);
    this.#refusals.refused(address, silentMembers, now);
  }

  tick(now: Millis): void {
    for (const name of this.#suspicions.expired(now)) {
      assert(this.#table.get(name)?.state === "suspect", "a refuted suspicion never expires");
      GOSSIP_COVERAGE_POINTS.suspicionExpired.hit();
      this.#reportFailure(name, "dead", now);
    }
    for (const name of this.#refusals.tick(now)) {
      GOSSIP_COVERAGE_POINTS.refusalConfirmed.hit();
      this.#reportFailure(name, "dead", now);
    }
    for (const name of this.#suspicions.takeDueNotifications(now)) this.#notifySuspect(name);
    for (const name of this.#suspicions.takeDueIndirectProbes(now)) this.#notifyIndirectly(name);
    if (now >= this.#periodEndsAt) {
      this.#endPeriod(now);
      this.#startPeriod(now);
    } else if (this.#probe !== null && !this.#probe.hasReply) {
      this.#advanceProbe(this.#probe, now);
    }
  }

  #endPeriod(now: Millis): void {
    const probe = this.#probe;
    if (probe === null || probe.hasReply) return;
    if (this.#table.get(probe.target)?.state === "alive") {
      this.#reportFailure(probe.target, "suspect", now);
    }
    this.#suspicions.recordFailedProbe(probe.target, now);
  }

  #startPeriod(now: Millis): void {
    const { probeIntervalMs, probeTimeoutMs } = this.#options;
    this.#periodEndsAt = now + probeIntervalMs;
    const record = this.#probeOrder.take();
    this.#probe = record === undefined ? null : {
      target: record.name,
      id: ++this.#lastProbeId,
      pingAt: now,
      indirectAt: now + probeTimeoutMs,
      isIndirectSent: false,
      hasReply: false,
    };
    if (this.#probe !== null) this.#advanceProbe(this.#probe, now);
    if (record !== undefined) this.#refusals.recheck(record.address);
  }

  /** Repeats the ping and starts the indirect probes, each when it is due. */
  #advanceProbe(probe: Probe, now: Millis): void {
    const record = this.#table.get(probe.target);
    if (record === undefined || !this.#table.isUp(probe.target)) {
      this.#probe = null; // The target has since been declared dead or has left.
      return;
    }
    if (now >= probe.pingAt) {
      probe.pingAt = now + PING_REPEAT_FRACTION * this.#options.probeTimeoutMs;
      if (record.state === "suspect") this.#outbox.piggyback(record);
      const { name, address } = record;
      this.#outbox.send(address, { type: "ping", target: name, probe: probe.id }, name);
    }
    if (now >= probe.indirectAt && !probe.isIndirectSent) {
      probe.isIndirectSent = true;
      this.#probeIndirectly(record, probe.id);
    }
  }

  #probeIndirectly({ name: target, address }: MemberRecord, probeId: number): void {
    this.#outbox.checkPort(address);
    for (const helper of this.#table.sample(this.#options.indirectProbes, target)) {
      const request = { type: "ping-request", target, address, probe: probeId } as const;
      this.#outbox.send(helper.address, request, helper.name);
    }
  }

  /** Notifies a suspect, so that it can refute the suspicion if it is alive. */
  #notifySuspect(name: NodeName): void {
    const record = this.#table.get(name);
    if (record === undefined) return;
    this.#outbox.checkPort(record.address);
    this.#outbox.piggyback(record);
    this.#outbox.send(record.address, { type: "ping", target: name, probe: 0 }, name);
  }

  /** Asks other members to notify a suspect. Their acks carry its refutation. */
  #notifyIndirectly(target: NodeName): void {
    const record = this.#table.get(target)!;
    const { address } = record;
    for (const helper of this.#table.sample(SUSPECT_PROBE_FANOUT, target)) {
      this.#outbox.piggyback(record);
      const request = { type: "ping-request", target, address, probe: 0 } as const;
      this.#outbox.send(helper.address, request, helper.name);
    }
  }

  #reportFailure(name: NodeName, state: MemberState, now: Millis): void {
    const record = this.#table.get(name);
    if (record !== undefined) this.#outbox.reportFailure({ ...record, state }, now);
  }
}

/**
 * The probe order: each member once per round, reshuffled for every round (SWIM, section 4.3). So
 * no member waits longer than two rounds for its next probe.
 */
class ProbeOrder {
  readonly #table: MemberTable;
  readonly #random: Random;
  /** The members left to probe in this round, in reverse order. */
  #remaining: NodeName[] = [];

  constructor(table: MemberTable, random: Random) {
    this.#table = table;
    this.#random = random;
  }

  /** Inserts a new member at a random position in this round. */
  add(name: NodeName): void {
    if (this.#remaining.length === 0 || this.#remaining.includes(name)) return;
    this.#remaining.splice(this.#random.below(this.#remaining.length + 1), 0, name);
  }

  /** Returns the next member that is up; undefined if all are down. */
  take(): MemberRecord | undefined {
    if (this.#table.upCount === 0) return undefined;
    for (;;) {
      if (this.#remaining.length === 0) this.#startRound();
      const record = this.#table.get(this.#remaining.pop()!);
      if (record !== undefined && this.#table.isUp(record.name)) return record;
    }
  }

  /** Starts a round with a Fisher-Yates shuffle. */
  #startRound(): void {
    this.#remaining = this.#table.upNames;
    for (let i = this.#remaining.length - 1; i > 0; i--) {
      const j = this.#random.below(i + 1);
      [this.#remaining[i], this.#remaining[j]] = [this.#remaining[j]!, this.#remaining[i]!];
    }
  }
}

/** The maximum number of relayed pings remembered. Beyond this, the oldest is forgotten. */
const MAX_RELAYS = 256;

/** A ping sent on behalf of another node. */
interface Relay {
  readonly target: NodeName;
  readonly requester: Contact;
  /** The requester's probe ID. */
  readonly probe: number;
}

/**
 * The unanswered pings sent on behalf of other nodes (SWIM, section 3.1), keyed by this node's
 * probe ID.
 */
class PingRelays {
  readonly #relays = new Map<number, Relay>();

  /** Records that ping `probeId` was sent on behalf of the requester. */
  add(probeId: number, { target, probe }: PingRequest, requester: Contact): void {
    this.#relays.set(probeId, { target, requester, probe });
    if (this.#relays.size > MAX_RELAYS) this.#relays.delete(this.#relays.keys().next().value!);
  }

  /** Removes and returns the relay for an acknowledged ping, if the relay is still pending. */
  take(probeId: number, target: NodeName): Relay | undefined {
    const relay = this.#relays.get(probeId);
    if (relay?.target !== target) return undefined;
    this.#relays.delete(probeId);
    return relay;
  }
}
