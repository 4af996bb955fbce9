/**
 * Simulates a majority of new machines that are started while they can't reach the ring, and
 * checks that their ring stops once it meets the older one.
 *
 * Until then, nothing is promised about the lock. So the rival ring serves no requests, and its
 * tokens aren't recorded. In the end, the operator stops its nodes and deletes their state files.
 */

import type { Millis, ProcessId } from "../../base/process.ts";
import type { FaultSpan } from "../../history/network_trace.ts";
import { majoritySize } from "../protocol/ring_options.ts";
import { longestRoundTripMs } from "./ring_bounds.ts";
import type { RingFaultInjector } from "./ring_fault_injector.ts";
import type { RingWorld } from "./ring_world.ts";
import type { SimulatedRingNode } from "./simulated_ring_node.ts";

/** The time for one node to take the token over, fetch the other list and learn its ring's age. */
const YIELD_LEASES = 3;

/** The rival is checked only if a round trip takes less than this part of a lease. */
const MAX_ROUND_TRIP_LEASES = 0.25;

export class RivalRing {
  readonly #world: RingWorld;
  readonly #oldNode: SimulatedRingNode;
  readonly #rivals: readonly SimulatedRingNode[];
  readonly #startAt: Millis;
  readonly #meetAt: Millis;
  /** When the rival ring must have stopped. */
  readonly endAt: Millis;

  /**
   * @param oldNode The only machine of the real ring that the rivals' file lists.
   * @param rivals At least two machines that no file has listed yet.
   */
  constructor(world: RingWorld, oldNode: SimulatedRingNode, rivals: readonly SimulatedRingNode[]) {
    const { time, options: { leaseMs } } = world;
    this.#world = world;
    this.#oldNode = oldNode;
    this.#rivals = rivals;
    this.#startAt = time.nowMs;
    this.#meetAt = time.nowMs + leaseMs;
    this.endAt = this.#meetAt + this.#yieldsNeeded * YIELD_LEASES * leaseMs;
  }

  /** The machines in the rivals' file. */
  get machines(): ProcessId[] {
    return [this.#oldNode, ...this.#rivals].map(({ self }) => self);
  }

  /** How many rivals must yield to leave the others without a majority. */
  get #yieldsNeeded(): number {
    return this.#rivals.length - majoritySize(this.machines.length) + 1;
  }

  start(file: number, injector: RingFaultInjector): void {
    const { time, options } = this.#world;
    const links = this.#rivals.map(({ self }) => ({ from: self, to: this.#oldNode.self }));
    injector.cutFor(links, options.leaseMs);
    for (const node of this.#rivals) {
      node.rivalFile = file;
      this.#world.start(node.self);
      node.startRing();
    }
    time.at(this.endAt, () => {
      this.#check();
      for (const node of this.#rivals) node.removeRival();
    });
  }

  #check(): void {
    const stopped = this.#rivals.filter(({ takesPart }) => !takesPart);
    if (stopped.length >= this.#yieldsNeeded || !this.#hasMetOlderRing()) return;
    const rivals = this.#rivals.map(({ self }) => self).join(", ");
    this.#world.reportDefect(
      `the ring of nodes ${rivals} didn't yield to the older ring of node ${this.#oldNode.self}`,
    );
  }

  /** Returns whether the old node is older on every clock, and no fault kept it from saying so. */
  #hasMetOlderRing(): boolean {
    const { spans, options } = this.#world;
    const { driftRate, lossRate, reorderRate } = options.faults;
    const headStartMs = this.#startAt - this.#oldNode.hasQuorumSince;
    const isOlder = headStartMs > 2 * driftRate * (this.endAt - this.#startAt);
    const isNetworkReliable = lossRate + reorderRate + (options.dropPlan?.length ?? 0) === 0 &&
      longestRoundTripMs(options) < MAX_ROUND_TRIP_LEASES * options.leaseMs;
    return isOlder && this.#oldNode.takesPart && isNetworkReliable &&
      !spans.all.some((span) => this.#isDisturbedBy(span));
  }

  #isDisturbedBy({ process, links, end }: FaultSpan): boolean {
    const { machines } = this;
    // A sleep stops the old node's clock, and so makes it younger.
    if (process === this.#oldNode.self) return (end ?? Infinity) > this.#oldNode.hasQuorumSince;
    if (end !== null && end <= this.#meetAt) return false;
    return process === null
      ? links.some(({ from, to }) => machines.includes(from) && machines.includes(to))
      : machines.includes(process);
  }
}
