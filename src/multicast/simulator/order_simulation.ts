/**
 * Simulates a multicast group. The protocol classes that run on sockets run here in virtual time,
 * under faults that are all drawn from one seed.
 *
 * During the fault period, no delivery may violate the order (safety). Then the network heals, and
 * all outstanding messages must be delivered within a bound (liveness).
 */

import type { IntervalFault, PointFault } from "../../base/fault_plan.ts";
import { indicesWhere } from "../../base/indices.ts";
import type { Millis, ProcessId } from "../../base/process.ts";
import { sampleProcesses, scheduleFaults } from "../../simulation/simulator/fault_schedule.ts";
import { PauseGate } from "../../simulation/simulator/pause_gate.ts";
import { PlanOutcomes, type SkippedEvent } from "../../simulation/simulator/plan_outcomes.ts";
import { planEndMs, type PlannedEvents } from "../../simulation/simulator/planned_events.ts";
import { SimulatedNetwork } from "../../simulation/simulator/simulated_network.ts";
import { Simulation } from "../../simulation/simulator/simulation.ts";
import { randomStream } from "../../simulation/simulator/streams.ts";
import type { Micros } from "../../simulation/simulator/virtual_time.ts";
import type { BallotEvent } from "../history/ballot_log.ts";
import { type Member, viewRunNumber } from "../protocol/views/view.ts";
import type { ViewSyncEvent } from "../protocol/views/view_sync_group.ts";
import { countDelivered } from "./application_state.ts";
import { BallotFaults } from "./ballot_faults.ts";
import { moveToStart } from "./fault_targets.ts";
import type { GroupObserver } from "./network_recorder.ts";
import { estimateRoundTrips, estimateTransferMs, FaultFreeTracker } from "./order_bounds.ts";
import { type FaultWorld, OrderFaultInjector } from "./order_fault_injector.ts";
import {
  countSlots,
  earliestEndMs,
  earliestStopMs,
  planMembershipEvents,
  resolveMembershipOptions,
} from "./order_faults.ts";
import {
  isOnLoopback,
  linkCapacity,
  type MembershipOptions,
  type OrderSimulationOptions,
  type OrderSimulationResult,
  pickLimitOverrides,
  type UnfinishedProcess,
  zeroOrderCounts,
} from "./order_simulation_options.ts";
import { OrderTraffic, type TrafficWorld } from "./order_traffic.ts";
import { recordSendOutcomes } from "./planned_sends.ts";
import { isReleased } from "./released_processes.ts";
import { preferredSequencer } from "./sequencer_knob.ts";
import { createMember, SharedDatagramBuffers } from "./simulated_channels.ts";
import {
  describeExit,
  excludeBlockedByCrash,
  findEarlyLeaves,
  findInvariantViolations,
  hasNoReachableContacts,
  isReachable,
  type ScheduledEvent,
  type SimulatedNode,
  traceEvent,
} from "./simulated_node.ts";
import { SIMULATED_RUN, SimulatedProcess } from "./simulated_process.ts";
import { type MemberStatus, ViewTracker } from "./view_tracker.ts";

/** Independent PRNG streams. Changing a number changes the run that each seed produces. */
const STREAMS = {
  links: 1,
  faults: 2,
  workload: 3,
  changes: 5,
  attacker: 8,
  ballots: 9,
  connections: 11,
} as const;

/**
 * This long after the last fault, the simulator checks the quorum, and ends the run if the group
 * has permanently lost it.
 */
