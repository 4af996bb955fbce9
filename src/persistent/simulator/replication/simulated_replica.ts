/**
 * The process of a replicated coordinator, from its start to its crash. This class drives the
 * `Replica` as a real host would.
 *
 * A leader handles requests in its term. A follower relays requests to the leader, and closes the
 * relayed connections when the leader changes. While there is no leader, requests wait for a
 * limited time.
 */

import type { Address } from "../../../base/address.ts";
import { assert } from "../../../base/assert.ts";
import type { Millis } from "../../../base/process.ts";
import { PauseGate } from "../../../simulation/simulator/pause_gate.ts";
import type { Reply, Request } from "../../protocol/messages.ts";
import { ClientRouting } from "../../protocol/replication/client_routing.ts";
import type { Leader, Pong } from "../../protocol/replication/entries.ts";
import { GroupClock } from "../../protocol/replication/group_clock.ts";
import { REPLICATION_LIMITS, type ReplicationLimits } from "../../protocol/replication/limits.ts";
import { Replica, REPLICA_PARTS, type ReplicaParts } from "../../protocol/replication/replica.ts";
import type { RecoveryPlan } from "../../protocol/replication/store_reader.ts";
import type { Call } from "../../protocol/replication/tasks.ts";
import { PendingRequests, type RequestBudget } from "../../protocol/request_backpressure.ts";
import { overriddenLimits } from "../persistent_simulation_options.ts";
import type { PersistentWorld } from "../persistent_world.ts";
import type { ConnectionEnd, RequestConnection } from "../simulated_connection.ts";
import { ObservedCoordinator } from "./observed_coordinator.ts";
import type { SendCall, SimulatedLimits } from "./replication_options.ts";
import { type Cluster, ServerConnection } from "./server_connection.ts";
import { type Requester, SimulatedTerm, type TermProcess } from "./simulated_term.ts";
import type { ClockSync, TermTracker, TrackedTerm } from "./term_tracker.ts";

/**
 * How long a request waits for a leader, in heartbeat intervals. As on real hosts, this is shorter
 * than the timeout after which a participant tries the next coordinator.
 */
const LEADER_WAIT_HEARTBEATS = 2 / 3;

/**
 * The size of the stream's reserve. It is smaller than in a real store, so that a run exhausts the
 * reserve and triggers compaction.
 */
const RESERVE_BYTES = 8192;

/** The budget for pending requests, each of which counts as one byte. A short burst exceeds it. */
const REQUEST_BUDGET = 2;

/** A planned crash happens after this time, even if the process has taken too few steps. */
const CRASH_TIMEOUT_MS: Millis = 500;

/** The machine on which a replica runs. */
export interface ReplicaMachine {
  readonly coordinator: number;
  /** Unique among all processes of a run. */
  readonly name: string;
  /** The offset of the machine's clock. */
  readonly clockOffsetMs: Millis;
  /** Returns the machine's current address. */
  address(): Address;
  /** Returns the process that is reachable at `address`, if any. */
  processAt(address: Address): SimulatedReplica | undefined;
  /**
   * Called after the process has crashed. `isClean` says whether its peers were notified of the
   * crash.
   */
  onCrash(isClean: boolean): void;
}

export class SimulatedReplica implements TermProcess {
  readonly coordinator: number;
  readonly connection: ServerConnection;
  /** The current term; null unless the process believes that it is the leader. */
  term: SimulatedTerm | null = null;
  /** The leader that the process follows, if any. */
  leader: Leader | null = null;
  /** Why the process can't use the store; null if it can. */
  storeError: string | null = null;
  readonly #cluster: Cluster;
  readonly #termTracker: TermTracker;
  readonly #machine: ReplicaMachine;
  readonly #send: SendCall;
  readonly #replica: Replica;
  #clock = new GroupClock();
  /** The term that the process last tried to start. */
  #proposedTerm: TrackedTerm | null = null;
  /** The latest clock synchronization with the leader of a term. */
  #lastClockSync: ClockSync | null = null;
  /** The state that the process last recovered from the store. */
  #recoveryPlan: RecoveryPlan | null = null;
  /** The requests that were relayed to the leader, and those that are waiting for a leader. */
  readonly #relayedRequests = new Set<Requester>();
  readonly #waitingRequests = new Map<Requester, ClientRouting>();
  readonly #budget: RequestBudget = { maxBytes: REQUEST_BUDGET, usedBytes: 0 };
  /** Checks the backpressure: the number of pending requests beyond each connection's first. */
  #readAheadCount = 0;
  readonly #gate = new PauseGate();
  /** The number of steps before a planned crash. */
  #stepsUntilCrash = Infinity;

