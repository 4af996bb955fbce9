/**
 * The process of one of several coordinators, from its start to its crash, as its host runs it.
 *
 * A leader's requests go to its term. A follower passes them on to the leader, and closes those
 * connections when the leader changes. Without a leader they wait for a while.
 *
 * @module
 */

import type { Address } from "../../../core/protocol/address.ts";
import type { Millis } from "../../../core/protocol/process.ts";
import { PauseGate } from "../../../simulation/simulator/pause_gate.ts";
import type { Leader, Pong } from "../../protocol/replication/entries.ts";
import { GroupClock } from "../../protocol/replication/group_clock.ts";
import { REPLICATION_LIMITS, type ReplicationLimits } from "../../protocol/replication/limits.ts";
import { Replica, REPLICA_PARTS, type ReplicaParts } from "../../protocol/replication/replica.ts";
import type { Salvage } from "../../protocol/replication/store_reader.ts";
import type { Call } from "../../protocol/replication/tasks.ts";
import { USUAL_SIGN_MS } from "../persistent_bounds.ts";
import { limitsOf, type PersistentSimulationOptions } from "../persistent_simulation_options.ts";
import type { SendCall, SimulatedLimits } from "./replication_options.ts";
import { type Cluster, ServerConnection } from "./server_connection.ts";
import { type Asker, SimulatedTerm, type TermProcess } from "./simulated_term.ts";
import type { Heard, TermWatch, WatchedTerm } from "./term_watch.ts";
import { WatchedCoordinator } from "./watched_coordinator.ts";

/** How long a connection waits for a leader, in the usual times between two heartbeats: as with real
 * hosts, less than a participant waits before it goes to the next coordinator. */
const LEADERLESS_SIGNS = 2 / 3;

/** Less than in a real store, so that it is used up and compacted during a run. */
const RESERVE_BYTES = 8192;

/** It crashes after this time if it has taken fewer steps than it was to. */
const FUSE_MS: Millis = 500;

/** A process and its place in the world. */
export interface ReplicaMachine {
  readonly coordinator: number;
  /** No other process ever has it. */
  readonly name: string;
  /** How far the machine's clock is ahead. */
  readonly aheadMs: Millis;
  /** Where the machine is now. */
  address(): Address;
  /** The process that a connection to an address reaches, if any. */
  processAt(address: Address): SimulatedReplica | undefined;
  /** It has crashed. Unless that `isClean`, nobody is told. */
  onCrash(isClean: boolean): void;
}

/** The process. */
export class SimulatedReplica implements TermProcess {
  readonly coordinator: number;
  readonly connection: ServerConnection;
  /** Its term; null unless it takes itself for the leader. */
  term: SimulatedTerm | null = null;
  /** Whom it follows; null if nobody. */
  leader: Leader | null = null;
  /** Why it can't use the store; null if it can. */
  trouble: string | null = null;
  readonly #cluster: Cluster;
  readonly #watch: TermWatch;
  readonly #machine: ReplicaMachine;
  readonly #send: SendCall;
  readonly #replica: Replica;
  #clock = new GroupClock();
  /** The term that it has asked for last, and the one whose time it knows. */
  #asked: WatchedTerm | null = null;
  #heard: Heard | null = null;
  /** What it has last made of the store. */
  #salvage: Salvage | null = null;
  /** Those whose requests it has passed on, and those who wait for a leader. */
  readonly #passedOn = new Set<Asker>();
  readonly #waiting = new Set<Asker>();
  readonly #gate = new PauseGate();
  /** How many more steps it takes. */
  #stepsLeft = Infinity;

  constructor(cluster: Cluster, watch: TermWatch, machine: ReplicaMachine) {
    const { options } = cluster.world;
    const { coordinator, name } = machine;
    this.coordinator = coordinator;
    this.#cluster = cluster;
    this.#watch = watch;
    this.#machine = machine;
    this.connection = new ServerConnection(cluster, {
      awake: (action) => this.awake(action),
      pinged: () => this.#replica.pinged(this.now()),
    });
    const send: SendCall = (call, onOutcome) => this.connection.send(call, onOutcome);
    this.#send = options.makers!.between?.(send) ?? send;
    const { tdMs, windowMessages, pushPauseMs } = options;
    this.#replica = new Replica(
      {
        name,
        address: machine.address(),
        tdMs,
        windowMessages,
        pushPauseMs,
        seed: cluster.random.uint32(),
        limits: limitsOf(options),
        replication: replicationLimitsOf(options),
      },
      {
        call: (number, call) => this.#call(number, call),
        lead: (begin) => {
          this.#follow(null);
          this.term = new SimulatedTerm(cluster, this.#asked!, this);
          this.#heard = { name: this.#asked!.name, roundTripMs: 0 };
          this.term.begin(begin);
          this.#serveWaiting();
        },
        follow: (leader) => this.#follow(leader),
        trouble: (reason) => this.trouble = reason,
        warn: () => {}, // The checkers judge what members are told.
      },
      this.now(),
      this.#parts(),
    );
  }

  #parts(): ReplicaParts {
    const { world } = this.#cluster;
    const parts = { ...REPLICA_PARTS, ...world.options.makers!.replicaParts };
    return {
      ...parts,
      salvage: (...words) => this.#salvage = parts.salvage(...words),
      makeClock: () => this.#clock = parts.makeClock(),
      makeCoordinator: (...words) => {
        const host = this.term!;
        const arrivalOf = (connection: number) => host.arrivalOf(connection);
        const place = { world, watch: this.#watch, term: host.watched, arrivalOf };
        return new WatchedCoordinator(place, ...words).coordinator;
      },
    };
  }

