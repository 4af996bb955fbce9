/**
 * A fault that lasts until everything heals: a minority of the machines can't send, can't receive,
 * or has lost some of its links. The remaining majority must keep granting the lock.
 */

import type { Millis, ProcessId } from "../../base/process.ts";
import type { FaultSpan } from "../../history/network_trace.ts";
import { type Link, sampleProcesses } from "../../simulation/simulator/fault_schedule.ts";
import type { PersistentFault } from "../history/ring_history.ts";
import { majoritySize } from "../protocol/ring_options.ts";
import { isBenignNetwork, longestRoundTripMs, plannedHoldMs } from "./ring_bounds.ts";
import { RingFaultInjector } from "./ring_fault_injector.ts";

/**
 * The ring must have adapted to the fault after this many leases. A holder may lose its lease, its
 * supporters' promises must then expire, the token may be lost in flight, and each node must check
 * its quorum.
 */
const ADAPTATION_LEASES = 8;

/**
 * Once the ring has adapted, a request at a node of the majority waits at most this many leases
 * while the lock is free.
 */
const MAX_WAIT_LEASES = 3;

/**
 * The fault of one machine. `deaf`: it can't receive. `mute`: it can't send. `random-links`: each
 * of its links may be cut, in either direction. `link`: one direction of one link is cut.
 */
const FAULT_MODES = ["deaf", "deaf", "deaf", "mute", "random-links", "link", "link"] as const;

/** Cuts a minority's links, and records the nodes' state just before healing. */
export class RingMinorityFault extends RingFaultInjector {
  #links: readonly Link[] = [];
  #healthyNodes: readonly ProcessId[] = [];
  /** When the fault started; null if it hasn't, or if the ring had no token by then. */
  #startedAt: Millis | null = null;

  /** Schedules the fault, if the run has one. */
  schedule(): void {
    const { time, options: { nodes, faults: { oneWayPartitionMs }, faultPeriodMs } } = this.world;
    if (oneWayPartitionMs === 0 || nodes < 3) return;
    time.at(Math.max(0, faultPeriodMs - oneWayPartitionMs), () => this.#start());
  }

  /**
   * Returns the input for the checkers; null if other faults left no period to check. Call this
   * just before healing.
   */
  outcome(faults: readonly FaultSpan[]): PersistentFault | null {
    const { time, options } = this.world;
    const startedAt = this.#startedAt;
    if (startedAt === null || !isBenignNetwork(options)) return null;
    const otherFaults = faults.filter(({ links }) => links !== this.#links);
    const otherFaultsEndAt = otherFaults.reduce(
      (latest, { end }) => Math.max(latest, end ?? Infinity),
      startedAt,
    );
    // Each node takes half a round trip to get the token, and one to get its lease.
    const rotationMs = 1.5 * options.nodes * longestRoundTripMs(options);
    // The ring adapts as the token moves, which it doesn't while the lock is held.
    const since = otherFaultsEndAt + ADAPTATION_LEASES * options.leaseMs + rotationMs +
      plannedHoldMs(options);
    if (since >= time.nowMs) return null;
    return {
      since,
      until: time.nowMs,
      healthy: this.#healthyNodes,
      waitMs: MAX_WAIT_LEASES * options.leaseMs + rotationMs,
      hasQuorum: this.nodes.map(({ self }) => this.#hasQuorum(self)),
      reportsQuorum: this.nodes.map(({ ringState }) => ringState?.hasNoQuorum === false),
    };
  }

  #start(): void {
    const { time, counts, options: { nodes, faults, leaseMs } } = this.world;
    const minoritySize = 1 + this.random.below(nodes - majoritySize(nodes));
    const shuffledNodes = sampleProcesses(nodes, nodes, this.random);
    const nodesByFaultPriority = this.random.chance(0.35)
      ? [...new Set([this.pickHolder(), ...shuffledNodes])]
      : shuffledNodes;
    this.#healthyNodes = nodesByFaultPriority.slice(minoritySize);
    this.#links = nodesByFaultPriority.slice(0, minoritySize).flatMap((node) =>
      this.#drawLinks(node)
    );
    this.cutFor(this.#links, faults.oneWayPartitionMs);
    counts.lastingFaults++;
    if (this.nodes.every(({ ringState }) => (ringState?.epoch ?? 0) > 0)) {
      this.#startedAt = time.nowMs;
    }
    if (this.random.chance(0.3)) return;
    time.after(this.random.between(1.2, 2) * leaseMs, () => this.#pauseHolder());
  }

  /**
   * Pauses the holder, so that the token seems lost while a node that can't receive is already
   * requesting votes.
   */
  #pauseHolder(): void {
    const { time, counts, isHealed, options: { leaseMs } } = this.world;
    if (isHealed) return;
    const node = this.nodes[this.pickHolder()]!;
    counts.paused++;
    node.pause();
    time.after(this.random.between(1, 2) * leaseMs, () => node.resume());
  }

  #drawLinks(node: ProcessId): Link[] {
    const mode = this.random.pick(FAULT_MODES);
    const links = this.linksToAndFrom(node);
    if (mode === "link") return [this.random.pick(links)];
    return links.filter(({ to }) =>
      mode === "random-links" ? this.random.chance(0.35) : (to === node) === (mode === "deaf")
    );
  }

  /** Returns whether a machine has two-way contact with a majority. */
  #hasQuorum(node: ProcessId): boolean {
    const lostPeers = this.#links.filter(({ from, to }) => from === node || to === node)
      .map(({ from, to }) => from === node ? to : from);
    const size = this.nodes.length;
    return size - new Set(lostPeers).size >= majoritySize(size);
  }
}
