/**
 * The coordinator's machine: its process, which may crash at any step and is restarted, its clock,
 * and its store, which survives.
 *
 * @module
 */

import type { PersistentEvent } from "../history/persistent_history.ts";
import { Coordinator, type MemberView } from "../protocol/coordinator.ts";
import type { CoordinatorOutbox, MemberRecord } from "../protocol/message_log.ts";
import type { Address } from "../../core/protocol/address.ts";
import type { LinkEnd, MemberId, Message, Reply, Request } from "../protocol/messages.ts";
import type { Millis } from "../../core/protocol/process.ts";
import type { Random } from "../../core/protocol/random.ts";
import { PauseGate } from "../../simulation/simulator/pause_gate.ts";
import { DeadlineTimer } from "../../simulation/simulator/virtual_time.ts";
import { grantedEvent, reconciledEvent } from "./granted_event.ts";
import { USUAL_SIGN_MS } from "./persistent_bounds.ts";
import { limitsOf, type PersistentMakers } from "./persistent_simulation_options.ts";
import type { PersistentWorld } from "./persistent_world.ts";
import type { Timeline } from "../protocol/store_history.ts";
import type { ConnectionEnd, DeliveryAnswer, RequestConnection } from "./simulated_connection.ts";
import { type ServedLink, SimulatedLinks } from "./simulated_links.ts";
import { SimulatedStore } from "./simulated_store.ts";
import { StoreOperator } from "./store_operator.ts";

/** The longest turn of the event loop. */
const TURN_MAX_MS: Millis = 1;

/** How soon after a store failure the state of members is stored again, in the usual times between two
 * heartbeats. */
const CATCH_UP_SIGNS = 1.1;

/** Steps of a turn, before each of which it may crash. */
export const COORDINATOR_STEPS = ["commit", "committed", "reply", "connect", "deliver"] as const;

/** A step before which it may crash. */
export type CoordinatorStep = (typeof COORDINATOR_STEPS)[number];

/** A process from its start to its crash. */
interface Incarnation {
  readonly core: Coordinator;
  /** When it started, in virtual time and on the machine's clock. */
  readonly startedAtMs: Millis;
  readonly wallMs: Millis;
  /** What the observer expects its clock to have shown then. */
  readonly clockMs: Millis;
  readonly connections: Map<number, RequestConnection>;
  readonly links: SimulatedLinks;
  /** What the open batch will have done once durable. */
  batch: PersistentEvent[];
  /** Heartbeats that a crash makes it forget. */
  signs: { isUnsaved: boolean }[];
  /** When the store last failed. */
  failedAtMs: Millis;
  turnIsDue: boolean;
  readonly timer: DeadlineTimer;
}

/** The coordinator's machine. */
export class SimulatedCoordinator implements CoordinatorOutbox {
  readonly store = new SimulatedStore("store");
  readonly operator: StoreOperator;
  readonly #world: PersistentWorld;
  readonly #random: Random;
  readonly #makers: PersistentMakers;
  /** How far the machine's clock is ahead. */
  #wallAheadMs: Millis;
  /** The process; null while it is down. */
  #process: Incarnation | null = null;
  /** Of which steps how many more come before the process crashes; null if it won't. */
  #fuse: { readonly step: CoordinatorStep | null; left: number } | null = null;
  /** Whether members can't expect anything of it. */
  #isAway = false;
  /** Whether it is looking after its members, unasked. */
  #isTicking = false;
  /** The request that it is handling, if any. */
  #request: Request | null = null;
  #isDead = false;
  /** Paused while the machine sleeps. */
  #gate = new PauseGate();
  #asleepSince: Millis = 0;
  #numbers = 0;
  /** What happens when it crashes. */
  onCrash: () => void = () => {};

  constructor(world: PersistentWorld, random: Random, makers: PersistentMakers) {
    this.#world = world;
    this.#random = random;
    this.#makers = makers;
    this.#wallAheadMs = 1_000_000 + random.below(1_000_000);
    this.store.host = {
      beforeCommit: () => this.#step("commit"),
      committed: () => this.#committed(),
      failed: () => this.#failed(),
      saved: (id, record) => this.#saved(id, record),
      renamed: () => this.#observe({ event: "renamed", at: this.clockMs }),
    };
    this.operator = new StoreOperator(world, random, this.store);
  }

