/**
 * Simulates persistent multicast. The same coordinator and participant code that normally runs on
 * sockets runs here in virtual time, under faults that are all drawn from one seed.
 *
 * During the fault period, no log may contain an incorrect entry (safety). Then all faults heal,
 * and all online members must catch up within a time limit (liveness).
 */

import type { Address } from "../../base/address.ts";
import { assert } from "../../base/assert.ts";
import type { Millis } from "../../base/process.ts";
import { PlanOutcomes, type SkippedEvent } from "../../simulation/simulator/plan_outcomes.ts";
import { randomStream } from "../../simulation/simulator/streams.ts";
import { type WorldResult, WorldSimulation } from "../../simulation/simulator/world_simulation.ts";
import type { PersistentEvent, PersistentHistory } from "../history/persistent_history.ts";
import type { MemberSummary } from "../protocol/coordinator.ts";
import { MISSED_HEARTBEATS } from "../protocol/limits.ts";
import type { MemberId } from "../protocol/messages.ts";
import type { CoordinatorGroup } from "./coordinator_group.ts";
import type { BlockMode, MachineRef } from "./firewalls.ts";
import { DEFAULT_HEARTBEAT_MS, DEFAULT_OFFLINE_TIMEOUT_MS } from "./persistent_bounds.ts";
import { type Machine, PersistentPlan } from "./persistent_plan.ts";
import {
  noPersistentFaultCounts,
  type PersistentFactories,
  type PersistentFaultCounts,
  type PersistentSimulationOptions,
  REAL_PROTOCOLS,
} from "./persistent_simulation_options.ts";
import type { ParticipantMachine, PersistentWorld } from "./persistent_world.ts";
import { ReplicatedCoordinators } from "./replication/replicated_coordinators.ts";
import { createFlow, SimulatedTcpNetwork } from "./simulated_connection.ts";
import { SimulatedCoordinator } from "./simulated_coordinator.ts";
import { SimulatedParticipant } from "./simulated_participant.ts";
import { SimulatedUser } from "./simulated_user.ts";
import { WaitTracker } from "./wait_tracker.ts";

/** Independent PRNG streams. Changing a number changes the run that a seed produces. */
const STREAM = { network: 1, workload: 3, coordinator: 4, participant: 5 } as const;

/** A participant that is chosen to crash does so within this many steps. */
const PARTICIPANT_CRASH_STEPS = 6;

/** The share of firewalls and address changes that hit a coordinator. */
const COORDINATOR_FAULT_SHARE = 0.3;

/** The share of a participant's new addresses that are behind NAT. */
const NAT_SHARE = 0.5;

/** The longest time until a coordinator's DNS name resolves to its new address. */
const MAX_DNS_UPDATE_MS: Millis = 2000;

/** How often to check, after healing, whether the run has settled. */
const SETTLE_CHECK_INTERVAL_MS: Millis = 100;

/**
 * Upper bounds on members and kinds of events, used to pack an event into one number for the trace
 * hash.
 */
const MAX_TRACED_MEMBERS = 1024;
const MAX_EVENT_KINDS = 32;

const EVENT_CODES: Readonly<Record<PersistentEvent["event"], number>> = {
  stored: 1,
  register: 2,
  reconnect: 3,
  disconnect: 4,
  deregister: 5,
  alive: 6,
  restart: 7,
  acknowledged: 8,
  accepted: 9,
  logged: 10,
  markedOffline: 11,
  lost: 12,
  dismissed: 13,
  restored: 14,
  deleted: 15,
  renamed: 16,
  readmitted: 17,
  removed: 18,
  marker: 19,
  requested: 20,
  refused: 21,
  dequeued: 22,
};

export interface PersistentSimulationResult extends WorldResult {
  readonly history: PersistentHistory;
  readonly faults: PersistentFaultCounts;
  /** The virtual time of each event in the history. */
  readonly eventTimes: readonly Millis[];
  /** Why the run didn't settle in time after healing; null if it did. */
  readonly unsettled: string | null;
  /** The number of messages stored, and of messages logged by all participants together. */
  readonly stored: number;
  readonly logged: number;
  readonly skipped: readonly SkippedEvent[];
}

