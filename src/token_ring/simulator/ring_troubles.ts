/**
 * What goes wrong in a simulated token ring, when and where.
 *
 * @module
 */

import type { Millis, ProcessId } from "../../core/protocol/process.ts";
import type { Random } from "../../core/protocol/random.ts";
import {
  drawBrokenPair,
  type Fault,
  type Link,
  scheduleFaults,
} from "../../simulation/simulator/fault_schedule.ts";
import { NO_FAULTS } from "../../simulation/simulator/faults.ts";
import type { SimulatedNetwork } from "../../simulation/simulator/simulated_network.ts";
import type { RingSimulation } from "./ring_simulation.ts";
import type { SimulatedRingNode } from "./simulated_ring_node.ts";

/** A crash or pause happens within this many steps. */
const STRIKE_STEPS = 12;

/** The longest time until a node has looked up the new address of a silent one. */
const LOOK_UP_MAX_MS: Millis = 4000;

/** What happens to a cut-off node. `late`: it is mute, after hearing the others late for a
 * while. */
const CUT_MODES = ["both", "deaf", "mute", "late"] as const;

/** Strikes nodes, and cuts links between them. */
export class RingTroubles {
  readonly #world: RingSimulation;
  readonly #nodes: readonly SimulatedRingNode[];
  readonly #network: SimulatedNetwork;
  readonly #random: Random;

  constructor(
    world: RingSimulation,
    nodes: readonly SimulatedRingNode[],
    network: SimulatedNetwork,
    random: Random,
  ) {
    this.#world = world;
    this.#nodes = nodes;
    this.#network = network;
    this.#random = random;
  }