  /** The coordinator's view of its members; null while it is down. */
  get members(): MemberView[] | null {
    return this.#process?.core.members(this.#hostNow()) ?? null;
  }

  /** The number of delivery connections that it keeps open. */
  get openLinks(): number {
    return this.#process?.links.open ?? 0;
  }

  /** Whether its machine is awake. */
  get isAwake(): boolean {
    return !this.#gate.isPaused;
  }

  /** What its clock should show. */
  get clockMs(): Millis {
    const { startedAtMs, clockMs } = this.#process!;
    return Math.floor(clockMs + this.#world.time.nowMs - startedAtMs);
  }

  // --- the process

  /** Starts the process. The machine's clock may have been set meanwhile. */
  start(clockStepMs: Millis): void {
    const { time, options } = this.#world;
    if (clockStepMs !== 0) this.#world.counts.clockSteps++;
    this.#wallAheadMs += clockStepMs;
    this.#isDead = false;
    const isFirst = this.#numbers === 0;
    const wallMs = time.nowMs + this.#wallAheadMs;
    this.operator.work(wallMs);
    const clockMs = Math.max(wallMs, this.store.latestTime);
    const dialed: (() => void)[] = [];
    const outbox: CoordinatorOutbox = {
      reply: (...words) => this.reply(...words),
      deliver: (...words) => this.deliver(...words),
      closeLink: (...words) => this.closeLink(...words),
      connect: (...words) => {
        if (this.#process === null) dialed.push(() => this.connect(...words));
        else this.connect(...words);
      },
    };
    const { tdMs, windowMessages, pushPauseMs } = options;
    const limits = limitsOf(options);
    const epoch = `run-${this.#numbers}`;
    const coordinatorOptions = {
      tdMs,
      windowMessages,
      pushPauseMs,
      limits,
      epoch,
      log: this.store,
    };
    const incarnation: Incarnation = {
      core: this.#makers.makeCoordinator(coordinatorOptions, outbox, wallMs),
      startedAtMs: time.nowMs,
      wallMs,
      clockMs,
      connections: new Map(),
      links: this.#makeLinks(() => incarnation),
      batch: [],
      signs: [],
      failedAtMs: -Infinity,
      turnIsDue: false,
      timer: new DeadlineTimer(time, () => this.#onDeadline(incarnation)),
    };
    this.#process = incarnation;
    this.#numbers++;
    if (!isFirst) {
      this.#world.observe({ event: "restart", at: this.clockMs });
      this.#world.watch.restarted();
      this.#isBack();
    }
    for (const dial of dialed) dial();
    this.#endTurnSoon();
  }

  /** Crashes it after so many more steps of this kind, or of any; or after a while if there are
   * fewer. */
  crashAfter(steps: number, step: CoordinatorStep | null): void {
    if (this.#process === null || this.#fuse !== null) return;
    this.#fuse = { step, left: steps };
    const incarnation = this.#process;
    if (steps === 0 && step === null) this.crash();
    else this.#world.time.after(500, () => this.#crashLate(incarnation));
  }

  #crashLate(incarnation: Incarnation): void {
    if (this.#process === incarnation && this.#fuse !== null) this.crash();
  }

  /** From now on it doesn't crash. */
  heal(): void {
    this.#fuse = null;
  }

  /** Nobody can expect anything of it for now. */
  #leave(): void {
    if (!this.#isAway) this.#world.watch.hold(null);
    this.#isAway = true;
  }

  #isBack(): void {
    if (this.#isAway) this.#world.watch.release(null);
    this.#isAway = false;
  }

  /** One of the steps where it may crash. Returns whether it survives. */
  #step(step: CoordinatorStep): boolean {
    const fuse = this.#fuse;
    if (this.#isDead || fuse === null) return !this.#isDead;
    if (fuse.step !== null && fuse.step !== step || fuse.left-- > 0) return true;
    // Nothing it does from now on has any effect; its parts are removed after the turn.
    this.#isDead = true;
    this.#world.time.after(0, () => this.crash());
    return false;
  }

  /** Kills the process, unless it is down. */
  crash(): void {
    const incarnation = this.#process;
    if (incarnation === null) return;
    this.#world.counts.coordinatorCrashes++;
    this.#process = null;
    this.#isDead = true;
    this.#gate = new PauseGate();
    this.#fuse = null;
    this.#leave();
    this.store.rollBack();
    this.#world.undo(incarnation.batch);
    for (const sign of incarnation.signs) sign.isUnsaved = true;
    const isClean = this.#random.chance(0.5);
    for (const connection of incarnation.connections.values()) {
      if (isClean) connection.end();
      else connection.break();
    }
    incarnation.links.end(isClean);
    this.onCrash();
  }

  /** The machine's clock as a process sees it, which doesn't notice changes. */
  #hostNow(): Millis {
    const { startedAtMs, wallMs } = this.#process!;
    return wallMs + this.#world.time.nowMs - startedAtMs;
  }

  /** The machine falls asleep, unless the process is down. Returns whether it does. */
  sleep(): boolean {
    if (this.#process === null || !this.#gate.pause()) return false;
    this.#world.counts.coordinatorSleeps++;
    this.#asleepSince = this.#world.time.nowMs;
    this.#leave();
    return true;
  }

  /** It wakes up. For members that is as if the process had been started again. */
  wake(): void {
    if (this.isAwake) return;
    this.#isBack();
    const sleptMs = this.#world.time.nowMs - this.#asleepSince;
    this.#world.observe({ event: "restart", at: this.clockMs, sleptMs });
    this.#gate.resume();
  }

  // --- turns

  /** Handles an input at once, and ends the turn soon. */
  #input(incarnation: Incarnation, handle: (core: Coordinator, now: Millis) => void): void {
    if (this.#process !== incarnation || this.#isDead) return;
    handle(incarnation.core, this.#hostNow());
    this.#endTurnSoon();
  }

  #endTurnSoon(): void {
    const incarnation = this.#process!;
    if (incarnation.turnIsDue) return;
    incarnation.turnIsDue = true;
    const delayMs = this.#random.chance(0.5) ? 0 : this.#random.between(0, TURN_MAX_MS);
    this.#world.time.after(delayMs, () => this.#gate.run(() => this.#endTurn(incarnation)));
  }

  #endTurn(incarnation: Incarnation): void {
    if (this.#process !== incarnation || this.#isDead) return;
    incarnation.turnIsDue = false;
    const { core } = incarnation;
    const now = this.#hostNow();
    if (core.deadline <= now) {
      this.#isTicking = true;
      core.tick(now);
      this.#isTicking = false;
    }
    core.endTurn(now);
    if (incarnation.signs.length > 0) this.#saveSigns(incarnation);
    incarnation.timer.fireBy(this.#world.time.nowMs + Math.max(core.deadline - now, 0.001));
  }

  /** Heartbeats are on disk, unless the store fails or has failed just now. */
  #saveSigns(incarnation: Incarnation): void {
    const { time, options: { signOfLifeMs = USUAL_SIGN_MS } } = this.#world;
    const sinceFailureMs = time.nowMs - incarnation.failedAtMs;
    if (this.#isDead || sinceFailureMs <= CATCH_UP_SIGNS * signOfLifeMs) return;
    incarnation.signs = [];
  }

  #onDeadline(incarnation: Incarnation): void {
    this.#gate.run(() => {
      if (!incarnation.turnIsDue) this.#endTurn(incarnation);
    });
  }

  #committed(): void {
    const { batch } = this.#process!;
    if (batch.length > 0) {
      this.#world.watch.granted(batch);
      this.#process!.batch = [];
    }
    this.operator.committed(batch);
    this.#step("committed");
  }

  /** Notes the changes of a member that it didn't ask for. */
  #saved(id: MemberId, record: MemberRecord | null): void {
    if (this.#request !== null) {
      const { lastSeq } = this.store;
      const event = reconciledEvent(this.#world, this.#request, { id, record, lastSeq });
      if (event !== null) this.#observe(event);
    } else if (this.#isTicking && record?.state === "offline") {
      this.#observe({ event: "givenUp", member: this.#world.numberOf(id), at: this.clockMs });
    }
  }

  #failed(): void {
    this.#world.counts.failedCommits++;
    this.#process!.failedAtMs = this.#world.time.nowMs;
    this.#world.undo(this.#process!.batch);
    this.#process!.batch = [];
  }

