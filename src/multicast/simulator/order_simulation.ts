/**
 * Simulates a multicast group. The protocol classes that run on sockets run here in virtual time,
 * under faults that are all drawn from one seed.
 *
 * During the fault period, no delivery may violate the order (safety). Then the network heals, and
 * all outstanding messages must be delivered within a bound (liveness).
 */

import type { Millis, ProcessId } from "../../base/process.ts";
import type { Costs } from "../../simulation/simulator/costs.ts";
import { chooseSome, scheduleFaults } from "../../simulation/simulator/fault_schedule.ts";
import { SimulatedNetwork } from "../../simulation/simulator/simulated_network.ts";
import { Simulation } from "../../simulation/simulator/simulation.ts";
import { randomStream } from "../../simulation/simulator/streams.ts";
import type { Micros } from "../../simulation/simulator/virtual_time.ts";
import type { BallotEvent } from "../history/ballot_log.ts";
import { type Member, viewRunNumber } from "../protocol/views/view.ts";
import type { ViewSyncEvent } from "../protocol/views/view_sync_group.ts";
import { moveToStart } from "./aims.ts";
import { countDelivered } from "./application_state.ts";
import { BallotFaults } from "./ballot_faults.ts";
import type { GroupObserver } from "./network_recorder.ts";
import { CalmPeriodTracker, countRounds, transferMs } from "./order_bounds.ts";
import { computeOrderCosts } from "./order_costs.ts";
import { type FaultWorld, OrderFaultInjector } from "./order_fault_injector.ts";
import {
  countSlots,
  earliestEndMs,
  planChanges,
  planEndMs,
  resolveChanges,
} from "./order_faults.ts";
import {
  type FaultPlans,
  linkCapacity,
  type MembershipChanges,
  noOrderCounts,
  type OrderSimulationOptions,
  type OrderSimulationResult,
  overriddenLimits,
  type UnfinishedProcess,
} from "./order_simulation_options.ts";
import { OrderTraffic, type TrafficWorld } from "./order_traffic.ts";
import { memberAt, SharedDatagrams } from "./simulated_channels.ts";
import {
  excludeBlockedByCrash,
  findDefects,
  findEarlyLeaves,
  hasNoContacts,
  isReachable,
  type ScheduledEvent,
  type SimulatedNode,
  traceEvent,
} from "./simulated_node.ts";
import { SIMULATED_RUN, SimulatedProcess } from "./simulated_process.ts";
import { type Fate, ViewTracker } from "./view_tracker.ts";

/** Independent random streams. The numbers are part of what a seed means. */
const STREAM = { links: 1, faults: 2, workload: 3, changes: 5, attacker: 8, ballots: 9 } as const;

/** This long after the last fault, the run ends if the group has permanently lost its quorum. */
const QUORUM_CHECK_MS: Millis = 10_000;

/** Runs a simulation to completion. */
export function simulateOrder(
  options: OrderSimulationOptions,
  observer: GroupObserver | null = null,
): OrderSimulationResult {
  const simulation = new OrderSimulation(options, observer);
  simulation.advance(Infinity);
  return simulation.result();
}

export class OrderSimulation extends Simulation {
  readonly #options: OrderSimulationOptions;
  readonly #changes: MembershipChanges & FaultPlans;
  readonly #observer: GroupObserver | null;
  readonly #network: SimulatedNetwork;
  /** All processes, by number. */
  readonly #nodes: SimulatedNode[] = [];
  /** The current or most recent node in each slot. */
  readonly #slots: (SimulatedNode | undefined)[] = [];
  readonly #counts = noOrderCounts();
  readonly #traffic: OrderTraffic;
  readonly #datagrams = new SharedDatagrams();
  readonly #calmTracker = new CalmPeriodTracker();
  readonly #views = new ViewTracker();
  readonly #faultInjector: OrderFaultInjector;
  readonly #ballotFaults: BallotFaults;
  readonly #ballots: BallotEvent[] = [];
  /** The slots with slow receivers. */
  readonly #slow: ReadonlySet<number>;
  /** The slots that are cut off by a permanent fault. */
  readonly #stranded = new Set<number>();
  /** Defects that the network has reported. */
  readonly #defects: string[] = [];
  /** The number of nodes that have ended. */
  #endedCount = 0;
  /** The number of scheduled process starts, which the run waits for. */
  #pendingStarts = 0;
  #end: Micros;
  /** The run continues until then, even if nothing is left to deliver. */
  readonly #settledAt: Micros;

