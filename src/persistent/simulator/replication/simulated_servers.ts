/**
 * The servers of a replicated store, by what JetStream promises and no more.
 *
 * Writes take effect in one order, and only while a majority is connected and has elected a leader. One
 * that isn't answered may take effect at any later time, or never. Any server answers reads, with what
 * it has.
 *
 * @module
 */

import type { Millis } from "../../../core/protocol/process.ts";
import type { Random } from "../../../core/protocol/random.ts";
import type { Entry } from "../../protocol/replication/entries.ts";
import { StreamFailure } from "../../protocol/replication/tasks.ts";
import type { PersistentWorld } from "../persistent_world.ts";
import { type Read, read, type StoreState, StreamStates, type Write } from "./stream_states.ts";

/** What isn't on disk gets there within this time, on servers that don't sync each write. */
const SYNC_INTERVAL_MS: Millis = 120_000;

/** What can befall a server. One that is `cut` off from the others still serves its clients. */
export type Outage = "crashed" | "stopped" | "cut";

/** One server. */
export interface Server {
  outage: Outage | null;
  /** Counts its crashes: each ends all connections to it. */
  crashes: number;
  /** Since when it has missed what the others agree on, and until when it will. */
  behindSince: Millis;
  behindUntil: Millis;
}

/** A call that has reached a server. */
export interface Arrived<Type = Write | Read> {
  readonly call: Type;
  /** Whether its caller has been told that it failed. */
  readonly hasFailed: boolean;
  answer(outcome: unknown): void;
}

/** Sees what the servers store. */
export interface StreamObserver {
  stored(entry: Entry): void;
  /** The entries after this one are gone, though they were acknowledged. */
  lostAfter(index: number): void;
}

/** The servers. */
export class SimulatedServers {
  readonly all: readonly Server[];
  readonly states = new StreamStates();
  readonly #world: PersistentWorld;
  readonly #random: Random;
  readonly #observer: StreamObserver;
  /** Null during an election, and without a majority. */
  #leader: Server | null;
  /** Counts the changes that end an election, or what a leader has under way. */
  #epoch = 0;
  /** The append that the leader has accepted but not stored, and how many it has refused for it. */
  #underWay: { refused: number } | null = null;
  #fullUntil: Millis = 0;
  #isHealed = false;

  constructor(world: PersistentWorld, random: Random, observer: StreamObserver) {
    this.#world = world;
    this.#random = random;
    this.#observer = observer;
    const server = { outage: null, crashes: 0, behindSince: 0, behindUntil: 0 };
    this.all = Array.from({ length: world.options.servers! }, () => ({ ...server }));
    this.#leader = this.all[0]!;
  }

  /** How long the next message takes between any two servers or coordinators. */
  delayMs(): Millis {
    const halfMs = this.#world.options.faults.serverDelayMs / 2;
    return halfMs + this.#random.exponential(halfMs);
  }

  /** Whether the next step of a call goes wrong by chance. */
  isUnlucky(): boolean {
    const { callLossRate } = this.#world.options.faults;
    return !this.#isHealed && callLossRate > 0 && this.#random.chance(callLossRate);
  }

  /** A call arrives at one of them. */
  receive(server: Server, arrived: Arrived): void {
    if (server.outage === "crashed") return;
    const { type } = arrived.call;
    if (server.outage === "stopped" || this.isUnlucky()) this.#holdUp(server, arrived);
    else if (type === "locate") {
      const hasLeader = this.#leader !== null && server.outage !== "cut";
      if (hasLeader) arrived.answer(read(this.states.latest, arrived.call as Read));
    } else if (type === "get" || type === "bounds" || type === "getCheckpoint") {
      arrived.answer(this.#read(this.#stateFor(server), arrived.call as Read));
    } else this.#write(server, arrived as Arrived<Write>);
  }

  /** It is lost, or comes again when nobody may be waiting for it any more. */
  #holdUp(server: Server, arrived: Arrived): void {
    if (this.#random.chance(0.5)) return;
    const { time, options } = this.#world;
    const delayMs = this.delayMs() + this.#random.between(0, options.faults.lagMaxMs);
    time.after(delayMs, () => this.receive(server, arrived));
  }

  // --- reads

  #read(state: StoreState, call: Read): unknown {
    if (state !== this.states.latest) this.#world.counts.staleReads++;
    return read(state, call);
  }

  /** What the server has that answers a client of this one: any that it is connected to. */
  #stateFor(own: Server): StoreState {
    const { time: { nowMs }, options: { faults: { lagRate, lagMaxMs } } } = this.#world;
    const server = own.outage === "cut" ? own : this.#pick(this.#connected)!;
    if (nowMs < server.behindUntil) return this.states.at(server.behindSince);
    const isLagging = !this.#isHealed && lagRate > 0 && this.#random.chance(lagRate);
    return this.states.at(isLagging ? nowMs - this.#random.between(0, lagMaxMs) : nowMs);
  }