  // --- requests

  /** A participant calls. */
  accept(connection: RequestConnection): ConnectionEnd<Request> | null {
    const incarnation = this.#process;
    if (incarnation === null) return null;
    const number = ++this.#numbers;
    return {
      receive: (request) => {
        // An idle connection is reset when it is used after a crash.
        if (this.#process !== incarnation) return connection.end();
        incarnation.connections.set(number, connection);
        this.#gate.run(() =>
          this.#input(incarnation, (core, now) => this.#handle(core, number, request, now))
        );
      },
      closed: () => incarnation.connections.delete(number),
    };
  }

  #handle(core: Coordinator, connection: number, request: Request, now: Millis): void {
    const { store } = this;
    const { lastSeq } = store;
    this.#request = request;
    core.request(connection, request, now);
    this.#request = null;
    const granted = store.takeGranted();
    if (granted === null) return;
    const event = grantedEvent(this.#world, request, {
      message: granted.message,
      lastSeq,
      at: this.clockMs,
    });
    if (event !== null) this.#observe(event);
  }

  /** Notes what counts once the open batch is durable. */
  #observe(event: PersistentEvent): void {
    this.#world.observe(event);
    this.#process!.batch.push(event);
  }

  // --- outbox

  /** Answers a request. */
  reply(connection: number, reply: Reply): void {
    if (!this.#step("reply")) return;
    const { connections } = this.#process!;
    connections.get(connection)?.answer(reply);
    connections.delete(connection);
  }

  /** Calls a participant. */
  connect(
    id: MemberId,
    address: Address,
    session: string,
    after: number,
    timeline: Timeline,
  ): void {
    if (!this.#step("connect")) return;
    this.#world.watch.dialed(session);
    const words = { ...timeline, id, session, after };
    this.#process!.links.connect(++this.#numbers, address, words);
  }

  #makeLinks(owner: () => Incarnation): SimulatedLinks {
    return new SimulatedLinks(this.#world, {
      coordinator: 0,
      awake: (action) => this.#gate.run(action),
      heard: (served, answer) =>
        this.#input(owner(), (core, now) => {
          if (answer.type === "opened") return this.#opened(served, answer, now);
          this.#observeAlive(served.id, served.session);
          core.acknowledged(served.link, answer.seq, now);
        }),
      failed: (served, isGone) =>
        this.#input(owner(), (core, now) => {
          this.#observeLost(served);
          core.linkFailed(served.id, served.session, now, isGone);
        }),
      closed: (served) =>
        this.#input(owner(), (core, now) => {
          this.#observeLost(served);
          core.linkClosed(served.link, now);
        }),
    });
  }

  /** A connection that the coordinator closes at once, because of a restore, counts as a failed attempt. */
  #opened(
    { link, id, session }: ServedLink,
    { logged, at, diverged }: Extract<DeliveryAnswer, { type: "opened" }>,
    now: Millis,
  ): void {
    const { core, links } = this.#process!;
    core.linkOpened(link, id, session, logged, now, at, diverged);
    if (!links.has(link) || this.#isDead) return;
    this.#observeAlive(id, session);
    this.#world.watch.connected(session, logged);
  }

  /** A member's connection has ended, or couldn't be made. */
  #observeLost({ id, session }: ServedLink): void {
    this.#world.watch.unconnected(session);
    this.#world.observe({ event: "lost", member: this.#world.numberOf(id), session });
  }

  /** A heartbeat counts as soon as it arrives. */
  #observeAlive(id: MemberId, session: string): void {
    const member = this.#world.numberOf(id);
    const sign = { event: "alive" as const, member, session, at: this.clockMs, isUnsaved: false };
    this.#world.observe(sign);
    this.#world.watch.heard(session);
    this.#process!.signs.push(sign);
  }

  /** Sends messages. */
  deliver(link: number, messages: readonly Message[]): void {
    if (!this.#step("deliver")) return;
    this.#world.watch.costs.sent += messages.length;
    this.#process!.links.deliver(link, messages);
  }

  /** Ends a delivery connection. */
  closeLink(link: number, why: LinkEnd): void {
    if (!this.#step("deliver")) return;
    const served = this.#process!.links.close(link, why);
    if (served === undefined) return;
    const { session } = served;
    const member = this.#world.numberOf(served.id);
    if (why === "silent" || why === "invalid") {
      this.#world.watch.unconnected(session, why === "silent");
    } else this.#world.observe({ event: "dismissed", member, session });
  }
}
