/**
 * The lives of a trial's nodes: each is started and set up, and may be stopped, killed, and started
 * again.
 *
 * A node is told who it is, and then whatever its workload needs. At first, all nodes have answered the
 * one before any is told the other, as in Maelstrom.
 *
 * @module
 */

import type { Millis } from "../../core/protocol/process.ts";
import type { Clients } from "./clients.ts";
import { nodeName } from "./messages.ts";
import type { Post } from "./post.ts";
import type { Question } from "./workloads/workload.ts";

/** What a host can do with a node's process. */
export type NodeAction = "start" | "kill" | "stop" | "continue";

/** Where the nodes are. */
export interface NodeSurroundings {
  readonly nodes: number;
  readonly timeoutMs: Millis;
  /** What each is told after `init`. */
  readonly setUp: Question | undefined;
  readonly post: Post;
  readonly clients: Clients;
  control(node: number, action: NodeAction): void;
  /** The time of the trial, and that of the host. */
  now(): Millis;
  hostNow(): Millis;
}

/** A request that hasn't been answered in its time. */
export interface Silence {
  readonly node: number;
  readonly type: string;
  readonly waitedMs: Millis;
}

/** So many nodes start within twice the timeout; more of them get more time. */
const NODES_AT_ONCE = 5;

/** All nodes. */
export class NodeLives {
  readonly #around: NodeSurroundings;
  /** How many stops last now, by node. */
  readonly #stops: number[];
  /** The type of the request that a node has to answer before it is ready. */
  readonly #owed = new Map<number, string>();
  /** Whether some haven't answered their first `init`. */
  #isBeginning = true;
  /** When a node was last asked, or last answered: on few cores they start one after the other. */
  #progressAt: Millis = 0;

  constructor(surroundings: NodeSurroundings) {
    this.#around = surroundings;
    this.#stops = new Array(surroundings.nodes).fill(0);
  }

  /** When a node that isn't ready counts as silent. */
  get deadline(): Millis {
    return this.#awaited() === undefined ? Infinity : this.#progressAt + this.#patienceMs;
  }

  /** Whether all that live are set up. */
  get areReady(): boolean {
    return this.#owed.size === 0;
  }

  /** The node that is overdue; null if none is. */
  get silence(): Silence | null {
    if (this.#around.now() < this.deadline) return null;
    const node = this.#awaited()!;
    return { node, type: this.#owed.get(node)!, waitedMs: this.#patienceMs };
  }

  get all(): number[] {
    return [...this.#stops.keys()];
  }

  /** Whether a node lives, and is set up. */
  isReady(node: number): boolean {
    return !this.#around.post.dead.has(node) && !this.#owed.has(node);
  }

  start(node: number): void {
    const { post, control, hostNow } = this.#around;
    post.setAlive(node, true, hostNow());
    control(node, "start");
    const names = this.all.map(nodeName);
    this.#ask(node, { type: "init", node_id: names[node], node_ids: names });
  }

  crash(node: number): void {
    const { post, clients, control, hostNow } = this.#around;
    this.#stops[node] = 0;
    this.#owed.delete(node);
    post.setAlive(node, false, hostNow());
    clients.abandon(node);
    control(node, "kill");
  }

  /** Begins a stop, or ends one. They may overlap. */
  stop(node: number, by: 1 | -1): void {
    const wasStopped = this.#stops[node]! > 0;
    const isStopped = (this.#stops[node] = Math.max(0, this.#stops[node]! + by)) > 0;
    if (wasStopped === isStopped) return;
    this.#progressAt = this.#around.now();
    this.#around.control(node, isStopped ? "stop" : "continue");
  }

  /** Takes the answer to a request; most are none of its business. */
  noteAnswer(node: number, type: string): void {
    if (this.#owed.get(node) !== type) return;
    const { setUp, post, now, hostNow } = this.#around;
    this.#owed.delete(node);
    this.#progressAt = now();
    const isNext = type === "init" && setUp !== undefined;
    // The others are at work already, and their messages would come too early.
    if (isNext && !this.#isBeginning) return this.#ask(node, setUp);
    post.open(node, hostNow());
    if (!this.#isBeginning || !this.areReady) return;
    this.#isBeginning = false;
    if (isNext) { for (const each of this.all) this.#ask(each, setUp); }
  }

  get #patienceMs(): Millis {
    const { timeoutMs, nodes } = this.#around;
    return 2 * timeoutMs * Math.max(1, nodes / NODES_AT_ONCE);
  }

  #awaited(): number | undefined {
    return this.areReady ? undefined : this.#owed.keys().find((node) => this.#stops[node] === 0);
  }

  #ask(node: number, question: Question): void {
    this.#owed.set(node, question.type);
    this.#progressAt = this.#around.now();
    this.#around.clients.setUp(node, question, this.#progressAt);
  }
}
