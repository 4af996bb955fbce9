/**
 * A group in a simulated world: the same protocol classes that run on sockets, in virtual time,
 * under faults, all drawn from one seed.
 *
 * First comes the fault period, in which nothing wrong may be delivered (safety). Then the network
 * heals, and everything due must be delivered within a bound (liveness).
 *
 * @module
 */

import type { Millis, ProcessId } from "../../core/protocol/process.ts";
import type { Costs } from "../../simulation/simulator/costs.ts";
import { chooseSome, scheduleFaults } from "../../simulation/simulator/fault_schedule.ts";
import { SimulatedNetwork } from "../../simulation/simulator/simulated_network.ts";
import { Simulation } from "../../simulation/simulator/simulation.ts";
import { streamOf } from "../../simulation/simulator/streams.ts";
import type { Micros } from "../../simulation/simulator/virtual_time.ts";
import type { BallotEvent } from "../history/ballot_log.ts";
import type { GroupNews } from "../protocol/views/lasting_group.ts";
import { type Member, runOf } from "../protocol/views/view.ts";
import { atStart } from "./aims.ts";
import { BallotFaults } from "./ballot_faults.ts";
import { CalmWatch, countRounds, transferMs } from "./order_bounds.ts";
import type { GroupObserver } from "./network_recorder.ts";
import { costsOf } from "./order_costs.ts";
import { countDelivered } from "./delivery_log.ts";
import { changesOf, countPlaces, planChanges, planEnd, settledMs } from "./order_faults.ts";
import {
  capacityOf,
  type Changes,
  limitsOf,
  noOrderCounts,
  type Plans,
  type SimulationOptions,
  type SimulationResult,
  type Unfinished,
} from "./order_simulation_options.ts";
import { OrderTraffic } from "./order_traffic.ts";
import { OrderTroubles, type TroubledWorld } from "./order_troubles.ts";
import {
  type Body,
  defectsOf,
  defectsOfGoodbyes,
  isLost,
  isReachable,
  type Occasion,
  traceEvent,
  withoutBereaved,
} from "./simulated_body.ts";
import { memberAt, SharedDatagrams } from "./simulated_channels.ts";
import { SIMULATED_RUN, SimulatedProcess } from "./simulated_process.ts";
import { type Fate, ViewWatch } from "./view_watch.ts";

/** Streams of random numbers: drawing from one doesn't affect the others. */
const STREAM = { links: 1, faults: 2, workload: 3, changes: 5, stranger: 8, ballots: 9 } as const;

/** So long after all trouble, a run ends if too many have died to go on: nothing else would happen. */
const REVIEW_MS: Millis = 10_000;

/** Runs a simulation to its end, with an observer if given. */
export function simulateOrder(
  options: SimulationOptions,
  observer: GroupObserver | null = null,
): SimulationResult {
  const simulation = new OrderSimulation(options, observer);
  simulation.advance(Infinity);
  return simulation.result();
}

/** A simulation that can be interrupted between two events. */
export class OrderSimulation extends Simulation {
  readonly #options: SimulationOptions;
  readonly #changes: Changes & Plans;
  readonly #observer: GroupObserver | null;
  readonly #network: SimulatedNetwork;
  /** All processes, by number. */
  readonly #bodies: Body[] = [];
  /** Who runs on each machine, or did last. */
  readonly #places: (Body | undefined)[] = [];
  readonly #counts = noOrderCounts();
  readonly #traffic: OrderTraffic;
  readonly #datagrams = new SharedDatagrams();
  readonly #watch = new CalmWatch();
  readonly #views = new ViewWatch();
  readonly #troubles: OrderTroubles;
  readonly #ballotFaults: BallotFaults;
  readonly #ballots: BallotEvent[] = [];
  /** Machines that are slow to receive. */
  readonly #slow: ReadonlySet<number>;
  /** Addresses behind a fault that never heals. */
  readonly #stranded = new Set<number>();
  /** What happened on the network that never should. */
  readonly #defects: string[] = [];
  /** How many bodies have ended. */
  #ended = 0;
  /** How much is still to come for which the run waits. */
  #awaited = 0;
  #end: Micros;
  /** The run goes on until then, even if nothing is left to deliver. */
  readonly #settledAt: Micros;

