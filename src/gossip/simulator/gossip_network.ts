/**
 * A simulated gossip network's links: datagrams, which may be lost, duplicated, late or reordered,
 * and connections, which carry larger messages, later but surely, while both ways work.
 *
 * @module
 */

import type { Millis, ProcessId } from "../../core/protocol/process.ts";
import type { Random } from "../../core/protocol/random.ts";
import {
  drawBrokenPair,
  type Fault,
  type Link,
  scheduleFaults,
} from "../../simulation/simulator/fault_schedule.ts";
import { NO_FAULTS, noFaultCounts } from "../../simulation/simulator/faults.ts";
import type { FaultSpans } from "../../simulation/simulator/fault_spans.ts";
import type { GossipFaultCounts } from "./gossip_faults.ts";
import type { GossipSimulationOptions } from "./gossip_simulation_options.ts";
import type { VirtualTime } from "../../simulation/simulator/virtual_time.ts";
import { ArrivalOrder, SimulatedNetwork } from "../../simulation/simulator/simulated_network.ts";
import { streamOf } from "../../simulation/simulator/streams.ts";

/** Streams of random numbers, apart from the run's. */
const STREAM = {
  datagrams: 1,
  connections: 5,
  calm: 7,
  breaking: 8,
  stranger: 9,
  rejecting: 10,
} as const;

/** What a blocked link does. Rejecting lets connections in the other direction through, as a stateful
 * firewall does, and a rejected datagram is just lost. */
export type Blocking = "drop" | "reject" | "reject-tcp";

/** Larger messages use connections. */
const DATAGRAM_BYTES = 1200;

/** A connection's throughput per millisecond. */
const BYTES_PER_MS = 10_000;

/** Connecting takes two one-way trips of a packet; then the message takes a third. */
const WAYS_TO_CONNECT = 2;

/** The longest time for which all connections of a node break. */
export const BROKEN_MAX_MS: Millis = 500;

/** See the module. */
export class GossipNetwork {
  readonly #options: GossipSimulationOptions;
  readonly #time: VirtualTime;
  readonly #counts: GossipFaultCounts;
  readonly #spans: FaultSpans;
  readonly #datagrams: SimulatedNetwork;
  readonly #connections: SimulatedNetwork;
  /** Draws which datagrams are lost after healing. */
  readonly #calm: Random;
  /** Draws which connections break before their message is through. */
  readonly #breaking: Random;
  /** Draws which cuts reject. */
  readonly #rejecting: Random;
  readonly #size: number;
  /** How many firewalls reject connections from p to q, at `p * size + q`. */
  readonly #rejections: Uint8Array;
  /** By sender. */
  readonly #brokenUntil = new Map<ProcessId, Millis>();
  readonly #arrivals: ArrivalOrder;
  #underWay = 0;
  #isHealed = false;
  /** While true, not even the datagrams that are lost after healing are lost. */
  isLossless = false;