  constructor(cluster: Cluster, termTracker: TermTracker, machine: ReplicaMachine) {
    const { options, makers } = cluster.world;
    const { coordinator, name } = machine;
    this.coordinator = coordinator;
    this.#cluster = cluster;
    this.#termTracker = termTracker;
    this.#machine = machine;
    this.connection = new ServerConnection(cluster, {
      whenRunning: (action) => this.whenRunning(action),
      handlePing: () => this.#replica.handlePing(this.now()),
    });
    const send: SendCall = (call, onOutcome) => this.connection.send(call, onOutcome);
    this.#send = makers.interceptCalls?.(send) ?? send;
    const { tdMs, windowMessages, pushPauseMs } = options;
    this.#replica = new Replica(
      {
        name,
        address: machine.address(),
        tdMs,
        windowMessages,
        pushPauseMs,
        seed: cluster.random.uint32(),
        limits: overriddenLimits(options),
        replication: replicationLimits(cluster.world),
      },
      {
        call: (callId, call) => this.#call(callId, call),
        lead: (createTerm) => {
          this.#follow(null);
          this.term = new SimulatedTerm(cluster, this.#proposedTerm!, this);
          this.#lastClockSync = { name: this.#proposedTerm!.name, roundTripMs: 0 };
          this.term.start(createTerm);
          this.#serveWaitingRequests();
        },
        follow: (leader) => this.#follow(leader),
        reportFailure: (reason) => this.storeError = reason,
        warn: () => {}, // The checkers only look at what members receive.
      },
      this.now(),
      this.#makeReplicaParts(),
    );
  }