  /** A world in which nothing has happened yet. An observer changes nothing. */
  constructor(options: SimulationOptions, observer: GroupObserver | null = null) {
    super();
    const { processes: size, faults, links, faultPeriodMs, livenessMs } = options;
    const changes = this.#changes = changesOf(options);
    const places = countPlaces(size, changes);
    this.#options = options;
    this.#observer = observer;
    // Small limits allow little in each round trip.
    const roundsMs = 2 * faults.delayMeanMs * countRounds(options);
    const loadMs = options.messages * options.intervalMaxMs + roundsMs + transferMs(options);
    const troubleMs = Math.max(faultPeriodMs, planEnd(changes));
    this.#settledAt = settledMs(changes) * 1000;
    this.#end = Math.round((troubleMs + loadMs + livenessMs) * 1000);
    this.#network = new SimulatedNetwork({
      size: places,
      faults,
      links,
      capacity: capacityOf(options),
      random: streamOf(options, STREAM.links),
      counts: this.#counts,
      stranger: {
        random: streamOf(options, STREAM.stranger),
        makeSeal: options.makeSeal,
        onDefect: (what) => this.#defects.push(what),
      },
    });
    this.#traffic = this.#makeTraffic(places);
    const random = streamOf(options, STREAM.faults);
    const world = this.#makeWorld();
    this.#troubles = new OrderTroubles(world, random, streamOf(options, STREAM.changes, 1));
    this.#ballotFaults = new BallotFaults(world, streamOf(options, STREAM.ballots));
    const slow = this.#slow = new Set(chooseSome(size, Math.min(faults.slow, size), random));
    for (let p = 0; p < size; p++) this.#add(p);
    const members = this.#bodies.map(({ process }) => process.group.self);
    this.#ballots.push({ kind: "founded", members });
    for (const { process } of this.#bodies) process.found(members);
    for (const p of slow) observer?.slowed(p, faultPeriodMs);
    if (slow.size > 0) this.#watch.begin(0);
    // Faults at the addresses that are kept for moves would mostly hit nobody.
    for (const drawn of scheduleFaults(faults, size + changes.joins, faultPeriodMs, random)) {
      const fault = options.aims?.includes("starts") ? atStart(drawn) : drawn;
      this.#enter(fault.at, { kind: "fault", fault });
      if (fault.end !== Infinity) this.#enter(fault.end, { kind: "recover", fault });
    }
    const plan = planChanges({ options, changes, places }, streamOf(options, STREAM.changes));
    for (const [at, occasion] of plan) this.#enter(at, occasion);
    this.#enter(Math.round(faultPeriodMs * 1000), { kind: "heal" });
    if (changes.patienceMs !== null) {
      this.#enter(Math.round((troubleMs + REVIEW_MS) * 1000), { kind: "review" });
    }
    for (let p = 0; p < size; p++) this.#scheduleTurn(p, 0);
  }

  /** The run's results so far. */
  result(): SimulationResult {
    const crashed = new Set(this.#select((body) => body.crashed));
    const left = this.#select(({ process }) => process.group.left);
    const unfinished = this.#select(({ crashed, isStranded, process: { group } }) =>
      !crashed && !group.left && (isStranded || !group.complete)
    ).map((process): Unfinished => {
      const { state, waitingFor } = this.#bodies[process]!.process.group;
      return { process, state, waitingFor };
    });
    return {
      run: {
        processes: this.#bodies.length,
        journals: new Map(this.#bodies.map(({ process }, p) => [p, process.journal])),
        incomplete: new Set([...crashed, ...left, ...unfinished.map(({ process }) => process)]),
      },
      crashed,
      stuck: this.#stuck(crashed, unfinished),
      unfinished,
      faults: { ...this.#counts, excluded: this.#views.excluded, views: this.#views.changes },
      events: this.time.events,
      datagrams: this.#traffic.datagrams,
      bytes: this.#traffic.bytes,
      virtualMs: this.virtualMs,
      traceHash: this.traceHash,
      defects: [
        ...this.#defects,
        ...this.#bodies.flatMap(defectsOf),
        ...defectsOfGoodbyes(this.#bodies),
      ],
      costs: this.#costs(),
      pace: this.#watch.bounds(this.#options, this.time.now),
      ballots: this.#ballots,
    };
  }

  #costs(): Costs {
    if (!this.#bodies.every(({ process }) => process.group.complete)) return {};
    return costsOf(this.#options, {
      journals: this.#bodies.map(({ process }) => process.journal),
      datagrams: this.#traffic.datagrams,
      bytes: this.#traffic.bytes,
      endedMs: this.virtualMs,
    });
  }

  // --- processes

  /** Adds the next process, on this machine. */
  #add(place: number): Body {
    const number = this.#bodies.length;
    const { patienceMs } = this.#changes;
    const process = new SimulatedProcess({
      ...this.#options,
      member: memberAt(place, number),
      size: this.#options.processes,
      patienceMs: patienceMs ?? Infinity,
      limits: limitsOf(this.#options),
      datagrams: this.#datagrams,
      random: streamOf(this.#options, STREAM.workload, number),
      time: this.time,
      aims: this.#options.aims ?? [],
      transmit: (to, bytes, isTarget) => this.#traffic.send(body, to, bytes, isTarget),
      watcher: {
        connected: (...connection) => this.#troubles.connected(...connection),
        moved: (...move) => this.#move(...move),
        votes: (...vote) => this.#ballotFaults.pass(body, ...vote),
      },
      ballots: this.#ballots,
    });
    const body: Body = {
      number,
      place,
      process,
      isSlow: this.#slow.has(place),
      crashed: false,
      vanished: false,
      isStranded: this.#stranded.has(place),
      ended: false,
      gone: false,
      pauses: 0,
      waiting: [],
      waitingBytes: 0,
      busyUntil: 0,
      isDue: false,
      wakesAt: Infinity,
    };
    this.#bodies.push(body);
    this.#network.begun(place);
    this.#places[place] = body;
    return body;
  }

  /** A process has begun a view, or is outside. */
  #move(process: ProcessId, news: GroupNews): void {
    const isFirst = this.#views.moved(process, news);
    if (isFirst && this.#options.aims?.includes("decisions")) this.#troubles.isolate(process);
    if (this.#observer === null || news.type !== "view" || news.number === 1) return;
    const { journal } = this.#bodies[process]!.process;
    const members = news.members.map(({ id }) => ({
      process: id,
      before: countDelivered(journal, id),
    }));
    this.#observer.began({ run: runOf({ group: SIMULATED_RUN, number: news.number }), members });
  }

  /** Starts a process during the run, unless one runs there. */
  #start(place: number): void {
    if (this.#places[place]?.gone === false) return;
    const contacts = this.#places.flatMap((body) =>
      body === undefined || body.place === place ? [] : [body.process.group.self]
    );
    this.#counts.started++;
    const { number, process } = this.#add(place);
    process.join(contacts, this.virtualMs);
    this.#scheduleTurn(number, this.time.now);
  }

  #leave(body: Body): void {
    if (body.gone) return;
    body.process.leave(this.virtualMs);
    this.#scheduleTurn(body.number, this.time.now);
  }

  #strand(place: number): void {
    this.#stranded.add(place);
    const body = this.#places[place]!;
    body.isStranded = true;
    this.#noteEnd(body);
  }

  /** Has everyone who can finish done so, or is time up? Checked at each event, so it only
   * compares. */
  protected get isOver(): boolean {
    const haveEnded = this.#ended === this.#bodies.length && this.#awaited === 0 &&
      this.time.now >= this.#settledAt;
    const isFixed = this.#changes.patienceMs === null;
    if (haveEnded && (isFixed || this.#views.areTogether(this.#living))) return true;
    return this.time.nextDue > this.#end;
  }

  get #living(): ProcessId[] {
    return this.#select(isReachable);
  }

  /** Those who should have finished. Where members never change, nobody has to who waits for the
   * dead; elsewhere all have to, unless too many are dead, or all that they know. */
  #stuck(
    crashed: ReadonlySet<ProcessId>,
    unfinished: readonly Unfinished[],
  ): readonly Unfinished[] {
    if (this.#changes.patienceMs === null) return withoutBereaved(crashed, unfinished);
    if (!this.#canGoOn) return [];
    return unfinished.filter(({ process }) =>
      isReachable(this.#bodies[process]!) && !isLost(process, this.#bodies)
    );
  }

  get #canGoOn(): boolean {
    return this.#views.canGoOn(this.#living, (...member) => this.#fateOf(...member));
  }

  #fateOf({ id, life }: Member, view: readonly Member[]): Fate {
    const body = this.#bodies[id]!;
    const { gone, vanished, isStranded, place, process } = body;
    if (isStranded) return "vanished";
    if (!gone && process.group.self.life === life) return process.isLeaving ? "leaves" : "lives";
    // A later incarnation, or a new process at the same address, is a proof when it asks to join.
    if (!this.#places[place]!.gone) return "ended";
    const survivors = view.map(({ id }) => this.#bodies[id]!).filter(isReachable);
    const isProven = !vanished && survivors.every((other) => this.#troubles.shareHost(other, body));
    return isProven ? "ended" : "vanished";
  }

  /** Where members never change, who is complete may leave, because nobody needs it any more. If
   * somebody does, it leaves. Elsewhere somebody may still come. */
  #noteEnd(body: Body): void {
    const { crashed, process: { group } } = body;
    const isFixed = this.#changes.patienceMs === null;
    if (isFixed && body.ended) return;
    if (group.left && !body.gone) {
      body.gone = true;
      this.#troubles.tellDeath(body);
    }
    if (crashed || group.left) this.#ballots.push({ kind: "ended", member: group.self });
    const hasEnded = crashed || body.isStranded || group.left || group.complete;
    if (hasEnded === body.ended) return;
    body.ended = hasEnded;
    this.#ended += hasEnded ? 1 : -1;
    if (isFixed) body.gone ||= this.#bodies.some(({ process }) => !process.group.finished);
  }

  #happen(event: Occasion): void {
    traceEvent(this.time, event.kind, "process" in event ? event.process : undefined);
    switch (event.kind) {
      case "fault":
        return this.#troubles.begin(event.fault);
      case "recover":
        return this.#troubles.recover(event.fault);
      case "reject":
        return this.#troubles.reject(event.fault);
      case "unreject":
        return this.#troubles.unreject(event.fault);
      case "strand":
        return this.#strand(event.process);
      case "death":
      case "refusal":
        return this.#troubles.learn(event);
      case "leave":
        return this.#leave(this.#bodies[event.process]!);
      case "start":
        this.#awaited--;
        return this.#start(event.process);
      case "heal":
        return this.#heal();
      case "review":
        if (this.#awaited === 0 && !this.#canGoOn) this.#end = this.time.now;
        return;
    }
  }

  #heal(): void {
    this.#observer?.healed(this.virtualMs);
    if (this.#slow.size > 0) this.#watch.end(this.time.now);
    this.#network.heal();
    this.#troubles.tellDeaths();
  }

  // --- turns

  #scheduleTurn(p: ProcessId, at: Micros): void {
    const body = this.#bodies[p]!;
    if (at > this.time.now) {
      if (at >= body.wakesAt) return; // It looks again when it wakes up.
      body.wakesAt = at;
      this.time.atMicros(at, () => this.#wake(p));
    } else if (!body.isDue) {
      body.isDue = true;
      this.time.defer(() => {
        traceEvent(this.time, "turn", p);
        body.isDue = false;
        this.#turn(p);
      });
    }
  }

  /** A process's timer fires. */
  #wake(p: ProcessId): void {
    traceEvent(this.time, "turn", p);
    const body = this.#bodies[p]!;
    if (body.wakesAt !== this.time.now) return; // It has been set to an earlier time since.
    body.wakesAt = Infinity;
    this.#turn(p);
  }

  /** Lets a process take a turn when something is due next there, but not before `earliest`. */
  #planTurn(p: ProcessId, earliest: Micros): void {
    const { deadline } = this.#bodies[p]!.process;
    this.#scheduleTurn(p, Math.max(earliest, Math.ceil(deadline * 1000)));
  }

  /** A process has got a datagram. Most are signs of life, after which nothing is due. */
  #received(p: ProcessId): void {
    if (this.#bodies[p]!.process.group.left) this.#scheduleTurn(p, this.time.now);
    else this.#planTurn(p, this.time.now);
  }

  /** What a host does at the end of a turn: ticks, multicasts what is due, ticks again. */
  #turn(p: ProcessId): void {
    const body = this.#bodies[p]!;
    if (body.gone || body.pauses > 0) return;
    const { nowMs } = this.time;
    const { process } = body;
    const isDue = process.group.deadline <= nowMs;
    if (isDue) process.advance(nowMs);
    if (process.multicastDue(nowMs) || isDue) process.tick(nowMs);
    this.#noteEnd(body);
    this.#planTurn(p, this.time.now + 1);
  }

  // --- datagrams and faults

  #makeTraffic(places: number): OrderTraffic {
    const world = {
      options: this.#options,
      observer: this.#observer,
      network: this.#network,
      counts: this.#counts,
      watch: this.#watch,
      time: this.time,
      places: this.#places,
      received: (p: ProcessId) => this.#received(p),
    };
    return new OrderTraffic(world, places);
  }

  #makeWorld(): TroubledWorld {
    return {
      options: this.#options,
      changes: this.#changes,
      observer: this.#observer,
      network: this.#network,
      counts: this.#counts,
      watch: this.#watch,
      bodies: this.#bodies,
      places: this.#places,
      time: this.time,
      traffic: this.#traffic,
      enter: (at, event) => this.#enter(at, event),
      scheduleTurn: (p: ProcessId, at: Micros) => this.#scheduleTurn(p, at),
      noteEnd: (body: Body) => this.#noteEnd(body),
    };
  }

  // --- the end

  #select(condition: (body: Body) => boolean): ProcessId[] {
    return this.#bodies.flatMap((body, p) => condition(body) ? [p] : []);
  }

  #enter(at: Micros, event: Occasion): void {
    if (event.kind === "start") this.#awaited++;
    this.time.atMicros(at, () => this.#happen(event));
  }
}
