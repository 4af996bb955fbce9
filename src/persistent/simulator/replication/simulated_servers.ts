/**
 * The servers of a replicated store. They provide only the guarantees that JetStream provides.
 *
 * Writes take effect in a total order, and only while a majority is connected and has elected a
 * leader. A write that got no reply may take effect at any later time, or never. Any server may
 * serve a read from its own state, which may be stale.
 */

import type { Millis } from "../../../base/process.ts";
import type { Random } from "../../../base/random.ts";
import { StreamFailure } from "../../protocol/replication/tasks.ts";
import type { PersistentWorld } from "../persistent_world.ts";
import {
  type ReadCall,
  readFromState,
  type StoreState,
  StreamStates,
  type WriteCall,
} from "./stream_states.ts";
import type { TermTracker } from "./term_tracker.ts";

/** The sync interval of servers that don't sync each write. */
const SYNC_INTERVAL_MS: Millis = 120_000;

/** A server fault. A server that is `cut` off from the others still serves its clients. */
export type Outage = "crashed" | "stopped" | "cut";

export interface Server {
  outage: Outage | null;
  /** The number of crashes so far. Each crash breaks all connections to the server. */
  crashCount: number;
  /** The period in which the server lags behind the others. */
  behindSince: Millis;
  behindUntil: Millis;
}

/** A call that has reached a server. */
export interface IncomingCall<Type = WriteCall | ReadCall> {
  readonly call: Type;
  /** Whether the caller already considers the call failed. */
  readonly hasFailed: boolean;
  answer(outcome: unknown): void;
}

export class SimulatedServers {
  readonly all: readonly Server[];
  readonly states = new StreamStates();
  readonly #world: PersistentWorld;
  readonly #random: Random;
  readonly #termTracker: TermTracker;
  /** Null during an election, and without a majority. */
  #leader: Server | null;
  /** Increases with each change that cancels an election or the leader's pending writes. */
  #epoch = 0;
  /**
   * The conditional append that the leader has accepted but not yet stored, if any. `refused`
   * counts the appends that were refused while it was pending.
   */
  #pendingAppend: { refused: number } | null = null;
  #fullUntil: Millis = 0;
  #isHealed = false;

  constructor(world: PersistentWorld, random: Random, termTracker: TermTracker) {
    this.#world = world;
    this.#random = random;
    this.#termTracker = termTracker;
    const server = { outage: null, crashCount: 0, behindSince: 0, behindUntil: 0 };
    this.all = Array.from({ length: world.options.servers! }, () => ({ ...server }));
    this.#leader = this.all[0]!;
  }

  /** Draws the delay of a message between two servers or coordinators. */
  drawDelayMs(): Millis {
    const halfMs = this.#world.options.faults.serverDelayMs / 2;
    return halfMs + this.#random.exponential(halfMs);
  }

  /** Draws whether the next step of a call fails. */
  drawLoss(): boolean {
    const { callLossRate } = this.#world.options.faults;
    return !this.#isHealed && callLossRate > 0 && this.#random.chance(callLossRate);
  }

  /** Handles a call that arrives at `server`. */
  receive(server: Server, incoming: IncomingCall): void {
    if (server.outage === "crashed") return;
    const { type } = incoming.call;
    if (server.outage === "stopped" || this.drawLoss()) this.#dropOrDelay(server, incoming);
    else if (type === "locate") {
      const hasLeader = this.#leader !== null && server.outage !== "cut";
      if (hasLeader) incoming.answer(readFromState(this.states.latest, incoming.call as ReadCall));
    } else if (type === "get" || type === "bounds" || type === "getCheckpoint") {
      incoming.answer(this.#read(this.#drawStateForRead(server), incoming.call as ReadCall));
    } else this.#write(server, incoming as IncomingCall<WriteCall>);
  }

  /** Drops the call, or replays it later, when the caller may have timed out. */
  #dropOrDelay(server: Server, incoming: IncomingCall): void {
    if (this.#random.chance(0.5)) return;
    const { time, options } = this.#world;
    const delayMs = this.drawDelayMs() + this.#random.between(0, options.faults.lagMaxMs);
    time.after(delayMs, () => this.receive(server, incoming));
  }

  // --- reads

  #read(state: StoreState, call: ReadCall): unknown {
    if (state !== this.states.latest) this.#world.counts.staleReads++;
    return readFromState(state, call);
  }

  /**
   * Returns the state that serves a read sent to `contactedServer`. Any server connected to that
   * server may serve the read.
   */
  #drawStateForRead(contactedServer: Server): StoreState {
    const { time: { nowMs }, options: { faults: { lagRate, lagMaxMs } } } = this.#world;
    const server = contactedServer.outage === "cut"
      ? contactedServer
      : this.#pickServer(this.#connectedServers)!;
    if (nowMs < server.behindUntil) return this.states.at(server.behindSince);
    const isLagging = !this.#isHealed && lagRate > 0 && this.#random.chance(lagRate);
    return this.states.at(isLagging ? nowMs - this.#random.between(0, lagMaxMs) : nowMs);
  }