const QUORUM_CHECK_DELAY_MS: Millis = 10_000;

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
  readonly #membershipOptions: MembershipOptions & PlannedEvents;
  readonly #hasFixedMembership: boolean;
  readonly #observer: GroupObserver | null;
  readonly #network: SimulatedNetwork;
  /** All processes, by number. */
  readonly #nodes: SimulatedNode[] = [];
  /** The current or most recent node in each slot. A slot is a machine address. */
  readonly #nodesBySlot: (SimulatedNode | undefined)[] = [];
  readonly #counts = zeroOrderCounts();
  readonly #traffic: OrderTraffic;
  readonly #datagrams = new SharedDatagramBuffers();
  readonly #faultFreeTracker = new FaultFreeTracker();
  readonly #viewTracker = new ViewTracker();
  readonly #faultInjector: OrderFaultInjector;
  readonly #ballotFaults: BallotFaults;
  readonly #ballotEvents: BallotEvent[] = [];
  readonly #planOutcomes = new PlanOutcomes();
  /** The slots with slow receivers. */
  readonly #slowSlots: ReadonlySet<number>;
  /** The slots that a permanent fault has isolated. */
  readonly #isolatedSlots = new Set<number>();
  /** The invariant violations that the network has reported. */
  readonly #invariantViolations: string[] = [];
  /** The number of nodes for which `isDone` is set. */
  #doneCount = 0;
  /** The number of scheduled process starts, which the run waits for. */
  #pendingStarts = 0;
  #endAt: Micros;
  /** The run lasts at least until this time, even if nothing is left to deliver. */
  readonly #earliestEndAt: Micros;

  /** Creates the group and schedules the faults. An observer doesn't affect the run. */
  constructor(options: OrderSimulationOptions, observer: GroupObserver | null = null) {
    super();
    const { processes: size, faults, links, faultPeriodMs, livenessMs } = options;
    const membershipOptions = this.#membershipOptions = resolveMembershipOptions(options);
    const slotCount = countSlots(size, membershipOptions);
    this.#options = options;
    this.#hasFixedMembership = membershipOptions.failureTimeoutMs === null;
    this.#observer = observer;
    // With small protocol limits, the load needs many round trips, so allow time for them.
    const { standingQueueMs = 0 } = options;
    const roundTripsMs = (2 * faults.delayMeanMs + standingQueueMs) * estimateRoundTrips(options);
    const loadMs = options.messages * options.intervalMaxMs + roundTripsMs +
      estimateTransferMs(options);
    const lastFaultMs = Math.max(
      faultPeriodMs,
      planEndMs(membershipOptions),
      earliestStopMs(options),
    );
    this.#earliestEndAt = earliestEndMs(membershipOptions) * 1000;
    this.#endAt = Math.round((lastFaultMs + loadMs + livenessMs) * 1000);
    this.#network = new SimulatedNetwork({
      size: slotCount,
      faults,
      links,
      plan: membershipOptions,
      planOutcomes: this.#planOutcomes,
      capacity: linkCapacity(options),
      standingQueueMs: options.standingQueueMs,
      random: randomStream(options, STREAMS.links),
      counts: this.#counts,
      attacker: {
        random: randomStream(options, STREAMS.attacker),
        makeCipher: options.makeCipher,
        onDefect: (violation) => this.#invariantViolations.push(violation),
      },
    });
    this.#traffic = this.#createTraffic(slotCount);
    const faultRandom = randomStream(options, STREAMS.faults);
    const faultWorld = this.#createFaultWorld();
    this.#faultInjector = new OrderFaultInjector(
      faultWorld,
      faultRandom,
      randomStream(options, STREAMS.changes, 1),
    );
    this.#ballotFaults = new BallotFaults(faultWorld, randomStream(options, STREAMS.ballots));
    const slowSlots = this.#slowSlots = new Set(
      sampleProcesses(size, Math.min(faults.slow, size), faultRandom),
    );
    for (let p = 0; p < size; p++) this.#addNode(p);
    const members = this.#nodes.map(({ process }) => process.group.self);
    this.#ballotEvents.push({ kind: "founded", members });
    for (const { process } of this.#nodes) process.bootstrap(members);
    for (const p of slowSlots) observer?.onSlowProcess?.(p, faultPeriodMs);
    if (slowSlots.size > 0) this.#faultFreeTracker.recordFaultStart(0);
    // The slots that are reserved for restarts at a new address get no faults, because they are
    // empty most of the time.
    for (
      const drawnFault of scheduleFaults(
        faults,
        size + membershipOptions.joins,
        faultPeriodMs,
        faultRandom,
      )
    ) {
      const fault = options.faultTargets?.includes("starts") ? moveToStart(drawnFault) : drawnFault;
      this.#schedule(fault.at, { kind: "fault", fault });
      if (fault.end !== Infinity) this.#schedule(fault.end, { kind: "recover", fault });
    }
    const membershipEvents = planMembershipEvents(
      { options, membershipOptions, slotCount },
      randomStream(options, STREAMS.changes),
    );
    for (const [at, event] of membershipEvents) this.#schedule(at, event);
    this.#schedule(Math.round(faultPeriodMs * 1000), { kind: "heal" });
    if (!this.#hasFixedMembership) {
      this.#schedule(Math.round((lastFaultMs + QUORUM_CHECK_DELAY_MS) * 1000), {
        kind: "check-quorum",
      });
    }
    for (let p = 0; p < size; p++) this.#scheduleTick(p, 0);
  }

  /** All processes so far, by number, for inspection. */
  get nodes(): readonly Readonly<SimulatedNode>[] {
    return this.#nodes;
  }

  /** Returns the results so far. */
  result(): OrderSimulationResult {
    const crashed = new Set(this.#selectProcesses((node) => node.hasCrashed));
    const departed = this.#selectProcesses(({ process }) => process.group.hasLeft);
    const unfinished = this.#selectProcesses(({ hasCrashed, isIsolated, process: { group } }) =>
      !hasCrashed && !group.hasLeft && (isIsolated || !group.areAllFinished)
    ).map((process): UnfinishedProcess => {
      const { state, waitingFor } = this.#nodes[process]!.process.group;
      return { process, state, waitingFor };
    });
    return {
      run: {
        processes: this.#nodes.length,
        journals: new Map(this.#nodes.map(({ process }, p) => [p, process.journal])),
        incomplete: new Set([...crashed, ...departed, ...unfinished.map(({ process }) => process)]),
      },
      crashed,
      stuck: this.#findStuck(crashed, unfinished),
      unfinished,
      faults: {
        ...this.#counts,
        excluded: this.#viewTracker.exclusionCount,
        views: this.#viewTracker.changeCount,
      },
      events: this.time.events,
      datagrams: this.#traffic.sentDatagrams,
      bytes: this.#traffic.sentBytes,
      virtualMs: this.virtualMs,
      traceHash: this.traceHash,
      defects: [
        ...(this.defect === null ? [] : [this.defect]),
        ...this.#invariantViolations,
        ...this.#nodes.flatMap(findInvariantViolations),
        ...findEarlyLeaves(this.#nodes),
      ],
      latencyBounds: this.#faultFreeTracker.computeBounds(this.#options, this.time.now),
      ballots: this.#ballotEvents,
      skipped: this.#listSkippedEvents(),
    };
  }

  #listSkippedEvents(): SkippedEvent[] {
    const { sendPlan = [], restartPlan = [] } = this.#options;
    const outcomes = this.#planOutcomes;
    recordSendOutcomes(sendPlan, this.#nodes, outcomes);
    if (this.#hasFixedMembership) {
      for (const restart of restartPlan) outcomes.explain(restart, "the membership was fixed");
    }
    return outcomes.listSkipped(this.#options);
  }

  // --- processes

  /** Creates a process with the next unused number, in `slot`. */
  #addNode(slot: number): SimulatedNode {
    const number = this.#nodes.length;
    const { failureTimeoutMs, sendPlan } = this.#membershipOptions;
    const options = this.#options;
    // Spreading `options` would give each run's processes options of another shape, and V8 reads
    // those several times more slowly.
    const process = new SimulatedProcess({
      order: options.order,
      messages: options.messages,
      intervalMinMs: options.intervalMinMs,
      intervalMaxMs: options.intervalMaxMs,
      plannedSends: sendPlan.filter(({ process, atMs }) =>
        process === slot && atMs >= this.virtualMs
      ),
      earliestStopMs: earliestStopMs(options),
      payloadBytes: options.payloadBytes,
      maxDatagramBytes: options.maxDatagramBytes,
      isLocal: isOnLoopback(options),
      // The system doesn't learn of an MTU that applies later, so that is a black hole.
      systemMtuBytes: options.mtuFromMs ? Infinity : options.mtuBytes ?? null,
      makeGroup: options.makeGroup,
      member: createMember(slot, number),
      sequencer: preferredSequencer(options.sequencer, number, (p) => createMember(p, p).name),
      size: options.processes,
      failureTimeoutMs: failureTimeoutMs ?? Infinity,
      limits: pickLimitOverrides(options),
      isReleased: isReleased(options, number),
      datagrams: this.#datagrams,
      random: randomStream(options, STREAMS.workload, number),
      time: this.time,
      faultTargets: options.faultTargets ?? [],
      transmit: (to, bytes, isTarget) => this.#traffic.send(node, to, bytes, isTarget),
      connect: options.connectionFates && ((...request) => this.#traffic.connect(node, ...request)),
      listener: {
        onConnect: (...connection) => this.#faultInjector.onConnect(...connection),
        onViewChange: (process, event) => this.#onViewEvent(process, event),
        interceptBallot: (...ballotArgs) => this.#ballotFaults.intercept(node, ...ballotArgs),
      },
      ballots: this.#ballotEvents,
    });
    const node: SimulatedNode = {
      number,
      slot,
      process,
      isSlow: this.#slowSlots.has(slot),
      hasCrashed: false,
      isSilentCrash: false,
      isIsolated: this.#isolatedSlots.has(slot),
      isDone: false,
      hasExited: false,
      gate: new PauseGate(),
      bufferedBytes: 0,
      busyUntil: 0,
      isTickScheduled: false,
      timerAt: Infinity,
    };
    this.#nodes.push(node);
    this.#network.onProcessStart(slot);
    this.#nodesBySlot[slot] = node;
    return node;
  }

  /** Called when a process installs a view or is excluded. */
  #onViewEvent(process: ProcessId, viewEvent: ViewSyncEvent): void {
    const isFirstToInstall = this.#viewTracker.record(process, viewEvent);
    if (isFirstToInstall && this.#options.faultTargets?.includes("decisions")) {
      this.#faultInjector.isolate(process);
    }
    if (this.#observer === null || viewEvent.type !== "view" || viewEvent.number === 1) return;
    const { journal } = this.#nodes[process]!.process;
    const members = viewEvent.members.map(({ id }) => ({
      process: id,
      earlierMessageCount: countDelivered(journal, id),
    }));
    this.#observer.viewInstalled({
      run: viewRunNumber({ group: SIMULATED_RUN, number: viewEvent.number }),
      members,
    }, process);
  }

  /** Starts a joiner in `slot`, unless a process is running there. */
  #startJoiner(slot: number, planned?: PointFault): void {
    if (this.#nodesBySlot[slot]?.hasExited === false) {
      if (planned !== undefined) this.#planOutcomes.explain(planned, "the process was running");
      return;
    }
    if (planned !== undefined) this.#planOutcomes.confirm(planned);
    const contacts = this.#nodesBySlot.flatMap((node) =>
      node === undefined || node.slot === slot ? [] : [node.process.group.self]
    );
    this.#counts.started++;
    const { number, process } = this.#addNode(slot);
    process.act(this.virtualMs, (group) => group.join(contacts));
    this.#scheduleTick(number, this.time.now);
  }

  #leave(node: SimulatedNode): void {
    if (node.hasExited) return;
    node.process.isLeaving = true;
    node.process.act(this.virtualMs, (group) => {
      group.leave();
      group.tick(this.virtualMs); // Tick now, because no other deadline may ever trigger one.
    });
    this.#scheduleTick(node.number, this.time.now);
  }

  #isolatePermanently(slot: number): void {
    this.#isolatedSlots.add(slot);
    const node = this.#nodesBySlot[slot]!;
    node.isIsolated = true;
    this.#updateDone(node);
  }

  /** The run is over when every process that can finish has finished, or when time is up. */
  protected get isOver(): boolean {
    const areAllDone = this.#doneCount === this.#nodes.length && this.#pendingStarts === 0 &&
      this.time.now >= this.#earliestEndAt;
    if (
      areAllDone &&
      (this.#hasFixedMembership || this.#viewTracker.areInSameView(this.#reachableProcesses))
    ) return true;
    return this.time.nextDue > this.#endAt;
  }

  get #reachableProcesses(): ProcessId[] {
    return this.#selectProcesses(isReachable);
  }

  /**
   * Returns the unfinished processes that should have finished. With fixed membership, a process
   * that waits for a crashed one isn't required to finish. With dynamic membership, no process is
   * required to finish if the quorum is lost, nor is a joiner whose contacts lead to no member.
   */
  #findStuck(
    crashed: ReadonlySet<ProcessId>,
    unfinished: readonly UnfinishedProcess[],
  ): readonly UnfinishedProcess[] {
    if (this.defect !== null) return []; // The run was cut short.
    if (this.#hasFixedMembership) {
      return excludeBlockedByCrash(crashed, unfinished);
    }
    if (!this.#canMakeProgress) return [];
    return unfinished.filter(({ process }) =>
      isReachable(this.#nodes[process]!) && !hasNoReachableContacts(process, this.#nodes)
    );
  }

  get #canMakeProgress(): boolean {
    return this.#viewTracker.canMakeProgress(
      this.#reachableProcesses,
      (...member) => this.#getMemberStatus(...member),
    );
  }

  #getMemberStatus({ id, incarnation }: Member, view: readonly Member[]): MemberStatus {
    const node = this.#nodes[id]!;
    const { hasExited, isSilentCrash, slot, process } = node;
    if (this.#isolatedSlots.has(slot)) return "unreachable";
    if (!hasExited && process.group.self.incarnation === incarnation) {
      return process.isLeaving ? "leaving" : "alive";
    }
    // A later incarnation, or a new process at the same address, proves by its join request that
    // this member has exited.
    if (!this.#nodesBySlot[slot]!.hasExited) return "proven-dead";
    const survivors = view.map(({ id }) => this.#nodes[id]!).filter(isReachable);
    const isExitProven = !isSilentCrash &&
      survivors.every((other) => this.#faultInjector.shareHost(other, node));
    return isExitProven ? "proven-dead" : "unreachable";
  }

  /**
   * Updates whether a node is done. With fixed membership, a process that is done may exit, and the
   * simulator chooses the worst case: it makes the process exit while another one is unfinished.
   * With dynamic membership the process keeps running, because another one may still join.
   */
  #updateDone(node: SimulatedNode): void {
    const { hasCrashed, process: { group } } = node;
    if (this.#hasFixedMembership && node.isDone) return;
    if (group.hasLeft && !node.hasExited) {
      node.hasExited = true;
      this.#faultInjector.notifyExit(node);
    }
    if (hasCrashed || group.hasLeft) this.#ballotEvents.push({ kind: "ended", member: group.self });
    const isDone = hasCrashed || node.isIsolated || group.hasLeft || group.areAllFinished;
    if (isDone === node.isDone) return;
    node.isDone = isDone;
    this.#doneCount += isDone ? 1 : -1;
    if (this.#hasFixedMembership) {
      node.hasExited ||= this.#nodes.some(({ process }) => !process.group.isFinished);
    }
  }

  #handle(event: ScheduledEvent): void {
    traceEvent(this.time, event.kind, "process" in event ? event.process : undefined);
    switch (event.kind) {
      case "fault":
        if (event.planned !== undefined) this.#recordFaultOutcome(event.planned);
        return this.#faultInjector.inject(event.fault, event.planned === undefined);
      case "recover":
        return this.#faultInjector.recover(event.fault);
      case "add-firewall":
        return this.#faultInjector.addFirewall(event.fault);
      case "remove-firewall":
        return this.#faultInjector.removeFirewall(event.fault);
      case "isolate":
        return this.#isolatePermanently(event.process);
      case "exit":
      case "refusal":
        return this.#faultInjector.deliverRefusal(event);
      case "leave":
        return this.#leave(this.#nodes[event.process]!);
      case "start":
        this.#pendingStarts--;
        return this.#startJoiner(event.process, event.planned);
      case "heal":
        return this.#heal();
      case "check-quorum":
        if (this.#pendingStarts === 0 && !this.#canMakeProgress) this.#endAt = this.time.now;
        return;
    }
  }

  #recordFaultOutcome(planned: PointFault | IntervalFault): void {
    const node = this.#nodesBySlot[planned.process]!;
    if (node.hasExited) this.#planOutcomes.explain(planned, describeExit(node));
    else this.#planOutcomes.confirm(planned);
  }

  #heal(): void {
    this.#observer?.onHeal?.(this.virtualMs);
    if (this.#slowSlots.size > 0) this.#faultFreeTracker.recordFaultEnd(this.time.now);
    // Liveness needs a failure detector that is eventually accurate. Jitter near the timeout ends
    // every view early, and behind a standing queue no view then lasts long enough to finish.
    const { failureTimeoutMs } = this.#membershipOptions;
    const limitsJitter = this.#options.standingQueueMs !== undefined && failureTimeoutMs !== null;
    this.#network.heal(limitsJitter ? failureTimeoutMs / 10 : Infinity);
    this.#faultInjector.notifyExits();
  }

  // --- ticks

  #scheduleTick(p: ProcessId, at: Micros): void {
    const node = this.#nodes[p]!;
    if (at > this.time.now) {
      if (at >= node.timerAt) return; // The earlier timer will schedule this tick.
      node.timerAt = at;
      this.time.atMicros(at, () => this.#onTimer(p));
    } else if (!node.isTickScheduled) {
      node.isTickScheduled = true;
      this.time.defer(() => {
        traceEvent(this.time, "tick", p);
        node.isTickScheduled = false;
        this.#runTick(p);
      });
    }
  }

  /** Called when a process's timer fires. */
  #onTimer(p: ProcessId): void {
    traceEvent(this.time, "tick", p);
    const node = this.#nodes[p]!;
    if (node.timerAt !== this.time.now) return; // An earlier timer has replaced this one.
    node.timerAt = Infinity;
    this.#runTick(p);
  }

  /** Schedules a tick at the process's deadline, but not before `earliest`. */
  #scheduleTickAtDeadline(p: ProcessId, earliest: Micros): void {
    const { deadline } = this.#nodes[p]!.process;
    this.#scheduleTick(p, Math.max(earliest, Math.ceil(deadline * 1000)));
  }

  /**
   * Called after a process has received a datagram. Most datagrams are heartbeats, which need no
   * tick.
   */
  #onReceived(p: ProcessId): void {
    if (this.#nodes[p]!.process.group.hasLeft) this.#scheduleTick(p, this.time.now);
    else this.#scheduleTickAtDeadline(p, this.time.now);
  }

  /** Runs one step as a host would: delivers, multicasts the messages that are due, and ticks. */
  #runTick(p: ProcessId): void {
    const node = this.#nodes[p]!;
    if (node.hasExited || node.gate.isPaused) return;
    node.process.endTurn(this.time.nowMs);
    this.#updateDone(node);
    this.#scheduleTickAtDeadline(p, this.time.now + 1);
  }

  // --- datagrams and faults

  #createTraffic(slotCount: number): OrderTraffic {
    const world: TrafficWorld = {
      options: this.#options,
      observer: this.#observer,
      network: this.#network,
      counts: this.#counts,
      faultFreeTracker: this.#faultFreeTracker,
      time: this.time,
      slots: this.#nodesBySlot,
      connectionRandom: randomStream(this.#options, STREAMS.connections),
      onReceived: (p: ProcessId) => this.#onReceived(p),
    };
    return new OrderTraffic(world, slotCount);
  }

  #createFaultWorld(): FaultWorld {
    return {
      options: this.#options,
      membershipOptions: this.#membershipOptions,
      observer: this.#observer,
      network: this.#network,
      counts: this.#counts,
      faultFreeTracker: this.#faultFreeTracker,
      nodes: this.#nodes,
      slots: this.#nodesBySlot,
      time: this.time,
      traffic: this.#traffic,
      schedule: (at, event) => this.#schedule(at, event),
      scheduleTick: (p: ProcessId, at: Micros) => this.#scheduleTick(p, at),
      updateFinished: (node: SimulatedNode) => this.#updateDone(node),
    };
  }

  // --- helpers

  #selectProcesses(condition: (node: SimulatedNode) => boolean): ProcessId[] {
    return indicesWhere(this.#nodes, condition);
  }

  #schedule(at: Micros, event: ScheduledEvent): void {
    if (event.kind === "start") this.#pendingStarts++;
    this.time.atMicros(at, () => this.#handle(event));
  }
}