  #makeReplicaParts(): ReplicaParts {
    const { world } = this.#cluster;
    const parts = { ...REPLICA_PARTS, ...world.makers.replicaParts };
    return {
      ...parts,
      planRecovery: (...args) => this.#recoveryPlan = parts.planRecovery(...args),
      makeClock: () => this.#clock = parts.makeClock(),
      makeCoordinator: (...args) => {
        const simulatedTerm = this.term!;
        const arrivalTime = (connection: number) => simulatedTerm.arrivalTime(connection);
        const context = {
          world,
          termTracker: this.#termTracker,
          term: simulatedTerm.record,
          arrivalTime,
        };
        return new ObservedCoordinator(context, ...args).coordinator;
      },
    };
  }

  // --- the process

  now(): Millis {
    return this.#cluster.world.time.nowMs + this.#machine.clockOffsetMs;
  }

  whenRunning(action: () => void): void {
    this.#gate.run(action);
  }

  step(): boolean {
    if (this.#gate.isCrashed || this.#stepsUntilCrash-- > 0) return !this.#gate.isCrashed;
    this.#crash();
    return false;
  }

  /**
   * Crashes the process after `steps` more steps, or after `CRASH_TIMEOUT_MS` if it takes fewer.
   */
  crashAfter(steps: number): void {
    this.#stepsUntilCrash = steps;
    this.#cluster.world.time.after(steps === 0 ? 0 : CRASH_TIMEOUT_MS, () => {
      if (!this.#gate.isCrashed && this.#stepsUntilCrash !== Infinity) this.#crash();
    });
  }

  /** Called when the machine gets a new address. */
  onAddressChanged(): void {
    const { makers } = this.#cluster.world;
    this.whenRunning(() => makers.onAddressChanged(this.#replica, this.#machine.address()));
  }

  /** Pauses the process. Returns false if it is already paused. */
  sleep(): boolean {
    return this.#gate.pause();
  }

  wake(): void {
    this.#gate.resume();
  }

  /** Resumes the process, and cancels a planned crash. */
  heal(): void {
    this.#stepsUntilCrash = Infinity;
    this.wake();
  }

  /**
   * Crashes the process: nothing that it does from now on has any effect. Its connections are
   * closed after the current step.
   */
  #crash(): void {
    this.#gate.crash();
    const { world, random } = this.#cluster;
    world.time.after(0, () => {
      const isClean = random.chance(0.5);
      this.term?.end(isClean);
      if (isClean) {
        for (const requester of [...this.#relayedRequests, ...this.#waitingRequests.keys()]) {
          requester.reply(null);
        }
      }
      this.#machine.onCrash(isClean);
    });
  }

  // --- calls

  #call(callId: number, call: Call): void {
    if (call.type !== "pause" && !this.step()) return;
    if (call.type === "append" && call.entry.leader !== null) {
      const time = this.#clock.read(this.now());
      this.#proposedTerm = this.#termTracker.recordProposal(
        call.entry.term,
        this.coordinator,
        time,
        this.#lastClockSync,
        this.#recoveryPlan!,
      );
    }
    const sentAt = this.now();
    this.#send(call, (outcome) => {
      if (this.#gate.isCrashed) return;
      const { leader } = this;
      this.#replica.callCompleted(callId, outcome, this.now());
      if (call.type === "ping") this.#onPong(outcome, leader, this.now() - sentAt);
      this.term?.scheduleDeadline();
    });
  }

  /** A pong counts as a clock synchronization only if the process follows the pong's term. */
  #onPong(outcome: unknown, leaderBeforeCall: Leader | null, roundTripMs: Millis): void {
    const { term = null } = (outcome ?? {}) as Partial<Pong>;
    if (term === null || this.leader === null) return;
    if (this.leader !== leaderBeforeCall || term === this.#lastClockSync?.name) {
      this.#lastClockSync = { name: term, roundTripMs };
    }
  }

  // --- requests

  /** Accepts a participant's connection, and reads one request at a time from it. */
  accept(connection: RequestConnection): ConnectionEnd<Request> {
    const unread: Request[] = [];
    const pending = new PendingRequests(this.#budget);
    let unansweredCount = 0;
    let isPaused = false;
    let isClosed = false;
    // A follower relays each request separately, so it waits for each reply to keep their order.
    const mayRead = () => pending.isEmpty || (this.term !== null && !isPaused);
    const read = () => {
      while (!isClosed && unread.length > 0 && mayRead()) {
        if (unansweredCount++ > 0) this.#readAheadCount++;
        assert(this.#readAheadCount <= REQUEST_BUDGET, "backpressure bounds the pending requests");
        pending.recordRequest();
        pending.recordRead(1);
        isPaused = pending.mustPause;
        this.handleRequest({ request: unread.shift()!, reply: sendReply });
      }
    };
    const sendReply = (reply: unknown) => {
      if (--unansweredCount > 0) this.#readAheadCount--;
      pending.recordReply();
      isClosed ||= reply === null;
      if (isClosed) return connection.closeCallee();
      connection.sendToCaller(reply as Reply);
      read();
    };
    return {
      receive: (request) =>
        this.whenRunning(() => {
          unread.push(request);
          read();
        }),
      closed: () => {}, // The request is executed regardless.
    };
  }

  /** Handles a participant's request. */
  handleRequest(requester: Requester): void {
    const { heartbeatMs } = this.#cluster.world;
    this.#route(requester, new ClientRouting(this.now() + LEADER_WAIT_HEARTBEATS * heartbeatMs));
  }

  #route(requester: Requester, routing: ClientRouting): void {
    const step = routing.next(this.term !== null, this.leader, this.now());
    switch (step.type) {
      case "serve":
        return this.term!.handleRequest(requester);
      case "relay":
        return this.#relay(requester, step.address, routing);
      case "wait":
        this.#waitingRequests.set(requester, routing);
        return this.#cluster.world.time.after(Math.ceil(step.ms), () =>
          this.whenRunning(() => {
            if (this.#waitingRequests.delete(requester)) this.#route(requester, routing);
          }));
      case "close":
        return requester.reply(null);
    }
  }

  #relay(requester: Requester, address: Address, routing: ClientRouting): void {
    if (!this.step()) return;
    const { world: { time }, servers } = this.#cluster;
    const relayReply: Requester["reply"] = (answer) =>
      time.after(servers.drawDelayMs(), () =>
        this.whenRunning(() => {
          if (this.#relayedRequests.delete(requester) && this.step()) requester.reply(answer);
        }));
    this.#relayedRequests.add(requester);
    time.after(servers.drawDelayMs(), () => {
      if (!this.#relayedRequests.has(requester)) return; // The connection was closed while connecting.
      const leader = this.#machine.processAt(address);
      if (leader !== undefined) {
        return leader.whenRunning(() => leader.handleRequest({ ...requester, reply: relayReply }));
      }
      this.whenRunning(() => {
        if (this.#relayedRequests.delete(requester)) this.#route(requester, routing);
      });
    });
  }

  #follow(leader: Leader | null): void {
    if (this.#gate.isCrashed) return;
    this.term?.end(true);
    this.term = null;
    this.leader = leader;
    for (const requester of this.#relayedRequests) requester.reply(null);
    this.#relayedRequests.clear();
    if (leader !== null) this.#serveWaitingRequests();
  }

  #serveWaitingRequests(): void {
    const requesters = [...this.#waitingRequests];
    this.#waitingRequests.clear();
    for (const [requester, routing] of requesters) this.#route(requester, routing);
  }
}

/**
 * Returns the replication limits for a run. The index of cached replies is large enough never to
 * evict an entry. It is far smaller than a million entries, because allocating that many would take
 * longer than most runs. Simulated participants wait one heartbeat interval for a reply, so a pause
 * of that length must be detected.
 */
function replicationLimits({ options, heartbeatMs }: PersistentWorld): ReplicationLimits {
  const replyCapacity = Math.max(1024, 8 * options.participants * options.messages);
  const limits = {
    ...REPLICATION_LIMITS,
    pauseCheckMs: heartbeatMs / 2,
    quarantineMs: heartbeatMs,
    recreateDelayMs: 5 * heartbeatMs,
    reserveBytes: RESERVE_BYTES,
  };
  for (const name of Object.keys(limits) as (keyof SimulatedLimits)[]) {
    limits[name] = options[name] ?? limits[name];
  }
  return {
    ...limits,
    maxCachedReplies: Math.min(limits.maxCachedReplies, 2 ** (32 - Math.clz32(replyCapacity))),
  };
}
