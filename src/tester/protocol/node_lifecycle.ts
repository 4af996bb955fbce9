/**
 * The lifecycle of a test run's nodes: each is started and set up, and may be paused, killed and
 * restarted.
 *
 * A node receives `init`, and then any set-up request of its workload. At the start, all nodes
 * answer `init` before any receives the set-up request, as in Maelstrom.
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
  /** The run's clock, and the host's. */
  now(): Millis;
  hostNow(): Millis;
}

/** A set-up request that timed out. */
export interface SetUpTimeout {
  readonly node: number;
  readonly type: string;
  readonly waitedMs: Millis;
}

/** This many nodes must start within twice the timeout; more get proportionally longer. */
const NODES_PER_TIMEOUT = 5;

export class NodeLifecycle {
  readonly #context: NodeContext;
  /** By node: the number of active pauses. */
  readonly #pauseCounts: number[];
  /** By node: the type of the request that it must answer before it is ready. */
  readonly #awaitedTypes = new Map<number, string>();
  /** Whether some nodes haven't answered their first `init`. */
  #isStarting = true;
  /**
   * When any node last received or answered a set-up request. The timeout counts from then, because
   * with few cores, nodes start one after the other.
   */
  #progressAt: Millis = 0;

  constructor(context: NodeContext) {
    this.#context = context;
    this.#pauseCounts = new Array(context.nodes).fill(0);
  }

  /** When a node that isn't ready times out. */
  get deadline(): Millis {
    return this.#firstUnreadyNode() === undefined
      ? Infinity
      : this.#progressAt + this.#setUpTimeoutMs;
  }

  /** Whether all live nodes are set up. */
  get areReady(): boolean {
    return this.#awaitedTypes.size === 0;
  }

  /** The node that has timed out, or null. */
  get expiredSetUp(): SetUpTimeout | null {
    if (this.#context.now() < this.deadline) return null;
    const node = this.#firstUnreadyNode()!;
    return { node, type: this.#awaitedTypes.get(node)!, waitedMs: this.#setUpTimeoutMs };
  }

  get allNodes(): number[] {
    return [...this.#pauseCounts.keys()];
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
    const { router, clients, control, hostNow } = this.#context;
    this.#pauseCounts[node] = 0;
    this.#awaitedTypes.delete(node);
    router.setAlive(node, false, hostNow());
    clients.abandon(node);
    control(node, "kill");
  }

  /** Starts (1) or ends (-1) a pause. Pauses may overlap. */
  changePauseCount(node: number, delta: 1 | -1): void {
    const wasPaused = this.#pauseCounts[node]! > 0;
    const isPaused = (this.#pauseCounts[node] = Math.max(0, this.#pauseCounts[node]! + delta)) > 0;
    if (wasPaused === isPaused) return;
    this.#progressAt = this.#context.now();
    this.#context.control(node, isPaused ? "stop" : "continue");
  }

  /** Handles an answer. Only answers to set-up requests matter here. */
  handleAnswer(node: number, type: string): void {
    if (this.#awaitedTypes.get(node) !== type) return;
    const { setUp, router, now, hostNow } = this.#context;
    this.#awaitedTypes.delete(node);
    this.#progressAt = now();
    const needsSetUp = type === "init" && setUp !== undefined;
    // The other nodes are already running, so keep holding their messages until the set-up is
    // complete.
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
      : this.#awaitedTypes.keys().find((node) => this.#pauseCounts[node] === 0);
  }

  #sendSetUp(node: number, request: RequestBody): void {
    this.#awaitedTypes.set(node, request.type);
    this.#progressAt = this.#context.now();
    this.#context.clients.setUp(node, request, this.#progressAt);
  }
}
