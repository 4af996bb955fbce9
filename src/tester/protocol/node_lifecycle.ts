/**
 * The lifecycle of a test run's nodes: each node is started and set up, and may be paused, killed
 * and restarted.
 *
 * A node receives `init`, and then the workload's set-up request, if there is one. At the start of
 * the run, all nodes must reply to `init` before any node receives the set-up request, as in
 * Maelstrom.
 */

import type { Millis } from "../../base/process.ts";
import type { Clients } from "./clients.ts";
import { nodeName } from "./messages.ts";
import type { Router } from "./router.ts";
import type { RequestBody } from "./workloads/workload.ts";

/** The actions that a host can perform on a node's process. */
export type NodeAction = "start" | "kill" | "stop" | "continue";

export interface NodeContext {
  readonly nodes: number;
  readonly timeoutMs: Millis;
  /** The request that each node receives after `init`. */
  readonly setUp: RequestBody | undefined;
  readonly router: Router;
  readonly clients: Clients;
  control(node: number, action: NodeAction): void;
  /** The current time on the run's clock, and on the host's clock. */
  now(): Millis;
  hostNow(): Millis;
}

/** A set-up request that timed out. */
export interface SetUpTimeout {
  readonly node: number;
  readonly type: string;
  readonly waitedMs: Millis;
}

/**
 * Up to this number of nodes must start within twice the timeout. With more nodes, the limit grows
 * proportionally.
 */
const NODES_PER_TIMEOUT = 5;

/** The number of active pauses of each node. */
export class PauseCounts {
  readonly #counts: number[] = [];

  has(node: number): boolean {
    return (this.#counts[node] ?? 0) > 0;
  }

  clear(node: number): void {
    this.#counts[node] = 0;
  }

  /** Starts (1) or ends (-1) a pause. Returns what to do with the process, if anything. */
  change(node: number, delta: 1 | -1): "stop" | "continue" | null {
    const wasPaused = this.has(node);
    this.#counts[node] = Math.max(0, (this.#counts[node] ?? 0) + delta);
    if (this.has(node) === wasPaused) return null;
    return wasPaused ? "continue" : "stop";
  }
}

export class NodeLifecycle {
  readonly #context: NodeContext;
  readonly #pauses = new PauseCounts();
  /** By node: the type of the request that the node must reply to before it is ready. */
  readonly #awaitedTypes = new Map<number, string>();
  /** Whether some nodes haven't replied to their first `init`. */
  #isStarting = true;
  /**
   * When any node last received or replied to a set-up request. The timeout is measured from this
   * time, because on a machine with few cores the nodes start one after the other.
   */
  #lastProgressAt: Millis = 0;

  constructor(context: NodeContext) {
    this.#context = context;
  }

  /** When a node that isn't ready times out. */
  get deadline(): Millis {
    return this.#firstUnreadyNode() === undefined
      ? Infinity
      : this.#lastProgressAt + this.#setUpTimeoutMs;
  }

  /** Whether all live nodes are set up. */
  get areReady(): boolean {
    return this.#awaitedTypes.size === 0;
  }

  /** The set-up request that has timed out, or null. */
  get expiredSetUp(): SetUpTimeout | null {
    if (this.#context.now() < this.deadline) return null;
    const node = this.#firstUnreadyNode()!;
    return { node, type: this.#awaitedTypes.get(node)!, waitedMs: this.#setUpTimeoutMs };
  }

  get allNodes(): number[] {
    return Array.from({ length: this.#context.nodes }, (_, node) => node);
  }

  /** Whether a node is alive and set up. */
  isReady(node: number): boolean {
    return !this.#context.router.deadNodes.has(node) && !this.#awaitedTypes.has(node);
  }

  start(node: number): void {
    const { router, control, hostNow } = this.#context;
    router.setAlive(node, true, hostNow());
    control(node, "start");
    const names = this.allNodes.map(nodeName);
    this.#sendSetUp(node, { type: "init", node_id: names[node], node_ids: names });
  }

  crash(node: number): void {
    const { router, clients, control, now, hostNow } = this.#context;
    this.#pauses.clear(node);
    this.#awaitedTypes.delete(node);
    router.setAlive(node, false, hostNow());
    clients.handleCrash(node, now());
    control(node, "kill");
  }

  /** Starts (1) or ends (-1) a pause. Pauses may overlap. */
  changePauseCount(node: number, delta: 1 | -1): void {
    const action = this.#pauses.change(node, delta);
    if (action === null) return;
    this.#lastProgressAt = this.#context.now();
    this.#context.control(node, action);
  }

  /** Handles the reply to a request of this type. Only replies to set-up requests matter here. */
  handleReply(node: number, type: string): void {
    if (this.#awaitedTypes.get(node) !== type) return;
    const { setUp, router, now, hostNow } = this.#context;
    this.#awaitedTypes.delete(node);
    this.#lastProgressAt = now();
    const needsSetUp = type === "init" && setUp !== undefined;
    // The other nodes are already running, so keep holding their messages to this node until its
    // set-up is complete.
    if (needsSetUp && !this.#isStarting) return this.#sendSetUp(node, setUp);
    router.releaseHeld(node, hostNow());
    if (!this.#isStarting || !this.areReady) return;
    this.#isStarting = false;
    if (needsSetUp) { for (const otherNode of this.allNodes) this.#sendSetUp(otherNode, setUp); }
  }

  get #setUpTimeoutMs(): Millis {
    const { timeoutMs, nodes } = this.#context;
    return 2 * timeoutMs * Math.max(1, nodes / NODES_PER_TIMEOUT);
  }

  #firstUnreadyNode(): number | undefined {
    return this.areReady
      ? undefined
      : this.#awaitedTypes.keys().find((node) => !this.#pauses.has(node));
  }

  #sendSetUp(node: number, request: RequestBody): void {
    this.#awaitedTypes.set(node, request.type);
    this.#lastProgressAt = this.#context.now();
    this.#context.clients.setUp(node, request, this.#lastProgressAt);
  }
}
