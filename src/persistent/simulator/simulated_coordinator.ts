/**
 * The machine of a single coordinator: its clock, its file store, and its process, which may crash
 * at any step and is restarted.
 */

import type { Address } from "../../base/address.ts";
import type { Millis } from "../../base/process.ts";
import type { Random } from "../../base/random.ts";
import { PauseGate } from "../../simulation/simulator/pause_gate.ts";
import { DeadlineTimer } from "../../simulation/simulator/virtual_time.ts";
import type { PersistentEvent } from "../history/persistent_history.ts";
import { Coordinator, type MemberSummary } from "../protocol/coordinator.ts";
import type { CoordinatorOutbox } from "../protocol/message_log.ts";
import type { LinkCloseReason, MemberId, Message, Reply, Request } from "../protocol/messages.ts";
import type { Timeline } from "../protocol/store_history.ts";
import { ChangeObserver } from "./change_observer.ts";
import { type CoordinatorGroup, MAX_STEPS_BEFORE_CRASH } from "./coordinator_group.ts";
import { overriddenLimits } from "./persistent_simulation_options.ts";
import type { PersistentWorld } from "./persistent_world.ts";
import type {
  ConnectionEnd,
  OutboundOffer,
  RequestConnection,
  SimulatedDeliveryReply,
} from "./simulated_connection.ts";
import { type LinkInfo, SimulatedLinks } from "./simulated_links.ts";
import { SimulatedStore } from "./simulated_store.ts";
import { StoreOperator } from "./store_operator.ts";

/** The maximum duration of an event loop turn. */
const TURN_MAX_MS: Millis = 1;

/** How soon after a store failure the members' state is stored again, in heartbeat intervals. */
const CATCH_UP_HEARTBEATS = 1.1;

/** The steps of a turn before which the process may crash. */
const COORDINATOR_STEPS = ["commit", "committed", "reply", "connect", "deliver"] as const;

type CoordinatorStep = (typeof COORDINATOR_STEPS)[number];

/** A process from its start to its crash. */
interface Incarnation {
  readonly core: Coordinator;
  /**
   * The start time: `startedAtMs` in virtual time, and `wallMs` according to the machine's clock.
   */
  readonly startedAtMs: Millis;
  readonly wallMs: Millis;
  /** The expected reading of the coordinator's clock when the process started. */
  readonly clockMs: Millis;
  /** The connection of each pending request. */
  readonly connections: Map<number, RequestConnection>;
  readonly links: SimulatedLinks;
  /** The events that take effect when the open batch is committed. */
  batch: PersistentEvent[];
  /** The heartbeats that the coordinator would forget in a crash. */
  unsavedHeartbeats: { isUnsaved: boolean }[];
  /** When the store last failed. */
  failedAtMs: Millis;
  isTurnDue: boolean;
  readonly timer: DeadlineTimer;
}

/** The coordinator's machine, as an observer sees it. */
export interface CoordinatorState {
  readonly isPaused: boolean;
  /** Null while the process is down. */
  readonly members: readonly MemberSummary[] | null;
  readonly store: Pick<SimulatedStore, "lastSeq" | "read" | "members">;
}

export class SimulatedCoordinator implements CoordinatorGroup {
  readonly unsettledReason = null;
  readonly #store = new SimulatedStore("store");
  readonly #operator: StoreOperator;
  readonly #world: PersistentWorld;
  /** Draws the faults, whereas `#random` draws the machine's behaviour. */
  readonly #faultRandom: Random;
  readonly #random: Random;
  readonly #changes: ChangeObserver;
  /** The offset of the machine's clock. */
  #clockOffsetMs: Millis;
  /** Null while the process is down. */
  #process: Incarnation | null = null;
  /**
   * A planned crash. It happens after `remainingSteps` more steps of kind `step`, or of any kind if
   * `step` is null.
   */
  #plannedCrash: { readonly step: CoordinatorStep | null; remainingSteps: number } | null = null;
  /** Whether the coordinator is down or asleep. */
  #isUnavailable = false;
  #hasCrashed = false;
  /** Paused while the machine sleeps. */
  #gate = new PauseGate();
  #asleepSince: Millis = 0;
  #lastId = 0;

