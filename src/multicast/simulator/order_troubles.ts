/**
 * What goes wrong in a simulated world, as it happens: processes pause, crash, leave and are started
 * again, links are clogged and cut, and firewalls refuse connections.
 *
 * @module
 */

import type { Millis, ProcessId } from "../../core/protocol/process.ts";
import type { Random } from "../../core/protocol/random.ts";
import type { Fault } from "../../simulation/simulator/fault_schedule.ts";
import type {
  NetworkObserver,
  SimulatedNetwork,
} from "../../simulation/simulator/simulated_network.ts";
import type { Micros, VirtualTime } from "../../simulation/simulator/virtual_time.ts";
import type { Member } from "../protocol/views/view.ts";
import type { CalmWatch } from "./order_bounds.ts";
import type { Changes, OrderCounts, SimulationOptions } from "./order_simulation_options.ts";
import type { OrderTraffic } from "./order_traffic.ts";
import type { Body, Occasion, Refusal } from "./simulated_body.ts";

/** What recovers may be struck again within this time. */
const RELAPSE_WITHIN: Micros = 200_000;

/** A broken connection is known after one way. Then a new one is refused, which takes two. */
const WAYS_TO_KNOW = 3;

/** Whoever stands still learns of a death later. */
const LATER: Micros = 50_000;

/** What faults need of their world. */
export interface TroubledWorld {
  readonly options: SimulationOptions;
  readonly changes: Changes;
  readonly observer: NetworkObserver | null;
  readonly network: SimulatedNetwork;
  readonly counts: OrderCounts;
  readonly watch: CalmWatch;
  /** All processes, by number. */
  readonly bodies: readonly Body[];
  /** Who runs on each machine, or did last. */
  readonly places: readonly (Body | undefined)[];
  readonly time: VirtualTime;
  readonly traffic: OrderTraffic;
  /** Something will happen. */
  enter(at: Micros, event: Occasion): void;
  scheduleTurn(process: ProcessId, at: Micros): void;
  noteEnd(body: Body): void;
}

/** What a fault has really struck. */
interface Struck {
  readonly fault: Fault;
  readonly body: Body | undefined;
}

/** Lets faults happen. */
export class OrderTroubles {
  readonly #world: TroubledWorld;
  readonly #random: Random;
  /** Decides about members, so that those of other runs don't change what `#random` yields. */
  readonly #changeRandom: Random;
  readonly #struck = new Map<Fault, Struck>();
  /** The faults that refuse connections now. */
  readonly #firewalls = new Set<Fault>();
  #restarts: number;
  /** The next address that nobody has had. */
  #freePlace: number;

  constructor(world: TroubledWorld, random: Random, changeRandom: Random) {
    this.#world = world;
    this.#random = random;
    this.#changeRandom = changeRandom;
    this.#restarts = world.changes.restarts;
    this.#freePlace = world.options.processes + world.changes.joins;
  }

