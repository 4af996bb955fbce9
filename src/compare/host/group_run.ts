/**
 * Drives one run from the comparison server: starts the processes, injects faults, and decides when
 * the run is over.
 *
 * If all processes support view changes, the run continues without failed processes, and their
 * restarted replacements are admitted. Otherwise no process can finish after a failure, and the run
 * is cut short.
 */

import { addAbortListener } from "node:events";
import { ORDER_TRAITS } from "../../base/order_traits.ts";
import { findBottleneck } from "../../base/path_state.ts";
import { MAX_GROUP_SIZE, type Millis, type ProcessId } from "../../base/process.ts";
import type { ViewRecord } from "../../base/view_record.ts";
import type { TracedFault } from "../../history/network_trace.ts";
import type { Member } from "../../manager/wire/manager_messages.ts";
import { crashedProcesses, linksBetween } from "../../multicast/history/fault_trace.ts";
import { FaultInjector, hasFaults, minRunDurationMs } from "../../multicast/host/fault_injector.ts";
import { isQuorum } from "../../multicast/protocol/views/view.ts";
import {
  MAX_LIVE_EVENTS,
  SERVER_TIMEOUT_MS,
  type StartRequest,
} from "../../multicast/wire/control_messages.ts";
import { pause } from "../../os/pause.ts";
import { WallClock } from "../../os/wall_clock.ts";
import { type MemberConnection, reconnectToMember } from "./member_connection.ts";
import { PeerLink } from "./peer_link.ts";
import { RunDeadline } from "./run_deadline.ts";
import { type GroupRunEvent, ViewTracker } from "./run_events.ts";
import type { RunObserver, RunProgress, RunSpec } from "./run_spec.ts";

/**
 * The grace period before a run is aborted, once the remaining processes have finished or can't
 * finish.
 */
const GRACE_MS: Millis = 2000;

/**
 * The longer grace period for a group without a quorum, since unreachable members may become
 * reachable again soon.
 */
const NO_QUORUM_GRACE_MS: Millis = 10_000;

/** The interval of the comparison server's heartbeats to the processes. */
const HEARTBEAT_MS: Millis = SERVER_TIMEOUT_MS / 5;

/** The interval for polling the manager for restarted processes. */
const POLL_INTERVAL_MS: Millis = 150;

/** A planned restart is reported as overdue after this time, which allows for a slow machine. */
const RESTART_OVERDUE_MS: Millis = 3000;

/** Processes that lose their quorum within this interval are reported together. */
const NO_QUORUM_BATCH_MS: Millis = 400;

/**
 * Returns whether a run of these members uses view changes. The order `none` has nothing to agree
 * on, and a digest can't be transferred to a joiner. `lasting` is the wire name for "supports view
 * changes".
 */
export function hasViewChanges(
  members: readonly Member[],
  { order, log }: Pick<RunSpec, "order" | "log">,
): boolean {
  return ORDER_TRAITS[order].isReliable && log && members.every(({ lasting }) => lasting === true);
}

/** Returns the name of a member that doesn't support view changes, or null. */
export function findPeerWithoutViews(members: readonly Member[]): string | null {
  const outdatedMember = members.find(({ lasting }) => lasting !== true);
  return outdatedMember?.name ?? null;
}

/** The interval for recomputing the slowest process. */
const SLOWEST_INTERVAL_MS: Millis = 1000;

/**
 * A position in the group. When the process in a slot dies, a restarted process can take over the
 * slot.
 */
interface Slot {
  /** The link to the process that currently occupies the slot. */
  link: PeerLink;
  /** The number of messages that the occupant multicasts. */
  messages: number;
  /**
   * Whether the occupant's death was planned or unplanned; null unless the occupant is dead and may
   * be replaced.
   */
  vacancy: "planned" | "unplanned" | null;
  /** When to report that the planned replacement is overdue. */
  overdueAt: Millis;
}

