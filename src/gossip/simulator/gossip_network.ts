/**
 * The links of a simulated gossip network. Datagrams may be lost, duplicated, delayed or reordered.
 * Larger messages use connections, which are slower but reliable as long as both directions work.
 */

import type { Millis, ProcessId } from "../../base/process.ts";
import type { Random } from "../../base/random.ts";
import {
  drawLinkCut,
  type Fault,
  type Link,
  scheduleFaults,
} from "../../simulation/simulator/fault_schedule.ts";
import { NO_FAULTS, zeroFaultCounts } from "../../simulation/simulator/faults.ts";
import type { PlanOutcomes } from "../../simulation/simulator/plan_outcomes.ts";
import { PlannedLinkFaults, resolvePlan } from "../../simulation/simulator/planned_events.ts";
import { regionLinks } from "../../simulation/simulator/regions.ts";
import { ReorderDetector, SimulatedNetwork } from "../../simulation/simulator/simulated_network.ts";
import { randomStream } from "../../simulation/simulator/streams.ts";
import { MAX_UDP_BYTES } from "../wire/gossip_messages.ts";
import type { GossipWorld } from "./gossip_world.ts";

/** The labels of the network's PRNG streams, distinct from the simulation's. */
const RANDOM_STREAMS = {
  datagrams: 1,
  connections: 5,
  residualLoss: 7,
  breaking: 8,
  attacker: 9,
  rejecting: 10,
} as const;

/**
 * How a blocked link behaves. "drop" silently discards all traffic. "reject" refuses connections
 * and discards datagrams; "reject-tcp" only refuses connections. Like a stateful firewall, both
 * allow connections in the other direction.
 */
export type BlockingMode = "drop" | "reject" | "reject-tcp";

/** A connection's throughput. */
const CONNECTION_BYTES_PER_MS = 10_000;

/** Connecting takes two one-way trips; the message then takes a third. */
const TRIPS_TO_CONNECT = 2;

/** The maximum duration of an outage in which all connections of a node break. */
export const MAX_CONNECTION_OUTAGE_MS: Millis = 500;

export class GossipNetwork {
  readonly #world: GossipWorld;
  readonly #datagrams: SimulatedNetwork;
  readonly #connections: SimulatedNetwork;
  /** Datagrams and connections share the planned drops, so that each drop happens once. */
  readonly #plannedDrops: PlannedLinkFaults;
  /** Draws which datagrams are lost after healing. */
  readonly #residualLossRandom: Random;
  /** Draws which connections break before their message has arrived. */
  readonly #breakRandom: Random;
  /** Draws which link cuts reject connections instead of dropping them. */
  readonly #rejectRandom: Random;
  readonly #machineCount: number;
  /** The number of firewalls that reject connections from p to q, at index `p * size + q`. */
  readonly #rejections: Uint8Array;
  /** For each sender, the end of its current connection outage. */
  readonly #brokenUntil = new Map<ProcessId, Millis>();
  readonly #reorderDetector: ReorderDetector;
  #inFlightCount = 0;
  #isHealed = false;
  /** While true, even the residual loss is off. */
  isLossless = false;

