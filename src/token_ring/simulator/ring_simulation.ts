/**
 * Simulates a token ring in virtual time, under faults that are drawn from one seed. The nodes run
 * the same protocol code as on real sockets, each with its own clock.
 *
 * During the fault period, two users must never hold the lock at the same time (safety). Then
 * everything heals and all nodes start. After a recovery time, requests must be served in turn
 * (liveness).
 */

import type { Millis, ProcessId } from "../../base/process.ts";
import type { Random } from "../../base/random.ts";
import type { FaultSpan } from "../../history/network_trace.ts";
import { sampleProcesses } from "../../simulation/simulator/fault_schedule.ts";
import { NO_FAULTS } from "../../simulation/simulator/faults.ts";
import { PlanOutcomes, type SkippedEvent } from "../../simulation/simulator/plan_outcomes.ts";
import {
  type PlannedEvents,
  resolvePlan,
  schedulePlan,
} from "../../simulation/simulator/planned_events.ts";
import { regionLinks } from "../../simulation/simulator/regions.ts";
import { ReorderDetector, SimulatedNetwork } from "../../simulation/simulator/simulated_network.ts";
import { randomStream } from "../../simulation/simulator/streams.ts";
import {
  type Untimed,
  type WorldResult,
  WorldSimulation,
} from "../../simulation/simulator/world_simulation.ts";
import type {
  KilledJob,
  PersistentFault,
  RingEvent,
  RingHistory,
  TokenArrived,
} from "../history/ring_history.ts";
import type { RingMessage } from "../protocol/messages.ts";
import { SMALL_RING_SIZE } from "../protocol/ring_options.ts";
import type { RingMachine } from "../wire/list_datagrams.ts";
import { wasHolderHealthy } from "./holder_health.ts";
import {
  checkableCrashes,
  faultFreePeriods,
  type Loss,
  maxRegionDelayMs,
  plannedHoldMs,
  ringBounds,
  type TokenCrash,
  withLossBursts,
} from "./ring_bounds.ts";
import type { RingFaultInjector } from "./ring_fault_injector.ts";
import { type RingFaultCounts, zeroRingFaultCounts } from "./ring_faults.ts";
import { RingListChanges } from "./ring_list_changes.ts";
import { RingMinorityFault } from "./ring_minority_fault.ts";
import { RingRandomFaults } from "./ring_random_faults.ts";
import type { RingSimulationOptions } from "./ring_simulation_options.ts";
import { RingTargetedFaults } from "./ring_targeted_faults.ts";
import type { RingPacket, RingWorld, Trigger } from "./ring_world.ts";
import { SimulatedLockUser } from "./simulated_lock_user.ts";
import { FULL_FILE_COUNT, SimulatedRingNode } from "./simulated_ring_node.ts";

/** Separate PRNG streams, so that draws stay independent. */
const RANDOM_STREAMS = {
  links: 1,
  workload: 3,
  node: 4,
  ring: 5,
  files: 7,
  lateDuplicates: 8,
  attacker: 9,
  firewalls: 10,
} as const;

/** The longest delay of a late duplicate, in leases. */
const LATE_DUPLICATE_LEASES = 2;

/** How often to check whether the run can end. */
const END_CHECK_INTERVAL_MS: Millis = 50;

/** Limits memory use if a bug makes tokens multiply. */
const MAX_DATAGRAMS_IN_FLIGHT = 20_000;

const MAX_TOKEN_REQUEST_INTERVAL_MS: Millis = 500;

const EVENT_HASH_CODES: Readonly<Record<RingEvent["event"], number>> = {
  asked: 1,
  withdrawn: 2,
  granted: 3,
  ended: 4,
  arrived: 5,
};

export interface RingSimulationResult extends WorldResult {
  readonly history: RingHistory;
  readonly faults: RingFaultCounts;
  readonly skipped: readonly SkippedEvent[];
  /** Why the run didn't settle in time after healing; null if it did. */
  readonly unsettled: string | null;
}

/** A message as it is put on the network. */
export interface SentRingMessage {
  readonly from: ProcessId;
  readonly to: ProcessId;
  readonly message: RingMessage;
  readonly sentAtMs: Millis;
  /** Null if it is lost. */
  readonly arrivesAtMs: Millis | null;
}

