/**
 * Targeted faults: combinations of faults that hit the few nodes on which the ring depends, at the
 * worst moment. Independent random faults would almost never coincide like this.
 */

import type { Millis, ProcessId } from "../../base/process.ts";
import { type Link, sampleProcesses } from "../../simulation/simulator/fault_schedule.ts";
import { majoritySize } from "../protocol/ring_options.ts";
import { RingFaultInjector } from "./ring_fault_injector.ts";
import { type Trigger, TRIGGERS } from "./ring_world.ts";
import type { SimulatedRingNode } from "./simulated_ring_node.ts";

/**
 * How many leases a ring is given to recover when the first node that it elects after an outage
 * crashes.
 */
export const POST_OUTAGE_CRASH_LEASES = 6;

export class RingTargetedFaults extends RingFaultInjector {
  /** The trigger that the next targeted fault waits for; null if none is armed. */
  #armedTrigger: Trigger | null = null;
  /**
   * The start of the outage, if the first node elected after the outage will be crashed; otherwise
   * null.
   */
  #outageStartedAt: Millis | null = null;
  /** The nodes that stay down until everything heals. */
  readonly #downUntilHealed = new Set<ProcessId>();
  /**
   * Maps a lock holder's last supporter to the holder. The holder is isolated once that supporter
   * exits.
   */
  readonly #holderBySupporter = new Map<ProcessId, ProcessId>();

  schedule(): void {
    const { nodes, faults } = this.world.options;
    if (nodes < 2) return;
    if (faults.outageMs > 0) this.#scheduleOutage();
    this.world.scheduleFaults(faults.targetedFaults, () => this.#armTrigger());
    if (nodes >= 3) {
      this.world.scheduleFaults(faults.quorumRestarts, () => this.#restartInBareQuorum());
    }
  }

  // --- after an outage

  /**
   * Cuts all links until everything heals, or until shortly before. In the second case, the first
   * node that the ring then elects crashes, and state left over from the outage must not delay the
   * recovery.
   */
  #scheduleOutage(): void {
    const { time, options: { faults: { outageMs }, faultPeriodMs, leaseMs } } = this.world;
    const crashesWinner = this.random.chance(0.7);
    const endMs = faultPeriodMs - (crashesWinner ? POST_OUTAGE_CRASH_LEASES * leaseMs : 0);
    time.at(Math.max(0, endMs - outageMs), () => {
      // The outgoing links of all nodes include every link once.
      this.cutFor(
        this.nodes.flatMap(({ self }) => this.linksFrom(self)),
        outageMs,
      );
      if (!crashesWinner) return;
      this.#outageStartedAt = time.nowMs;
      // Otherwise the holder could keep the token, and there would be no election.
      this.nodes[this.pickHolder()]!.crash(0);
    });
  }

  #crashElectionWinner(node: SimulatedRingNode, outageStartedAt: Millis): void {
    this.#outageStartedAt = null;
    this.world.counts.targetedFaults++;
    this.world.onTokenLost(node.self, outageStartedAt);
    this.#downUntilHealed.add(node.self);
    node.crash(0);
  }

  // --- at a trigger

  #armTrigger(): void {
    const trigger = this.random.pick(TRIGGERS);
    this.#armedTrigger = trigger;
    if (trigger === "arrival") return;
    // Force an election. Two nodes that can't reach each other may both become candidates.
    const [firstNode, secondNode] = sampleProcesses(this.nodes.length, 2, this.random) as [
      ProcessId,
      ProcessId,
    ];
    this.cutFor(linksBetween(firstNode, [secondNode]), this.#drawLeaseMultipleMs(2, 6));
    this.nodes[this.pickHolder()]!.crash(0);
  }

