/**
 * A token ring in a simulated world: the same nodes that run on sockets, in virtual time, each with
 * its own clock, under faults, all drawn from one seed.
 *
 * During the fault period, the lock must never be used twice at a time (safety). Then everything
 * heals, all nodes are up, and after some recovery time requests are served in turn (liveness).
 *
 * @module
 */

import type {
  LastingFault,
  RingEvent,
  RingHistory,
  TokenArrived,
} from "../history/ring_history.ts";
import type { Millis, ProcessId } from "../../core/protocol/process.ts";
import type { Random } from "../../core/protocol/random.ts";
import { chooseSome } from "../../simulation/simulator/fault_schedule.ts";
import { NO_FAULTS } from "../../simulation/simulator/faults.ts";
import { RingAmbushes } from "./ring_ambushes.ts";
import { RingLastingFault } from "./ring_lasting_fault.ts";
import { RingListChanges } from "./ring_list_changes.ts";
import { RingTroubles } from "./ring_troubles.ts";
import { calmPeriods, judgedCrashes, ringBounds, type TokenCrash } from "./ring_bounds.ts";
import { ringCosts } from "./ring_costs.ts";
import type { Costs } from "../../simulation/simulator/costs.ts";
import { noRingFaultCounts, type RingFaultCounts } from "./ring_faults.ts";
import type { RingSimulationOptions } from "./ring_simulation_options.ts";
import { SimulatedLockUser } from "./simulated_lock_user.ts";
import { FILES, type RingParcel, SimulatedRingNode } from "./simulated_ring_node.ts";
import {
  type Untimed,
  type WorldResult,
  WorldSimulation,
} from "../../simulation/simulator/world_simulation.ts";
import { ArrivalOrder, SimulatedNetwork } from "../../simulation/simulator/simulated_network.ts";
import { streamOf } from "../../simulation/simulator/streams.ts";

/** Separate streams of random numbers, so that draws stay independent. */
const STREAM = {
  links: 1,
  workload: 3,
  node: 4,
  ring: 5,
  files: 7,
  echoes: 8,
  stranger: 9,
  firewalls: 10,
} as const;

const LIST_MAX_MS: Millis = 300;

/** The longest time until a datagram comes again. */
const ECHO_LEASES = 2;

/** How often to check at the end if all is done. */
const CHECK_MS: Millis = 50;

/** Multiplying tokens would fill the memory. */
const DATAGRAMS_UNDER_WAY_MAX = 20_000;

/** The longest pause between `want`s. */
const WANT_MS: Millis = 500;

const EVENT_NUMBER: Readonly<Record<RingEvent["event"], number>> = {
  asked: 1,
  withdrawn: 2,
  granted: 3,
  ended: 4,
  arrived: 5,
};

/** The outcome of a run. */
export interface RingSimulationResult extends WorldResult {
  readonly history: RingHistory;
  readonly faults: RingFaultCounts;
  readonly costs: Costs;
  /** Why it didn't settle in time after everything had healed; null if it did. */
  readonly unsettled: string | null;
}

/** The world shared by its machines. */
export class RingSimulation extends WorldSimulation<RingSimulationOptions> {
  readonly counts = noRingFaultCounts();
  /** Machines in the sequence of each file; the first has that of their numbers here. Those
   * beyond `FILES` list only some. */
  readonly files: (readonly ProcessId[])[];
  /** Faults that are told what nodes do. */
  readonly ambushes: RingAmbushes;
  readonly #network: SimulatedNetwork;
  readonly #nodes: SimulatedRingNode[] = [];
  readonly #events: RingEvent[] = [];
  readonly #starters: ReadonlySet<ProcessId>;
  /** The machines whose firewalls reject. */
  readonly #rejecting: ReadonlySet<ProcessId>;
  readonly #listChanges: RingListChanges;
  readonly #lastingFault: RingLastingFault;
  #lasting: LastingFault | null = null;
  readonly #epochs = new Set<number>();
  readonly #arrivals: ArrivalOrder;
  readonly #echoes: Random;
  #underWay = 0;
  /** Crashes of nodes that had the token, or were about to make it. */
  readonly #tokenCrashes: TokenCrash[] = [];
  /** The longest that a datagram took after the healing. */
  #slowestMs: Millis = 0;
  /** How many datagrams had been sent when all was well, and when nobody asked for the lock. */
  #sentBefore = 0;
  #sentUntil = 0;
  #lastRequest = 0;
  #settledAt: Millis = Infinity;
  #quietAt: Millis = Infinity;
  #unsettled: string | null = null;
  /** Whether the faults are over. */
  override isHealed = false;
  /** No new requests for the lock are made. */
  isQuiet = false;

