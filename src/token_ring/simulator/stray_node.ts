/**
 * Simulates a user who runs a ring of one on a listed machine, with a state folder of their own,
 * and later kills it. The machine then stays down.
 *
 * The nodes that yielded must wait until the stray node's lease has expired (safety), and must then
 * take part again without a restart (liveness).
 */

import type { Millis } from "../../base/process.ts";
import { QUERY_INTERVAL_MS } from "../protocol/other_rings.ts";
import { MAX_DRIFT, safeLeaseMs } from "../protocol/ring_options.ts";
import { longestRoundTripMs } from "./ring_bounds.ts";
import type { RingWorld } from "./ring_world.ts";
import type { SimulatedRingNode } from "./simulated_ring_node.ts";

/** How long the stray node runs, in leases of the real ring. */
const RUN_LEASES = 2;

/** Nodes must resume this long after the lease, if their clocks and timers are exact. */
const RESUME_MARGIN_MS: Millis = 1500;

export class StrayNode {
  readonly #world: RingWorld;
  readonly #node: SimulatedRingNode;
  readonly #members: readonly SimulatedRingNode[];
  readonly #leaseMs: Millis;
  readonly #startAt: Millis;
  readonly #killAt: Millis;
  /** When the real ring must have resumed. */
  readonly endAt: Millis;

  /**
   * @param members The real ring's other machines.
   * @param leaseMs The stray node's lease, which is at least that of the real ring.
   */
  constructor(
    world: RingWorld,
    node: SimulatedRingNode,
    members: readonly SimulatedRingNode[],
    leaseMs: Millis,
  ) {
    const { time, options } = world;
    const slowdown = (1 + MAX_DRIFT) * (1 + options.faults.timerDelayMaxMs / QUERY_INTERVAL_MS);
    this.#world = world;
    this.#node = node;
    this.#members = members;
    this.#leaseMs = leaseMs;
    this.#startAt = time.nowMs;
    this.#killAt = time.nowMs + RUN_LEASES * options.leaseMs;
    this.endAt = this.#killAt + longestRoundTripMs(options) +
      slowdown * (leaseMs + RESUME_MARGIN_MS);
  }

  /** @param emptyFile A file that doesn't list the machine, and so keeps it down. */
  start(file: number, emptyFile: number): void {
    const { time, options } = this.#world;
    const node = this.#node;
    node.nextLeaseMs = this.#leaseMs;
    node.startAsRival(file);
    time.at(this.#killAt, () => {
      const yielding = this.#members.filter(({ waitsForOtherRing }) => waitsForOtherRing);
      time.after(safeLeaseMs(this.#leaseMs), () => this.#checkStillYielding(yielding));
      node.rivalFile = emptyFile;
      node.wake();
      node.crash(0);
    });
    time.at(this.endAt, () => {
      this.#checkResumed();
      node.nextLeaseMs = options.leaseMs;
      node.restoreOwnState();
      this.#world.start(node.self);
    });
  }

  #checkStillYielding(yielding: readonly SimulatedRingNode[]): void {
    const { spans, options: { faults, dropPlan = [] } } = this.#world;
    // A stray node that was silent before it was killed can't be told from one that is gone.
    const wasAnswering = faults.lossRate === 0 && dropPlan.length === 0 &&
      !spans.all.some(({ process, at, end }) =>
        process === this.#node.self && at < this.#killAt && (end ?? Infinity) > this.#startAt
      );
    const node = yielding.find((node) => node.takesPart && this.#wasUndisturbed(node));
    if (node === undefined || !wasAnswering) return;
    this.#world.reportDefect(
      `node ${node.self} resumed before the lease of stray node ${this.#node.self} had expired`,
    );
  }

  #checkResumed(): void {
    // A paused or late relay makes other nodes wait longer too.
    const { lateDuplicateRate } = this.#world.options.faults;
    if (lateDuplicateRate > 0 || !this.#members.every((node) => this.#wasUndisturbed(node))) return;
    const node = this.#members.find(({ waitsForOtherRing }) => waitsForOtherRing);
    if (node === undefined) return;
    this.#world.reportDefect(
      `node ${node.self} still yields to stray node ${this.#node.self}, which is gone`,
    );
  }

  /** Returns whether the node has been running on a sound network since the stray node started. */
  #wasUndisturbed({ self }: SimulatedRingNode): boolean {
    const { spans, options } = this.#world;
    return options.faults.reorderRate === 0 &&
      !spans.all.some(({ process, end }) =>
        (process === null || process === self) && (end ?? Infinity) > this.#startAt
      );
  }
}