  /** Schedules all troubles of the run. */
  schedule(): void {
    const { options: { nodes, faults, faultPeriodMs }, time } = this.#world;
    // Crashes and pauses work differently here.
    const network = { ...NO_FAULTS, ...faults, crashes: 0, pauses: 0 };
    for (const fault of scheduleFaults(network, nodes, faultPeriodMs, this.#random)) {
      time.at(fault.at / 1000, () => this.#begin(fault));
      time.at(fault.end / 1000, () => this.#recover(fault));
    }
    this.times(faults.crashes, () => this.#crash(this.#any()));
    this.times(faults.holderCrashes, () => this.#crash(this.holder()));
    this.times(faults.pauses, () => this.pause(this.#any(), this.#steps()));
    this.times(faults.holderPauses, () => this.pause(this.holder(), this.#steps()));
    this.times(faults.holderCuts, () => this.#cutOff(this.holder()));
    this.times(faults.linkCuts, () => this.#cutLink());
    this.times(faults.leaves, () => this.leave(this.#any()));
    this.times(faults.sleeps, () => this.#sleep(this.holder()));
    this.times(faults.moves, () => this.#move(this.#any()));
  }

  /** Schedules so many at random times of the fault period. */
  times(count: number, trouble: () => void): void {
    const { time, options: { faultPeriodMs } } = this.#world;
    for (let i = 0; i < count; i++) {
      time.at(this.#random.between(0, faultPeriodMs), () => {
        if (!this.#world.isHealed) trouble();
      });
    }
  }

  #begin(fault: Fault): void {
    if (fault.kind === "partition") this.#cut(fault.links, fault.end / 1000);
    else if (fault.kind === "clog") this.#clog(fault.links, fault.end);
  }

  /** Clogs end by themselves. */
  #recover(fault: Fault): void {
    if (fault.kind === "partition") this.#join(fault.links);
  }

  // --- nodes

  #any(): ProcessId {
    return this.#random.below(this.#nodes.length);
  }

  /** The node that has the token, as far as it knows, or any node. */
  holder(): ProcessId {
    const holders = this.#nodes.filter(({ isOwner }) => isOwner);
    if (holders.length === 0) return this.#any();
    return holders[this.#random.below(holders.length)]!.self;
  }

  #crash(self: ProcessId): void {
    this.#nodes[self]!.crash(this.#steps());
  }

  /** Pauses a node after so many steps. */
  pause(self: ProcessId, steps: number): void {
    const { options: { faults, leaseMs }, counts, time } = this.#world;
    const node = this.#nodes[self]!;
    const spanMs = this.#random.between(0, faults.pauseMaxMs);
    counts.paused++;
    if (node.users.some(({ isHolding }) => isHolding) && spanMs > leaseMs) counts.pausedHolding++;
    node.pause(steps);
    time.after(spanMs, () => node.resume());
  }

  /** The machine sleeps, and its clock with it. */
  #sleep(self: ProcessId): void {
    const node = this.#nodes[self]!;
    if (node.isAsleep || !node.isUp) return;
    const { pauseMaxMs } = this.#world.options.faults;
    node.sleep(this.#random.between(0, pauseMaxMs), this.#random.chance(0.7));
  }

  /** Restarts a node at a new address. It reaches the others at once, but each of them sends to the
   * old address for a while. */
  #move(self: ProcessId): void {
    const node = this.#nodes[self]!;
    if (!node.isUp || node.isAsleep) return;
    this.#world.counts.moved++;
    node.crash(0);
    for (const { to: other } of this.linksFrom(self)) {
      this.cutFor([{ from: other, to: self }], this.#random.between(0, LOOK_UP_MAX_MS));
    }
  }

  /** Tells a node to leave. */
  leave(self: ProcessId): void {
    const node = this.#nodes[self]!;
    if (!node.isUp) return;
    for (const user of node.users) user.leave();
    node.leave();
  }

  /** Half of all strikes come between turns. */
  #steps(): number {
    return this.#random.chance(0.5) ? 0 : this.#random.below(STRIKE_STEPS);
  }

  // --- links

  /** Cuts a node off, at once or a while after its incoming messages became late. */
  #cutOff(self: ProcessId): void {
    const { options: { leaseMs }, time } = this.#world;
    const mode = CUT_MODES[this.#random.below(CUT_MODES.length)]!;
    const links = this.linksOf(self).filter(({ from }) =>
      mode === "both" || (from === self) === (mode !== "deaf")
    );
    const lateMs = mode === "late" ? this.#random.between(0, leaseMs) : 0;
    if (mode === "late") {
      this.clogFor(this.linksOf(self).filter(({ to }) => to === self), lateMs);
    }
    time.after(this.#random.between(0, lateMs), () => this.#cutAWhile(links));
  }

  #cutLink(): void {
    const { nodes } = this.#world.options;
    if (nodes >= 2) this.#cutAWhile(drawBrokenPair(nodes, this.#random));
  }

  #cutAWhile(links: readonly Link[]): void {
    this.cutFor(links, this.#random.between(0, this.#world.options.faults.partitionMaxMs));
  }

  /** Cuts links for so long, but not beyond the healing. */
  cutFor(links: readonly Link[], spanMs: Millis): void {
    const { options: { faultPeriodMs }, time, isHealed } = this.#world;
    if (isHealed) return;
    const endMs = Math.min(faultPeriodMs, time.nowMs + spanMs);
    this.#cut(links, endMs);
    time.at(endMs, () => this.#join(links));
  }

  #cut(links: readonly Link[], endMs: Millis): void {
    this.#world.counts.partitions++;
    this.#world.spans.ofLinks("cut", links, endMs);
    for (const { from, to } of links) this.#network.cut(from, to);
  }

  #join(links: readonly Link[]): void {
    for (const { from, to } of links) this.#network.join(from, to);
  }

  /** Delays what is sent over these links for so long. */
  clogFor(links: readonly Link[], spanMs: Millis): void {
    this.#clog(links, Math.round((this.#world.time.nowMs + spanMs) * 1000));
  }

  #clog(links: readonly Link[], endMicros: number): void {
    this.#world.spans.ofLinks("clog", links, endMicros / 1000);
    for (const { from, to } of links) this.#network.clog(from, to, endMicros);
  }

  /** To and from all others. */
  linksOf(self: ProcessId): Link[] {
    return this.linksFrom(self).flatMap((link) => [link, { from: link.to, to: self }]);
  }

  /** To all others. */
  linksFrom(self: ProcessId): Link[] {
    const others = [...this.#nodes.keys()].filter((node) => node !== self);
    return others.map((to) => ({ from: self, to }));
  }
}