  /** Creates the group and schedules the faults. An observer doesn't affect the run. */
  constructor(options: OrderSimulationOptions, observer: GroupObserver | null = null) {
    super();
    const { processes: size, faults, links, faultPeriodMs, livenessMs } = options;
    const changes = this.#changes = resolveChanges(options);
    const slots = countSlots(size, changes);
    this.#options = options;
    this.#observer = observer;
    // With small limits, each round trip carries little.
    const roundsMs = 2 * faults.delayMeanMs * countRounds(options);
    const loadMs = options.messages * options.intervalMaxMs + roundsMs + transferMs(options);
    const lastFaultMs = Math.max(faultPeriodMs, planEndMs(changes));
    this.#settledAt = earliestEndMs(changes) * 1000;
    this.#end = Math.round((lastFaultMs + loadMs + livenessMs) * 1000);
    this.#network = new SimulatedNetwork({
      size: slots,
      faults,
      links,
      capacity: linkCapacity(options),
      random: randomStream(options, STREAM.links),
      counts: this.#counts,
      attacker: {
        random: randomStream(options, STREAM.attacker),
        makeSeal: options.makeSeal,
        onDefect: (defect) => this.#defects.push(defect),
      },
    });
    this.#traffic = this.#makeTraffic(slots);
    const random = randomStream(options, STREAM.faults);
    const world = this.#makeWorld();
    this.#faultInjector = new OrderFaultInjector(
      world,
      random,
      randomStream(options, STREAM.changes, 1),
    );
    this.#ballotFaults = new BallotFaults(world, randomStream(options, STREAM.ballots));
    const slow = this.#slow = new Set(chooseSome(size, Math.min(faults.slow, size), random));
    for (let p = 0; p < size; p++) this.#addNode(p);
    const members = this.#nodes.map(({ process }) => process.group.self);
    this.#ballots.push({ kind: "founded", members });
    for (const { process } of this.#nodes) process.bootstrap(members);
    for (const p of slow) observer?.slowed(p, faultPeriodMs);
    if (slow.size > 0) this.#calmTracker.faultStarted(0);
    // The slots that are reserved for moves get no faults, because they are mostly empty.
    for (const drawn of scheduleFaults(faults, size + changes.joins, faultPeriodMs, random)) {
      const fault = options.aims?.includes("starts") ? moveToStart(drawn) : drawn;
      this.#schedule(fault.at, { kind: "fault", fault });
      if (fault.end !== Infinity) this.#schedule(fault.end, { kind: "recover", fault });
    }
    const plan = planChanges(
      { options, changes, slots },
      randomStream(options, STREAM.changes),
    );
    for (const [at, event] of plan) this.#schedule(at, event);
    this.#schedule(Math.round(faultPeriodMs * 1000), { kind: "heal" });
    if (changes.patienceMs !== null) {
      this.#schedule(Math.round((lastFaultMs + QUORUM_CHECK_MS) * 1000), { kind: "review" });
    }
    for (let p = 0; p < size; p++) this.#scheduleTurn(p, 0);
  }

  /** Returns the results so far. */
  result(): OrderSimulationResult {
    const crashed = new Set(this.#select((node) => node.crashed));
    const left = this.#select(({ process }) => process.group.left);
    const unfinished = this.#select(({ crashed, isStranded, process: { group } }) =>
      !crashed && !group.left && (isStranded || !group.complete)
    ).map((process): UnfinishedProcess => {
      const { state, waitingFor } = this.#nodes[process]!.process.group;
      return { process, state, waitingFor };
    });
    return {
      run: {
        processes: this.#nodes.length,
        journals: new Map(this.#nodes.map(({ process }, p) => [p, process.journal])),
        incomplete: new Set([...crashed, ...left, ...unfinished.map(({ process }) => process)]),
      },
      crashed,
      stuck: this.#findStuck(crashed, unfinished),
      unfinished,
      faults: { ...this.#counts, excluded: this.#views.excluded, views: this.#views.changes },
      events: this.time.events,
      datagrams: this.#traffic.datagrams,
      bytes: this.#traffic.bytes,
      virtualMs: this.virtualMs,
      traceHash: this.traceHash,
      defects: [
        ...this.#defects,
        ...this.#nodes.flatMap(findDefects),
        ...findEarlyLeaves(this.#nodes),
      ],
      costs: this.#computeCosts(),
      pace: this.#calmTracker.bounds(this.#options, this.time.now),
      ballots: this.#ballots,
    };
  }

  #computeCosts(): Costs {
    if (!this.#nodes.every(({ process }) => process.group.complete)) return {};
    return computeOrderCosts(this.#options, {
      journals: this.#nodes.map(({ process }) => process.journal),
      datagrams: this.#traffic.datagrams,
      bytes: this.#traffic.bytes,
      endedMs: this.virtualMs,
    });
  }

  // --- processes

  /** Creates the next process, in `slot`. */
  #addNode(slot: number): SimulatedNode {
    const number = this.#nodes.length;
    const { patienceMs: failureTimeoutMs } = this.#changes;
    const process = new SimulatedProcess({
      ...this.#options,
      member: memberAt(slot, number),
      size: this.#options.processes,
      patienceMs: failureTimeoutMs ?? Infinity,
      limits: overriddenLimits(this.#options),
      datagrams: this.#datagrams,
      random: randomStream(this.#options, STREAM.workload, number),
      time: this.time,
      aims: this.#options.aims ?? [],
      transmit: (to, bytes, isTarget) => this.#traffic.send(node, to, bytes, isTarget),
      watcher: {
        connected: (...connection) => this.#faultInjector.connected(...connection),
        viewChanged: (process, event) => this.#onViewEvent(process, event),
        sendingBallot: (...vote) => this.#ballotFaults.intercept(node, ...vote),
      },
      ballots: this.#ballots,
    });
    const node: SimulatedNode = {
      number,
      slot,
      process,
      isSlow: this.#slow.has(slot),
      crashed: false,
      isSilentCrash: false,
      isStranded: this.#stranded.has(slot),
      ended: false,
      gone: false,
      pauses: 0,
      waiting: [],
      waitingBytes: 0,
      busyUntil: 0,
      isDue: false,
      wakesAt: Infinity,
    };
    this.#nodes.push(node);
    this.#network.processStarted(slot);
    this.#slots[slot] = node;
    return node;
  }

  /** Called when a process installs a view or is excluded. */
  #onViewEvent(process: ProcessId, viewEvent: ViewSyncEvent): void {
    const isFirst = this.#views.record(process, viewEvent);
    if (isFirst && this.#options.aims?.includes("decisions")) this.#faultInjector.isolate(process);
    if (this.#observer === null || viewEvent.type !== "view" || viewEvent.number === 1) return;
    const { journal } = this.#nodes[process]!.process;
    const members = viewEvent.members.map(({ id }) => ({
      process: id,
      before: countDelivered(journal, id),
    }));
    this.#observer.viewInstalled({
      run: viewRunNumber({ group: SIMULATED_RUN, number: viewEvent.number }),
      members,
    });
  }

  /** Starts a joiner in `slot`, unless a process is running there. */
  #start(slot: number): void {
    if (this.#slots[slot]?.gone === false) return;
    const contacts = this.#slots.flatMap((node) =>
      node === undefined || node.slot === slot ? [] : [node.process.group.self]
    );
    this.#counts.started++;
    const { number, process } = this.#addNode(slot);
    process.join(contacts, this.virtualMs);
    this.#scheduleTurn(number, this.time.now);
  }

  #leave(node: SimulatedNode): void {
    if (node.gone) return;
    node.process.leave(this.virtualMs);
    this.#scheduleTurn(node.number, this.time.now);
  }

  #strand(slot: number): void {
    this.#stranded.add(slot);
    const node = this.#slots[slot]!;
    node.isStranded = true;
    this.#updateEnded(node);
  }

  /** The run is over when every process that can finish has finished, or when time is up. */
  protected get isOver(): boolean {
    const haveEnded = this.#endedCount === this.#nodes.length && this.#pendingStarts === 0 &&
      this.time.now >= this.#settledAt;
    const isFixed = this.#changes.patienceMs === null;
    if (haveEnded && (isFixed || this.#views.areInSameView(this.#reachable))) return true;
    return this.time.nextDue > this.#end;
  }

  get #reachable(): ProcessId[] {
    return this.#select(isReachable);
  }

  /**
   * Returns the unfinished processes that should have finished. With fixed membership, a process
   * that waits for a crashed one is excused. Otherwise, all are excused if the quorum is lost, and
   * a joiner is if all its contacts are gone.
   */
  #findStuck(
    crashed: ReadonlySet<ProcessId>,
    unfinished: readonly UnfinishedProcess[],
  ): readonly UnfinishedProcess[] {
    if (this.#changes.patienceMs === null) return excludeBlockedByCrash(crashed, unfinished);
    if (!this.#canMakeProgress) return [];
    return unfinished.filter(({ process }) =>
      isReachable(this.#nodes[process]!) && !hasNoContacts(process, this.#nodes)
    );
  }

  get #canMakeProgress(): boolean {
    return this.#views.canMakeProgress(this.#reachable, (...member) => this.#fateOf(...member));
  }

  #fateOf({ id, incarnation }: Member, view: readonly Member[]): Fate {
    const node = this.#nodes[id]!;
    const { gone, isSilentCrash, isStranded, slot, process } = node;
    if (isStranded) return "vanished";
    if (!gone && process.group.self.incarnation === incarnation) {
      return process.isLeaving ? "leaves" : "lives";
    }
    // A later incarnation, or a new process at the same address, proves the exit by asking to join.
    if (!this.#slots[slot]!.gone) return "ended";
    const survivors = view.map(({ id }) => this.#nodes[id]!).filter(isReachable);
    const isProven = !isSilentCrash &&
      survivors.every((other) => this.#faultInjector.shareHost(other, node));
    return isProven ? "ended" : "vanished";
  }

  /**
   * Updates whether a node has ended. With fixed membership, a complete process may exit, and it
   * does so exactly when that could hurt: while another process is unfinished. With dynamic
   * membership it stays, because a process may still join.
   */
  #updateEnded(node: SimulatedNode): void {
    const { crashed, process: { group } } = node;
    const isFixed = this.#changes.patienceMs === null;
    if (isFixed && node.ended) return;
    if (group.left && !node.gone) {
      node.gone = true;
      this.#faultInjector.notifyExit(node);
    }
    if (crashed || group.left) this.#ballots.push({ kind: "ended", member: group.self });
    const hasEnded = crashed || node.isStranded || group.left || group.complete;
    if (hasEnded === node.ended) return;
    node.ended = hasEnded;
    this.#endedCount += hasEnded ? 1 : -1;
    if (isFixed) node.gone ||= this.#nodes.some(({ process }) => !process.group.finished);
  }

  #handle(event: ScheduledEvent): void {
    traceEvent(this.time, event.kind, "process" in event ? event.process : undefined);
    switch (event.kind) {
      case "fault":
        return this.#faultInjector.inject(event.fault);
      case "recover":
        return this.#faultInjector.recover(event.fault);
      case "reject":
        return this.#faultInjector.addFirewall(event.fault);
      case "unreject":
        return this.#faultInjector.removeFirewall(event.fault);
      case "strand":
        return this.#strand(event.process);
      case "death":
      case "refusal":
        return this.#faultInjector.deliverRefusal(event);
      case "leave":
        return this.#leave(this.#nodes[event.process]!);
      case "start":
        this.#pendingStarts--;
        return this.#start(event.process);
      case "heal":
        return this.#heal();
      case "review":
        if (this.#pendingStarts === 0 && !this.#canMakeProgress) this.#end = this.time.now;
        return;
    }
  }

  #heal(): void {
    this.#observer?.healed(this.virtualMs);
    if (this.#slow.size > 0) this.#calmTracker.faultEnded(this.time.now);
    this.#network.heal();
    this.#faultInjector.notifyExits();
  }

  // --- turns

  #scheduleTurn(p: ProcessId, at: Micros): void {
    const node = this.#nodes[p]!;
    if (at > this.time.now) {
      if (at >= node.wakesAt) return; // The earlier timer will reschedule.
      node.wakesAt = at;
      this.time.atMicros(at, () => this.#wake(p));
    } else if (!node.isDue) {
      node.isDue = true;
      this.time.defer(() => {
        traceEvent(this.time, "turn", p);
        node.isDue = false;
        this.#runTurn(p);
      });
    }
  }

  /** Called when a process's timer fires. */
  #wake(p: ProcessId): void {
    traceEvent(this.time, "turn", p);
    const node = this.#nodes[p]!;
    if (node.wakesAt !== this.time.now) return; // An earlier timer has replaced this one.
    node.wakesAt = Infinity;
    this.#runTurn(p);
  }

  /** Schedules a turn at the process's deadline, but not before `earliest`. */
  #scheduleTurnAtDeadline(p: ProcessId, earliest: Micros): void {
    const { deadline } = this.#nodes[p]!.process;
    this.#scheduleTurn(p, Math.max(earliest, Math.ceil(deadline * 1000)));
  }

  /** Called after a process has received a datagram. Most are heartbeats, which need no turn. */
  #onReceived(p: ProcessId): void {
    if (this.#nodes[p]!.process.group.left) this.#scheduleTurn(p, this.time.now);
    else this.#scheduleTurnAtDeadline(p, this.time.now);
  }

  /** Runs one turn as a host would: delivers, multicasts the messages that are due, and ticks. */
  #runTurn(p: ProcessId): void {
    const node = this.#nodes[p]!;
    if (node.gone || node.pauses > 0) return;
    const { nowMs } = this.time;
    const { process } = node;
    const isDue = process.group.deadline <= nowMs;
    if (isDue) process.advance(nowMs);
    if (process.multicastDue(nowMs) || isDue) process.tick(nowMs);
    this.#updateEnded(node);
    this.#scheduleTurnAtDeadline(p, this.time.now + 1);
  }

  // --- datagrams and faults

  #makeTraffic(slots: number): OrderTraffic {
    const world: TrafficWorld = {
      options: this.#options,
      observer: this.#observer,
      network: this.#network,
      counts: this.#counts,
      calmTracker: this.#calmTracker,
      time: this.time,
      slots: this.#slots,
      onReceived: (p: ProcessId) => this.#onReceived(p),
    };
    return new OrderTraffic(world, slots);
  }

  #makeWorld(): FaultWorld {
    return {
      options: this.#options,
      changes: this.#changes,
      observer: this.#observer,
      network: this.#network,
      counts: this.#counts,
      calmTracker: this.#calmTracker,
      nodes: this.#nodes,
      slots: this.#slots,
      time: this.time,
      traffic: this.#traffic,
      schedule: (at, event) => this.#schedule(at, event),
      scheduleTurn: (p: ProcessId, at: Micros) => this.#scheduleTurn(p, at),
      updateEnded: (node: SimulatedNode) => this.#updateEnded(node),
    };
  }

  // --- helpers

  #select(condition: (node: SimulatedNode) => boolean): ProcessId[] {
    return this.#nodes.flatMap((node, p) => condition(node) ? [p] : []);
  }

  #schedule(at: Micros, event: ScheduledEvent): void {
    if (event.kind === "start") this.#pendingStarts++;
    this.time.atMicros(at, () => this.#handle(event));
  }
}