  /** A world where nothing has happened yet. */
  constructor(options: RingSimulationOptions) {
    const { nodes, faults, starters, lateNodes, faultPeriodMs } = options;
    super(options);
    const random = streamOf(options, STREAM.files);
    const all = Array.from({ length: nodes }, (_, node) => node);
    this.files = [
      all,
      ...Array.from({ length: FILES - 1 }, () => chooseSome(nodes, nodes, random)),
    ];
    this.#arrivals = new ArrivalOrder(nodes);
    this.#echoes = streamOf(options, STREAM.echoes);
    this.#network = new SimulatedNetwork({
      size: nodes,
      links: null,
      random: streamOf(options, STREAM.links),
      faults: { ...NO_FAULTS, ...faults },
      counts: this.counts,
      stranger: {
        random: streamOf(options, STREAM.stranger),
        onDefect: (what) => this.defect(what),
      },
    });
    const firewalls = streamOf(options, STREAM.firewalls);
    const { rejectRate } = faults;
    this.#rejecting = new Set(all.filter(() => rejectRate > 0 && firewalls.chance(rejectRate)));
    this.#starters = new Set(chooseSome(nodes, Math.min(starters, nodes), this.random));
    const late = new Set(chooseSome(nodes, Math.min(lateNodes, nodes), this.random));
    for (let node = 0; node < nodes; node++) {
      this.#addNode(node);
      const startMs = late.has(node) ? this.random.between(0, faultPeriodMs) : 0;
      this.time.after(startMs, () => this.start(node));
      if (late.has(node)) this.spans.begin("late", node);
    }
    const troubles = new RingTroubles(this, this.#nodes, this.#network, this.random);
    this.ambushes = new RingAmbushes(this, this.#nodes, troubles, this.random);
    troubles.schedule();
    this.ambushes.schedule();
    this.#lastingFault = new RingLastingFault(this, this.#nodes, troubles, this.random);
    this.#lastingFault.schedule();
    this.#listChanges = new RingListChanges(this, this.#nodes, troubles, this.random);
    this.#listChanges.schedule(this.#starters);
    this.time.after(faultPeriodMs, () => this.#heal());
  }

  // --- shared by the machines

  /** A request number unique in this run. */
  newRequest(): number {
    return ++this.#lastRequest;
  }

  /** Records an observation. */
  observe(observation: Untimed<RingEvent>): void {
    const event: RingEvent = { ...observation, at: this.time.nowMs };
    this.#events.push(event);
    this.time.note(EVENT_NUMBER[event.event] * 4096 + event.node);
    if (event.event === "arrived") this.#epochs.add(event.epoch);
    if (event.event === "granted") this.time.note(event.fence);
  }

  /** A process has been started on a machine. */
  begun(node: ProcessId): void {
    this.#network.begun(node);
  }

  /** Sends a datagram. */
  transmit(from: ProcessId, to: ProcessId, parcel: RingParcel): void {
    const number = this.#arrivals.sent();
    this.#network.transmit(from, to, Math.round(this.time.nowMs * 1000), (at) => {
      if (++this.#underWay > DATAGRAMS_UNDER_WAY_MAX) this.defect("the network is flooded");
      if (this.isHealed) this.#slowestMs = Math.max(this.#slowestMs, at / 1000 - this.time.nowMs);
      this.time.at(at / 1000, () => {
        this.#underWay--;
        if (this.#arrivals.isOvertaken(number, from, to)) this.counts.reordered++;
        this.#nodes[to]!.receive(parcel, this.#nodes[from]!);
        this.#echo(from, to, parcel);
      });
    });
  }

  /** Whether a datagram that is sent now is rejected. A firewall's answer looks like that of a machine
   * on which no process runs. */
  isRejected(from: ProcessId, to: ProcessId): boolean {
    if (!this.#rejecting.has(to)) return false;
    const isRejected = this.#network.isCut(from, to) || !this.#nodes[to]!.isRunning;
    if (isRejected) this.counts.rejected++;
    return isRejected;
  }

  /** The same datagram may come again much later. */
  #echo(from: ProcessId, to: ProcessId, parcel: RingParcel): void {
    const { faults: { echoRate }, leaseMs } = this.options;
    if (echoRate === 0 || this.isHealed || !this.#echoes.chance(echoRate)) return;
    this.counts.echoed++;
    this.time.after(this.#echoes.between(0, ECHO_LEASES * leaseMs), () => {
      this.#nodes[to]!.receive(parcel, this.#nodes[from]!);
    });
  }

  /** The longest time that a node needs to learn what another one's file lists. */
  get listMaxMs(): Millis {
    return this.isHealed ? 0 : LIST_MAX_MS;
  }

  // --- the run

  /** The outcome, once it is over. */
  result(): RingSimulationResult {
    const { options, counts: { crashed, left } } = this;
    const processes = options.nodes + crashed + left;
    const history: RingHistory = {
      nodes: options.nodes,
      events: this.#events,
      settledAt: this.#settledAt,
      quietAt: this.#quietAt,
      endAt: this.time.nowMs,
      noticeMs: this.#noticeMs,
      bounds: ringBounds(options, this.#slowestMs, processes),
      crashes: judgedCrashes(this.#tokenCrashes, this.spans.all, options),
      calm: calmPeriods(this.spans.all, options),
      ...(this.#lasting !== null && { lasting: this.#lasting }),
      knowledge: this.#nodes.map(({ knowledge }) => knowledge),
    };
    const datagrams = this.#sentUntil - this.#sentBefore;
    return {
      ...this.outcome,
      history,
      costs: ringCosts(history, options, datagrams),
      faults: { ...this.counts, epochs: this.#epochs.size },
      unsettled: this.#unsettled,
    };
  }

  /** Waiting nodes repeat themselves, and nothing is lost any more; a tail of delays exceeds twenty
   * times its mean once in half a billion times. */
  get #noticeMs(): Millis {
    const { delayMinMs, delayMeanMs, lateMaxMs } = this.options.faults;
    return WANT_MS + delayMinMs + 20 * (delayMeanMs - delayMinMs) + lateMaxMs;
  }

  /** The longest it takes for each user to use the lock once. */
  get #usesMs(): Millis {
    const { nodes, users, holdMaxMs, longHoldRate, longHoldMaxMs } = this.options;
    const longestMs = longHoldRate > 0 ? Math.max(holdMaxMs, longHoldMaxMs) : holdMaxMs;
    return nodes * users * longestMs;
  }

  #addNode(self: ProcessId): void {
    const { nodes, wishRate, users } = this.options;
    const random = streamOf(this.options, STREAM.node, self);
    const isWishing = nodes > 1 && random.chance(wishRate);
    const next = isWishing ? (self + 1 + random.below(nodes - 1)) % nodes : null;
    const node = new SimulatedRingNode(this, streamOf(this.options, STREAM.ring, self), self, next);
    for (let user = 0; user < users; user++) {
      const random = streamOf(this.options, STREAM.workload, self, user);
      node.users.push(new SimulatedLockUser(this, random, node));
    }
    this.#nodes.push(node);
  }

  /** Starts a process on a machine, unless one runs there or its file doesn't list it. */
  start(self: ProcessId): void {
    const node = this.#nodes[self]!;
    node.start();
    if (!this.#starters.has(self)) return;
    const { startMaxMs } = this.options;
    this.time.after(this.random.between(0, startMaxMs), () => {
      if (this.#listChanges.mayStart(node)) node.startRing();
    });
  }

  /** The process that has the token, or makes it, is about to crash.
   *
   * @param outageAt When the outage began that has just ended; null if there was none. */
  tokenLost(node: ProcessId, outageAt: Millis | null): void {
    this.#tokenCrashes.push({ node, at: this.time.nowMs, outageAt });
  }

  /** A process has ended, and is restarted after a while. */
  ended(self: ProcessId): void {
    const { downMaxMs } = this.options.faults;
    this.ambushes.ended(self);
    if (this.ambushes.isLost(self)) return;
    this.time.after(this.random.between(0, downMaxMs), () => this.start(self));
  }

  // --- the end

  #heal(): void {
    const { recoveryMs, loadMs } = this.options;
    this.#lasting = this.#lastingFault.outcome();
    this.isHealed = true;
    this.#network.heal();
    for (const node of this.#nodes) {
      node.heal();
      this.#listChanges.finish(node);
      this.start(node.self);
    }
    this.time.after(recoveryMs, () => {
      this.#settledAt = this.time.nowMs;
      this.#sentBefore = this.#arrivals.sentCount;
    });
    this.time.after(recoveryMs + loadMs, () => {
      this.isQuiet = true;
      this.#sentUntil = this.#arrivals.sentCount;
      this.#lookUntil(this.time.nowMs + this.options.livenessMs + this.#usesMs);
    });
  }

  /** Ends the run when all are served and the token has then been everywhere. */
  #lookUntil(endMs: Millis): void {
    const missing = this.#nodes.filter(({ users }) => users.some(({ isIdle }) => !isIdle));
    this.#unsettled = missing.length === 0
      ? null
      : `at node ${
        missing.map(({ self }) => self).join(", ")
      } somebody still waits for the lock, ` +
        `or uses it`;
    if (this.#unsettled === null && this.#quietAt === Infinity) this.#quietAt = this.time.nowMs;
    if (this.#unsettled === null) this.#unsettled = this.#whereNoToken();
    if (this.#unsettled === null || this.time.nowMs >= endMs) this.end();
    else this.time.after(CHECK_MS, () => this.#lookUntil(endMs));
  }

  #whereNoToken(): string | null {
    const missing = new Set(this.#nodes.keys());
    for (const { node } of arrivalsSince(this.#events, this.#quietAt)) missing.delete(node);
    return missing.size === 0 ? null : `the token has not come to node ${[...missing].join(", ")}`;
  }
}

function* arrivalsSince(events: readonly RingEvent[], since: Millis): Generator<TokenArrived> {
  for (let i = events.length - 1; i >= 0 && events[i]!.at >= since; i--) {
    const event = events[i]!;
    if (event.event === "arrived") yield event;
  }
}
