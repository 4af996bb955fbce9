/** A simulated datagram network: decides whether and when each datagram arrives. */

import { assert } from "../../base/assert.ts";
import type { Millis, ProcessId } from "../../base/process.ts";
import type { Random } from "../../base/random.ts";
import { Attacker, type AttackerOptions } from "./attacker.ts";
import {
  type LinkCapacity,
  LinkQueues,
  QUEUED_PROCESS,
  STANDING_QUEUE_GROWTH,
} from "./bottleneck.ts";
import type { Fault } from "./fault_schedule.ts";
import type { FaultSpans } from "./fault_spans.ts";
import { type FaultCounts, type Faults, MAX_REORDER_DELAY_MS } from "./faults.ts";
import type { PlanOutcomes } from "./plan_outcomes.ts";
import { NO_PLANNED_EVENTS, type PlannedEvents, PlannedLinkFaults } from "./planned_events.ts";
import type { SimulatedLink, SimulatedLinks } from "./regions.ts";
import type { Micros, VirtualTime } from "./virtual_time.ts";

export type { SimulatedLink, SimulatedLinks };

/** Selects directed links. */
export type LinkPredicate = (from: ProcessId, to: ProcessId) => boolean;

export interface SimulatedNetworkOptions {
  /** The number of processes. */
  readonly size: number;
  readonly faults: Faults;
  /** The links of a topology; null if links add no delay or faults. */
  readonly links: SimulatedLinks | null;
  /** The capacity of each link; unlimited if omitted. */
  readonly capacity?: LinkCapacity | undefined;
  /** The queueing delay that other traffic builds up in front of `QUEUED_PROCESS`. It never ends. */
  readonly standingQueueMs?: Millis | undefined;
  /** The plan whose slow links and drops the network applies. */
  readonly plan?: PlannedEvents;
  readonly planOutcomes?: PlanOutcomes;
  /** Returns a process's number in the plan, if that differs from its number in the network. */
  readonly planNumberOf?: (process: ProcessId) => ProcessId;
  /** Where `block` schedules and records partitions. */
  readonly timeline?: { readonly time: VirtualTime; readonly spans: FaultSpans };
  /** The PRNG stream reserved for links. */
  readonly random: Random;
  /** Counts faults as they occur. */
  readonly counts: FaultCounts;
  /** The options of the attacker, if the faults include one. */
  readonly attacker?: AttackerOptions;
}

/**
 * The outcome of sending a datagram: dropped by a partition (`cut`), dropped for another reason
 * (`lost`), transmitted once (`passed`), or duplicated (`doubled`).
 */
export type TransmitOutcome = "cut" | "lost" | "passed" | "doubled";

/** The links between all pairs of processes. */
export class SimulatedNetwork {
  readonly #options: SimulatedNetworkOptions;
  #size: number;
  readonly #random: Random;
  #meanExtraDelayMs: Millis;
  /** The links of the topology that have been used. Like the next two maps, it is by `linkKey`. */
  readonly #links = new Map<number, SimulatedLink>();
  /** The number of calls of `cut` that are in effect on each link. */
  readonly #cutCounts = new Map<number, number>();
  /** When each link's clog ends. */
  readonly #cloggedUntil = new Map<number, Micros>();
  #firewalls: { readonly isBlocked: LinkPredicate }[] = [];
  /** Null if capacity is unlimited. */
  readonly #linkQueues: LinkQueues | null;
  readonly #attacker: Attacker | null;
  readonly #plannedFaults: PlannedLinkFaults;
  #isHealed = false;

