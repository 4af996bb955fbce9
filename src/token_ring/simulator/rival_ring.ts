/**
 * Simulates a majority of new machines, which may be started while they can't reach the ring.
 * Checks that they wait once they meet the older ring, whose node may have restarted, and that
 * they keep waiting when they are then cut off from it and restarted, even with a file that no
 * longer lists it.
 *
 * Nothing is promised about the lock until the rings meet. So the rival ring serves no requests,
 * and its tokens aren't recorded. In the end, the operator stops its nodes and deletes their
 * state files.
 */

import type { Millis, ProcessId } from "../../base/process.ts";
import type { FaultSpan } from "../../history/network_trace.ts";
import { longestRoundTripMs } from "./ring_bounds.ts";
import type { RingFaultInjector } from "./ring_fault_injector.ts";
import type { RingWorld } from "./ring_world.ts";
import type { SimulatedRingNode } from "./simulated_ring_node.ts";

/** How long the rings run without reaching each other. */
const SEPARATION_LEASES = 2;

/** The time for the rivals to fetch the other list, and to learn that it has a quorum. */
const YIELD_LEASES = 3;

/** The rival is checked only if a round trip takes less than this part of a lease. */
const MAX_ROUND_TRIP_LEASES = 0.25;

/** How long the rings are partitioned after they have met, if the run has time for it. */
const PARTITION_LEASES = 4;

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
   * @param startsApart Whether the rivals get the time to create a token.
   */
  constructor(
    world: RingWorld,
    oldNode: SimulatedRingNode,
    rivals: readonly SimulatedRingNode[],
    startsApart: boolean,
  ) {
    const { time, options: { leaseMs } } = world;
    this.#world = world;
    this.#oldNode = oldNode;
    this.#rivals = rivals;
    this.#startAt = time.nowMs;
    this.#meetAt = time.nowMs + (startsApart ? SEPARATION_LEASES * leaseMs : 0);
    this.endAt = this.#meetAt + YIELD_LEASES * leaseMs;
  }

  /** The machines in the rivals' file. */
  get machines(): ProcessId[] {
    return [this.#oldNode, ...this.#rivals].map(({ self }) => self);
  }

  /** @param thirdFile The file that all rivals get during the partition; null to keep `file`. */
  start(
    file: number,
    thirdFile: number | null,
    injector: RingFaultInjector,
    restartsOldNode: boolean,
  ): void {
    const { time, options } = this.#world;
    const links = this.#rivals.map(({ self }) => ({ from: self, to: this.#oldNode.self }));
    if (this.#meetAt > time.nowMs) injector.cutFor(links, this.#meetAt - time.nowMs);
    if (restartsOldNode) time.after(options.leaseMs, () => this.#oldNode.crash(0));
    for (const node of this.#rivals) {
      node.rivalFile = file;
      node.nextLeaseMs = options.leaseMs;
      this.#world.start(node.self);
      node.startRing();
    }
    time.at(this.endAt, () => {
      this.#check();
      this.#partition(injector, thirdFile);
    });
  }

  #partition(injector: RingFaultInjector, thirdFile: number | null): void {
    const { time, spans, options: { leaseMs, faultPeriodMs } } = this.#world;
    const rivals = this.#rivals;
    const durationMs = Math.min(PARTITION_LEASES * leaseMs, 0.9 * (faultPeriodMs - time.nowMs));
    const haveMet = rivals.every(({ storedRivals }) => storedRivals.length > 0);
    const hadRing = rivals.some(({ storedRivals }) => storedRivals[0]?.isYielding);
    const isRival = (machine: ProcessId | null) => rivals.some(({ self }) => self === machine);
    const links = rivals.flatMap(({ self }) => injector.linksToAndFrom(self));
    injector.cutFor(links.filter(({ from, to }) => isRival(from) !== isRival(to)), durationMs);
    for (const node of thirdFile === null ? rivals.slice(0, 1) : rivals) {
      node.rivalFile = thirdFile ?? node.rivalFile;
      node.crash(0);
    }
    time.after(durationMs, () => {
      const mayHaveNotice = spans.all.some(({ kind, process, at }) =>
        kind === "leave" && !isRival(process) && at >= this.#startAt
      );
      const node = rivals.find(({ takesPart }) => takesPart);
      if (node !== undefined && haveMet && !(hadRing && mayHaveNotice)) {
        this.#world.reportDefect(
          `node ${node.self} resumed while it was cut off from node ${this.#oldNode.self}`,
        );
      }
      for (const node of rivals) node.erase();
    });
  }

  #check(): void {
    if (this.#rivals.every(({ takesPart }) => !takesPart) || !this.#hasMetOlderRing()) return;
    const rivals = this.#rivals.map(({ self }) => self).join(", ");
    this.#world.reportDefect(
      `the ring of nodes ${rivals} didn't yield to the older ring of node ${this.#oldNode.self}`,
    );
  }

  /** Returns whether the old node has had a quorum, and no fault kept it from saying so. */
  #hasMetOlderRing(): boolean {
    const { spans, options } = this.#world;
    const { lossRate, reorderRate } = options.faults;
    const hasQuorum = this.#oldNode.hasQuorumSince <= this.#meetAt;
    const isNetworkReliable = lossRate + reorderRate + (options.dropPlan?.length ?? 0) === 0 &&
      longestRoundTripMs(options) < MAX_ROUND_TRIP_LEASES * options.leaseMs;
    return hasQuorum && this.#oldNode.takesPart && isNetworkReliable &&
      !spans.all.some((span) => this.#isDisturbedBy(span));
  }

  #isDisturbedBy({ process, links, end }: FaultSpan): boolean {
    const { machines } = this;
    if (end !== null && end <= this.#meetAt) return false;
    return process === null
      ? links.some(({ from, to }) => machines.includes(from) && machines.includes(to))
      : machines.includes(process);
  }
}
