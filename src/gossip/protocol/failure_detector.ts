/**
 * Finds out which members have crashed (Das, Gupta and Motivala, SWIM: Scalable Weakly-consistent
 * Infection-style Process Group Membership Protocol, 2002, sections 3.1 and 4.2).
 *
 * Each period probes one member. If it doesn't answer a ping in time, other members are asked to
 * ping it, the ping is repeated, because a lost datagram is likelier than a crash, and the host
 * tries its TCP port. A member that stays silent to the end of the period becomes a suspect, and a
 * suspect that doesn't contradict this in time is dead. If its port refuses connections, and no other
 * member reaches it either, it is dead sooner (`refusals.ts`): so a killed process is noticed soon,
 * though a slow one gets a long time.
 *
 * Findings go to `accuse`; whatever becomes known of a member, from any source, must come back
 * through `changed`.
 *
 * @module
 */

import type { Millis } from "../../core/protocol/process.ts";
import type { Random } from "../../core/protocol/random.ts";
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
  REFUSAL_PROBE,
} from "./messages.ts";
import { Refusals } from "./refusals.ts";
import { Suspicions } from "./suspicions.ts";
import { GOSSIP_LANDMARKS } from "./landmarks.ts";

/** An unanswered ping is repeated after this fraction of the probe timeout. */
const REPEAT_PART = 1 / 2;

/** The most members to ask about a suspect, halfway through its suspicion. */
const ASKED_ABOUT_SUSPECT = 32;

/** What the detector needs from the node. */
export interface DetectorOutbox extends Pick<GossipOutbox, "check"> {
  send(address: string, body: MembershipMessage): void;
  /** Puts this record into the next message. */
  attach(record: MemberRecord): void;
  /** Reports a member as suspect or dead. */
  accuse(record: MemberRecord, now: Millis): void;
}

/** One period's probe. */
interface Probe {
  readonly target: NodeName;
  readonly number: number;
  /** When to ping it again. */
  pingAt: Millis;
  /** When to ask others. */
  readonly askAt: Millis;
  hasAsked: boolean;
  isAnswered: boolean;
}