  /**
   * Called right after a node has reached a trigger, before its next step. `partner` is the
   * candidate that the node voted for, or the sender of the token that it received.
   */
  onTrigger(trigger: Trigger, node: SimulatedRingNode, partner: ProcessId | null): void {
    if (this.world.isHealed) return;
    if (trigger === "victory" && this.#outageStartedAt !== null) {
      return this.#crashElectionWinner(node, this.#outageStartedAt);
    }
    if (this.#armedTrigger !== trigger) return;
    this.#armedTrigger = null;
    this.world.counts.targetedFaults++;
    // The node may complete one more step.
    const steps = this.random.below(2);
    if (this.random.chance(0.7)) node.crash(steps);
    else this.pause(node.self, steps);
    if (partner === null || partner === node.self || this.random.chance(0.3)) return;
    // Keep the other nodes from learning what this node did for its partner.
    this.cutFor(this.linksFrom(partner), this.#drawLeaseMultipleMs(1, 3));
  }

  // --- faults of the lock holder's supporters

  /**
   * Leaves the lock holder with a bare majority of supporters. Then one supporter restarts, perhaps
   * without its state file, and the holder is cut off from all other nodes.
   */
  #restartInBareQuorum(): void {
    const { time, options: { nodes } } = this.world;
    const holderNode = this.nodes.find(({ users }) => users.some(({ isHolding }) => isHolding));
    const holder = holderNode?.self ?? this.pickHolder();
    const otherNodes = sampleProcesses(nodes, nodes, this.random).filter((node) => node !== holder);
    const supporters = otherNodes.splice(0, majoritySize(nodes) - 1);
    const durationMs = this.#drawLeaseMultipleMs(0.8, 2);
    this.cutFor(
      linksBetween(holder, otherNodes),
      durationMs + this.#drawLeaseMultipleMs(0.5, 1.5),
    );
    time.after(durationMs, () => {
      if (this.world.isHealed) return;
      if (this.random.chance(0.3)) return this.#delayReplies(holder);
      const lastSupporter = supporters[0]!;
      this.#holderBySupporter.set(lastSupporter, holder);
      if (this.#mayLoseState && this.random.chance(0.3)) this.nodes[lastSupporter]!.erase();
      else if (this.random.chance(0.5)) this.leave(lastSupporter);
      else this.nodes[lastSupporter]!.crash(0);
    });
  }

  /** One lost state file is harmless if its machine must, and can, hear from all the others. */
  get #mayLoseState(): boolean {
    const { startQuorum, successorRequestRate, faults } = this.world.options;
    return startQuorum === "all" && successorRequestRate === 0 && faults.listChanges === 0 &&
      faults.oneWayPartitionMs === 0 && this.nodes.every(({ isNew }) => !isNew);
  }

  /**
   * Lets the holder's last lease request arrive immediately, but delays the replies until its lease
   * has almost expired.
   */
  #delayReplies(holder: ProcessId): void {
    const outgoing = this.linksFrom(holder);
    const incoming = outgoing.map(({ from, to }) => ({ from: to, to: from }));
    this.clogFor(incoming, this.#drawLeaseMultipleMs(0.6, 0.8));
    this.world.time.after(this.#drawLeaseMultipleMs(0, 0.3), () => {
      this.cutFor(outgoing, this.#drawLeaseMultipleMs(1, 2.5));
    });
  }

  /** Called when a node's process has exited. */
  onExit(node: ProcessId): void {
    const holder = this.#holderBySupporter.get(node);
    if (holder === undefined) return;
    this.#holderBySupporter.delete(node);
    this.cutFor(this.linksToAndFrom(holder), this.#drawLeaseMultipleMs(0.5, 2));
  }

  /** Returns whether an exited node stays down until everything heals. */
  staysDown(node: ProcessId): boolean {
    return this.#downUntilHealed.has(node);
  }

  #drawLeaseMultipleMs(min: number, max: number): Millis {
    return this.random.between(min, max) * this.world.options.leaseMs;
  }
}

/** Returns the links between one node and each of the others, in both directions. */
function linksBetween(node: ProcessId, otherNodes: readonly ProcessId[]): Link[] {
  return otherNodes.flatMap((other) => [{ from: node, to: other }, { from: other, to: node }]);
}