  constructor(world: GossipWorld, planOutcomes: PlanOutcomes) {
    const { options, counts } = world;
    const plan = resolvePlan(options);
    const faults = { ...NO_FAULTS, ...options.faults };
    const size = options.nodes + faults.nameConflicts + faults.transientNodes;
    const links = regionLinks(options.regions);
    const planWithoutDrops = { ...plan, dropPlan: [] };
    this.#plannedDrops = new PlannedLinkFaults(plan, planOutcomes);
    this.#world = world;
    this.#reorderDetector = new ReorderDetector(size);
    this.#datagrams = new SimulatedNetwork({
      size,
      links,
      plan: planWithoutDrops,
      faults,
      counts,
      random: randomStream(options, RANDOM_STREAMS.datagrams),
      attacker: {
        random: randomStream(options, RANDOM_STREAMS.attacker),
        onDefect: (description) => world.reportDefect(description),
      },
    });
    this.#machineCount = size;
    this.#rejections = new Uint8Array(size * size);
    this.#rejectRandom = randomStream(options, RANDOM_STREAMS.rejecting);
    this.#residualLossRandom = randomStream(options, RANDOM_STREAMS.residualLoss);
    this.#breakRandom = randomStream(options, RANDOM_STREAMS.breaking);
    this.#connections = new SimulatedNetwork({
      size,
      links,
      plan: planWithoutDrops,
      random: randomStream(options, RANDOM_STREAMS.connections),
      faults: { ...faults, lossRate: 0, duplicateRate: 0, reorderRate: 0, attackerRate: 0 },
      counts: zeroFaultCounts(),
    });
  }

  /** The number of messages in flight. */
  get inFlightCount(): number {
    return this.#inFlightCount;
  }

  /** Called when a process has started on a machine. */
  onProcessStart(node: ProcessId): void {
    this.#datagrams.onProcessStart(node);
  }

  /** Returns whether a message of this size is sent by UDP. */
  isDatagram(bytes: number): boolean {
    return bytes <= MAX_UDP_BYTES;
  }

  /** Returns whether a firewall refuses connections from one node to another. */
  isRejected(from: ProcessId, to: ProcessId): boolean {
    return this.#rejections[from * this.#machineCount + to]! > 0;
  }

  /**
   * Sends a message of this size. Returns when it arrives; null if it is lost.
   *
   * @param onArrival Called on each arrival; returns false if no process received the message.
   */
  transmit(from: ProcessId, to: ProcessId, bytes: number, onArrival: () => boolean): Millis | null {
    if (this.isDatagram(bytes)) return this.#transmitDatagram(from, to, onArrival);
    this.#world.counts.overTcp++;
    const isBroken = this.isRejected(from, to) || this.#drawConnectionBreak(from);
    const tripMs = isBroken ? null : this.#drawConnectionDelayMs(from, to);
    if (tripMs === null) {
      this.#world.counts.overTcpLost++;
      return null;
    }
    const delayMs = (1 + TRIPS_TO_CONNECT) * tripMs + bytes / CONNECTION_BYTES_PER_MS;
    return this.#deliverAfter(delayMs, () => {
      if (!onArrival()) this.#world.counts.overTcpLost++;
    });
  }

  /** Sends one packet of a connection attempt. Returns when it arrives; null if it is lost. */
  transmitHandshakePacket(from: ProcessId, to: ProcessId, onArrival: () => void): Millis | null {
    const delayMs = this.#drawConnectionDelayMs(from, to);
    return delayMs === null ? null : this.#deliverAfter(delayMs, onArrival);
  }

  /** Schedules the clogs and cuts of the fault period. */
  scheduleFaults(random: Random): void {
    const { nodes, faults, faultPeriodMs } = this.#world.options;
    // The simulation schedules crashes and pauses itself.
    const networkFaults = { ...NO_FAULTS, ...faults, crashes: 0, pauses: 0 };
    for (const fault of scheduleFaults(networkFaults, nodes, faultPeriodMs, random)) {
      this.#world.time.at(fault.at / 1000, () => this.#startFault(fault));
    }
    if (nodes < 2) return;
    for (let i = 0; i < faults.linkCuts; i++) {
      const links = drawLinkCut(nodes, random);
      const durationMs = random.between(0, faults.partitionMaxMs);
      this.#world.time.at(random.between(0, faultPeriodMs), () => {
        this.cutUntil(links, this.#world.time.nowMs + durationMs);
      });
    }
  }

  /** Ends all faults, except for the residual loss. */
  heal(): void {
    this.#isHealed = true;
    this.#datagrams.heal();
    this.#connections.heal();
  }

  #startFault(fault: Fault): void {
    if (fault.kind === "partition") this.cutUntil(fault.links, fault.end / 1000);
    else if (fault.kind === "clog") {
      this.#world.spans.addLinkFault("clog", fault.links, fault.end / 1000);
      for (const { from, to } of fault.links) {
        this.#datagrams.clog(from, to, fault.end);
        this.#connections.clog(from, to, fault.end);
      }
    }
  }

  /** Cuts these links until `endMs`, or until the fault period ends. */
  cutUntil(links: readonly Link[], endMs: Millis): void {
    if (this.#isHealed) return;
    const restoreAtMs = Math.min(this.#world.options.faultPeriodMs, endMs);
    this.#world.counts.partitions++;
    this.#world.spans.addLinkFault("cut", links, restoreAtMs);
    this.#world.time.at(restoreAtMs, this.block(links));
  }

  /**
   * Blocks these links, and returns a function that unblocks them. The blocking mode is random
   * unless `blocking` is given.
   */
  block(links: readonly Link[], blocking: BlockingMode = this.#drawBlockingMode()): () => void {
    this.#updateLinks(links, blocking, "cut");
    return () => this.#updateLinks(links, blocking, "restoreLink");
  }

  #drawBlockingMode(): BlockingMode {
    const { rejectRate } = this.#world.options.faults;
    return rejectRate > 0 && this.#rejectRandom.chance(rejectRate) ? "reject" : "drop";
  }

  #updateLinks(
    links: readonly Link[],
    blocking: BlockingMode,
    operation: "cut" | "restoreLink",
  ): void {
    for (const { from, to } of links) {
      if (blocking !== "reject-tcp") this.#datagrams[operation](from, to);
      if (blocking === "drop") {
        // Connections need both directions.
        this.#connections[operation](from, to);
        this.#connections[operation](to, from);
      } else this.#rejections[from * this.#machineCount + to]! += operation === "cut" ? 1 : -1;
    }
  }

  /**
   * Returns whether a new connection breaks. If it does, the node's other connections also break
   * for a short time.
   */
  #drawConnectionBreak(from: ProcessId): boolean {
    const { nowMs } = this.#world.time;
    if (nowMs < (this.#brokenUntil.get(from) ?? 0)) return true;
    if (!this.#breakRandom.chance(this.#world.options.faults.brokenConnectionRate)) return false;
    this.#brokenUntil.set(from, nowMs + this.#breakRandom.between(0, MAX_CONNECTION_OUTAGE_MS));
    return true;
  }

  /** Returns a connection's one-way delay; null if there is no route, or after a planned drop. */
  #drawConnectionDelayMs(from: ProcessId, to: ProcessId): Millis | null {
    let delayMs: Millis | null = null;
    this.#connections.transmit(from, to, this.#world.time.now, (arrivalUs) => {
      delayMs = arrivalUs / 1000 - this.#world.time.nowMs;
    });
    return this.#plannedDrops.shouldDrop(from, to, this.#world.time.now) ? null : delayMs;
  }

  #transmitDatagram(from: ProcessId, to: ProcessId, onArrival: () => boolean): Millis | null {
    if (
      this.#isHealed && !this.isLossless &&
      this.#residualLossRandom.chance(this.#world.options.faults.residualLossRate)
    ) {
      this.#world.counts.lost++;
      return null;
    }
    const sendIndex = this.#reorderDetector.nextNumber();
    const isDropped = this.#plannedDrops.shouldDrop(from, to, this.#world.time.now);
    let arrivesAtMs: Millis | null = null;
    // The delay is drawn even for a dropped datagram, so that later datagrams keep their draws.
    this.#datagrams.transmit(from, to, this.#world.time.now, (arrivalUs, isDuplicate) => {
      if (isDropped) {
        if (!isDuplicate) this.#world.counts.lost++;
        return;
      }
      arrivesAtMs ??= arrivalUs / 1000;
      this.#deliverAfter(arrivalUs / 1000 - this.#world.time.nowMs, () => {
        if (this.#reorderDetector.recordArrival(sendIndex, from, to)) {
          this.#world.counts.reordered++;
        }
        onArrival();
      });
    });
    return arrivesAtMs;
  }

  /** Schedules an arrival, and returns its time. */
  #deliverAfter(delayMs: Millis, action: () => void): Millis {
    this.#inFlightCount++;
    this.#world.time.after(delayMs, () => {
      this.#inFlightCount--;
      action();
    });
    return this.#world.time.nowMs + delayMs;
  }
}
