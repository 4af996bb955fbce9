/**
 * Simulates a user who runs a ring of one on a listed machine, with a state folder of their own,
 * and later ends it. The machine then stays down.
 *
 * The nodes that yielded must wait until the stray node or the operator has said that it has
 * stopped, and its lease has expired (safety). They must then take part again without a restart
 * (liveness).
 */

import type { Millis } from "../../base/process.ts";
import { QUERY_INTERVAL_MS } from "../protocol/other_rings.ts";
import { majoritySize, MAX_DRIFT, safeLeaseMs } from "../protocol/ring_options.ts";
import { lineName } from "../protocol/state_file.ts";
import { longestRoundTripMs } from "./ring_bounds.ts";
import type { RingFaultInjector } from "./ring_fault_injector.ts";
import type { RingWorld } from "./ring_world.ts";
import { toRingMachine } from "./simulated_list_exchange.ts";
import type { SimulatedRingNode } from "./simulated_ring_node.ts";

/** How long the stray node runs, in leases of the real ring. */
const RUN_LEASES = 2;

/** Nodes must resume this long after the lease, if their clocks and timers are exact. */
const RESUME_MARGIN_MS: Millis = 1500;

/**
 * - `stop`: the stray node leaves, as after Ctrl-C.
 * - `kill`: it is killed, and the operator declares it dead.
 * - `partition`: the same, after it has been cut off for longer than its lease.
 */
export const STRAY_ENDINGS = ["stop", "kill", "partition"] as const;

type StrayEnding = typeof STRAY_ENDINGS[number];

export class StrayNode {
  readonly #world: RingWorld;
  readonly #node: SimulatedRingNode;
  readonly #members: readonly SimulatedRingNode[];
  readonly #leaseMs: Millis;
  readonly #startAt: Millis;
  readonly #ending: StrayEnding;
  readonly #silentAt: Millis;
  readonly #exitAt: Millis;
  /** When the real ring must have resumed. */
  readonly endAt: Millis;

  /**
   * @param members The real ring's other machines.
   * @param leaseMs The stray node's lease, which is at least that of the real ring.
   * @param longestLeaseMs The longest lease of any stray node so far. A member may still be waiting
   *   for an earlier one.
   */
  constructor(
    world: RingWorld,
    node: SimulatedRingNode,
    members: readonly SimulatedRingNode[],
    leaseMs: Millis,
    longestLeaseMs: Millis,
    ending: StrayEnding,
  ) {
    const { time, options } = world;
    const slowdown = (1 + MAX_DRIFT) * (1 + options.faults.timerDelayMaxMs / QUERY_INTERVAL_MS);
    this.#world = world;
    this.#node = node;
    this.#members = members;
    this.#leaseMs = leaseMs;
    this.#startAt = time.nowMs;
    const resumeMs = longestRoundTripMs(options) + slowdown * (longestLeaseMs + RESUME_MARGIN_MS);
    this.#ending = ending;
    this.#silentAt = time.nowMs + RUN_LEASES * options.leaseMs;
    this.#exitAt = this.#silentAt + (ending === "partition" ? resumeMs : 0);
    this.endAt = this.#exitAt + resumeMs;
  }

  /** @param emptyFile A file that doesn't list the machine, and so keeps it down. */
  start(file: number, emptyFile: number, injector: RingFaultInjector): void {
    const { time, options } = this.#world;
    const node = this.#node;
    node.nextLeaseMs = this.#leaseMs;
    node.startAsRival(file);
    time.at(this.#silentAt, () => {
      const yielding = this.#members.filter((member) => this.#mustKeepWaiting(member));
      time.at(this.#exitAt + safeLeaseMs(this.#leaseMs), () => this.#checkStillYielding(yielding));
      if (this.#ending !== "partition") return;
      injector.cutFor(injector.linksToAndFrom(node.self), this.#exitAt - this.#silentAt);
    });
    time.at(this.#exitAt, () => {
      node.rivalFile = emptyFile;
      if (this.#ending === "stop" && this.#isNoticeEnough()) return injector.leave(node.self);
      node.wake();
      node.crash(0);
      for (const member of this.#members) member.declareOtherRingDead();
    });
    time.at(this.endAt, () => {
      this.#checkResumed();
      node.wake();
      node.crash(0);
      node.nextLeaseMs = options.leaseMs;
      node.restoreOwnState();
      this.#world.start(node.self);
    });
  }

  /** A node that has never seen a token may join a majority that hasn't noticed the stray one. */
  #mustKeepWaiting(node: SimulatedRingNode): boolean {
    // A node that is cut off may only be waiting for an earlier stray node, with a shorter lease.
    if ((node.otherListHeardAt.get(this.#leaseMs) ?? -Infinity) < this.#startAt) return false;
    const isStrayNode = (line: string) => lineName(line) === toRingMachine(this.#node.self).name;
    const unaware = this.#members.filter(({ waitsForOtherRing }) => !waitsForOtherRing);
    const mayJoinOthers = unaware.length >= majoritySize(this.#members.length + 1);
    return node.storedRivals.some(({ sender, isYielding }) => isYielding && isStrayNode(sender)) ||
      (node.waitsForOtherRing && !mayJoinOthers && this.#wasUndisturbed(node));
  }

  /** Nodes that have never had a ring ignore a stop notice. */
  #isNoticeEnough(): boolean {
    return this.#members.some(({ storedRivals }) => storedRivals[0]?.isYielding);
  }

  #checkStillYielding(yielding: readonly SimulatedRingNode[]): void {
    const hasLeftEarlier = this.#world.spans.all.some(({ kind, process, at }) =>
      kind === "leave" && process === this.#node.self && at >= this.#startAt && at < this.#exitAt
    );
    const node = yielding.find(({ takesPart }) => takesPart);
    if (node === undefined || hasLeftEarlier) return;
    this.#world.reportDefect(
      `node ${node.self} resumed before the lease of stray node ${this.#node.self} had expired`,
    );
  }

  #checkResumed(): void {
    // A paused or late relay makes other nodes wait longer too.
    const { lateDuplicateRate } = this.#world.options.faults;
    if (lateDuplicateRate > 0 || !this.#members.every((node) => this.#wasUndisturbed(node))) return;
    if (this.#ending === "stop" && this.#mayHaveLostNotice()) return;
    const node = this.#members.find(({ waitsForOtherRing }) => waitsForOtherRing);
    if (node === undefined) return;
    this.#world.reportDefect(
      `node ${node.self} still yields to stray node ${this.#node.self}, which is gone`,
    );
  }

  #mayHaveLostNotice(): boolean {
    const { spans, options: { faults, dropPlan = [] } } = this.#world;
    return faults.lossRate + dropPlan.length > 0 ||
      spans.all.some(({ kind, process, at, end }) =>
        process === this.#node.self && (end ?? Infinity) > this.#startAt &&
        (at < this.#exitAt || kind === "crash" || kind === "pause")
      );
  }

  /** Returns whether no fault but the planned partition has hit the node or the network. */
  #wasUndisturbed({ self }: SimulatedRingNode): boolean {
    const { spans, options } = this.#world;
    return options.faults.reorderRate === 0 &&
      !spans.all.some(({ process, at, end }) =>
        (process === null ? at !== this.#silentAt : process === self) &&
        (end ?? Infinity) > this.#startAt
      );
  }
}