  constructor(world: PersistentWorld, faultRandom: Random, random: Random) {
    this.#world = world;
    this.#faultRandom = faultRandom;
    this.#random = random;
    this.#clockOffsetMs = 1_000_000 + random.below(1_000_000);
    this.#changes = new ChangeObserver(world, () => this.#clockMs, (event) => {
      world.recordEvent(event);
      this.#process!.batch.push(event);
    });
    this.#store.host = {
      beforeCommit: () => this.#step("commit"),
      onCommitted: () => this.#onCommitted(),
      onCommitFailed: () => this.#onCommitFailed(),
      changes: this.#changes,
    };
    this.#operator = new StoreOperator(world, random, this.#store);
  }

  get members(): MemberSummary[] | null {
    return this.#process?.core.members(this.#hostNow()) ?? null;
  }

  get openLinkCount(): number {
    return this.#process?.links.openCount ?? 0;
  }

  /** The expected reading of the coordinator's clock. */
  get #clockMs(): Millis {
    return this.#clockAt(this.#world.time.nowMs);
  }

  #clockAt(nowMs: Millis): Millis {
    const { startedAtMs, clockMs } = this.#process!;
    return Math.floor(clockMs + nowMs - startedAtMs);
  }

  /** Returns the state at `nowMs`, which is before the next event. Doesn't affect the run. */
  inspect(nowMs: Millis): CoordinatorState {
    const members = this.#process?.core.membersAt(this.#clockAt(nowMs)) ?? null;
    return { isPaused: this.#gate.isPaused, members, store: this.#store };
  }

  // --- the process

  start(): void {
    this.#startProcess(0);
    this.#operator.scheduleActions(() => this.crashNow());
  }

  /** Starts the process, after stepping the machine's clock by `clockStepMs`. */
  #startProcess(clockStepMs: Millis): void {
    const { time, options } = this.#world;
    if (clockStepMs !== 0) {
      this.#world.counts.clockSteps++;
      this.#world.spans.addInstantFault("clock", null);
    }
    this.#clockOffsetMs += clockStepMs;
    this.#hasCrashed = false;
    const isFirstStart = this.#lastId === 0;
    const wallMs = time.nowMs + this.#clockOffsetMs;
    this.#operator.runJobs(wallMs);
    const clockMs = Math.max(wallMs, this.#store.latestTime);
    const pendingDials: (() => void)[] = [];
    const outbox: CoordinatorOutbox = {
      reply: (...args) => this.#reply(...args),
      deliver: (...args) => this.#deliver(...args),
      closeLink: (...args) => this.#closeLink(...args),
      connect: (...args) => {
        if (this.#process === null) pendingDials.push(() => this.#connect(...args));
        else this.#connect(...args);
      },
    };
    const coordinatorOptions = {
      tdMs: options.tdMs,
      windowMessages: options.windowMessages,
      pushPauseMs: options.pushPauseMs,
      limits: overriddenLimits(options),
      epoch: `run-${this.#lastId}`,
      log: this.#store,
    };
    const incarnation: Incarnation = {
      core: this.#world.makers.makeCoordinator(coordinatorOptions, outbox, wallMs),
      startedAtMs: time.nowMs,
      wallMs,
      clockMs,
      connections: new Map(),
      links: this.#makeLinks(() => incarnation),
      batch: [],
      unsavedHeartbeats: [],
      failedAtMs: -Infinity,
      isTurnDue: false,
      timer: new DeadlineTimer(time, () => this.#onDeadline(incarnation)),
    };
    this.#process = incarnation;
    this.#lastId++;
    if (!isFirstStart) {
      this.#world.recordEvent({ event: "restart", at: this.#clockMs });
      this.#world.waitTracker.recordRestart();
      this.#markAvailable();
    }
    for (const dial of pendingDials) dial();
    this.#endTurnSoon();
  }

  /** Crashes the process after a random number of steps, or at a specific kind of step. */
  crash(): void {
    const random = this.#faultRandom;
    if (random.chance(0.5)) return this.#crashAfter(random.below(MAX_STEPS_BEFORE_CRASH), null);
    const step = random.pick(COORDINATOR_STEPS);
    this.#crashAfter(random.below(2), step);
  }

  /**
   * Crashes the process after `steps` more steps of kind `step` (any kind if null). If the process
   * takes fewer steps, it crashes after a timeout.
   */
  #crashAfter(steps: number, step: CoordinatorStep | null): void {
    if (this.#process === null || this.#plannedCrash !== null) return;
    this.#plannedCrash = { step, remainingSteps: steps };
    const incarnation = this.#process;
    if (steps === 0 && step === null) this.crashNow();
    else this.#world.time.after(500, () => this.#crashOnTimeout(incarnation));
  }

  #crashOnTimeout(incarnation: Incarnation): void {
    if (this.#process === incarnation && this.#plannedCrash !== null) this.crashNow();
  }

  heal(): void {
    this.#plannedCrash = null;
    this.resume();
  }

  pickCoordinator(): number {
    return 0;
  }

  failStore(): void {
    if (this.#store.failure !== null) return;
    const { spans, waitTracker, time, options } = this.#world;
    this.#store.failure = "the disk is full";
    spans.start("store", null);
    waitTracker.faultStarted(null);
    time.at(this.#world.drawFaultEnd(options.faults.storeFailureMaxMs), () => {
      this.#store.failure = null;
      spans.end("store", null);
      waitTracker.faultEnded(null);
    });
  }

  /** Suspends the latency bounds while the coordinator is unavailable. */
  #markUnavailable(): void {
    if (!this.#isUnavailable) this.#world.waitTracker.faultStarted(null);
    this.#isUnavailable = true;
  }

  #markAvailable(): void {
    if (this.#isUnavailable) this.#world.waitTracker.faultEnded(null);
    this.#isUnavailable = false;
  }

  /** Marks a point at which the process may crash. Returns whether the process survives. */
  #step(step: CoordinatorStep): boolean {
    const plannedCrash = this.#plannedCrash;
    if (this.#hasCrashed || plannedCrash === null) return !this.#hasCrashed;
    if (
      plannedCrash.step !== null && plannedCrash.step !== step || plannedCrash.remainingSteps-- > 0
    ) {
      return true;
    }
    // Nothing that the process does from now on has any effect. The process is torn down after the
    // turn.
    this.#hasCrashed = true;
    this.#world.time.after(0, () => this.crashNow());
    return false;
  }

  /** Kills the process, unless it is already down, and schedules its restart. */
  crashNow(): void {
    const incarnation = this.#process;
    if (incarnation === null) return;
    this.#world.counts.coordinatorCrashes++;
    this.#process = null;
    this.#hasCrashed = true;
    this.#gate = new PauseGate();
    this.#plannedCrash = null;
    this.#markUnavailable();
    this.#store.rollBack();
    this.#world.undo(incarnation.batch);
    for (const heartbeat of incarnation.unsavedHeartbeats) heartbeat.isUnsaved = true;
    const isClean = this.#random.chance(0.5);
    for (const connection of incarnation.connections.values()) {
      if (isClean) connection.closeCallee();
      else connection.break();
    }
    incarnation.links.end(isClean);
    const { spans } = this.#world;
    spans.end("pause", null);
    spans.start("crash", null);
    this.#world.restartCoordinator((stepMs) => {
      spans.end("crash", null);
      this.#startProcess(stepMs);
    });
  }

  /** Reads the machine's clock as the process sees it. Clock steps apply at the next start. */
  #hostNow(): Millis {
    const { startedAtMs, wallMs } = this.#process!;
    return wallMs + this.#world.time.nowMs - startedAtMs;
  }

  sleep(): void {
    if (!this.pause()) return;
    const { time, options } = this.#world;
    time.after(this.#faultRandom.between(0, options.faults.sleepMaxMs), () => this.resume());
  }

  /** Suspends the machine. Returns false if it is already asleep or the process is down. */
  pause(): boolean {
    if (this.#process === null || !this.#gate.pause()) return false;
    this.#world.counts.coordinatorSleeps++;
    this.#asleepSince = this.#world.time.nowMs;
    this.#markUnavailable();
    this.#world.spans.start("pause", null);
    return true;
  }

  /** Resumes the machine. To members, this looks like a restart. */
  resume(): void {
    if (!this.#gate.isPaused || this.#world.isCoordinatorPausedByPlan) return;
    this.#markAvailable();
    const sleptMs = this.#world.time.nowMs - this.#asleepSince;
    this.#world.recordEvent({ event: "restart", at: this.#clockMs, sleptMs });
    this.#gate.resume();
    this.#world.spans.end("pause", null);
  }

  // --- turns

  /** Handles an input immediately, and ends the turn soon. */
  #handleInput(incarnation: Incarnation, handle: (core: Coordinator, now: Millis) => void): void {
    if (this.#process !== incarnation || this.#hasCrashed) return;
    handle(incarnation.core, this.#hostNow());
    this.#endTurnSoon();
  }

  #endTurnSoon(): void {
    const incarnation = this.#process!;
    if (incarnation.isTurnDue) return;
    incarnation.isTurnDue = true;
    const delayMs = this.#random.chance(0.5) ? 0 : this.#random.between(0, TURN_MAX_MS);
    this.#world.time.after(delayMs, () => this.#gate.run(() => this.#endTurn(incarnation)));
  }

  #endTurn(incarnation: Incarnation): void {
    if (this.#process !== incarnation || this.#hasCrashed) return;
    incarnation.isTurnDue = false;
    const { core } = incarnation;
    const now = this.#hostNow();
    if (core.deadline <= now) this.#changes.observeTick(() => core.tick(now));
    core.endTurn(now);
    if (incarnation.unsavedHeartbeats.length > 0) this.#saveHeartbeats(incarnation);
    incarnation.timer.fireBy(this.#world.time.nowMs + Math.max(core.deadline - now, 0.001));
  }

  /** Marks the heartbeats as saved, unless the store is failing or has just failed. */
  #saveHeartbeats(incarnation: Incarnation): void {
    const { time, heartbeatMs } = this.#world;
    const sinceFailureMs = time.nowMs - incarnation.failedAtMs;
    if (this.#hasCrashed || sinceFailureMs <= CATCH_UP_HEARTBEATS * heartbeatMs) return;
    incarnation.unsavedHeartbeats = [];
  }

  #onDeadline(incarnation: Incarnation): void {
    this.#gate.run(() => {
      if (!incarnation.isTurnDue) this.#endTurn(incarnation);
    });
  }

  #onCommitted(): void {
    const { batch } = this.#process!;
    if (batch.length > 0) {
      this.#world.waitTracker.recordCommit(batch);
      this.#process!.batch = [];
    }
    this.#operator.onCommitted(batch);
    this.#step("committed");
  }

  #onCommitFailed(): void {
    this.#world.counts.failedCommits++;
    this.#process!.failedAtMs = this.#world.time.nowMs;
    this.#world.undo(this.#process!.batch);
    this.#process!.batch = [];
  }

  // --- requests

  accept(_: number, connection: RequestConnection): ConnectionEnd<Request> | null {
    const incarnation = this.#process;
    if (incarnation === null) return null;
    return {
      receive: (request) => {
        // An idle connection is reset when it is used after a crash.
        if (this.#process !== incarnation) return connection.closeCallee();
        const connectionId = ++this.#lastId;
        incarnation.connections.set(connectionId, connection);
        this.#gate.run(() =>
          this.#handleInput(
            incarnation,
            (core, now) => this.#handleRequest(core, connectionId, request, now),
          )
        );
      },
      closed: () => {}, // The requests are executed regardless.
    };
  }

  status(_: number, onReply: (members: readonly MemberSummary[]) => void): void {
    const members = this.#gate.isPaused ? null : this.members;
    if (members !== null) onReply(members);
  }

  acceptOutbound(_: number, offer: OutboundOffer): void {
    const incarnation = this.#process;
    if (incarnation === null) offer.connection.closeCaller();
    else this.#gate.run(() => incarnation.links.accept(offer));
  }

  #handleRequest(core: Coordinator, connection: number, request: Request, now: Millis): void {
    const handle = () => core.request(connection, request, now);
    this.#changes.observeRequest(request, this.#store.lastSeq, this.#clockMs, handle);
  }

  // --- outbox

  #reply(connection: number, reply: Reply): void {
    if (!this.#step("reply")) return;
    const { connections } = this.#process!;
    connections.get(connection)?.sendToCaller(reply);
    connections.delete(connection);
  }

  #connect(
    id: MemberId,
    address: Address,
    session: string,
    after: number,
    timeline: Timeline,
  ): void {
    if (!this.#step("connect")) return;
    this.#world.waitTracker.recordDial(session);
    const openParams = { ...timeline, id, session, after };
    this.#process!.links.connect(++this.#lastId, address, openParams);
  }

  #makeLinks(getIncarnation: () => Incarnation): SimulatedLinks {
    return new SimulatedLinks(this.#world, {
      coordinator: 0,
      whenRunning: (action) => this.#gate.run(action),
      expectsConnection: (id, session) =>
        this.#process === getIncarnation() && this.#process.core.expectsConnection(id, session),
      onReply: (linkInfo, reply) =>
        this.#handleInput(getIncarnation(), (core, now) => {
          if (reply.type === "opened") return this.#onOpened(linkInfo, reply, now);
          this.#observeHeartbeat(linkInfo.id, linkInfo.session);
          core.acknowledged(linkInfo.link, reply.seq, now);
        }),
      onFailed: (linkInfo, hasExited) =>
        this.#handleInput(getIncarnation(), (core, now) => {
          this.#observeLinkLost(linkInfo);
          core.linkFailed(linkInfo.id, linkInfo.session, now, hasExited);
        }),
      onClosed: (linkInfo) =>
        this.#handleInput(getIncarnation(), (core, now) => {
          this.#observeLinkLost(linkInfo);
          core.linkClosed(linkInfo.link, now);
        }),
    });
  }

  /**
   * Handles a participant's `opened` reply. If the coordinator closes the connection immediately
   * because of a restore, the connection attempt counts as failed.
   */
  #onOpened(
    { link, id, session }: LinkInfo,
    { logged, at, diverged }: Extract<SimulatedDeliveryReply, { type: "opened" }>,
    now: Millis,
  ): void {
    const { core, links } = this.#process!;
    core.linkOpened(link, id, session, logged, now, at, diverged);
    if (!links.has(link) || this.#hasCrashed) return;
    this.#observeHeartbeat(id, session);
    this.#world.waitTracker.recordConnect(session, logged);
  }

  /** Records that a member's connection has ended or couldn't be opened. */
  #observeLinkLost({ id, session }: LinkInfo): void {
    this.#world.waitTracker.recordDisconnect(session);
    this.#world.recordEvent({ event: "lost", member: this.#world.memberNumber(id), session });
  }

  /** Records a heartbeat. It takes effect as soon as it arrives, without waiting for a commit. */
  #observeHeartbeat(id: MemberId, session: string): void {
    const member = this.#world.memberNumber(id);
    const heartbeat = {
      event: "alive" as const,
      member,
      session,
      at: this.#clockMs,
      isUnsaved: false,
    };
    this.#world.recordEvent(heartbeat);
    this.#world.waitTracker.recordHeartbeat(session);
    this.#process!.unsavedHeartbeats.push(heartbeat);
  }

  #deliver(link: number, messages: readonly Message[]): void {
    if (!this.#step("deliver")) return;
    this.#process!.links.deliver(link, messages);
  }

  #closeLink(link: number, reason: LinkCloseReason): void {
    if (!this.#step("deliver")) return;
    const linkInfo = this.#process!.links.close(link, reason);
    if (linkInfo === undefined) return;
    const { session } = linkInfo;
    const member = this.#world.memberNumber(linkInfo.id);
    if (reason === "silent" || reason === "invalid") {
      this.#world.waitTracker.recordDisconnect(session, reason === "silent");
    } else this.#world.recordEvent({ event: "dismissed", member, session });
  }
}