  constructor(options: SimulatedNetworkOptions) {
    const { size, faults, capacity, random, attacker } = options;
    this.#options = options;
    this.#size = size;
    this.#random = random;
    this.#meanExtraDelayMs = Math.max(0, faults.delayMeanMs - faults.delayMinMs);
    this.#plannedFaults = new PlannedLinkFaults(
      options.plan ?? NO_PLANNED_EVENTS,
      options.planOutcomes,
      options.planNumberOf,
    );
    this.#linkQueues = capacity === undefined ? null : new LinkQueues(size * size, capacity);
    this.#attacker = attacker === undefined || faults.attackerRate === 0
      ? null
      : new Attacker(size, faults.attackerRate, attacker);
  }

  /** Adds a process, which gets the next number. */
  grow(): void {
    assert(
      this.#linkQueues === null && this.#attacker === null,
      "a network with queues or an attacker has a fixed size",
    );
    this.#size++;
  }

  /** Registers a process that has started on a machine. Must be called before the process sends. */
  onProcessStart(process: ProcessId): void {
    this.#attacker?.onProcessStart(process);
  }

  /**
   * Sends a datagram and returns the outcome. Calls `arrive` with the arrival time of each copy.
   * If the datagram is lost, `arrive` is not called.
   *
   * @param targetedLossRate An additional loss probability from a targeted fault.
   * @param bytes The size including all headers, if capacity is limited.
   * @param counts Where to count the faults, if the packet isn't a datagram.
   */
  transmit(
    from: ProcessId,
    to: ProcessId,
    now: Micros,
    arrive: (at: Micros, isDuplicate: boolean) => void,
    targetedLossRate = 0,
    bytes = 0,
    counts = this.#options.counts,
  ): TransmitOutcome {
    const link = linkKey(from, to);
    const { faults } = this.#options;
    const topologyLink = this.#findTopologyLink(from, to);
    const isDropped = this.#plannedFaults.shouldDrop(from, to, now);
    if (this.#attacker?.intercept(from, to, now / 1000)) counts.forged++;
    if (this.isCut(from, to)) {
      counts.cut++;
      return "cut";
    }
    if (
      this.#drawFault(faults.lossRate, topologyLink?.lossRate) || this.#drawFault(targetedLossRate)
    ) {
      counts.lost++;
      return "lost";
    }
    if (this.#linkQueues?.exceedsMtu(bytes, now)) {
      counts.swallowed++;
      return "lost";
    }
    const serializedAt = this.#linkQueues === null
      ? now
      : this.#linkQueues.enqueue(from * this.#size + to, now, bytes);
    if (serializedAt === null) {
      counts.overflowed++;
      return "lost";
    }
    const departure = serializedAt + Math.round(1000 * this.#standingQueueMs(to, now));
    const extraDelay = 1000 * this.#plannedFaults.extraDelayMs(from, to, now);
    // The delay is drawn even for a dropped datagram, so that later datagrams keep their draws.
    const arrival = this.#drawArrivalTime(link, topologyLink, departure, counts) + extraDelay;
    if (isDropped) {
      counts.lost++;
      return "lost";
    }
    if (extraDelay > 0) counts.clogged++;
    arrive(arrival, false);
    if (!this.#drawFault(faults.duplicateRate, topologyLink?.duplicateRate)) return "passed";
    counts.duplicated++;
    arrive(this.#drawArrivalTime(link, topologyLink, departure, counts) + extraDelay, true);
    return "doubled";
  }

  /** Returns the current queueing delay of a link. */
  waitMs(from: ProcessId, to: ProcessId, now: Micros): Millis {
    return this.#linkQueues?.waitMs(from * this.#size + to, now) ?? 0;
  }

  /** Returns the mean delay that the topology, the plan, clogs and other traffic add to a link. */
  extraDelayMs(from: ProcessId, to: ProcessId, now: Micros): Millis {
    const cloggedMs = Math.max(0, (this.#cloggedUntil.get(linkKey(from, to)) ?? 0) - now) / 1000;
    return cloggedMs + (this.#findTopologyLink(from, to)?.delayMs ?? 0) +
      this.#plannedFaults.extraDelayMs(from, to, now) + this.#standingQueueMs(to, now);
  }

  #standingQueueMs(to: ProcessId, now: Micros): Millis {
    const { standingQueueMs = 0 } = this.#options;
    return to === QUEUED_PROCESS
      ? Math.min(standingQueueMs, STANDING_QUEUE_GROWTH * now / 1000)
      : 0;
  }

  /** Partitions the network until `untilMs` or until it heals, and counts and records the fault. */
  block(isBlocked: LinkPredicate, untilMs: Millis): void {
    const { timeline, counts } = this.#options;
    assert(timeline !== undefined, "a network with timed partitions has a timeline");
    const processes = Array.from({ length: this.#size }, (_, process) => process);
    const links = processes.flatMap((from) =>
      processes.filter((to) => to !== from && isBlocked(from, to)).map((to) => ({ from, to }))
    );
    counts.partitions++;
    timeline.spans.addLinkFault("cut", links, untilMs);
    timeline.time.at(untilMs, this.addFirewall(isBlocked));
  }

  /**
   * Cuts links until the returned function is called or the network heals. The predicate is asked
   * for each datagram, so it also covers processes that are added later.
   */
  addFirewall(isBlocked: LinkPredicate): () => void {
    const firewall = { isBlocked };
    this.#firewalls.push(firewall);
    return () => {
      this.#firewalls = this.#firewalls.filter((other) => other !== firewall);
    };
  }

  /** Cuts a link. It stays cut until `restoreLink` has been called as often as `cut`. */
  cut(from: ProcessId, to: ProcessId): void {
    const link = linkKey(from, to);
    this.#cutCounts.set(link, (this.#cutCounts.get(link) ?? 0) + 1);
  }

  isCut(from: ProcessId, to: ProcessId): boolean {
    if ((this.#cutCounts.get(linkKey(from, to)) ?? 0) > 0) return true;
    return from !== to && this.#firewalls.some(({ isBlocked }) => isBlocked(from, to));
  }

  /** Undoes one cut. */
  restoreLink(from: ProcessId, to: ProcessId): void {
    const link = linkKey(from, to);
    this.#cutCounts.set(link, this.#cutCounts.get(link)! - 1);
  }

  /** Delays the datagrams on a link until after `until`. */
  clog(from: ProcessId, to: ProcessId, until: Micros): void {
    const link = linkKey(from, to);
    this.#cloggedUntil.set(link, Math.max(this.#cloggedUntil.get(link) ?? 0, until));
  }

  /**
   * Stops all random loss, duplication, reordering, clogs and firewalls. After `cut`, a link stays
   * cut until the caller restores it.
   *
   * @param maxJitterMs Limits the mean of a delay's random part from now on.
   */
  heal(maxJitterMs: Millis = Infinity): void {
    this.#meanExtraDelayMs = Math.min(this.#meanExtraDelayMs, maxJitterMs);
    this.#isHealed = true;
    this.#cloggedUntil.clear();
    this.#firewalls = [];
  }

  #findTopologyLink(from: ProcessId, to: ProcessId): SimulatedLink | undefined {
    const { links } = this.#options;
    if (links === null) return undefined;
    const link = linkKey(from, to);
    return this.#links.get(link) ?? this.#links.getOrInsert(link, links(from, to));
  }

  #drawArrivalTime(
    link: number,
    topologyLink: SimulatedLink | undefined,
    now: Micros,
    counts: FaultCounts,
  ): Micros {
    const delayMs = this.#drawDelayMs(topologyLink);
    const cloggedUntil = this.#cloggedUntil.get(link) ?? 0;
    if (cloggedUntil > now) counts.clogged++;
    return Math.max(now, cloggedUntil) + Math.max(1, Math.round(delayMs * 1000));
  }

  #drawDelayMs(topologyLink: SimulatedLink | undefined): Millis {
    const { delayMinMs, reorderRate } = this.#options.faults;
    let delayMs = delayMinMs;
    if (topologyLink !== undefined) {
      delayMs += Math.max(
        0,
        this.#random.between(-topologyLink.jitterMs, topologyLink.jitterMs) + topologyLink.delayMs,
      );
    }
    if (this.#meanExtraDelayMs > 0) delayMs += this.#random.exponential(this.#meanExtraDelayMs);
    if (this.#drawFault(reorderRate, topologyLink?.reorderRate)) {
      delayMs += this.#random.between(0, MAX_REORDER_DELAY_MS);
    }
    return delayMs;
  }

  /**
   * Draws whether a fault occurs, given the run's rate and the link's rate, which are independent.
   * Consumes no random number if both rates are zero.
   */
  #drawFault(rate: number, linkRate = 0): boolean {
    if (this.#isHealed || (rate === 0 && linkRate === 0)) return false;
    return this.#random.chance(rate + linkRate - rate * linkRate);
  }
}

function linkKey(from: ProcessId, to: ProcessId): number {
  return from * 2 ** 16 + to;
}

/** Detects datagrams that were overtaken by a later datagram on the same link. */
export class ReorderDetector {
  readonly #size: number;
  /** The highest datagram number that has arrived on each link. */
  readonly #highestArrived: Float64Array;
  #sentCount = 0;

  /** @param size The number of processes. */
  constructor(size: number) {
    this.#size = size;
    this.#highestArrived = new Float64Array(size * size);
  }

  /** The number of datagrams sent. */
  get sentCount(): number {
    return this.#sentCount;
  }

  /** Counts a sent datagram, and returns its sequence number. */
  nextNumber(): number {
    return ++this.#sentCount;
  }

  /** Records an arrival; returns whether another datagram overtook it. */
  recordArrival(number: number, from: ProcessId, to: ProcessId): boolean {
    const link = from * this.#size + to;
    if (number < this.#highestArrived[link]!) return true;
    this.#highestArrived[link] = number;
    return false;
  }
}

/** A datagram as it is put on the network. */
export interface SentDatagram {
  /** The sequence number, starting at 1. */
  readonly number: number;
  readonly from: ProcessId;
  readonly to: ProcessId;
  readonly bytes: Uint8Array;
  readonly outcome: TransmitOutcome;
  /** When the original reaches the receiver's machine; null if it never does. */
  readonly arrivesAt: Millis | null;
}

/**
 * The outcome of a copy that crossed the network: read by its receiver (`arrived`), dropped by a
 * full buffer (`overflowed`), or sent to a process that is down (`unheard`). The values are part of
 * the report format.
 */
export type CopyOutcome = "arrived" | "overflowed" | "unheard";

/** Observes all events as they happen. Times are virtual, in milliseconds. */
export interface NetworkObserver {
  onSend(datagram: SentDatagram, now: Millis): void;
  /**
   * Reports the outcome of a copy of datagram `number`: the original, or the network's duplicate.
   * Cut and lost datagrams have no copies, and some copies are still in flight when the run ends.
   */
  onOutcome?(number: number, isDuplicate: boolean, outcome: CopyOutcome, now: Millis): void;
  /** Reports that a process is slow until `end`. */
  onSlowProcess?(process: ProcessId, end: Millis): void;
  /** Reports the start of a fault. */
  onFaultStart?(fault: Fault): void;
  onHeal?(now: Millis): void;
}