/** One simulated run. */
export class RingSimulation extends WorldSimulation<RingSimulationOptions> implements RingWorld {
  readonly counts = zeroRingFaultCounts();
  /**
   * The machines of each machines file, in that file's order. The first file has them in numerical
   * order. Files from index `FULL_FILE_COUNT` on list only some machines.
   */
  readonly files: (readonly ProcessId[])[];
  /** The new machines that take the places of dead ones in the files that list all machines. */
  readonly replacements = new Map<ProcessId, RingMachine>();
  readonly #network: SimulatedNetwork;
  readonly #onSend: ((sent: SentRingMessage) => void) | undefined;
  /** The nodes that the plan has crashed. They stay down until it restarts them, or until healing. */
  readonly #crashedByPlan = new Set<ProcessId>();
  readonly #nodes: SimulatedRingNode[] = [];
  readonly #events: RingEvent[] = [];
  readonly #starters: ReadonlySet<ProcessId>;
  /** The machines whose firewalls reject datagrams instead of dropping them. */
  readonly #rejectingNodes: ReadonlySet<ProcessId>;
  readonly #targetedFaults: RingTargetedFaults;
  readonly #listChanges: RingListChanges;
  readonly #minorityFault: RingMinorityFault;
  #minorityOutcome: PersistentFault | null = null;
  readonly #epochsWithToken = new Set<number>();
  readonly #reorderDetector: ReorderDetector;
  readonly #duplicateRandom: Random;
  #inFlightCount = 0;
  /** Crashes of nodes that held the token, or were about to create it. */
  readonly #tokenCrashes: TokenCrash[] = [];
  readonly #planOutcomes = new PlanOutcomes();
  readonly #killedJobs: KilledJob[] = [];
  readonly #losses: Loss[] = [];
  /** The longest delay of a datagram after healing. */
  #maxDelayMs: Millis = 0;
  #lastRequestId = 0;
  #settledAt: Millis = Infinity;
  #quietAt: Millis = Infinity;
  #unsettledReason: string | null = null;
  override isHealed = false;
  /** Whether users have stopped making new requests. */
  isQuiet = false;

