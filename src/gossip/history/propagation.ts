/**
 * Measures how long rumors, joins and departures took to reach all nodes while there were no
 * faults.
 */

import type { Millis, ProcessId } from "../../base/process.ts";
import {
  type GossipHistory,
  type HistoryRumorId,
  type NodeIncarnation,
  rumorKey,
} from "./gossip_history.ts";

/** The spread of one rumor or membership change. */
export interface Propagation {
  readonly kind: "rumor" | "down" | "up";
  /** The node that created the rumor, went down or came up. */
  readonly node: ProcessId;
  /** Null for a membership change. */
  readonly rumor: HistoryRumorId | null;
  readonly at: Millis;
  /** When the last node learned of the rumor or change; Infinity if some node never did. */
  knownAt: Millis;
  /**
   * The processes that haven't learned of the rumor or change yet: maps each one's `run` to its
   * node.
   */
  readonly uninformed: Map<number, ProcessId>;
  /**
   * Whether a process other than the origin has received the rumor. Always true for a membership
   * change.
   */
  hasSpread: boolean;
  /** Whether the rumor's origin left before any other node had received the rumor. */
  isLost: boolean;
}

/** A process that is up, and the nodes that it considers up. */
interface Observer {
  readonly node: ProcessId;
  readonly run: number;
  readonly upPeers: Set<ProcessId>;
}

/**
 * Returns the spread of each rumor and membership change that occurred after the network settled,
 * in order. Excludes a rumor if its origin crashed before another node had received it.
 */
export function measurePropagation({ events, settledAt }: GossipHistory): Propagation[] {
  const tracker = new PropagationTracker();
  for (const event of events) tracker.record(event, event.at >= settledAt);
  return tracker.propagations;
}

class PropagationTracker {
  readonly #propagations = new Set<Propagation>();
  readonly #observers = new Map<number, Observer>();
  readonly #byRumor = new Map<string, Propagation>();
  /** The latest membership change of each node. */
  readonly #latestChanges = new Map<ProcessId, Propagation>();

  get propagations(): Propagation[] {
    return [...this.#propagations];
  }

  record(event: GossipHistory["events"][number], isSettled: boolean): void {
    const { node, run, at } = event;
    switch (event.event) {
      case "began":
        this.#observers.set(run, { node, run, upPeers: new Set() });
        return isSettled ? this.#onNodeUp(node, run, at) : undefined;
      case "ended":
        this.#observers.delete(run);
        for (const propagation of this.#propagations) {
          this.#stopWaitingFor(propagation, event, event.isGraceful);
        }
        return isSettled ? this.#onNodeDown(node, at) : undefined;
      case "said":
        return isSettled
          ? this.#onRumorCreated({ origin: node, run, seq: event.seq }, at)
          : undefined;
      case "heard": {
        const propagation = this.#byRumor.get(rumorKey(event.rumor));
        if (propagation === undefined) return;
        propagation.hasSpread ||= event.by !== "self";
        return this.#markInformed(propagation, run, at);
      }
      case "peer":
        return this.#observePeer(run, event.peerNode, event.isUp, at);
    }
  }

  #onRumorCreated(rumor: HistoryRumorId, at: Millis): void {
    const propagation = this.#addPropagation("rumor", rumor.origin, rumor, at, [
      ...this.#observers.values(),
    ]);
    this.#byRumor.set(rumorKey(rumor), propagation);
  }

  #onNodeUp(node: ProcessId, run: number, at: Millis): void {
    // Discard a previous change that is still spreading: the node was down too briefly for all
    // nodes to report it.
    const previousChange = this.#latestChanges.get(node);
    if (previousChange?.knownAt === Infinity) this.#propagations.delete(previousChange);
    const otherObservers = [...this.#observers.values()].filter((observer) => observer.run !== run);
    const uninformedObservers = otherObservers.filter(({ upPeers }) => !upPeers.has(node));
    // The new process must also learn of the others.
    const joiningObservers = otherObservers.length > 0 ? [this.#observers.get(run)!] : [];
    this.#latestChanges.set(
      node,
      this.#addPropagation("up", node, null, at, [...uninformedObservers, ...joiningObservers]),
    );
  }

  #onNodeDown(node: ProcessId, at: Millis): void {
    const otherObservers = [...this.#observers.values()];
    this.#latestChanges.set(
      node,
      this.#addPropagation(
        "down",
        node,
        null,
        at,
        otherObservers.filter(({ upPeers }) => upPeers.has(node)),
      ),
    );
  }

  #observePeer(run: number, peerNode: ProcessId, isUp: boolean, at: Millis): void {
    const observer = this.#observers.get(run);
    if (observer === undefined) return;
    if (isUp) observer.upPeers.add(peerNode);
    else observer.upPeers.delete(peerNode);
    const change = this.#latestChanges.get(peerNode);
    if (change !== undefined && (change.kind === "up") === isUp) {
      this.#markInformed(change, run, at);
    }
    const ownChange = this.#latestChanges.get(observer.node);
    if (ownChange?.kind === "up" && this.#knowsAllPeers(observer)) {
      this.#markInformed(ownChange, run, at);
    }
  }

  #knowsAllPeers({ node, upPeers }: Observer): boolean {
    return this.#observers.values().every((other) =>
      other.node === node || upPeers.has(other.node)
    );
  }

  #addPropagation(
    kind: Propagation["kind"],
    node: ProcessId,
    rumor: HistoryRumorId | null,
    at: Millis,
    uninformedObservers: readonly Observer[],
  ): Propagation {
    const uninformed = new Map(
      uninformedObservers.map((observer) => [observer.run, observer.node]),
    );
    const knownAt = uninformed.size === 0 ? at : Infinity;
    const propagation = {
      kind,
      node,
      rumor,
      at,
      knownAt,
      uninformed,
      hasSpread: rumor === null,
      isLost: false,
    };
    this.#propagations.add(propagation);
    return propagation;
  }

  #markInformed(propagation: Propagation, run: number, at: Millis): void {
    if (propagation.uninformed.delete(run) && propagation.uninformed.size === 0) {
      propagation.knownAt = at;
    }
  }

  /** Stops waiting for a process that has exited. */
  #stopWaitingFor(
    propagation: Propagation,
    { run, at }: NodeIncarnation & { at: Millis },
    isGraceful: boolean,
  ): void {
    const isLost = !propagation.hasSpread && propagation.rumor?.run === run;
    if (isLost && !isGraceful) this.#propagations.delete(propagation);
    this.#markInformed(propagation, run, at);
    propagation.isLost ||= isLost && propagation.uninformed.size > 0;
  }
}
