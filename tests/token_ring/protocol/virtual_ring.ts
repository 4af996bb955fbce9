/**
 * A ring in virtual time: real nodes, a network that the test controls, disks that keep votes and
 * fence limits, and users that check mutual exclusion. The list never changes; see `machines.ts`.
 *
 * ```ts
 * import { VirtualRing } from "./virtual_ring.ts";
 *
 * const ring = new VirtualRing({ size: 3 });
 * ring.start(0);
 * const request = ring.lock(1);
 * ring.runUntil(() => ring.isGranted(1, request));
 * ```
 */

import assert from "node:assert/strict";
import type { Millis, ProcessId } from "../../../src/base/process.ts";
import { Random } from "../../../src/base/random.ts";
import type {
  RingMessage,
  RingView,
  Token,
  Vote,
} from "../../../src/token_ring/protocol/messages.ts";
import type { LockRequestId, TokenRingOutbox } from "../../../src/token_ring/protocol/outbox.ts";
import {
  RING_RULES,
  type RingRules,
  type TokenRingOptions,
} from "../../../src/token_ring/protocol/ring_options.ts";
import { TokenRing } from "../../../src/token_ring/protocol/token_ring.ts";
import { deepCopy, VirtualProcess, VirtualWorld } from "../../base/virtual_world.ts";

/** Returns the delays of a datagram's copies; empty if it is lost. */
export type Fate = (from: ProcessId, to: ProcessId, message: RingMessage) => readonly Millis[];

export interface VirtualRingOptions {
  readonly size: number;
  readonly leaseMs?: Millis;
  readonly idleHoldMs?: Millis;
  readonly seed?: number;
  /** The nodes' preferred successors. */
  readonly next?: Readonly<Record<ProcessId, ProcessId>>;
  readonly rules?: RingRules;
  /** Returns further options for a node. */
  readonly nodeOptions?: (node: ProcessId) => Partial<TokenRingOptions>;
  /** Nodes that don't run at first. */
  readonly absent?: readonly ProcessId[];
  /** Converts the true time to a node's clock. */
  readonly clock?: (node: ProcessId, trueMs: Millis) => Millis;
}

/** An output of a node, at the true time. */
export type RingEvent =
  & { readonly at: Millis; readonly node: ProcessId }
  & (
    | { readonly type: "arrived"; readonly token: Token }
    | { readonly type: "viewed"; readonly view: RingView }
    | { readonly type: "stored"; readonly vote: Vote }
    | { readonly type: "quorum"; readonly hasQuorum: boolean; readonly reached: number }
    | {
      readonly type: "granted";
      readonly request: LockRequestId;
      readonly fence: number;
      /** By the clock of the node. */
      readonly leaseUntil: Millis;
    }
    | { readonly type: "unlocked"; readonly request: LockRequestId }
    | { readonly type: "lost"; readonly request: LockRequestId }
    | { readonly type: "busy"; readonly holder: ProcessId; readonly fence: number }
    | { readonly type: "reserved"; readonly fenceLimit: number }
    | { readonly type: "left" }
  );

/** The default latency of a datagram. */
export const HOP_MS: Millis = 1;

/** The current use of the lock. It ends with the lease, by its node's clock. */
interface Use {
  readonly node: ProcessId;
  readonly request: LockRequestId;
  readonly fence: number;
  /** By the clock of the node. */
  leaseUntil: Millis;
}

/** All machines of a file, and the network between them. */
export class VirtualRing extends VirtualWorld {
  readonly #options: Required<Omit<VirtualRingOptions, "absent">>;
  readonly #nodes: (VirtualProcess<TokenRing> | null)[] = [];
  readonly #votes: Vote[] = [];
  /** Until when stopped nodes may have promised support, by their clocks. */
  readonly #promisedUntil = new Map<ProcessId, Millis>();
  readonly events: RingEvent[] = [];
  readonly #eventsByType = new Map<string, RingEvent[]>();
  /** Datagrams that were sent, by type. */
  readonly sent = new Map<RingMessage["type"], number>();
  /** The fate of datagrams sent from now on. */
  fate: Fate = () => [HOP_MS];
  /** All tokens so far, as epoch and value, and their epochs. */
  readonly #seen = new Set<string>();
  readonly #epochs = new Set<number>();
  #use: Use | null = null;
  #lastFence = 0;
  #incarnations = 0;
  #requests = 0;
  /** How long each request is to keep the lock. */
  readonly #holdMs = new Map<LockRequestId, Millis>();

