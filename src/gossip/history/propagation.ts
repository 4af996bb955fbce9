/**
 * Measures how long rumors, joins and departures took to reach all nodes while there were no
 * faults.
 */

import type { Millis, ProcessId } from "../../base/process.ts";
import { type GossipHistory, type NodeRun, rumorKey, type SaidRumor } from "./gossip_history.ts";

/** The spread of one rumor or membership change. */
export interface Propagation {
  readonly what: "rumor" | "down" | "up";
  /** The node that created the rumor, went down or came up. */
  readonly node: ProcessId;
  /** Null for a membership change. */
  readonly rumor: SaidRumor | null;
  readonly at: Millis;
  /** When the last node learned of it; Infinity if some node never did. */
  knownAt: Millis;
  /** The processes that haven't learned of it yet, and their nodes. */
  readonly missing: Map<number, ProcessId>;
  /** Whether any other process has received it. */
  hasSpread: boolean;
  /** Whether its origin left before any other node had received it. */
  isLost: boolean;
}

/** A process that is up, and the nodes that it considers up. */
interface Observer {
  readonly node: ProcessId;
  readonly run: number;
  readonly sees: Set<ProcessId>;
}

/**
 * Returns the spread of each event after the faults have ended, in order. Excludes rumors whose
 * origin crashed before another node had received them.
 */
export function measurePropagation({ events, settledAt }: GossipHistory): Propagation[] {
  const tracker = new PropagationTracker();
  for (const event of events) tracker.record(event, event.at >= settledAt);
  return tracker.propagations;
}

class PropagationTracker {
  readonly #all = new Set<Propagation>();
  readonly #up = new Map<number, Observer>();
  /** By rumor. */
  readonly #rumors = new Map<string, Propagation>();
  /** The latest membership change of each node. */
  readonly #changes = new Map<ProcessId, Propagation>();

  get propagations(): Propagation[] {
    return [...this.#all];
  }

  record(event: GossipHistory["events"][number], isSettled: boolean): void {
    const { node, run, at } = event;
    switch (event.event) {
      case "began":
        this.#up.set(run, { node, run, sees: new Set() });
        return isSettled ? this.#cameUp(node, run, at) : undefined;
      case "ended":
        this.#up.delete(run);
        for (const propagation of this.#all) this.#forget(propagation, event, event.isGraceful);
        return isSettled ? this.#wentDown(node, at) : undefined;
      case "said":
        return isSettled
          ? this.#rumorCreated({ origin: node, run, seq: event.seq }, at)
          : undefined;
      case "heard": {
        const propagation = this.#rumors.get(rumorKey(event.rumor));
        if (propagation === undefined) return;
        propagation.hasSpread ||= event.by !== "self";
        return this.#markInformed(propagation, run, at);
      }
      case "peer":
        return this.#observePeer(run, event.other, event.isUp, at);
    }
  }

  #rumorCreated(rumor: SaidRumor, at: Millis): void {
    const propagation = this.#add("rumor", rumor.origin, rumor, at, [...this.#up.values()]);
    this.#rumors.set(rumorKey(rumor), propagation);
  }

  #cameUp(node: ProcessId, run: number, at: Millis): void {
    // The node was away too briefly to be reported as down.
    const before = this.#changes.get(node);
    if (before?.knownAt === Infinity) this.#all.delete(before);
    const others = [...this.#up.values()].filter((observer) => observer.run !== run);
    const unaware = others.filter(({ sees }) => !sees.has(node));
    // The new process must also learn of the others.
    const self = others.length > 0 ? [this.#up.get(run)!] : [];
    this.#changes.set(node, this.#add("up", node, null, at, [...unaware, ...self]));
  }

  #wentDown(node: ProcessId, at: Millis): void {
    const others = [...this.#up.values()];
    this.#changes.set(
      node,
      this.#add("down", node, null, at, others.filter(({ sees }) => sees.has(node))),
    );
  }

  #observePeer(run: number, other: ProcessId, isUp: boolean, at: Millis): void {
    const observer = this.#up.get(run);
    if (observer === undefined) return;
    if (isUp) observer.sees.add(other);
    else observer.sees.delete(other);
    const change = this.#changes.get(other);
    if (change !== undefined && (change.what === "up") === isUp) {
      this.#markInformed(change, run, at);
    }
    const own = this.#changes.get(observer.node);
    if (own?.what === "up" && this.#seesAll(observer)) this.#markInformed(own, run, at);
  }

  #seesAll({ node, sees }: Observer): boolean {
    return this.#up.values().every((other) => other.node === node || sees.has(other.node));
  }

  #add(
    what: Propagation["what"],
    node: ProcessId,
    rumor: SaidRumor | null,
    at: Millis,
    unaware: readonly Observer[],
  ): Propagation {
    const missing = new Map(unaware.map((observer) => [observer.run, observer.node]));
    const knownAt = missing.size === 0 ? at : Infinity;
    const propagation = {
      what,
      node,
      rumor,
      at,
      knownAt,
      missing,
      hasSpread: rumor === null,
      isLost: false,
    };
    this.#all.add(propagation);
    return propagation;
  }

  #markInformed(propagation: Propagation, run: number, at: Millis): void {
    if (propagation.missing.delete(run) && propagation.missing.size === 0) {
      propagation.knownAt = at;
    }
  }

  /** Stops waiting for a process that has exited. */
  #forget(
    propagation: Propagation,
    { run, at }: NodeRun & { at: Millis },
    isGoodbye: boolean,
  ): void {
    const isLost = !propagation.hasSpread && propagation.rumor?.run === run;
    if (isLost && !isGoodbye) this.#all.delete(propagation);
    this.#markInformed(propagation, run, at);
    propagation.isLost ||= isLost && propagation.missing.size > 0;
  }
}
