/** The ways to pause a simulated ring's nodes, and to cut the links between them. */

import type { Millis, ProcessId } from "../../base/process.ts";
import type { Random } from "../../base/random.ts";
import type { Link } from "../../simulation/simulator/fault_schedule.ts";
import type { SimulatedNetwork } from "../../simulation/simulator/simulated_network.ts";
import type { RingWorld } from "./ring_world.ts";
import type { SimulatedRingNode } from "./simulated_ring_node.ts";

/** The base of each source of faults. */
export abstract class RingFaultInjector {
  protected readonly world: RingWorld;
  protected readonly nodes: readonly SimulatedRingNode[];
  readonly #network: SimulatedNetwork;
  protected readonly random: Random;

  constructor(
    world: RingWorld,
    nodes: readonly SimulatedRingNode[],
    network: SimulatedNetwork,
    random: Random,
  ) {
    this.world = world;
    this.nodes = nodes;
    this.#network = network;
    this.random = random;
  }

  // --- nodes

  protected randomNode(): ProcessId {
    return this.random.below(this.nodes.length);
  }

  /** Returns a node that believes it holds the token, or a random node if there is none. */
  protected pickHolder(): ProcessId {
    const holders = this.nodes.filter(({ holdsToken }) => holdsToken);
    if (holders.length === 0) return this.randomNode();
    return this.random.pick(holders).self;
  }

  /** Pauses a node after `steps` steps. */
  protected pause(nodeId: ProcessId, steps: number): void {
    const { options: { faults }, time } = this.world;
    const node = this.nodes[nodeId]!;
    const durationMs = this.random.between(0, faults.pauseMaxMs);
    this.#countPause(node, durationMs);
    node.pause(steps);
    time.after(durationMs, () => node.resume());
  }

  pauseUntil(nodeId: ProcessId, untilMs: Millis): void {
    const node = this.nodes[nodeId]!;
    this.#countPause(node, untilMs - this.world.time.nowMs);
    node.pauseUntil(untilMs);
  }

  #countPause(node: SimulatedRingNode, durationMs: Millis): void {
    const { options: { leaseMs }, counts } = this.world;
    counts.paused++;
    if (node.users.some(({ isHolding }) => isHolding) && durationMs > leaseMs) {
      counts.pausedHolding++;
    }
  }

  /** Makes a node leave gracefully. */
  protected leave(nodeId: ProcessId): void {
    const node = this.nodes[nodeId]!;
    if (!node.isUp) return;
    for (const user of node.users) user.leave();
    node.leave();
  }

  // --- links

  /** Cuts links for `durationMs`, but not beyond the fault period. */
  cutFor(links: readonly Link[], durationMs: Millis): void {
    const { options: { faultPeriodMs }, time, isHealed } = this.world;
    if (isHealed) return;
    const endMs = Math.min(faultPeriodMs, time.nowMs + durationMs);
    this.cutLinks(links, endMs);
    time.at(endMs, () => this.restoreLinks(links));
  }

  protected cutLinks(links: readonly Link[], endMs: Millis): void {
    this.world.counts.partitions++;
    this.world.spans.addLinkFault("cut", links, endMs);
    for (const { from, to } of links) this.#network.cut(from, to);
  }

  protected restoreLinks(links: readonly Link[]): void {
    for (const { from, to } of links) this.#network.restoreLink(from, to);
  }

  /** Delays the datagrams on these links for `durationMs`. */
  protected clogFor(links: readonly Link[], durationMs: Millis): void {
    this.clog(links, Math.round((this.world.time.nowMs + durationMs) * 1000));
  }

  protected clog(links: readonly Link[], endMicros: number): void {
    this.world.spans.addLinkFault("clog", links, endMicros / 1000);
    for (const { from, to } of links) this.#network.clog(from, to, endMicros);
  }

  protected linksToAndFrom(nodeId: ProcessId): Link[] {
    return this.linksFrom(nodeId).flatMap((link) => [link, { from: link.to, to: nodeId }]);
  }

  /** Returns the links from this node to all other nodes. */
  protected linksFrom(nodeId: ProcessId): Link[] {
    const otherNodes = [...this.nodes.keys()].filter((node) => node !== nodeId);
    return otherNodes.map((to) => ({ from: nodeId, to }));
  }
}
