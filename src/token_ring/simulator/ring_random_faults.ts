/** The faults of a simulated token ring that are drawn independently of each other. */

import type { Millis, ProcessId } from "../../base/process.ts";
import {
  drawLinkCut,
  type Fault,
  type Link,
  scheduleFaults,
} from "../../simulation/simulator/fault_schedule.ts";
import { NO_FAULTS } from "../../simulation/simulator/faults.ts";
import { RingFaultInjector } from "./ring_fault_injector.ts";

/**
 * The maximum number of steps before a scheduled fault takes effect. A step is one output of a
 * process, such as a send or a disk write.
 */
const MAX_STEPS_UNTIL_FAULT = 12;

/**
 * The longest time that a node takes to look up the new address of a peer that has stopped
 * replying.
 */
const MAX_LOOKUP_MS: Millis = 4000;

/**
 * How a node is isolated. `both`: it can neither send nor receive. `deaf`: it can't receive.
 * `mute`: it can't send. `late`: its incoming messages are delayed for a while, and then it can't
 * send.
 */
const ISOLATION_MODES = ["both", "deaf", "mute", "late"] as const;

export class RingRandomFaults extends RingFaultInjector {
  /** Schedules all random faults of the run. */
  schedule(): void {
    const { options: { nodes, faults, faultPeriodMs }, time } = this.world;
    // Crashes and pauses are scheduled separately below, because in this simulator they can occur
    // while a process is handling an input.
    const networkFaults = { ...NO_FAULTS, ...faults, crashes: 0, pauses: 0 };
    for (const fault of scheduleFaults(networkFaults, nodes, faultPeriodMs, this.random)) {
      time.at(fault.at / 1000, () => this.#startFault(fault));
      time.at(fault.end / 1000, () => this.#endFault(fault));
    }
    this.world.scheduleFaults(faults.crashes, () => this.#crash(this.randomNode()));
    this.world.scheduleFaults(faults.holderCrashes, () => this.#crash(this.pickHolder()));
    this.world.scheduleFaults(
      faults.pauses,
      () => this.pause(this.randomNode(), this.#drawSteps()),
    );
    this.world.scheduleFaults(
      faults.holderPauses,
      () => this.pause(this.pickHolder(), this.#drawSteps()),
    );
    this.world.scheduleFaults(faults.holderCuts, () => this.#isolate(this.pickHolder()));
    this.world.scheduleFaults(faults.linkCuts, () => this.#cutRandomLink());
    this.world.scheduleFaults(faults.leaves, () => this.leave(this.randomNode()));
    this.world.scheduleFaults(faults.sleeps, () => this.#suspendMachine(this.pickHolder()));
    this.world.scheduleFaults(faults.moves, () => this.#moveToNewAddress(this.randomNode()));
  }

  #startFault(fault: Fault): void {
    if (fault.kind === "partition") this.cutLinks(fault.links, fault.end / 1000);
    else if (fault.kind === "clog") this.clog(fault.links, fault.end);
  }

  /** Ends a partition. A clog, which delays datagrams, ends by itself. */
  #endFault(fault: Fault): void {
    if (fault.kind === "partition") this.restoreLinks(fault.links);
  }

  #crash(nodeId: ProcessId): void {
    this.nodes[nodeId]!.crash(this.#drawSteps());
  }

  /** Suspends the machine, which stops its clock. */
  #suspendMachine(nodeId: ProcessId): void {
    const node = this.nodes[nodeId]!;
    if (node.isAsleep || !node.isUp) return;
    const { pauseMaxMs } = this.world.options.faults;
    node.sleep(this.random.between(0, pauseMaxMs), this.random.chance(0.7));
  }

  /**
   * Restarts a node at a new address. The node can reach the others immediately, but each of them
   * keeps sending to the old address for a while.
   */
  #moveToNewAddress(nodeId: ProcessId): void {
    const node = this.nodes[nodeId]!;
    if (!node.isUp || node.isAsleep) return;
    this.world.counts.moved++;
    node.crash(0);
    for (const { to: other } of this.linksFrom(nodeId)) {
      this.cutFor([{ from: other, to: nodeId }], this.random.between(0, MAX_LOOKUP_MS));
    }
  }

  /**
   * Draws the number of steps until a fault occurs. Half of the faults occur between two inputs.
   */
  #drawSteps(): number {
    return this.random.chance(0.5) ? 0 : this.random.below(MAX_STEPS_UNTIL_FAULT);
  }

  /** Isolates a node, immediately or after delaying its incoming messages for a while. */
  #isolate(nodeId: ProcessId): void {
    const { options: { leaseMs }, time } = this.world;
    const mode = this.random.pick(ISOLATION_MODES);
    const links = this.linksToAndFrom(nodeId).filter(({ from }) =>
      mode === "both" || (from === nodeId) === (mode !== "deaf")
    );
    const delayMs = mode === "late" ? this.random.between(0, leaseMs) : 0;
    if (mode === "late") {
      this.clogFor(this.linksToAndFrom(nodeId).filter(({ to }) => to === nodeId), delayMs);
    }
    time.after(this.random.between(0, delayMs), () => this.#cutForRandomTime(links));
  }

  #cutRandomLink(): void {
    const { nodes } = this.world.options;
    if (nodes >= 2) this.#cutForRandomTime(drawLinkCut(nodes, this.random));
  }

  #cutForRandomTime(links: readonly Link[]): void {
    this.cutFor(links, this.random.between(0, this.world.options.faults.partitionMaxMs));
  }
}