  /** A fault begins. */
  begin(planned: Fault): void {
    const world = this.#world;
    const fault = this.#aim(planned);
    const body = "process" in fault ? world.places[fault.process] : undefined;
    this.#struck.set(planned, { fault, body });
    world.observer?.struck(this.#inNumbers(fault));
    if (fault.kind === "crash" && world.changes.patienceMs !== null) {
      world.watch.disturb(world.time.now);
    } else world.watch.begin(world.time.now);
    switch (fault.kind) {
      case "pause":
        world.counts.paused++;
        if (body !== undefined) body.pauses++;
        return;
      case "crash":
        if (body !== undefined && !body.gone) this.#crash(body);
        return;
      case "clog":
        for (const { from, to } of fault.links) world.network.clog(from, to, fault.end);
        return;
      case "partition":
        if (fault.end === Infinity) world.counts.oneWay++;
        else world.counts.partitions++;
        for (const { from, to } of fault.links) world.network.cut(from, to);
        return;
    }
  }

  /** A fault ends. */
  recover(planned: Fault): void {
    const world = this.#world;
    const { fault, body } = this.#struck.get(planned)!;
    world.watch.end(world.time.now);
    if (world.options.aims?.includes("relapses")) this.#relapse(fault);
    if (fault.kind === "partition") {
      for (const { from, to } of fault.links) world.network.join(from, to);
      this.tellDeaths();
    }
    if (fault.kind !== "pause" || body === undefined) return; // Clogs end by themselves, crashes never.
    if (--body.pauses > 0 || body.gone) return;
    const { waiting } = body;
    body.waiting = [];
    for (const packet of waiting) {
      body.waitingBytes -= packet.bytes.length;
      world.traffic.take(packet);
    }
    world.scheduleTurn(body.number, world.time.now);
  }

  /** From now on, connections over the links of a fault are reset and refused. */
  reject(fault: Fault): void {
    const { bodies, watch } = this.#world;
    this.#firewalls.add(fault);
    watch.begin(this.#world.time.now);
    for (const body of bodies) this.#refuse(body, body.process.group.view?.members ?? []);
  }

  /** They are accepted again. */
  unreject(fault: Fault): void {
    this.#firewalls.delete(fault);
    this.#world.watch.end(this.#world.time.now);
  }

  /** Cuts a process off from all others for a while, unless the faults are over. */
  isolate(process: ProcessId): void {
    const { bodies, places, options: { faults, faultPeriodMs }, enter } = this.#world;
    const now = this.#world.time.now;
    const end = Math.min(
      Math.round(faultPeriodMs * 1000),
      now + 1 + Math.floor(this.#changeRandom.between(0, faults.partitionMaxMs * 1000)),
    );
    if (end <= now + 1) return;
    const { place } = bodies[process]!;
    const links = [...places.keys()].flatMap((other) =>
      other === place ? [] : [{ from: place, to: other }, { from: other, to: place }]
    );
    const fault: Fault = { kind: "partition", mode: "isolate", links, at: now, end };
    enter(now, { kind: "fault", fault });
    enter(end, { kind: "recover", fault });
  }

  /** Tells everybody who has ended, as far as that can be known. */
  tellDeaths(): void {
    for (const body of this.#world.bodies) if (body.gone) this.tellDeath(body);
  }

  /** Tells everybody that this process has ended. */
  tellDeath(dead: Body): void {
    for (const body of this.#world.bodies) this.#tell(body, dead);
  }

  /** A process will notice when one of these ends; some may have. */
  connected(process: ProcessId, members: readonly Member[]): void {
    const { bodies } = this.#world;
    for (const { id } of members) {
      if (bodies[id]?.gone) this.#tell(bodies[process]!, bodies[id]);
    }
    if (this.#firewalls.size > 0) this.#refuse(bodies[process]!, members);
  }

  /** Whether the kernel can prove to one process that the other has exited. */
  shareHost(a: Body, b: Body): boolean {
    const { hosts } = this.#world.changes;
    return a.place % hosts === b.place % hosts;
  }

  /** A process's connection to another is refused, because of a death or a firewall. */
  learn({ kind, process, from }: Refusal): void {
    const { bodies, places, enter, scheduleTurn } = this.#world;
    const now = this.#world.time.now;
    const body = bodies[process]!;
    const other = bodies[from]!;
    // Who was started again answers on the same port, so nothing is certain.
    if (body.gone || places[other.place] !== other) return;
    if (body.pauses > 0) return enter(now + LATER, { kind, process, from });
    const { self: member } = other.process.group;
    if (kind === "death" && this.shareHost(body, other)) body.process.end(member, now / 1000);
    else body.process.suspect(member, now / 1000);
    scheduleTurn(process, now);
  }

  #crash(body: Body): void {
    const world = this.#world;
    const { restartMaxMs, silentRate, moveRate, patienceMs } = world.changes;
    world.counts.crashed++;
    body.crashed = body.gone = true;
    for (const packet of body.waiting) world.traffic.drop(packet);
    world.noteEnd(body);
    if (patienceMs === null) return;
    body.vanished = silentRate > 0 && this.#changeRandom.chance(silentRate);
    this.tellDeath(body);
    if (this.#restarts === 0) return;
    this.#restarts--;
    const pause = Math.floor(this.#changeRandom.between(0, restartMaxMs * 1000));
    const isMoved = moveRate > 0 && this.#changeRandom.chance(moveRate);
    if (isMoved) world.counts.moved++;
    const place = isMoved ? this.#freePlace++ : body.place;
    world.enter(world.time.now + pause, { kind: "start", process: place });
  }

  #tell(body: Body, dead: Body): void {
    const { changes, network } = this.#world;
    if (changes.patienceMs === null || dead.vanished || body.gone) return;
    if (network.isCut(dead.place, body.place) || network.isCut(body.place, dead.place)) return;
    this.#notify("death", body, dead);
  }

  /** Refuses a process's connections to those of these members that are behind a firewall. */
  #refuse(body: Body, members: readonly Member[]): void {
    const { bodies, changes, counts } = this.#world;
    if (changes.patienceMs === null || body.gone) return;
    const links = [...this.#firewalls].flatMap((fault) => "links" in fault ? fault.links : []);
    for (const other of members.map(({ id }) => bodies[id]!)) {
      if (!links.some(({ from, to }) => from === body.place && to === other.place)) continue;
      if (!other.gone) counts.refused++;
      this.#notify("refusal", body, other);
    }
  }

  #notify(kind: "death" | "refusal", body: Body, other: Body): void {
    const { options: { faults, links }, enter } = this.#world;
    const wayMs: Millis = faults.delayMeanMs + (links?.(other.place, body.place).delayMs ?? 0);
    const at = this.#world.time.now + Math.round(WAYS_TO_KNOW * wayMs * 1000) + 1;
    enter(at, { kind, process: body.number, from: other.number });
  }

  /** Aims a fault at the process for which most others wait, if faults do that. */
  #aim(fault: Fault): Fault {
    const { options: { aims }, bodies } = this.#world;
    if (!aims?.includes("awaited") || !("process" in fault)) return fault;
    const votes = bodies.map(() => 0);
    for (const { process } of bodies) for (const p of process.group.waitingFor) votes[p]!++;
    const most = Math.max(...votes);
    return most === 0 ? fault : { ...fault, process: bodies[votes.indexOf(most)]!.place };
  }

  /** Strikes again what has just recovered, perhaps in the middle of its repair. */
  #relapse(fault: Fault): void {
    const { options, enter } = this.#world;
    const now = this.#world.time.now;
    const end = Math.round(options.faultPeriodMs * 1000);
    const at = now + 1 + this.#random.below(RELAPSE_WITHIN);
    if (at >= end || this.#random.chance(0.5)) return;
    const again = { ...fault, at, end: at + 1 + this.#random.below(end - at) };
    enter(again.at, { kind: "fault", fault: again });
    enter(again.end, { kind: "recover", fault: again });
  }

  /** The same fault with the numbers of processes in place of those of machines. */
  #inNumbers(fault: Fault): Fault {
    const numberAt = (place: number) => this.#world.places[place]?.number ?? place;
    if ("process" in fault) return { ...fault, process: numberAt(fault.process) };
    const links = fault.links.map(({ from, to }) => ({ from: numberAt(from), to: numberAt(to) }));
    return { ...fault, links };
  }
}