  constructor(
    options: GossipSimulationOptions,
    time: VirtualTime,
    counts: GossipFaultCounts,
    spans: FaultSpans,
    onDefect: (what: string) => void,
  ) {
    const faults = { ...NO_FAULTS, ...options.faults };
    const size = options.nodes + faults.namesakes + faults.visitors;
    this.#options = options;
    this.#time = time;
    this.#counts = counts;
    this.#spans = spans;
    this.#arrivals = new ArrivalOrder(size);
    this.#datagrams = new SimulatedNetwork({
      size,
      links: null,
      faults,
      counts,
      random: streamOf(options, STREAM.datagrams),
      stranger: { random: streamOf(options, STREAM.stranger), onDefect },
    });
    this.#size = size;
    this.#rejections = new Uint8Array(size * size);
    this.#rejecting = streamOf(options, STREAM.rejecting);
    this.#calm = streamOf(options, STREAM.calm);
    this.#breaking = streamOf(options, STREAM.breaking);
    this.#connections = new SimulatedNetwork({
      size,
      links: null,
      random: streamOf(options, STREAM.connections),
      faults: { ...faults, lossRate: 0, duplicateRate: 0, reorderRate: 0, strangerRate: 0 },
      counts: noFaultCounts(),
    });
  }

  /** How many messages are in transit. */
  get underWay(): number {
    return this.#underWay;
  }

  /** A process has been started on a machine. */
  begun(node: ProcessId): void {
    this.#datagrams.begun(node);
  }

  /** Whether a message of this many bytes goes by UDP. */
  isDatagram(bytes: number): boolean {
    return bytes <= DATAGRAM_BYTES;
  }

  /** Whether a firewall refuses connections from one node to another. */
  isRejected(from: ProcessId, to: ProcessId): boolean {
    return this.#rejections[from * this.#size + to]! > 0;
  }

  /** Sends a message of this many bytes.
   *
   * @param arrive Called on each arrival; returns false if no process was there. */
  transmit(from: ProcessId, to: ProcessId, bytes: number, arrive: () => boolean): void {
    if (this.isDatagram(bytes)) return this.#transmitDatagram(from, to, arrive);
    this.#counts.overTcp++;
    if (this.isRejected(from, to) || this.#isBroken(from)) {
      this.#counts.overTcpLost++;
      return;
    }
    let isLost = true;
    this.#connections.transmit(from, to, this.#now, (at) => {
      isLost = false;
      const wayMs = at / 1000 - this.#time.nowMs;
      this.#after((1 + WAYS_TO_CONNECT) * wayMs + bytes / BYTES_PER_MS, () => {
        if (!arrive()) this.#counts.overTcpLost++;
      });
    });
    if (isLost) this.#counts.overTcpLost++;
  }

  /** Delivers a connection's packet, if there is a route. */
  connect(from: ProcessId, to: ProcessId, arrive: () => void): void {
    this.#connections.transmit(from, to, this.#now, (at) => {
      this.#after(at / 1000 - this.#time.nowMs, arrive);
    });
  }

  /** Draws when links are clogged or cut. */
  scheduleFaults(random: Random): void {
    const { nodes, faults, faultPeriodMs } = this.#options;
    // Crashes and pauses work differently here.
    const network = { ...NO_FAULTS, ...faults, crashes: 0, pauses: 0 };
    for (const fault of scheduleFaults(network, nodes, faultPeriodMs, random)) {
      this.#time.at(fault.at / 1000, () => this.#begin(fault));
    }
    if (nodes < 2) return;
    for (let i = 0; i < faults.linkCuts; i++) {
      const links = drawBrokenPair(nodes, random);
      const endMs = random.between(0, faults.partitionMaxMs);
      this.#time.at(random.between(0, faultPeriodMs), () => {
        this.#cutUntil(links, this.#time.nowMs + endMs);
      });
    }
  }

  /** Ends all faults, except that some datagrams are lost. */
  heal(): void {
    this.#isHealed = true;
    this.#datagrams.heal();
    this.#connections.heal();
  }

  #begin(fault: Fault): void {
    if (fault.kind === "partition") this.#cutUntil(fault.links, fault.end / 1000);
    else if (fault.kind === "clog") {
      this.#spans.ofLinks("clog", fault.links, fault.end / 1000);
      for (const { from, to } of fault.links) {
        this.#datagrams.clog(from, to, fault.end);
        this.#connections.clog(from, to, fault.end);
      }
    }
  }

  #cutUntil(links: readonly Link[], endMs: Millis): void {
    if (this.#isHealed) return;
    const joinedMs = Math.min(this.#options.faultPeriodMs, endMs);
    this.#counts.partitions++;
    this.#spans.ofLinks("cut", links, joinedMs);
    this.#time.at(joinedMs, this.block(links));
  }

  /** Blocks these links, in a way that is drawn unless given. Returns what ends it. */
  block(links: readonly Link[], blocking: Blocking = this.#drawBlocking()): () => void {
    this.#change(links, blocking, "cut");
    return () => this.#change(links, blocking, "join");
  }

  #drawBlocking(): Blocking {
    const { rejectRate } = this.#options.faults;
    return rejectRate > 0 && this.#rejecting.chance(rejectRate) ? "reject" : "drop";
  }

  #change(links: readonly Link[], blocking: Blocking, change: "cut" | "join"): void {
    for (const { from, to } of links) {
      if (blocking !== "reject-tcp") this.#datagrams[change](from, to);
      if (blocking === "drop") {
        // Connections need both ways.
        this.#connections[change](from, to);
        this.#connections[change](to, from);
      } else this.#rejections[from * this.#size + to]! += change === "cut" ? 1 : -1;
    }
  }

  /** Whether a new connection breaks. If one does, all others of the node soon after do as well. */
  #isBroken(from: ProcessId): boolean {
    const { nowMs } = this.#time;
    if (nowMs < (this.#brokenUntil.get(from) ?? 0)) return true;
    if (!this.#breaking.chance(this.#options.faults.brokenRate)) return false;
    this.#brokenUntil.set(from, nowMs + this.#breaking.between(0, BROKEN_MAX_MS));
    return true;
  }

  #transmitDatagram(from: ProcessId, to: ProcessId, arrive: () => boolean): void {
    if (
      this.#isHealed && !this.isLossless && this.#calm.chance(this.#options.faults.calmLossRate)
    ) {
      this.#counts.lost++;
      return;
    }
    const number = this.#arrivals.sent();
    this.#datagrams.transmit(from, to, this.#now, (at) => {
      this.#after(at / 1000 - this.#time.nowMs, () => {
        if (this.#arrivals.isOvertaken(number, from, to)) this.#counts.reordered++;
        arrive();
      });
    });
  }

  #after(delayMs: Millis, action: () => void): void {
    this.#underWay++;
    this.#time.after(delayMs, () => {
      this.#underWay--;
      action();
    });
  }

  get #now(): number {
    return Math.round(this.#time.nowMs * 1000);
  }
}