export class GroupRun {
  readonly #spec: RunSpec;
  readonly #observer: RunObserver;
  readonly #hasViewChanges: boolean;
  readonly #startTemplate: Omit<StartRequest, "process" | "members" | "messages">;
  readonly #maxViewerEvents: number;
  readonly #journalLimits: { processes: number; maxEvents: number };
  readonly #faultInjector: FaultInjector;
  readonly #views: ViewTracker;
  readonly #deadline: RunDeadline;
  readonly #abortController = new AbortController();
  readonly #completion = Promise.withResolvers<void>();
  readonly #slots: readonly Slot[];
  /** Whether the processes stay in the group after finishing, until they receive `stop`. */
  #peersAwaitStop: boolean;
  #scheduledAbort:
    | { readonly afterMs: Millis; readonly timer: ReturnType<typeof setTimeout> }
    | null = null;
  #lastNoQuorumKey = "";
  #hasReportedQuorumLoss = false;
  #noQuorumTimer: ReturnType<typeof setTimeout> | undefined;
  #slowest: ProcessId | null = null;
  /** When to recompute `#slowest`. */
  #nextSlowestAt: Millis = 0;

  /** The processes that were restarted without support for view changes. */
  readonly #outdatedProcesses = new Set<ProcessId>();

  /** The processes that have been reported as getting no answers over UDP. */
  readonly #unansweredProcesses = new Set<ProcessId>();

  /** The links to the processes, indexed by process number. */
  readonly links: PeerLink[];
  /** Maps the new number of each restarted process to its previous one. */
  readonly returns = new Map<ProcessId, ProcessId>();
  readonly faults = new FaultRecorder();
  /** The deadline, if it has ended the run. */
  expiredDeadline: RunDeadline | null = null;