  // --- the process

  now(): Millis {
    return this.#cluster.world.time.nowMs + this.#machine.aheadMs;
  }

  awake(action: () => void): void {
    this.#gate.run(action);
  }

  step(): boolean {
    if (this.#gate.isCrashed || this.#stepsLeft-- > 0) return !this.#gate.isCrashed;
    this.#crash();
    return false;
  }

  /** Crashes it after so many more steps; or after a while if there are fewer. */
  crashAfter(steps: number): void {
    this.#stepsLeft = steps;
    this.#cluster.world.time.after(steps === 0 ? 0 : FUSE_MS, () => {
      if (!this.#gate.isCrashed && this.#stepsLeft !== Infinity) this.#crash();
    });
  }

  /** Its machine has a new address. */
  moved(): void {
    const { moved = (replica, address) => replica.moved(address) } = this.#cluster.world.options
      .makers!;
    this.awake(() => moved(this.#replica, this.#machine.address()));
  }

  /** Stops it. Returns false if it is stopped already. */
  sleep(): boolean {
    return this.#gate.pause();
  }

  /** It goes on. */
  wake(): void {
    this.#gate.resume();
  }

  /** From now on it runs, and doesn't crash. */
  heal(): void {
    this.#stepsLeft = Infinity;
    this.wake();
  }

  /** Nothing that it does from now on has any effect; its parts are removed after the step. */
  #crash(): void {
    this.#gate.crash();
    const { world, random } = this.#cluster;
    world.time.after(0, () => {
      const isClean = random.chance(0.5);
      this.term?.end(isClean);
      if (isClean) {
        for (const asker of [...this.#passedOn, ...this.#waiting]) asker.answer(null);
      }
      this.#machine.onCrash(isClean);
    });
  }

  // --- calls

  #call(number: number, call: Call): void {
    if (call.type !== "pause" && !this.step()) return;
    if (call.type === "append" && call.entry.leader !== null) {
      const time = this.#clock.read(this.now());
      this.#asked = this.#watch.asked(
        call.entry.term,
        this.coordinator,
        time,
        this.#heard,
        this.#salvage!,
      );
    }
    const askedAt = this.now();
    this.#send(call, (outcome) => {
      if (this.#gate.isCrashed) return;
      const { leader } = this;
      this.#replica.answered(number, outcome, this.now());
      if (call.type === "ping") this.#ponged(outcome, leader, this.now() - askedAt);
      this.term?.watchDeadline();
    });
  }

  /** It has heard a term if it follows that term: from now on, or as before. */
  #ponged(outcome: unknown, leaderBefore: Leader | null, roundTripMs: Millis): void {
    const { term = null } = (outcome ?? {}) as Partial<Pong>;
    if (term === null || this.leader === null) return;
    if (this.leader !== leaderBefore || term === this.#heard?.name) {
      this.#heard = { name: term, roundTripMs };
    }
  }

  // --- requests

  /** Takes a request of a participant. */
  ask(asker: Asker): void {
    if (this.term !== null) return this.term.ask(asker);
    if (this.leader !== null) return this.#passOn(asker, this.leader);
    this.#waiting.add(asker);
    const { time, options: { signOfLifeMs = USUAL_SIGN_MS } } = this.#cluster.world;
    time.after(LEADERLESS_SIGNS * signOfLifeMs, () =>
      this.awake(() => {
        if (this.#waiting.delete(asker)) asker.answer(null);
      }));
  }

  /** What was passed on once isn't passed on again, or it might go in circles. */
  #passOn(asker: Asker, { address }: Leader): void {
    if (!this.step()) return;
    const { world: { time }, servers } = this.#cluster;
    const answer: Asker["answer"] = (answer) =>
      time.after(servers.delayMs(), () =>
        this.awake(() => {
          if (this.#passedOn.delete(asker) && this.step()) asker.answer(answer);
        }));
    this.#passedOn.add(asker);
    time.after(servers.delayMs(), () => {
      if (!this.#passedOn.has(asker)) return; // Closed while it was connecting.
      const leader = this.#machine.processAt(address);
      if (leader === undefined) return answer(null);
      leader.awake(() => leader.term === null ? answer(null) : leader.ask({ ...asker, answer }));
    });
  }

  #follow(leader: Leader | null): void {
    if (this.#gate.isCrashed) return;
    this.term?.end(true);
    this.term = null;
    this.leader = leader;
    for (const asker of this.#passedOn) asker.answer(null);
    this.#passedOn.clear();
    if (leader !== null) this.#serveWaiting();
  }

  #serveWaiting(): void {
    const waiting = [...this.#waiting];
    this.#waiting.clear();
    for (const asker of waiting) this.ask(asker);
  }
}

/** The limits that a run sets. No answer is forgotten for lack of room, but there is no room for a
 * million either: each start would take longer than most runs. Participants here wait for an answer
 * for the time between two heartbeats, so a stop of that length must be noticed. */
function replicationLimitsOf(options: PersistentSimulationOptions): ReplicationLimits {
  const answers = Math.max(1024, 8 * options.participants * options.messages);
  const signMs = options.signOfLifeMs ?? USUAL_SIGN_MS;
  const limits = {
    ...REPLICATION_LIMITS,
    pulseMs: signMs / 2,
    aloofMs: signMs,
    recreateMs: 5 * signMs,
    reserveBytes: RESERVE_BYTES,
  };
  for (const name of Object.keys(limits) as (keyof SimulatedLimits)[]) {
    limits[name] = options[name] ?? limits[name];
  }
  return { ...limits, answersKept: Math.min(limits.answersKept, 2 ** (32 - Math.clz32(answers))) };
}