  // --- writes

  #write(server: Server, incoming: IncomingCall<WriteCall>): void {
    const { time, counts, options } = this.#world;
    const { call } = incoming;
    if (this.#leader === null || server.outage === "cut") {
      if (this.#random.chance(0.5)) incoming.answer(new StreamFailure("the stream has no leader"));
      return this.#dropOrDelay(server, incoming);
    }
    if (time.nowMs < this.#fullUntil) {
      counts.failedCommits++;
      return incoming.answer(new StreamFailure("the disk is full"));
    }
    const checkResult = this.states.check(call);
    if (checkResult !== true) return incoming.answer(checkResult);
    const isConditional = call.type === "append" && !call.isUnconditional;
    if (isConditional && this.#pendingAppend !== null) {
      this.#pendingAppend.refused++;
      return incoming.answer(false);
    }
    const proposal = { refused: 0 };
    if (isConditional) this.#pendingAppend = proposal;
    const epoch = this.#epoch;
    const isStuck = this.drawLoss();
    const stuckMs = isStuck ? this.#random.between(0, options.faults.lagMaxMs) : 0;
    time.after(2 * this.drawDelayMs() + stuckMs, () => {
      if (this.#pendingAppend === proposal) this.#pendingAppend = null;
      if (epoch === this.#epoch && !isStuck) return incoming.answer(this.#apply(incoming));
      counts.vainRefusals += proposal.refused;
      // The next leader may have the entry.
      this.#dropOrDelay(this.#pickServer(this.all)!, incoming);
    });
  }

  #apply({ call, hasFailed }: IncomingCall<WriteCall>): unknown {
    const { time, counts } = this.#world;
    const outcome = this.states.write(call, time.nowMs);
    if (call.type === "append" && outcome === true) {
      if (hasFailed) counts.lateAppends++;
      this.#termTracker.onStored({ ...call.entry, index: this.states.latest.stream!.last });
    }
    return outcome;
  }

  // --- faults

  /**
   * Starts an outage of one server, often the leader, that lasts until `until`. Returns false if
   * all servers already have an outage.
   */
  fail(outage: Outage, until: Millis): boolean {
    const leader = this.#random.chance(0.5) ? this.#leader : null;
    const server = leader ?? this.#pickServer(this.#connectedServers);
    if (server !== undefined) this.#startOutage(server, outage, until);
    return server !== undefined;
  }

  /** Crashes all servers. Each server restarts at `until` or somewhat earlier. */
  cutPower(until: Millis): void {
    const { time: { nowMs }, options } = this.#world;
    for (const server of this.all) {
      this.#startOutage(server, "crashed", this.#random.between((nowMs + until) / 2, until));
    }
    if (options.faults.isSynced) return;
    this.states.rollBackTo(this.#random.between(Math.max(0, nowMs - SYNC_INTERVAL_MS), nowMs));
    this.#termTracker.onLostAfter(this.states.latest.stream?.last ?? 0);
  }

  /** Makes writes fail until `until`. */
  fillDisks(until: Millis): void {
    this.#fullUntil = Math.max(this.#fullUntil, until);
  }

  /** Stops the random losses. Outages still end at their scheduled times. */
  heal(): void {
    this.#isHealed = true;
  }

  #startOutage(server: Server, outage: Outage, until: Millis): void {
    const { time, options } = this.#world;
    if (time.nowMs >= server.behindUntil) server.behindSince = time.nowMs;
    server.behindUntil = Infinity;
    server.outage = outage;
    if (outage === "crashed") server.crashCount++;
    const { crashCount } = server;
    this.#electIfNeeded();
    time.at(until, () => {
      if (server.crashCount !== crashCount) return; // A power cut has superseded this outage.
      server.outage = null;
      server.behindUntil = time.nowMs + this.#random.between(0, options.faults.lagMaxMs);
      this.#electIfNeeded();
    });
  }

  /** Elects a new leader if one is needed and a majority is connected. */
  #electIfNeeded(): void {
    const { time, options, spans, counts } = this.#world;
    const hasMajority = 2 * this.#connectedServers.length > this.all.length;
    if (hasMajority && this.#leader?.outage === null) return;
    this.#leader = this.#pendingAppend = null;
    spans.start("store", null);
    const epoch = ++this.#epoch;
    if (!hasMajority) return;
    time.after(this.#random.between(0, options.faults.electionMaxMs), () => {
      if (epoch !== this.#epoch) return;
      counts.elections++;
      spans.end("store", null);
      this.#leader = this.#pickServer(this.#connectedServers)!;
    });
  }

  get #connectedServers(): Server[] {
    return this.all.filter(({ outage }) => outage === null);
  }

  #pickServer(servers: readonly Server[]): Server | undefined {
    return servers.length === 0 ? undefined : servers[this.#random.below(servers.length)];
  }
}