  constructor(
    memberConnections: readonly MemberConnection[],
    spec: RunSpec,
    observer: RunObserver,
  ) {
    const { timeoutMs: _, senders, messages, plan, failureTimeoutMs, ...workload } = spec;
    const processCount = memberConnections.length;
    this.#spec = spec;
    this.#deadline = new RunDeadline(spec, performance.now());
    this.#observer = observer;
    const members = memberConnections.map(({ member }) => member);
    this.#hasViewChanges = hasViewChanges(members, spec);
    this.#peersAwaitStop = this.#hasViewChanges && hasFaults(plan);
    this.links = memberConnections.map((memberConnection, process) =>
      new PeerLink(process, memberConnection)
    );
    this.#slots = this.links.map((link, slotIndex) => ({
      link,
      messages: slotIndex < senders ? messages : 0,
      vacancy: null,
      overdueAt: Infinity,
    }));
    this.#views = new ViewTracker([...this.links.keys()]);
    // Each message has one multicast or receive event, and one delivery.
    const maxEvents = 2 * Math.min(senders, processCount) * messages + 16;
    this.#journalLimits = { processes: processCount, maxEvents };
    const { viewer = null } = observer;
    this.#maxViewerEvents = viewer === null
      ? 0
      : Math.max(1, Math.floor(viewer.maxEvents / processCount));
    // Streamed events survive a crash of their process, but streaming would lower a measured rate.
    const measuresRate = workload.intervalMaxMs === 0 && !hasFaults(plan);
    const maxStreamedEvents = this.#hasViewChanges && !measuresRate
      ? maxEvents
      : this.#maxViewerEvents;
    this.#startTemplate = {
      type: "start",
      ...workload,
      ...(maxStreamedEvents === 0
        ? {}
        : { liveEvents: Math.min(maxStreamedEvents, MAX_LIVE_EVENTS) }),
      silenceMs: SERVER_TIMEOUT_MS,
      run: createRunId(),
      // `patienceMs` is the wire name of the failure timeout.
      ...(this.#hasViewChanges
        ? { patienceMs: failureTimeoutMs }
        : ORDER_TRAITS[workload.order].isReliable && findPeerWithoutViews(members) === null
        ? { probes: true }
        : {}),
    };
    this.#faultInjector = new FaultInjector(plan, {
      crash: (slotIndex) => this.#crash(this.#slots[slotIndex]!.link),
      restart: (slotIndex) => {
        this.#slots[slotIndex]!.vacancy = "planned";
        this.#slots[slotIndex]!.overdueAt = performance.now() + RESTART_OVERDUE_MS;
      },
      stop: (slotIndex, ms) => this.#pause(this.#slots[slotIndex]!.link, ms),
      cut: (parts, ms) => {
        const processParts = this.#partition(parts, ms);
        this.faults.recordPartition(processParts, ms);
        this.#emit({ type: "cut", parts: processParts, ms });
      },
    });
  }

  /** The connections to the current occupants of the slots. */
  get memberConnections(): readonly MemberConnection[] {
    return this.#slots.map(({ link }) => link.memberConnection);
  }

  /** Runs to completion. */
  async run(): Promise<void> {
    const abortRun = () => this.#abortController.abort();
    void this.#abortAtDeadline();
    const heartbeat = setInterval(() => {
      for (const link of this.links) link.sendHeartbeat();
    }, HEARTBEAT_MS);
    using _abort = addAbortListener(this.#observer.signal, abortRun);
    try {
      for (const slot of this.#slots) this.#startProcess(slot);
      if (this.#hasViewChanges) this.#admitRestarted().catch(this.#completion.reject);
      await this.#completion.promise;
    } finally {
      this.#faultInjector.stop();
      this.#scheduleAbort(null);
      clearTimeout(this.#noQuorumTimer);
      clearInterval(heartbeat);
      abortRun();
    }
    for (const link of this.links) link.send({ type: "release" });
  }

  #startProcess({ link, messages }: Slot, joinOptions: Pick<StartRequest, "joins"> = {}): void {
    const members = this.links.map(({ memberConnection: { member: { name, udp, region } } }) => ({
      name,
      udp,
      region,
    }));
    const awaitStopField = this.#peersAwaitStop ? { stays: true } : {};
    const startRequest = {
      ...this.#startTemplate,
      process: link.process,
      messages,
      members,
      ...awaitStopField,
      ...joinOptions,
    };
    link.run(startRequest, {
      abortSignal: this.#abortController.signal,
      limits: this.#journalLimits,
      requiresFaultInjection: this.#peersAwaitStop,
      onChange: () => this.#update(),
      onView: (view) => this.#handleView(view),
      viewer: this.#observer.viewer ?? null,
      maxViewerEvents: this.#maxViewerEvents,
    }).catch(this.#completion.reject);
  }

  /** Re-evaluates the run after any process's state has changed. */
  #update(): void {
    const progress = this.#buildProgress();
    this.#deadline.recordProgress(progress.multicast + progress.delivered, performance.now());
    this.#observer.onProgress(progress);
    if (!this.#abortController.signal.aborted) { // After an abort, closed connections aren't crashes.
      for (const { process, isDisconnected, hasStarted, lastEventAt } of this.links) {
        if (isDisconnected && hasStarted) this.faults.recordCrash(process, lastEventAt);
      }
    }
    if (this.#hasViewChanges) { for (const slot of this.#slots) this.#detectDeath(slot); }
    if (this.links.every(({ isActive }) => !isActive)) {
      if (this.#hasViewChanges && this.links.every(({ isDisconnected }) => isDisconnected)) {
        this.#reportQuorumLoss();
      }
      return this.#completion.resolve();
    }
    const liveLinks = this.links.filter(({ hasFailed }) => !hasFailed);
    for (const link of liveLinks) this.#reportSilence(link);
    if (liveLinks.every(({ isReady }) => isReady)) this.#faultInjector.start();
    if (this.#hasViewChanges) {
      this.#reportNoQuorum(liveLinks);
      if (this.#peersAwaitStop && this.#hasRecovered(liveLinks)) {
        this.#peersAwaitStop = false;
        for (const link of liveLinks) link.send({ type: "stop" });
      }
    }
    this.#scheduleAbort(this.#gracePeriod());
  }

  #buildProgress(): RunProgress {
    const waiterCounts = new Map<ProcessId, number>();
    let multicast = 0;
    let delivered = 0;
    for (const { progress, isActive } of this.links) {
      multicast += progress?.multicast ?? 0;
      delivered += progress?.delivered ?? 0;
      if (!isActive) continue;
      for (const p of progress?.waitingFor ?? []) {
        waiterCounts.set(p, (waiterCounts.get(p) ?? 0) + 1);
      }
    }
    const processes = this.links.map(({ progress }) => progress ?? { multicast: 0, delivered: 0 });
    return { multicast, delivered, processes, waiterCounts, slowest: this.#findSlowest() };
  }

  /** Returns the process that the others report as the bottleneck. */
  #findSlowest(): ProcessId | null {
    const now = performance.now();
    if (now < this.#nextSlowestAt) return this.#slowest;
    this.#nextSlowestAt = now + SLOWEST_INTERVAL_MS;
    return this.#slowest = findBottleneck(
      this.links.flatMap(({ process: from, progress }) =>
        (progress?.paths ?? []).map((path) => ({ from, ...path }))
      ),
    );
  }

  #emit(event: GroupRunEvent): void {
    this.#observer.onEvent?.(event, Math.max(0, this.#faultInjector.elapsedMs));
  }

  // --- ending the run

  async #abortAtDeadline(): Promise<void> {
    const { signal } = this.#abortController;
    do {
      await pause(Math.max(0, this.#deadline.at - performance.now()), signal);
      if (signal.aborted) return;
    } while (performance.now() < this.#deadline.at);
    this.expiredDeadline = this.#deadline;
    this.#abortController.abort();
  }

  /** Returns whether the group has recovered from all planned faults. */
  #hasRecovered(liveLinks: readonly PeerLink[]): boolean {
    return this.#faultInjector.elapsedMs >=
        minRunDurationMs(this.#spec.plan, this.#spec.failureTimeoutMs) &&
      this.#slots.every(({ vacancy }) => vacancy !== "planned") &&
      liveLinks.every((link) =>
        link.isReady && !this.isExcluded(link) && link.unreachableMembers.length === 0
      );
  }

  /** Returns how long to wait before aborting the run, or null if some process can still finish. */
  #gracePeriod(): Millis | null {
    if (!this.#hasViewChanges) {
      if (this.links.some(({ hasFailed }) => hasFailed)) return GRACE_MS;
      const cannotStart = this.links.some((link) =>
        !link.isReady && this.#silentTo(link).length > 0
      );
      return cannotStart ? NO_QUORUM_GRACE_MS : null;
    }
    if (this.#hasLostQuorum) return GRACE_MS;
    if (this.#faultInjector.isActive || this.#slots.some(({ vacancy }) => vacancy === "planned")) {
      return null;
    }
    const activeMembers = this.links.filter((link) => link.isActive && !this.isExcluded(link));
    // Finished processes don't admit joiners.
    if (activeMembers.length === 0 && this.links.some(({ finalReport }) => finalReport?.complete)) {
      return GRACE_MS;
    }
    return activeMembers.every(({ unreachableMembers }) => unreachableMembers.length > 0)
      ? NO_QUORUM_GRACE_MS
      : null;
  }

  /**
   * Whether the group has lost its quorum permanently. Restarts don't help, because admitting a
   * joiner needs a quorum.
   */
  get #hasLostQuorum(): boolean {
    const { members } = this.#views;
    const exitedCount = members.filter((process) => this.links[process]!.isDisconnected).length;
    return !isQuorum(members.length, members.length - exitedCount, exitedCount);
  }

  /** Returns whether the process is outside the current view: excluded, or not yet admitted. */
  isExcluded({ process }: PeerLink): boolean {
    return !this.#views.members.includes(process);
  }

  /** Schedules the run to be cut short after `afterMs`; null cancels that. */
  #scheduleAbort(afterMs: Millis | null): void {
    if (afterMs === (this.#scheduledAbort?.afterMs ?? null)) return;
    clearTimeout(this.#scheduledAbort?.timer);
    this.#scheduledAbort = afterMs === null
      ? null
      : { afterMs, timer: setTimeout(() => this.#abort(), afterMs) };
  }

  #abort(): void {
    if (this.#hasViewChanges && this.links.every(({ finalReport }) => finalReport === null)) {
      this.#reportQuorumLoss();
    }
    this.#abortController.abort();
  }

  /** Reports that the run ends early, and which processes remain. */
  #reportQuorumLoss(): void {
    if (this.#hasReportedQuorumLoss) return;
    this.#hasReportedQuorumLoss = true;
    const remaining = this.#views.members.filter((process) => this.links[process]!.isActive);
    this.#emit({ type: "lost", processes: remaining });
  }

  // --- faults

  #crash(link: PeerLink): void {
    if (!link.isActive) return;
    link.isCrashPlanned = true;
    link.send({ type: "crash" });
    this.faults.recordKill(link.process);
    this.#emit({ type: "crash", process: link.process });
  }

  #pause(link: PeerLink, ms: Millis): void {
    link.send({ type: "pause", ms });
    this.faults.recordPause(link.process, ms);
    this.#emit({ type: "stop", process: link.process, ms });
  }

  /** Partitions the slots, and returns the parts with their current process numbers. */
  #partition(
    slotParts: readonly (readonly ProcessId[])[],
    ms: Millis,
  ): readonly (readonly ProcessId[])[] {
    const parts = slotParts.map((part) =>
      part.map((slotIndex) => this.#slots[slotIndex]!.link.process)
    );
    for (const part of parts) {
      const unreachable = parts.filter((otherPart) => otherPart !== part).flat();
      for (const process of part) this.links[process]!.send({ type: "cut", from: unreachable, ms });
    }
    return parts;
  }

  #handleView(view: ViewRecord): void {
    const event = this.#views.apply(view);
    if (event === null) return;
    // The members may report a process as timed out (`silent`), although this server knows that the
    // process has exited.
    const left = event.left.map(({ process, why }) => {
      const { isDisconnected, isCrashPlanned, memberConnection } = this.links[process]!;
      const wasReached = memberConnection.connection !== null;
      const hasExited = why === "silent" && wasReached && (isDisconnected || isCrashPlanned);
      return { process, why: hasExited ? "ended" as const : why };
    });
    this.#emit({ ...event, left });
  }

  /** Returns the processes that don't answer this one, although they run and emulate no such fault. */
  #silentTo({ progress }: PeerLink): PeerLink[] {
    return (progress?.silent ?? []).flatMap((process) => this.links[process] ?? []).filter((
      other,
    ) =>
      other.hasStarted && !other.hasFailed &&
      (other.delaysMs === null || other.progress?.silent !== undefined)
    );
  }

  #reportSilence(link: PeerLink): void {
    if (!link.progress?.silent?.length || this.#unansweredProcesses.has(link.process)) return;
    const silentMembers = this.#silentTo(link).map(({ memberConnection }) =>
      memberConnection.member
    );
    if (silentMembers.length === 0) return;
    this.#unansweredProcesses.add(link.process);
    this.#observer.onSilence?.(link.memberConnection.member, silentMembers);
  }

  /** Reports the processes that have no quorum. */
  #reportNoQuorum(liveLinks: readonly PeerLink[]): void {
    const linksWithoutQuorum = liveLinks.filter(({ isActive, unreachableMembers }) =>
      isActive && unreachableMembers.length > 0
    );
    const key = linksWithoutQuorum.map(({ process }) => process).join();
    if (key === this.#lastNoQuorumKey) return;
    this.#lastNoQuorumKey = key;
    clearTimeout(this.#noQuorumTimer);
    this.#noQuorumTimer = setTimeout(() => {
      const unreachable = new Set(
        linksWithoutQuorum.flatMap(({ unreachableMembers }) => unreachableMembers),
      );
      const processes = linksWithoutQuorum.map(({ process }) => process);
      this.#emit({ type: "halted", processes, without: [...unreachable].sort((a, b) => a - b) });
    }, NO_QUORUM_BATCH_MS);
  }

  // --- restarts

  #detectDeath(slot: Slot): void {
    const { link, vacancy } = slot;
    if (!link.isDisconnected || link.isCrashPlanned || vacancy !== null) return;
    slot.vacancy = "unplanned";
    this.#emit({ type: "gone", process: link.process, reason: link.failure! });
  }

  /** Admits restarted processes until the run is over. */
  async #admitRestarted(): Promise<void> {
    const { signal } = this.#abortController;
    const context = { signal, authenticator: this.#observer.authenticator };
    for (; !signal.aborted; await pause(POLL_INTERVAL_MS, signal)) {
      const vacantSlots = this.#slots.filter(({ link, vacancy }) =>
        vacancy !== null && link.isDisconnected
      );
      if (vacantSlots.length === 0) continue;
      const members = await this.#observer.listRegistered?.().catch(() => []) ?? [];
      for (const slot of vacantSlots) {
        this.#reportOverdue(slot);
        const { name } = slot.link.memberConnection.member;
        const member = members.find((entry) => entry.name === name);
        if (member === undefined) continue;
        if (!member.lasting) {
          this.#reportOutdated(slot.link.process);
          continue;
        }
        const memberConnection = await reconnectToMember(
          member,
          slot.link.memberConnection,
          context,
        );
        if (memberConnection.connection === null) continue; // This is still the dead process's registration.
        if (this.#admitsJoiners) this.#admit(slot, memberConnection);
        else memberConnection.connection.close();
      }
    }
  }

  #reportOverdue(slot: Slot): void {
    if (performance.now() < slot.overdueAt) return;
    slot.overdueAt = Infinity;
    this.#emit({ type: "awaited", process: slot.link.process });
  }

  #reportOutdated(process: ProcessId): void {
    if (this.#outdatedProcesses.has(process)) return;
    this.#outdatedProcesses.add(process);
    this.#emit({ type: "outdated", process });
  }

  /** Whether the group admits joiners. It stops admitting them when the first process finishes. */
  get #admitsJoiners(): boolean {
    return !this.#abortController.signal.aborted && this.links.length < MAX_GROUP_SIZE &&
      this.links.every(({ finalReport }) => finalReport === null);
  }

  #admit(slot: Slot, memberConnection: MemberConnection): void {
    const previousLink = slot.link;
    const link = new PeerLink(this.links.length, memberConnection);
    this.links.push(link);
    this.returns.set(link.process, previousLink.process);
    slot.link = link;
    slot.vacancy = null;
    slot.overdueAt = Infinity;
    // The replacement multicasts the messages that its predecessor had left to send.
    slot.messages = Math.max(0, slot.messages - (previousLink.progress?.multicast ?? 0));
    this.#journalLimits.processes++;
    this.#journalLimits.maxEvents += 2 * slot.messages;
    this.#observer.viewer?.onRestarted(link.process, previousLink.process, memberConnection.member);
    this.#emit({ type: "restart", process: link.process, formerly: previousLink.process });
    this.#startProcess(slot, { joins: true });
    for (const { parts, ms } of this.#faultInjector.activeCuts) this.#partition(parts, ms);
  }
}

