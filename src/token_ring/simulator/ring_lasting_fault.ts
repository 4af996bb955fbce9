/**
 * A fault that lasts until everything heals: a minority of the machines can't send, can't receive, or
 * has lost some of its links. The others are a majority that must go on.
 *
 * @module
 */

import type { Millis, ProcessId } from "../../core/protocol/process.ts";
import type { Random } from "../../core/protocol/random.ts";
import { chooseSome, type Link } from "../../simulation/simulator/fault_schedule.ts";
import type { LastingFault } from "../history/ring_history.ts";
import { majorityOf } from "../protocol/ring_options.ts";
import { isGood } from "./ring_bounds.ts";
import type { RingSimulation } from "./ring_simulation.ts";
import type { RingTroubles } from "./ring_troubles.ts";
import type { SimulatedRingNode } from "./simulated_ring_node.ts";

/** The ring has adapted to the fault after this many leases. A holder may lose its lease and then its
 * supporters' promises must expire, the token may be lost on its way, and each node must check its
 * quorum. */
const ADAPTATION_LEASES = 8;

/** After that, a request at the majority waits no longer than this while the lock is free. */
const WAIT_LEASES = 3;

/** What is wrong with a machine. `patchy`: each of its links may be cut, in either direction. `link`:
 * one direction of one link is. */
const MODES = ["deaf", "deaf", "deaf", "mute", "patchy", "link", "link"] as const;

/** Cuts the links, and notes what the nodes know at the end. */
export class RingLastingFault {
  readonly #world: RingSimulation;
  readonly #nodes: readonly SimulatedRingNode[];
  readonly #troubles: RingTroubles;
  readonly #random: Random;
  #links: readonly Link[] = [];
  #healthy: readonly ProcessId[] = [];
  /** When it began; null if it hasn't, or if the ring had no token by then. */
  #at: Millis | null = null;

  constructor(
    world: RingSimulation,
    nodes: readonly SimulatedRingNode[],
    troubles: RingTroubles,
    random: Random,
  ) {
    this.#world = world;
    this.#nodes = nodes;
    this.#troubles = troubles;
    this.#random = random;
  }

  /** Schedules it, if the run has one. */
  schedule(): void {
    const { time, options: { nodes, faults: { oneWayMs }, faultPeriodMs } } = this.#world;
    if (oneWayMs === 0 || nodes < 3) return;
    time.at(Math.max(0, faultPeriodMs - oneWayMs), () => this.#begin());
  }

  /** What can be judged of it, just before the healing; null if other faults left no time for that. */
  outcome(): LastingFault | null {
    const { time, spans, options } = this.#world;
    const at = this.#at;
    if (at === null || !isGood(options)) return null;
    const others = spans.all.filter(({ links }) => links !== this.#links);
    const calmAt = Math.max(at, ...others.map(({ end }) => end ?? Infinity));
    const since = calmAt + ADAPTATION_LEASES * options.leaseMs;
    if (since >= time.nowMs) return null;
    return {
      since,
      until: time.nowMs,
      healthy: this.#healthy,
      waitMs: WAIT_LEASES * options.leaseMs,
      hasQuorum: this.#nodes.map(({ self }) => this.#hasQuorum(self)),
      reportsQuorum: this.#nodes.map(({ knowledge }) => knowledge?.isCutOff === false),
    };
  }

  #begin(): void {
    const { time, counts, options: { nodes, faults, leaseMs } } = this.#world;
    const count = 1 + this.#random.below(nodes - majorityOf(nodes));
    const drawn = chooseSome(nodes, nodes, this.#random);
    const order = this.#random.chance(0.35)
      ? [...new Set([this.#troubles.holder(), ...drawn])]
      : drawn;
    this.#healthy = order.slice(count);
    this.#links = order.slice(0, count).flatMap((node) => this.#drawLinks(node));
    this.#troubles.cutFor(this.#links, faults.oneWayMs);
    counts.lastingFaults++;
    if (this.#nodes.every(({ knowledge }) => (knowledge?.epoch ?? 0) > 0)) this.#at = time.nowMs;
    if (this.#random.chance(0.3)) return;
    time.after(this.#random.between(1.2, 2) * leaseMs, () => this.#pauseHolder());
  }

  /** The token goes missing while a node that can't hear is already asking for votes. */
  #pauseHolder(): void {
    const { time, counts, isHealed, options: { leaseMs } } = this.#world;
    if (isHealed) return;
    const node = this.#nodes[this.#troubles.holder()]!;
    counts.paused++;
    node.pause();
    time.after(this.#random.between(1, 2) * leaseMs, () => node.resume());
  }

  #drawLinks(node: ProcessId): Link[] {
    const mode = MODES[this.#random.below(MODES.length)]!;
    const links = this.#troubles.linksOf(node);
    if (mode === "link") return [links[this.#random.below(links.length)]!];
    return links.filter(({ to }) =>
      mode === "patchy" ? this.#random.chance(0.35) : (to === node) === (mode === "deaf")
    );
  }

  /** Whether a machine has two-way contact with a majority. */
  #hasQuorum(node: ProcessId): boolean {
    const lost = this.#links.filter(({ from, to }) => from === node || to === node)
      .map(({ from, to }) => from === node ? to : from);
    const { length } = this.#nodes;
    return length - new Set(lost).size >= majorityOf(length);
  }
}