/** The failure detector of one node. */
export class FailureDetector {
  readonly #options: MembershipOptions;
  readonly #table: MemberTable;
  readonly #outbox: DetectorOutbox;
  readonly #order: ProbeOrder;
  readonly #suspicions: Suspicions;
  readonly #refusals: Refusals;
  readonly #relays = new PingRelays();
  /** Null if there was nobody to probe in this period. */
  #probe: Probe | null = null;
  #periodEndsAt: Millis;
  #lastNumber = 0;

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
    this.#order = new ProbeOrder(table, random);
    this.#suspicions = new Suspicions(options.suspicionMs, options.probeTimeoutMs);
    this.#refusals = new Refusals(table, outbox, options.probeTimeoutMs);
    // Keeps nodes that start together from probing in step.
    this.#periodEndsAt = now + random.float() * options.probeIntervalMs;
  }

  /** When `tick` must be called next. */
  get deadline(): Millis {
    const at = Math.min(this.#periodEndsAt, this.#suspicions.deadline, this.#refusals.deadline);
    const probe = this.#probe;
    if (probe === null || probe.isAnswered) return at;
    return Math.min(at, probe.pingAt, probe.hasAsked ? Infinity : probe.askAt);
  }

  /** There is news of a member. */
  changed(record: MemberRecord, change: MemberChange, now: Millis): void {
    const { name, state } = record;
    if (change === "came") this.#order.add(name);
    if (state === "suspect") this.#suspicions.begin(name, now);
    else this.#suspicions.end(name);
    this.#refusals.changed(record);
  }

  /** Another node says that this suspect is dead. Without a refusal of its own, this node tries it. */
  reportedDead(name: NodeName, now: Millis): void {
    if (!this.#refusals.reported(name, now)) this.#suspicions.startTelling(name, now);
  }

  /** Any message from a member answers its probe. */
  heardFrom(name: NodeName): void {
    if (this.#probe?.target === name) this.#probe.isAnswered = true;
    this.#refusals.reached(name);
  }

  /** The node at this address asks us to ping the target. */
  receivePingRequest(message: PingRequest, address: string): void {
    const { target } = message;
    const number = ++this.#lastNumber;
    const record = this.#table.get(target);
    this.#relays.add(number, message, address);
    if (record?.state === "suspect") this.#outbox.attach(record);
    this.#outbox.send(message.address, { type: "ping", target, probe: number });
    if (message.probe === REFUSAL_PROBE && record?.address === message.address) {
      this.#refusals.requested(record, address);
    }
  }

  /** The target has answered our ping, or one we asked for. */
  receiveAck({ target, probe: number }: Ack): void {
    const probe = this.#probe;
    if (probe?.target === target && probe.number === number) this.heardFrom(target);
    // That may be only its port, so it stays a suspect.
    if (number === REFUSAL_PROBE) this.#refusals.reached(target);
    const relay = this.#relays.take(number, target);
    if (relay === undefined) return;
    GOSSIP_LANDMARKS.relayed.pass();
    // If the target has just contradicted a suspicion, this tells the requester.
    const record = this.#table.get(target);
    if (record !== undefined) this.#outbox.attach(record);
    this.#outbox.send(relay.address, { type: "ack", target, probe: relay.probe });
  }

  /** This member was refused by the target too. */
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
    const isSilent = probe !== null && probe.hasAsked && !probe.isAnswered;
    const names = new Set(this.#suspicions.names);
    if (isSilent) names.add(probe.target);
    const silent = [...names].filter((name) => this.#table.isUp(name))
      .map((name) => this.#table.get(name)!)
      .filter((record) => record.address === address);
    this.#refusals.refused(address, silent, now);
  }

  /** Does what is due. */
  tick(now: Millis): void {
    for (const name of this.#suspicions.expired(now)) {
      GOSSIP_LANDMARKS.expired.pass();
      this.#accuse(name, "dead", now);
    }
    for (const name of this.#refusals.tick(now)) {
      GOSSIP_LANDMARKS.refused.pass();
      this.#accuse(name, "dead", now);
    }
    for (const name of this.#suspicions.takeUntold(now)) this.#confront(name);
    for (const name of this.#suspicions.takeUnasked(now)) this.#askAbout(name);
    if (now >= this.#periodEndsAt) {
      this.#endPeriod(now);
      this.#beginPeriod(now);
    } else if (this.#probe !== null && !this.#probe.isAnswered) {
      this.#pursue(this.#probe, now);
    }
  }

  #endPeriod(now: Millis): void {
    const probe = this.#probe;
    if (probe === null || probe.isAnswered) return;
    if (this.#table.get(probe.target)?.state === "alive") {
      this.#accuse(probe.target, "suspect", now);
    }
    this.#suspicions.confirm(probe.target, now);
  }

  #beginPeriod(now: Millis): void {
    const { probeIntervalMs, probeTimeoutMs } = this.#options;
    this.#periodEndsAt = now + probeIntervalMs;
    const record = this.#order.take();
    this.#probe = record === undefined ? null : {
      target: record.name,
      number: ++this.#lastNumber,
      pingAt: now,
      askAt: now + probeTimeoutMs,
      hasAsked: false,
      isAnswered: false,
    };
    if (this.#probe !== null) this.#pursue(this.#probe, now);
    if (record !== undefined) this.#refusals.recheck(record.address);
  }

  /** Does what is due. */
  #pursue(probe: Probe, now: Millis): void {
    const record = this.#table.get(probe.target);
    if (record === undefined || !this.#table.isUp(probe.target)) {
      this.#probe = null; // Others know more by now.
      return;
    }
    if (now >= probe.pingAt) {
      probe.pingAt = now + REPEAT_PART * this.#options.probeTimeoutMs;
      if (record.state === "suspect") this.#outbox.attach(record);
      this.#outbox.send(record.address, { type: "ping", target: record.name, probe: probe.number });
    }
    if (now >= probe.askAt && !probe.hasAsked) {
      probe.hasAsked = true;
      this.#askOthers(record, probe.number);
    }
  }

  #askOthers({ name: target, address }: MemberRecord, number: number): void {
    this.#outbox.check(address);
    for (const other of this.#table.draw(this.#options.indirectProbes, target)) {
      this.#outbox.send(other.address, { type: "ping-request", target, address, probe: number });
    }
  }

  /** Tells a suspect, so that it can contradict if alive. */
  #confront(name: NodeName): void {
    const record = this.#table.get(name);
    if (record === undefined) return;
    this.#outbox.check(record.address);
    this.#outbox.attach(record);
    this.#outbox.send(record.address, { type: "ping", target: name, probe: 0 });
  }

  /** Has others tell a suspect. Their acks carry its contradiction. */
  #askAbout(target: NodeName): void {
    const record = this.#table.get(target)!;
    const { address } = record;
    for (const other of this.#table.draw(ASKED_ABOUT_SUSPECT, target)) {
      this.#outbox.attach(record);
      this.#outbox.send(other.address, { type: "ping-request", target, address, probe: 0 });
    }
  }

  #accuse(name: NodeName, state: MemberState, now: Millis): void {
    const record = this.#table.get(name);
    if (record !== undefined) this.#outbox.accuse({ ...record, state }, now);
  }
}