/** Returns a random run ID from 1 to 2^48 - 1. */
function createRunId(): number {
  const [high, low] = crypto.getRandomValues(new Uint32Array(2));
  return (high! & 0xffff) * 2 ** 32 + low! || 1;
}

/** Records the faults of a run, with timestamps from this machine's clock. */
class FaultRecorder {
  readonly #clock = new WallClock();
  readonly #recorded: TracedFault[] = [];
  readonly #killedAt = new Map<ProcessId, Millis>();

  get recorded(): readonly TracedFault[] {
    return this.#recorded;
  }

  /** Records when a process was asked to crash. The crash follows shortly afterwards. */
  recordKill(process: ProcessId): void {
    this.#killedAt.set(process, this.#clock.now());
  }

  /**
   * Records that a process has exited, with a timestamp no earlier than its last event. Further
   * calls for the same process have no effect.
   */
  recordCrash(process: ProcessId, lastEventAt: Millis): void {
    if (crashedProcesses(this.#recorded).has(process)) return;
    const at = Math.max(lastEventAt, this.#killedAt.get(process) ?? this.#clock.now());
    this.#recorded.push({ kind: "crash", process, links: [], at, end: null });
  }

  recordPause(process: ProcessId, ms: Millis): void {
    this.#record({ kind: "pause", process }, ms);
  }

  recordPartition(parts: readonly (readonly ProcessId[])[], ms: Millis): void {
    this.#record({ kind: "partition", links: linksBetween(parts) }, ms);
  }

  #record(fault: Pick<TracedFault, "kind"> & Partial<TracedFault>, ms: Millis): void {
    const at = this.#clock.now();
    this.#recorded.push({ process: null, links: [], ...fault, at, end: at + ms });
  }
}