  constructor(options: RingSimulationOptions, onSend?: (sent: SentRingMessage) => void) {
    const { nodes, faults, starters, lateNodes, faultPeriodMs } = options;
    super(options);
    this.#onSend = onSend;
    const plan = resolvePlan(options);
    const random = randomStream(options, RANDOM_STREAMS.files);
    const allNodes = Array.from({ length: nodes }, (_, node) => node);
    this.files = [
      allNodes,
      ...Array.from({ length: FULL_FILE_COUNT - 1 }, () => sampleProcesses(nodes, nodes, random)),
    ];
    this.#reorderDetector = new ReorderDetector(nodes);
    this.#duplicateRandom = randomStream(options, RANDOM_STREAMS.lateDuplicates);
    this.#network = new SimulatedNetwork({
      size: nodes,
      links: regionLinks(options.regions),
      plan,
      planOutcomes: this.#planOutcomes,
      random: randomStream(options, RANDOM_STREAMS.links),
      faults: { ...NO_FAULTS, ...faults },
      counts: this.counts,
      attacker: {
        random: randomStream(options, RANDOM_STREAMS.attacker),
        onDefect: (description) => this.reportDefect(description),
      },
    });
    const firewallRandom = randomStream(options, RANDOM_STREAMS.firewalls);
    const { rejectRate } = faults;
    this.#rejectingNodes = new Set(
      allNodes.filter(() => rejectRate > 0 && firewallRandom.chance(rejectRate)),
    );
    this.#starters = new Set(sampleProcesses(nodes, Math.min(starters, nodes), this.random));
    const lateNodeIds = new Set(sampleProcesses(nodes, Math.min(lateNodes, nodes), this.random));
    for (let node = 0; node < nodes; node++) {
      this.#addNode(node);
      const startMs = lateNodeIds.has(node) ? this.random.between(0, faultPeriodMs) : 0;
      this.time.after(startMs, () => this.start(node));
      if (lateNodeIds.has(node)) this.spans.start("late", node);
    }
    const injector = new RingRandomFaults(this, this.#nodes, this.#network, this.random);
    this.#targetedFaults = new RingTargetedFaults(this, this.#nodes, this.#network, this.random);
    injector.schedule();
    this.#targetedFaults.schedule();
    this.#minorityFault = new RingMinorityFault(this, this.#nodes, this.#network, this.random);
    this.#minorityFault.schedule();
    this.#listChanges = new RingListChanges(this, this.#nodes, this.#network, this.random);
    this.#listChanges.schedule(this.#starters);
    this.#schedulePlan(plan, injector);
    this.time.after(faultPeriodMs, () => this.#heal());
  }

  get nodes(): readonly SimulatedRingNode[] {
    return this.#nodes;
  }

  // --- used by the machines

  /** Returns a request ID that is unique in this run. */
  nextRequestId(): number {
    return ++this.#lastRequestId;
  }

  /** Adds an event to the history and to the trace hash. */
  record(untimedEvent: Untimed<RingEvent>): void {
    const event: RingEvent = { ...untimedEvent, at: this.time.nowMs };
    this.#events.push(event);
    this.time.addToTrace(EVENT_HASH_CODES[event.event] * 4096 + event.node);
    if (event.event === "arrived") this.#epochsWithToken.add(event.epoch);
    if (event.event === "granted") this.time.addToTrace(event.fence);
  }

  /** Called when a process has started on a machine. */
  onProcessStart(node: ProcessId): void {
    this.#network.onProcessStart(node);
  }

  /** Sends a datagram. `message` is null for a part of a machine list. */
  transmit(from: ProcessId, to: ProcessId, packet: RingPacket, message: RingMessage | null): void {
    const sendIndex = this.#reorderDetector.nextNumber();
    let arrivesAtMs: Millis | null = null;
    this.#network.transmit(from, to, Math.round(this.time.nowMs * 1000), (at) => {
      arrivesAtMs ??= at / 1000;
      if (++this.#inFlightCount > MAX_DATAGRAMS_IN_FLIGHT) {
        this.reportDefect("the network is flooded");
      }
      if (this.isHealed) this.#maxDelayMs = Math.max(this.#maxDelayMs, at / 1000 - this.time.nowMs);
      this.time.at(at / 1000, () => {
        this.#inFlightCount--;
        if (this.#reorderDetector.recordArrival(sendIndex, from, to)) this.counts.reordered++;
        this.#nodes[to]!.receive(packet, from);
        this.#maybeDuplicateLate(from, to, packet);
      });
    });
    const isLost = arrivesAtMs === null && !this.#network.isCut(from, to);
    if (isLost) this.#losses.push({ from, to, at: this.time.nowMs });
    if (message === null) return;
    this.#onSend?.({ from, to, message, sentAtMs: this.time.nowMs, arrivesAtMs });
  }

  /**
   * Returns whether a datagram sent now is rejected. A firewall's rejection looks like that of a
   * closed port.
   */
  isRejected(from: ProcessId, to: ProcessId): boolean {
    if (!this.#rejectingNodes.has(to)) return false;
    const isRejected = this.#network.isCut(from, to) || !this.#nodes[to]!.isRunning;
    if (isRejected) this.counts.rejected++;
    return isRejected;
  }

  /** Sometimes delivers the same datagram again much later. */
  #maybeDuplicateLate(from: ProcessId, to: ProcessId, packet: RingPacket): void {
    const { faults: { lateDuplicateRate }, leaseMs } = this.options;
    if (
      lateDuplicateRate === 0 || this.isHealed || !this.#duplicateRandom.chance(lateDuplicateRate)
    ) return;
    this.counts.echoed++;
    this.time.after(this.#duplicateRandom.between(0, LATE_DUPLICATE_LEASES * leaseMs), () => {
      this.#nodes[to]!.receive(packet, from);
    });
  }

  // --- the run

  /** Returns the result so far. */
  result(): RingSimulationResult {
    const { options, counts: { crashed, left } } = this;
    const processCount = options.nodes + crashed + left;
    const history: RingHistory = {
      nodes: options.nodes,
      events: this.#events,
      settledAt: this.#settledAt,
      quietAt: this.#quietAt,
      endAt: this.time.nowMs,
      wantDeliveryMs: this.#tokenRequestDeliveryMs,
      skipsIdleMembers: options.nodes > SMALL_RING_SIZE,
      killedJobs: this.#killedJobs,
      bounds: ringBounds(options, this.#maxDelayMs, processCount),
      stateLosses: this.#listChanges.stateLosses,
      crashes: checkableCrashes(this.#tokenCrashes, this.spans.all, this.#losses, options),
      faultFreePeriods: faultFreePeriods(this.#faultsAndLossBursts, options),
      ...(this.#minorityOutcome !== null && { persistentFault: this.#minorityOutcome }),
      finalStates: this.#nodes.map(({ ringState }) => ringState),
    };
    return {
      ...this.outcome,
      history,
      faults: { ...this.counts, epochs: this.#epochsWithToken.size },
      skipped: this.#planOutcomes.listSkipped(options),
      unsettled: this.#unsettledReason,
    };
  }

  /**
   * The time within which a token request reaches the owner after healing: waiting nodes repeat the
   * request, and no datagram is lost. An exponential delay exceeds twenty times its mean once in
   * half a billion draws.
   */
  get #tokenRequestDeliveryMs(): Millis {
    const { delayMinMs, delayMeanMs, timerDelayMaxMs } = this.options.faults;
    return MAX_TOKEN_REQUEST_INTERVAL_MS + delayMinMs + 20 * (delayMeanMs - delayMinMs) +
      maxRegionDelayMs(this.options) + timerDelayMaxMs;
  }

  get #faultsAndLossBursts(): FaultSpan[] {
    return withLossBursts(this.spans.all, this.#losses, this.options);
  }

  /** The longest total time for which the lock is held if every user holds it once. */
  get #totalHoldMs(): Millis {
    const { nodes, users, holdMaxMs, longHoldRate, longHoldMaxMs } = this.options;
    const longestMs = longHoldRate > 0 ? Math.max(holdMaxMs, longHoldMaxMs) : holdMaxMs;
    return nodes * users * longestMs + plannedHoldMs(this.options);
  }

  #addNode(self: ProcessId): void {
    const { nodes, successorRequestRate, users } = this.options;
    const random = randomStream(this.options, RANDOM_STREAMS.node, self);
    const hasPreferredNext = nodes > 1 && random.chance(successorRequestRate);
    const drawnNext = hasPreferredNext ? (self + 1 + random.below(nodes - 1)) % nodes : self;
    // A circle would start without the other machines, which an operator must not ask of new ones.
    const mayCloseCircle = this.options.faults.listChanges === 0;
    const next = drawnNext > self || (drawnNext < self && mayCloseCircle) ? drawnNext : null;
    const node = new SimulatedRingNode(
      this,
      randomStream(this.options, RANDOM_STREAMS.ring, self),
      self,
      next,
    );
    for (let user = 0; user < users; user++) this.#addUser(node, null);
    this.#nodes.push(node);
  }

  #addUser(node: SimulatedRingNode, onPlannedGrant: (() => void) | null): SimulatedLockUser {
    const random = randomStream(
      this.options,
      RANDOM_STREAMS.workload,
      node.self,
      node.users.length,
    );
    const user = new SimulatedLockUser(this, random, node, onPlannedGrant);
    node.users.push(user);
    return user;
  }

  #schedulePlan(plan: PlannedEvents, injector: RingFaultInjector): void {
    const outcomes = this.#planOutcomes;
    schedulePlan(plan, this.time, {
      send: (self, event) => {
        outcomes.explain(event, "the node stopped, or the run ended, before the lock was granted");
        this.#addUser(this.#nodes[self]!, () => outcomes.confirm(event)).start();
      },
      crash: (self, event) => {
        // A node that is already down is kept down.
        outcomes.confirm(event);
        this.#crashedByPlan.add(self);
        this.#nodes[self]!.wake(); // A sleeping machine would ignore the crash.
        this.#nodes[self]!.crash(0);
      },
      restart: (self, event) => {
        this.#crashedByPlan.delete(self);
        this.start(self);
        if (this.#nodes[self]!.isRunning) outcomes.confirm(event);
        else outcomes.explain(event, "the machines file didn't list the node");
      },
      pause: (self, untilMs, event) => {
        if (this.#nodes[self]!.isRunning) outcomes.confirm(event);
        else outcomes.explain(event, "the node wasn't running");
        injector.pauseUntil(self, untilMs);
      },
      cut: (links, untilMs) => injector.cutFor(links, untilMs - this.time.nowMs),
      onSlowLinks: (links, untilMs) => this.spans.addLinkFault("clog", links, untilMs),
    });
  }

  /**
   * Starts a process on a machine, unless one is running, the plan keeps it down, or the machine's
   * file doesn't list it.
   */
  start(self: ProcessId): void {
    if (this.#crashedByPlan.has(self)) return;
    const node = this.#nodes[self]!;
    node.start();
    if (!this.#starters.has(self) && this.options.faults.listChanges === 0) return;
    this.time.after(this.random.between(0, this.options.startMaxMs), () => {
      if (this.#listChanges.mayStart(node)) node.startRing();
    });
  }

  /**
   * Called just before the process that holds or is creating the token crashes.
   *
   * @param outageAt When the preceding outage started; null if there was none.
   */
  onTokenLost(node: ProcessId, outageAt: Millis | null): void {
    this.#tokenCrashes.push({ node, at: this.time.nowMs, outageAt });
  }

  /** Called when the guard at a node sends SIGTERM to its command. */
  onJobKilled(node: ProcessId, startedAt: Millis): void {
    const at = this.time.nowMs;
    const holder = this.#nodes[node]!;
    const peers = holder.machines.filter((peer) =>
      peer !== node && this.#nodes[peer]!.maySupport(holder)
    );
    const job = { node, startedAt, at, peers, listSize: holder.machines.length };
    const wasHealthy = wasHolderHealthy(job, this.spans.all, {
      ...this.options,
      leaseMs: holder.leaseMs,
    });
    this.#killedJobs.push({ node, at, wasHolderHealthy: wasHealthy && !this.#mayHearLostRing });
  }

  /** Whether a late datagram may have announced an epoch of a ring whose state is lost. */
  get #mayHearLostRing(): boolean {
    const { leaseMs, faults: { lateDuplicateRate, clogs, clogMaxMs } } = this.options;
    const delayMs = (lateDuplicateRate > 0 ? LATE_DUPLICATE_LEASES * leaseMs : 0) +
      (clogs > 0 ? clogMaxMs : 0);
    return this.#listChanges.stateLosses.some((at) => this.time.nowMs < at + delayMs + leaseMs);
  }

  /** Called right after a node has reached a trigger for targeted faults. */
  onTrigger(trigger: Trigger, self: ProcessId, partner: ProcessId | null): void {
    this.#targetedFaults.onTrigger(trigger, this.#nodes[self]!, partner);
  }

  /** Called when a node has answered a binding query. */
  onConfirmed(self: ProcessId): void {
    this.#listChanges.onConfirmed(this.#nodes[self]!);
  }

  /** Schedules the restart of a process that has exited. */
  onExit(self: ProcessId): void {
    const { downMaxMs } = this.options.faults;
    this.#targetedFaults.onExit(self);
    if (this.#targetedFaults.staysDown(self) || this.#crashedByPlan.has(self)) return;
    this.time.after(this.random.between(0, downMaxMs), () => this.start(self));
  }

  // --- the end of the run

  #heal(): void {
    const { recoveryMs, loadMs } = this.options;
    this.#minorityOutcome = this.#minorityFault.outcome(this.#faultsAndLossBursts);
    this.isHealed = true;
    this.#network.heal();
    this.#crashedByPlan.clear();
    for (const node of this.#nodes) {
      node.heal();
      this.#listChanges.switchToFullFile(node);
      this.start(node.self);
    }
    this.#listChanges.startTemporaryNode();
    this.time.after(recoveryMs, () => {
      this.#settledAt = this.time.nowMs;
    });
    this.time.after(recoveryMs + loadMs, () => {
      this.isQuiet = true;
      this.#awaitSettling(this.time.nowMs + this.options.livenessMs + this.#totalHoldMs);
    });
  }

  /** Ends the run once all users have been served and the token has then visited every node. */
  #awaitSettling(endMs: Millis): void {
    const busyNodes = this.#nodes.filter(({ users }) => users.some(({ isIdle }) => !isIdle));
    this.#unsettledReason = busyNodes.length === 0
      ? null
      : `at node ${busyNodes.map(({ self }) => self).join(", ")} a user is still waiting for the ` +
        "lock, or holding it";
    if (this.#unsettledReason === null && this.#quietAt === Infinity) {
      this.#quietAt = this.time.nowMs;
    }
    if (this.#unsettledReason === null) this.#unsettledReason = this.#describeUnvisitedNodes();
    if (this.#unsettledReason === null || this.time.nowMs >= endMs) this.end();
    else this.time.after(END_CHECK_INTERVAL_MS, () => this.#awaitSettling(endMs));
  }

  #describeUnvisitedNodes(): string | null {
    const unvisitedNodes = new Set(this.#nodes.keys());
    for (const { node } of arrivalsSince(this.#events, this.#quietAt)) unvisitedNodes.delete(node);
    return unvisitedNodes.size === 0
      ? null
      : `the token has not reached node ${[...unvisitedNodes].join(", ")}`;
  }
}

function* arrivalsSince(events: readonly RingEvent[], since: Millis): Generator<TokenArrived> {
  for (let i = events.length - 1; i >= 0 && events[i]!.at >= since; i--) {
    const event = events[i]!;
    if (event.event === "arrived") yield event;
  }
}