export class PersistentSimulation extends WorldSimulation<PersistentSimulationOptions>
  implements PersistentWorld {
  readonly counts = noPersistentFaultCounts();
  readonly planOutcomes = new PlanOutcomes();
  readonly makers: PersistentFactories;
  readonly heartbeatMs = this.options.heartbeatMs ?? DEFAULT_HEARTBEAT_MS;
  readonly net: SimulatedTcpNetwork;
  readonly waitTracker: WaitTracker;
  readonly coordinatorGroup: CoordinatorGroup;
  /**
   * Each member's original process, followed by any duplicate processes. `#users` has the simulated
   * user of each process, at the same index.
   */
  readonly #participants: SimulatedParticipant[] = [];
  readonly #users: SimulatedUser[] = [];
  readonly #participantsByHost = new Map<string, SimulatedParticipant>();
  /** The history, and the time of each event. */
  readonly #events: PersistentEvent[] = [];
  readonly #eventTimes: Millis[] = [];
  /** The events whose batch was rolled back. */
  readonly #undoneEvents = new Set<PersistentEvent>();
  readonly #memberNumbers = new Map<MemberId, number>();
  readonly #plan: PersistentPlan;
  /** How many disk failures were scheduled around restores. */
  #aimedDiskFailureCount = 0;
  #unsettledReason: string | null = null;

  constructor(options: PersistentSimulationOptions) {
    const { participants } = options;
    super(options);
    this.makers = { ...REAL_PROTOCOLS, ...options.makers };
    this.net = new SimulatedTcpNetwork(
      this.time,
      randomStream(options, STREAM.network),
      options,
      this.counts,
      this.planOutcomes,
    );
    this.waitTracker = new WaitTracker(options, this.net);
    this.net.onLoss = (machine, delayMs) => this.waitTracker.recordLoss(machine, delayMs);
    this.#plan = new PersistentPlan(this, {
      users: this.#users,
      crash: (p) => p === null ? this.singleCoordinator.crashNow() : this.#crashAndRestart(p),
      pause: (p) => p === null ? this.singleCoordinator.pause() : this.#pause(p),
      resume: (p) => p === null ? this.singleCoordinator.resume() : this.#resume(p),
    });
    const random = randomStream(options, STREAM.coordinator);
    const GroupClass = options.servers === undefined
      ? SimulatedCoordinator
      : ReplicatedCoordinators;
    this.coordinatorGroup = new GroupClass(this, this.random, random);
    for (let p = 0; p < participants; p++) {
      this.#memberNumbers.set(memberName(p), p);
      this.#addParticipant(memberName(p), p);
    }
    this.coordinatorGroup.start();
    for (const user of this.#users) user.start();
    this.#scheduleAllFaults();
    this.#plan.schedule();
    this.time.after(options.faultPeriodMs, () => this.#heal());
  }

  get participants(): readonly SimulatedParticipant[] {
    return this.#participants;
  }

  get users(): readonly SimulatedUser[] {
    return this.#users;
  }

  /** The coordinator of a run whose store isn't replicated. */
  get singleCoordinator(): SimulatedCoordinator {
    assert(this.coordinatorGroup instanceof SimulatedCoordinator, "the store isn't replicated");
    return this.coordinatorGroup;
  }

  get isCoordinatorPausedByPlan(): boolean {
    return this.#plan.isPaused(null);
  }

  recordEvent(event: PersistentEvent): void {
    this.#events.push(event);
    this.#eventTimes.push(this.time.nowMs);
    const { member = 0, seq = 0 } = event as { readonly member?: number; readonly seq?: number };
    this.time.addToTrace(
      (seq * MAX_TRACED_MEMBERS + member) * MAX_EVENT_KINDS + EVENT_CODES[event.event],
    );
  }

  undo(events: readonly PersistentEvent[]): void {
    for (const event of events) this.#undoneEvents.add(event);
  }

  redo(event: PersistentEvent): void {
    this.#undoneEvents.delete(event);
  }

  memberNumber(id: MemberId): number {
    return this.#memberNumbers.get(id)!;
  }

  machineAt({ host }: Address): SimulatedParticipant {
    return this.#participantsByHost.get(host)!;
  }

  addAddress({ hostName }: ParticipantMachine, { host }: Address): void {
    this.#participantsByHost.set(host, this.#participantsByHost.get(hostName)!);
  }

  queryStatus(
    { machineNumber, coordinator, id }: ParticipantMachine,
    onReply: (member: MemberSummary | undefined) => void,
  ): void {
    const endpoints = { machine: machineNumber, coordinator, isFromCoordinator: false };
    if (this.net.firewalls.findBlockMode(endpoints) !== null) return;
    const sendReply = (members: readonly MemberSummary[]) => {
      const member = members.find((member) => member.id === id);
      this.net.transmit(
        createFlow(endpoints, false),
        { type: "status-reply" },
        () => onReply(member),
      );
    };
    const requestStatus = () => this.coordinatorGroup.status(coordinator, sendReply);
    this.net.transmit(createFlow(endpoints, true), { type: "status" }, requestStatus);
  }

  /** Returns the result of the run so far. */
  result(): PersistentSimulationResult {
    const { tdMs, offlineTimeoutMs = DEFAULT_OFFLINE_TIMEOUT_MS } = this.options;
    const isCommitted = (_: unknown, i: number) => !this.#undoneEvents.has(this.#events[i]!);
    const events = this.#undoneEvents.size === 0 ? this.#events : this.#events.filter(isCommitted);
    const eventTimes = this.#undoneEvents.size === 0
      ? this.#eventTimes
      : this.#eventTimes.filter(isCommitted);
    let storedCount = 0;
    let loggedCount = 0;
    for (const { event } of events) {
      if (event === "stored") storedCount++;
      else if (event === "logged") loggedCount++;
    }
    const { terms } = this.coordinatorGroup;
    return {
      ...this.outcome,
      history: {
        members: this.#participants.map(({ host }) => host),
        owners: this.#participants.map(({ member }) => member),
        waits: this.waitTracker.waits,
        tdMs,
        heartbeatTimeoutMs: MISSED_HEARTBEATS * this.heartbeatMs,
        offlineTimeoutMs: Math.max(tdMs, offlineTimeoutMs),
        events,
        ...(terms === undefined ? {} : { terms }),
        isSettled: this.isOver && this.isHealed,
      },
      eventTimes,
      faults: { ...this.counts, returnsAtTd: countReconnectsAtTd(events, tdMs) },
      unsettled: this.#unsettledReason,
      stored: storedCount,
      logged: loggedCount,
      skipped: this.#plan.listSkipped(events),
    };
  }

  /** Starts a process for a member, on a new machine. */
  #addParticipant(host: string, member: number): SimulatedUser {
    const machineNumber = this.#participants.length;
    const machine = { host, machineNumber, id: memberName(member), member };
    const participant = new SimulatedParticipant(
      this,
      randomStream(this.options, STREAM.participant, machineNumber),
      machine,
    );
    const random = randomStream(this.options, STREAM.workload, machineNumber);
    const user = new SimulatedUser(this, random, participant);
    participant.onForcedOffline = () => user.onForcedOffline();
    participant.onPlannedCrash = () => this.#crashAndRestart(machineNumber);
    this.#participantsByHost.set(participant.hostName, participant);
    this.#participants.push(participant);
    this.#users.push(user);
    this.waitTracker.add(member);
    participant.start();
    return user;
  }

  // --- faults

  #scheduleAllFaults(): void {
    const { faults } = this.options;
    this.scheduleFaults(faults.coordinatorCrashes, () => this.coordinatorGroup.crash());
    this.scheduleFaults(faults.coordinatorSleeps, () => this.coordinatorGroup.sleep());
    this.scheduleFaults(faults.participantCrashes, () => this.#crashParticipant());
    this.scheduleFaults(faults.pauses, () => this.#pauseParticipant());
    this.scheduleFaults(faults.cuts, () => this.#cutParticipantLink());
    this.scheduleFaults(faults.diskFailures - this.#aimedDiskFailureCount, () => this.#failDisk());
    this.scheduleFaults(faults.duplicateIds, () => this.#startDuplicate());
    this.scheduleFaults(faults.storeFailures, () => this.coordinatorGroup.failStore());
    this.scheduleFaults(faults.firewalls, () => this.#addFirewall());
    this.scheduleFaults(faults.addressChanges, () => this.#changeAddress());
  }

  drawFaultEnd(maxMs: Millis): Millis {
    return Math.min(this.options.faultPeriodMs, this.time.nowMs + this.random.between(0, maxMs));
  }

  /** After a restart, may crash another process that takes part in the recovery. */
  #maybeCrashAgain(): void {
    const { repeatCrashRate } = this.options.faults;
    if (repeatCrashRate === 0 || this.isHealed || !this.random.chance(repeatCrashRate)) return;
    if (this.random.chance(0.5)) this.coordinatorGroup.crash();
    else this.#crashParticipant();
  }

  #pickParticipant(): SimulatedParticipant {
    return this.random.pick(this.#participants);
  }

  /**
   * Records a fault that lasts until `end`. It affects one participant, or all participants if
   * `machineNumber` is null.
   */
  #recordFault(machineNumber: number | null, end: Millis, kind: "clog" | "store"): void {
    this.waitTracker.faultStarted(machineNumber);
    this.spans.start(kind, machineNumber);
    this.time.at(end, () => {
      this.waitTracker.faultEnded(machineNumber);
      this.spans.end(kind, machineNumber);
    });
  }

  #cutParticipantLink(): void {
    const { machineNumber } = this.#pickParticipant();
    const isBothWays = this.random.chance(0.5);
    const isToCoordinator = this.random.chance(0.5);
    const end = this.drawFaultEnd(this.options.faults.cutMaxMs);
    this.counts.cuts++;
    this.net.cut(machineNumber, {
      toCoordinator: isBothWays || isToCoordinator,
      fromCoordinator: isBothWays || !isToCoordinator,
    }, end);
    this.#recordFault(machineNumber, end, "clog");
  }

  #pickMachine(): MachineRef {
    return this.random.chance(COORDINATOR_FAULT_SHARE)
      ? { coordinator: this.coordinatorGroup.pickCoordinator() }
      : { machine: this.#pickParticipant().machineNumber };
  }

  #pickBlockMode(): BlockMode {
    return this.random.chance(this.options.faults.rejectRate) ? "reject" : "drop";
  }

  #addFirewall(): void {
    const site = this.#pickMachine();
    const blockMode = this.#pickBlockMode();
    const isBothWays = this.random.chance(0.4);
    const isFromCoordinator = this.random.chance(0.6);
    const until = this.drawFaultEnd(this.options.faults.firewallMaxMs);
    this.counts.firewalls++;
    if (blockMode === "reject") this.counts.rejectingFirewalls++;
    if (!isBothWays) this.counts.oneWayFirewalls++;
    this.net.firewalls.add({
      site,
      blocksFromCoordinator: isBothWays || isFromCoordinator,
      blocksToCoordinator: isBothWays || !isFromCoordinator,
      blockMode,
      until,
    });
    this.#recordFault("machine" in site ? site.machine : null, until, "clog");
    if ("coordinator" in site && blockMode === "reject") {
      this.coordinatorGroup.onRejected?.(site.coordinator, until);
    }
  }

  #changeAddress(): void {
    const site = this.#pickMachine();
    const blockMode = this.#pickBlockMode();
    this.counts.addressChanges++;
    this.net.firewalls.changeAddress(site);
    if ("machine" in site) {
      const participant = this.#participants[site.machine]!;
      participant.changeAddress(blockMode, this.random.chance(NAT_SHARE));
      this.#participantsByHost.set(participant.hostName, participant);
      return;
    }
    // Participants use the old address until the DNS name is updated.
    const until = this.drawFaultEnd(MAX_DNS_UPDATE_MS);
    this.net.firewalls.add({
      site,
      blocksFromCoordinator: false,
      blocksToCoordinator: true,
      blockMode,
      until,
    });
    this.#recordFault(null, until, "clog");
    this.coordinatorGroup.onAddressChanged?.(site.coordinator);
  }

  scheduleDiskFailureAround(restoreAt: Millis): Millis | null {
    const { faults: { diskFailures, diskFailureMaxMs, repeatCrashRate }, faultPeriodMs } =
      this.options;
    // The follow-up crash of a disk failure would discard the stalled sync.
    if (repeatCrashRate > 0 || this.#aimedDiskFailureCount === diskFailures) return null;
    this.#aimedDiskFailureCount++;
    const start = Math.max(0, restoreAt - this.random.between(0, diskFailureMaxMs / 8));
    this.time.at(
      start,
      () => this.#failDisk(Math.min(faultPeriodMs, this.time.nowMs + diskFailureMaxMs)),
    );
    return start;
  }

  #failDisk(until?: Millis): void {
    const participant = this.#pickParticipant();
    const end = until ?? this.drawFaultEnd(this.options.faults.diskFailureMaxMs);
    this.counts.diskFailures++;
    participant.failDisk(end, this.options.faults.repeatCrashRate > 0);
    this.#recordFault(participant.machineNumber, end, "store");
  }

  /** Starts a duplicate process for a member, as when a command is run twice. */
  #startDuplicate(): void {
    const member = this.random.below(this.options.participants);
    const host = `${memberName(member)}/2`;
    if (this.#participants.some((other) => other.host === host)) return;
    this.counts.twins++;
    this.#users[member]!.onDuplicateStarted();
    this.#addParticipant(host, member).start();
  }

  restartCoordinator(start: (clockStepMs: Millis) => void): void {
    const { downMaxMs, clockStepMaxMs } = this.options.faults;
    const hasClockStep = clockStepMaxMs > 0 && this.random.chance(0.5);
    const stepMs = hasClockStep ? this.random.between(-clockStepMaxMs, clockStepMaxMs) : 0;
    this.#startLater(null, this.random.between(0, downMaxMs), () => {
      start(stepMs);
      this.#maybeCrashAgain();
    });
  }

  /** Restarts a crashed process after `delayMs`, but no later than the end of the fault period. */
  #startLater(machine: Machine, delayMs: Millis, start: () => void): void {
    const healsInMs = this.options.faultPeriodMs - this.time.nowMs;
    this.#plan.scheduleRestart(machine, Math.min(delayMs, Math.max(0, healsInMs)), start);
  }

  /** Crashes a participant immediately, or between receiving a message and acknowledging it. */
  #crashParticipant(): void {
    const participant = this.#pickParticipant();
    if (this.random.chance(0.5)) this.#crashAndRestart(participant.machineNumber);
    else participant.crashAfter(this.random.below(PARTICIPANT_CRASH_STEPS));
  }

  /** Returns whether process `p` is a member's duplicate. */
  #isDuplicate(p: number): boolean {
    return p >= this.options.participants;
  }

  #crashIfRunning(p: number): boolean {
    const participant = this.#participants[p]!;
    if (participant.state === null) return false;
    participant.crash();
    this.spans.end("pause", p);
    this.spans.start("crash", p);
    return true;
  }

  #crashAndRestart(p: number): void {
    if (!this.#crashIfRunning(p)) return;
    const participant = this.#participants[p]!;
    const { downMaxMs } = this.options.faults;
    this.#startLater(p, this.random.between(0, downMaxMs), () => {
      if (this.isHealed && this.#isDuplicate(p)) return;
      participant.start();
      this.spans.endDowntime(p);
      if (this.isHealed) participant.heal();
      this.#users[p]!.onRestarted();
      this.#maybeCrashAgain();
    });
  }

  #pauseParticipant(): void {
    const p = this.#pickParticipant().machineNumber;
    this.#pause(p);
    this.time.after(this.random.between(0, this.options.faults.pauseMaxMs), () => this.#resume(p));
  }

  #pause(p: number): void {
    const participant = this.#participants[p]!;
    participant.pause();
    if (participant.isPaused) this.spans.start("pause", p);
  }

  #resume(p: number): void {
    if (this.#plan.isPaused(p)) return;
    this.#participants[p]!.resume();
    this.spans.end("pause", p);
  }

  // --- healing

  #heal(): void {
    this.isHealed = true;
    this.#plan.heal();
    this.coordinatorGroup.heal();
    this.net.heal();
    for (const [p, participant] of this.#participants.entries()) {
      if (this.#isDuplicate(p)) {
        this.#crashIfRunning(p);
        continue;
      }
      this.#resume(p);
      participant.heal();
    }
    const users = this.#users.slice(0, this.options.participants);
    const resumeMs = Math.max(...users.map((user) => user.heal()));
    // Each planned message that is still unsent takes a round trip.
    const sendMs = 2 * this.net.maxDelayMs * Math.max(...users.map((user) => user.unsentCount));
    const deadline = this.time.nowMs + resumeMs + sendMs + this.options.livenessMs;
    const checkSettled = () => {
      this.#unsettledReason = this.#findUnsettledReason();
      if (this.#unsettledReason === null || this.time.nowMs >= deadline) this.end();
      else this.time.after(SETTLE_CHECK_INTERVAL_MS, checkSettled);
    };
    this.time.after(SETTLE_CHECK_INTERVAL_MS, checkSettled);
  }

  /** Returns why the run can't end yet, or null. */
  #findUnsettledReason(): string | null {
    const { members, unsettledReason } = this.coordinatorGroup;
    if (unsettledReason !== null) return unsettledReason;
    if (members === null) return "the coordinator is down";
    for (let p = 0; p < this.options.participants; p++) {
      const { id, state, isWriting } = this.#participants[p]!;
      if (!this.#users[p]!.isDone) return `${id} is in the state "${state ?? "down"}"`;
      if (isWriting) return `${id} is still writing its log`;
      const member = members.find((member) => member.id === id);
      if (state !== "online") continue;
      if (member?.state !== "online") return `${id} doesn't know that it is offline`;
      if (!member.connected) return `${id} is online, but not connected`;
      if (member.backlog > 0) return `${id} has not acknowledged ${member.backlog} messages`;
    }
    const connectedCount = members.filter(({ connected }) => connected).length;
    const orphanedLinkCount = this.coordinatorGroup.openLinkCount - connectedCount;
    return orphanedLinkCount === 0
      ? null
      : `${orphanedLinkCount} delivery connections are open without a member`;
  }
}

function memberName(p: number): MemberId {
  return p < 26 ? String.fromCharCode(65 + p) : `P${p}`;
}

/** Counts the reconnections that came exactly td after a disconnection. */
function countReconnectsAtTd(events: readonly PersistentEvent[], tdMs: Millis): number {
  const disconnectedAt = new Map<number, Millis>();
  let count = 0;
  for (const event of events) {
    if (event.event === "disconnect") disconnectedAt.set(event.member, event.at);
    if (event.event !== "reconnect") continue;
    if (event.at - (disconnectedAt.get(event.member) ?? -Infinity) === tdMs) count++;
    disconnectedAt.delete(event.member);
  }
  return count;
}