/** The probe order: each member once per round, reshuffled for every round (SWIM, section 4.3). So
 * no member waits longer than two rounds for its next probe. */
class ProbeOrder {
  readonly #table: MemberTable;
  readonly #random: Random;
  /** Members left to probe in this round, the next one last. */
  #rest: NodeName[] = [];

  constructor(table: MemberTable, random: Random) {
    this.#table = table;
    this.#random = random;
  }

  /** Gives a new member a place this round. */
  add(name: NodeName): void {
    if (this.#rest.length === 0 || this.#rest.includes(name)) return;
    this.#rest.splice(this.#random.below(this.#rest.length + 1), 0, name);
  }

  /** Takes the next member that is up; undefined if none is. */
  take(): MemberRecord | undefined {
    if (this.#table.upCount === 0) return undefined;
    for (;;) {
      if (this.#rest.length === 0) this.#begin();
      const record = this.#table.get(this.#rest.pop()!);
      if (record !== undefined && this.#table.isUp(record.name)) return record;
    }
  }

  /** Begins a round (Fisher and Yates). */
  #begin(): void {
    this.#rest = this.#table.upNames;
    for (let i = this.#rest.length - 1; i > 0; i--) {
      const j = this.#random.below(i + 1);
      [this.#rest[i], this.#rest[j]] = [this.#rest[j]!, this.#rest[i]!];
    }
  }
}

/** The most relayed pings to remember; beyond this, the oldest is forgotten. */
const MAX_RELAYS = 256;

/** A ping sent on behalf of another node. */
interface Relay {
  readonly target: NodeName;
  /** The asking node. */
  readonly address: string;
  /** The asking node's number for its probe. */
  readonly probe: number;
}

/** The pings sent for other nodes (SWIM, section 3.1) and not answered yet, by the number of our
 * own ping. */
class PingRelays {
  readonly #relays = new Map<number, Relay>();

  /** Ping `number` was sent for the node at this address. */
  add(number: number, { target, probe }: PingRequest, address: string): void {
    this.#relays.set(number, { target, address, probe });
    if (this.#relays.size > MAX_RELAYS) this.#relays.delete(this.#relays.keys().next().value!);
  }

  /** The target has answered ping `number`. Returns whom to tell, unless already taken. */
  take(number: number, target: NodeName): Relay | undefined {
    const relay = this.#relays.get(number);
    if (relay?.target !== target) return undefined;
    this.#relays.delete(number);
    return relay;
  }
}