  /** Boots all nodes, without starting the ring. */
  constructor(options: VirtualRingOptions) {
    super();
    this.#options = {
      leaseMs: 1500,
      idleHoldMs: 1000,
      seed: 1,
      next: {},
      rules: RING_RULES,
      nodeOptions: () => ({}),
      clock: (node, trueMs) => trueMs + 1e6 * (node + 1),
      ...options,
    };
    for (let node = 0; node < options.size; node++) {
      this.#votes.push({ epoch: 0, candidate: 0 });
      this.#nodes.push(null);
      if (!options.absent?.includes(node)) this.boot(node);
    }
  }

  // --- actions

  /** Starts a process, in quarantine if its predecessor's support may still last. */
  boot(node: ProcessId): void {
    assert.equal(this.#nodes[node], null, `${node} runs already`);
    const isQuarantined = this.clock(node) < (this.#promisedUntil.get(node) ?? -Infinity);
    const { size, leaseMs, idleHoldMs, seed, next, rules } = this.#options;
    const incarnation = ++this.#incarnations;
    const make = () =>
      new TokenRing(
        {
          self: node,
          size,
          incarnation,
          leaseMs,
          idleHoldMs,
          isQuarantined,
          next: next[node] ?? null,
          vote: this.#votes[node]!,
          fenceLimit: this.#storedFenceLimit(node),
          ...this.#options.nodeOptions(node),
        },
        this.#outbox(node),
        new Random([seed, incarnation]),
        this.clock(node),
        rules,
      );
    this.#nodes[node] = new VirtualProcess(this, make, () => this.clock(node));
  }

  /** Kills a process. Its vote and its messages in flight remain. */
  kill(node: ProcessId): void {
    this.#at(node).end();
    this.#nodes[node] = null;
    this.#promisedUntil.set(node, this.clock(node) + this.#options.leaseMs);
  }

  restart(node: ProcessId): void {
    this.kill(node);
    this.boot(node);
  }

  /** Pauses a process. Incoming messages are queued until `resume`. */
  pause(node: ProcessId): void {
    this.#at(node).pause();
  }

  /** Resumes a process, and delivers its queued messages. */
  resume(node: ProcessId): void {
    this.#at(node).resume();
  }

  start(node: ProcessId): void {
    this.#at(node).do((ring, now) => ring.start(now));
  }

  /** Requests the lock. With `holdMs`, it is released that long after the grant. */
  lock(node: ProcessId, holdMs = Infinity, isGuarded = true): LockRequestId {
    const request = ++this.#requests;
    this.#holdMs.set(request, holdMs);
    this.#at(node).do((ring, now) => ring.lock(request, now, isGuarded));
    return request;
  }

  /** Releases the lock, or cancels the request. */
  unlock(node: ProcessId, request: LockRequestId): void {
    this.#record(node, { type: "unlocked", request });
    if (this.#use?.request === request) this.#use = null;
    this.#at(node).do((ring, now) => ring.unlock(request, now));
  }

  leave(node: ProcessId): void {
    if (this.#use?.node === node) this.#use = null;
    this.#at(node).do((ring, now) => ring.leave(now));
  }

  /** Delivers a message that no node has sent. */
  forge(from: ProcessId, to: ProcessId, message: RingMessage): void {
    this.#at(to).do((ring, now) => ring.receive(from, message, now));
  }

  /** What a node's clock shows. */
  clock(node: ProcessId): Millis {
    return this.#options.clock(node, this.now);
  }

  // --- observations

  /** A running node. */
  ring(node: ProcessId): TokenRing {
    return this.#at(node).protocol;
  }

  get running(): ProcessId[] {
    return this.#nodes.flatMap((process, node) => process === null ? [] : [node]);
  }

  /** The nodes that believe they have the token, whether or not the lock is in use. */
  get owners(): ProcessId[] {
    return this.running.filter((node) => this.ring(node).status.owner === node);
  }

  of<T extends RingEvent["type"]>(
    type: T,
    node?: ProcessId,
  ): (RingEvent & { readonly type: T })[] {
    const events = (this.#eventsByType.get(type) ?? []) as (RingEvent & { readonly type: T })[];
    return node === undefined ? events.slice() : events.filter((event) => event.node === node);
  }

  isGranted(node: ProcessId, request: LockRequestId): boolean {
    return this.of("granted", node).some((event) => event.request === request);
  }

  /** Runs until all these requests are granted, each at its node. */
  runUntilGranted(
    requests: readonly (readonly [node: ProcessId, request: LockRequestId])[],
    boundMs?: Millis,
  ): void {
    const isGranted = () => requests.every(([node, request]) => this.isGranted(node, request));
    this.runUntil(isGranted, boundMs);
  }

  /** The nodes that the lock was granted to, in this order. */
  get grants(): ProcessId[] {
    return this.of("granted").map(({ node }) => node);
  }

  /** Returns the members of a node's view. */
  members(node: ProcessId): ProcessId[] {
    return this.ring(node).status.view.members.map((member) => member.node);
  }

  /** All datagrams that were sent. */
  get datagrams(): number {
    return [...this.sent.values()].reduce((sum, count) => sum + count, 0);
  }

  // --- the nodes' outputs

  #outbox(node: ProcessId): TokenRingOutbox {
    const record = (event: Untimed) => this.#record(node, event);
    return {
      send: (to, message) => this.#send(node, to, message),
      storeVote: (vote) => record({ type: "stored", vote }),
      storeFenceLimit: (fenceLimit) => record({ type: "reserved", fenceLimit }),
      storeListState: () => assert.fail("a node without a history has no list state"),
      tokenArrived: (token) => record({ type: "arrived", token }),
      viewChanged: (view) => record({ type: "viewed", view }),
      quorumChanged: (hasQuorum, reached) => record({ type: "quorum", hasQuorum, reached }),
      granted: (request, fence, leaseUntil) => {
        record({ type: "granted", request, fence, leaseUntil });
        this.#grant({ node, request, fence, leaseUntil });
      },
      extended: (request, leaseUntil) => this.#extend(request, leaseUntil),
      lost: (request) => record({ type: "lost", request }),
      busy: (holder, fence) => record({ type: "busy", holder, fence }),
      left: () => record({ type: "left" }),
    };
  }

  /** Records an output of a node. */
  #record(node: ProcessId, event: Untimed): void {
    const stamped = { at: this.now, node, ...event };
    this.events.push(stamped);
    this.#eventsByType.getOrInsert(event.type, []).push(stamped);
    if (event.type === "arrived") this.#checkToken(node, event.token);
    if (event.type === "stored") this.#votes[node] = event.vote;
    if (event.type === "left") {
      const { supportsUntil } = this.ring(node).status;
      this.kill(node);
      this.#promisedUntil.set(node, supportsUntil); // The node had time to record its exit.
    }
  }

  /** Asserts that a token is at one node at a time, and that its creator has stored its vote. */
  #checkToken(node: ProcessId, { epoch, sequence }: Token): void {
    const state = `${epoch} ${sequence}`;
    assert.ok(!this.#seen.has(state), `the token ${state} is there twice`);
    this.#seen.add(state);
    if (this.#epochs.has(epoch)) return;
    this.#epochs.add(epoch);
    assert.deepEqual(this.#votes[node], { epoch, candidate: node }, "its maker could forget it");
  }

  #storedFenceLimit(node: ProcessId): number {
    return this.of("reserved", node).at(-1)?.fenceLimit ?? 0;
  }

  #send(from: ProcessId, to: ProcessId, message: RingMessage): void {
    if ((message.type === "support" || message.type === "renew") && message.isLease) {
      assert.ok(this.#storedFenceLimit(from) >= message.fenceLimit, "a limit could be forgotten");
    }
    if (message.type === "promise") {
      const { epoch } = message;
      assert.deepEqual(this.#votes[from], { epoch, candidate: to }, "a promise could be forgotten");
    }
    this.sent.set(message.type, (this.sent.get(message.type) ?? 0) + 1);
    assert.notEqual(from, to, "nobody sends to himself");
    for (const delay of this.fate(from, to, message)) {
      const copy = deepCopy(message);
      this.after(delay, () => {
        this.#nodes[to]?.do((ring, now) => ring.receive(from, copy, now));
      });
    }
  }

  /**
   * Asserts that no other node uses the lock, and that the fencing number is higher than all
   * before.
   */
  #grant(use: Use): void {
    const other = this.#use;
    if (other !== null) {
      const isOver = this.#options.clock(other.node, this.now) >= other.leaseUntil;
      assert.ok(isOver, `${use.node} has got the lock while ${other.node} uses it`);
    }
    assert.ok(use.fence > this.#lastFence, `fence ${use.fence} after ${this.#lastFence}`);
    const leftMs = use.leaseUntil - this.clock(use.node);
    assert.ok(leftMs >= this.#options.leaseMs / 4, `${leftMs} ms are no time to use a lock`);
    this.#lastFence = use.fence;
    this.#use = use;
    const process = this.#nodes[use.node];
    const holdMs = this.#holdMs.get(use.request)!;
    if (holdMs === Infinity) return;
    this.after(holdMs, () => {
      if (this.#use?.request === use.request && this.#nodes[use.node] === process) {
        this.unlock(use.node, use.request);
      }
    });
  }

  #extend(request: LockRequestId, leaseUntil: Millis): void {
    if (this.#use?.request !== request) return;
    assert.ok(leaseUntil > this.#use.leaseUntil, "an extended lease lasts longer");
    this.#use.leaseUntil = leaseUntil;
  }

  #at(node: ProcessId): VirtualProcess<TokenRing> {
    const process = this.#nodes[node];
    assert.ok(process, `${node} doesn't run`);
    return process;
  }
}

/** An event without its time and node, distributed over the union. */
type Untimed = RingEvent extends infer Event
  ? Event extends RingEvent ? Omit<Event, "at" | "node"> : never
  : never;