  // --- writes

  #write(server: Server, arrived: Arrived<Write>): void {
    const { time, counts, options } = this.#world;
    const { call } = arrived;
    if (this.#leader === null || server.outage === "cut") {
      if (this.#random.chance(0.5)) arrived.answer(new StreamFailure("the stream has no leader"));
      return this.#holdUp(server, arrived);
    }
    if (time.nowMs < this.#fullUntil) {
      counts.failedCommits++;
      return arrived.answer(new StreamFailure("the disk is full"));
    }
    const verdict = this.states.check(call);
    if (verdict !== true) return arrived.answer(verdict);
    const isChecked = call.type === "append" && !call.isUnconditional;
    if (isChecked && this.#underWay !== null) {
      this.#underWay.refused++;
      return arrived.answer(false);
    }
    const proposal = { refused: 0 };
    if (isChecked) this.#underWay = proposal;
    const epoch = this.#epoch;
    const isStuck = this.isUnlucky();
    const stuckMs = isStuck ? this.#random.between(0, options.faults.lagMaxMs) : 0;
    time.after(2 * this.delayMs() + stuckMs, () => {
      if (this.#underWay === proposal) this.#underWay = null;
      if (epoch === this.#epoch && !isStuck) return arrived.answer(this.#apply(arrived));
      counts.vainRefusals += proposal.refused;
      // The next leader may have it.
      this.#holdUp(this.#pick(this.all)!, arrived);
    });
  }

  #apply({ call, hasFailed }: Arrived<Write>): unknown {
    const { time, counts } = this.#world;
    const outcome = this.states.write(call, time.nowMs);
    if (call.type === "append" && outcome === true) {
      if (hasFailed) counts.lateAppends++;
      this.#observer.stored({ ...call.entry, index: this.states.latest.stream!.last });
    }
    return outcome;
  }

  // --- faults

  /** Something befalls a server until then: often their leader. Returns false if none is left. */
  fail(outage: Outage, until: Millis): boolean {
    const leader = this.#random.chance(0.5) ? this.#leader : null;
    const server = leader ?? this.#pick(this.#connected);
    if (server !== undefined) this.#fail(server, outage, until);
    return server !== undefined;
  }

  /** All of them are down until then, or a little less. */
  cutPower(until: Millis): void {
    const { time: { nowMs }, options } = this.#world;
    for (const server of this.all) {
      this.#fail(server, "crashed", this.#random.between((nowMs + until) / 2, until));
    }
    if (options.faults.isSynced) return;
    this.states.loseAfter(this.#random.between(Math.max(0, nowMs - SYNC_INTERVAL_MS), nowMs));
    this.#observer.lostAfter(this.states.latest.stream?.last ?? 0);
  }

  /** Writes fail until then. */
  fillDisks(until: Millis): void {
    this.#fullUntil = Math.max(this.#fullUntil, until);
  }

  /** From now on nothing is lost by chance. Outages end by themselves. */
  heal(): void {
    this.#isHealed = true;
  }

  #fail(server: Server, outage: Outage, until: Millis): void {
    const { time, options } = this.#world;
    if (time.nowMs >= server.behindUntil) server.behindSince = time.nowMs;
    server.behindUntil = Infinity;
    server.outage = outage;
    if (outage === "crashed") server.crashes++;
    const { crashes } = server;
    this.#elect();
    time.at(until, () => {
      if (server.crashes !== crashes) return; // A power cut has come between.
      server.outage = null;
      server.behindUntil = time.nowMs + this.#random.between(0, options.faults.lagMaxMs);
      this.#elect();
    });
  }

  /** Finds a new leader if that is necessary, and possible. */
  #elect(): void {
    const { time, options, spans, counts } = this.#world;
    const hasMajority = 2 * this.#connected.length > this.all.length;
    if (hasMajority && this.#leader?.outage === null) return;
    this.#leader = this.#underWay = null;
    spans.begin("store", null);
    const epoch = ++this.#epoch;
    if (!hasMajority) return;
    time.after(this.#random.between(0, options.faults.electionMaxMs), () => {
      if (epoch !== this.#epoch) return;
      counts.elections++;
      spans.end("store", null);
      this.#leader = this.#pick(this.#connected)!;
    });
  }

  get #connected(): Server[] {
    return this.all.filter(({ outage }) => outage === null);
  }

  #pick(servers: readonly Server[]): Server | undefined {
    return servers.length === 0 ? undefined : servers[this.#random.below(servers.length)];
  }
}
