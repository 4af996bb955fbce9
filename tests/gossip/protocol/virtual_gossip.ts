/**
 * A gossip network in virtual time: the real nodes, a network that does what the test says, and machines
 * that say whether anybody listens.
 *
 * ```ts
 * import { VirtualGossip } from "./virtual_gossip.ts";
 *
 * const network = new VirtualGossip({ seed: 1 });
 * network.bootChain(3);
 * network.runUntil(() => network.isComplete);
 * network.say("n0", "hello");
 * network.runUntil(() => network.running.every((node) => network.texts(node).includes("hello")));
 * ```
 *
 * @module
 */

import assert from "node:assert/strict";
import type { Millis } from "../../../src/core/protocol/process.ts";
import { Random } from "../../../src/core/protocol/random.ts";
import { GossipNode } from "../../../src/gossip/protocol/gossip_node.ts";
import {
  DEFAULT_MEMBERSHIP,
  type GossipOptions,
  type GossipOutbox,
} from "../../../src/gossip/protocol/gossip_options.ts";
import type {
  GossipMessage,
  MemberRecord,
  NodeName,
  Rumor,
} from "../../../src/gossip/protocol/messages.ts";
import { deepCopy, VirtualProcess, VirtualWorld } from "../../core/protocol/virtual_world.ts";

/** Knobs that are as the command has them. */
const KNOBS: Omit<GossipOptions, "name" | "address" | "run" | "incarnation"> = {
  ...DEFAULT_MEMBERSHIP,
  mode: "push",
  reaction: "feedback",
  stop: "counter",
  k: 5,
  fanout: 3,
  intervalMs: 200,
  antiEntropyMs: 10_000,
  wantsReceipts: true,
  keepBytes: 64 * 1024 * 1024,
  keepRumors: 10_000,
};

/** How a network is set up. */
export interface VirtualGossipOptions {
  readonly seed: number;
  /** Of all nodes. */
  readonly knobs?: Partial<GossipOptions>;
  /** How likely a message is lost. */
  readonly loss?: number;
  /** Delays of messages are between these. */
  readonly delayMs?: readonly [min: Millis, max: Millis];
  /** Whether machines say that nobody listens, where that is so. */
  readonly answersChecks?: boolean;
}

/** What a node told its host. */
interface PeerEvent {
  readonly at: Millis;
  readonly node: NodeName;
  readonly peer: NodeName;
  readonly isUp: boolean;
}

/** A process of a node, and what it has told. */
interface VirtualNode {
  readonly process: VirtualProcess<GossipNode>;
  readonly heard: Rumor[];
  readonly up: Set<NodeName>;
}

/** All nodes, and what is between them. A node is found by the name of its machine, which is its own
 * unless another is said. */
export class VirtualGossip extends VirtualWorld {
  readonly #seed: number;
  readonly #knobs: Partial<GossipOptions>;
  readonly #answersChecks: boolean;
  readonly #longestMs: Millis;
  readonly #random: Random;
  readonly #nodes = new Map<string, VirtualNode>();
  /** Names that another machine than their own has had. */
  readonly #shared = new Set<NodeName>();
  #boots = 0;
  /** How likely a message is lost from now on. */
  loss: number;
  /** How long a message takes. */
  delayOf: (message: GossipMessage) => Millis;
  /** Whether messages can't go from one machine to another. */
  isCut: (from: string, to: string) => boolean = () => false;
  /** Whether a firewall answers connections from one machine to another with a reset. */
  isRejected: (from: string, to: string) => boolean = () => false;
  readonly events: PeerEvent[] = [];
  /** The names of those that were displaced, and the nodes that have left, as they said. */
  readonly displaced: NodeName[] = [];
  readonly left = new Map<NodeName, GossipNode>();
  /** All messages that were sent. */
  sent: GossipMessage[] = [];

  constructor(options: VirtualGossipOptions) {
    const { seed, knobs = {}, loss = 0, delayMs = [0.5, 2], answersChecks = true } = options;
    super();
    this.#seed = seed;
    this.#knobs = knobs;
    this.#answersChecks = answersChecks;
    this.#longestMs = delayMs[1];
    this.#random = new Random([seed, 0]);
    this.loss = loss;
    this.delayOf = () => this.#random.between(...delayMs);
  }

  // --- what is done to nodes

  /** A process begins to run; it knows one other, or none. */
  boot(
    name: NodeName,
    contact?: NodeName,
    { at = name, incarnation = 1000 * ++this.#boots, knobs = {} }: {
      readonly at?: string;
      readonly incarnation?: number;
      /** Of this node only. */
      readonly knobs?: Partial<GossipOptions>;
    } = {},
  ): void {
    assert.ok(!this.#nodes.has(at), `a node runs at ${at}`);
    if (at !== name) this.#shared.add(name);
    const run = ++this.#boots;
    const identity = { name, address: addressOf(at), run, incarnation };
    const told = { heard: [] as Rumor[], up: new Set<NodeName>() };
    const process = new VirtualProcess(this, () =>
      new GossipNode(
        { ...KNOBS, ...this.#knobs, ...knobs, ...identity },
        this.#outbox(name, at, told),
        new Random([this.#seed, run]),
        this.now,
      ));
    this.#nodes.set(at, { process, ...told });
    if (contact !== undefined) this.join(at, contact);
  }

  /** Boots n0, n1 and so on, each of which knows the one before. */
  bootChain(size: number): void {
    for (let i = 0; i < size; i++) this.boot(`n${i}`, i === 0 ? undefined : `n${i - 1}`);
  }

  join(at: string, contact: NodeName): void {
    const to = { name: contact, address: addressOf(contact) };
    this.#at(at).process.do((node, now) => node.join(to, now));
  }

  /** It is gone, and what is on its way to it is lost. */
  kill(at: string): void {
    this.#at(at).process.end();
    this.#nodes.delete(at);
  }

  /** It stands still for so long; what comes waits. */
  pause(at: string, ms: Millis): void {
    const { process } = this.#at(at);
    process.pause();
    this.after(ms, () => process.resume());
  }

  say(at: string, text: string): void {
    this.#at(at).process.do((node, now) => void node.say(text, now));
  }

  leave(at: string): void {
    this.#at(at).process.do((node, now) => node.leave(now));
  }

  // --- what can be seen

  /** A running node. */
  node(at: string): GossipNode {
    return this.#at(at).process.protocol;
  }

  /** Where nodes run. */
  get running(): string[] {
    return [...this.#nodes.keys()];
  }

  /** Whom a node takes to be up, in the order of their names. */
  up(at: string): NodeName[] {
    return [...this.#at(at).up].toSorted();
  }

  /** What a node knows of another one. */
  known(at: string, name: NodeName): MemberRecord | undefined {
    return this.node(at).members.find((member) => member.name === name);
  }

  /** What a node has heard, in its sequence. */
  heard(at: string): readonly Rumor[] {
    return this.#at(at).heard;
  }

  /** The texts of it. */
  texts(at: string): string[] {
    return this.heard(at).map(({ text }) => text);
  }

  /** Whether each node that runs takes all others that run to be up, and nobody else. */
  get isComplete(): boolean {
    const { size } = this.#nodes;
    for (const { up } of this.#nodes.values()) {
      // Counting first, because that is quick.
      if (up.size !== size - 1) return false;
    }
    const names = this.running.toSorted();
    return names.every((name) => this.up(name).join() === names.filter((n) => n !== name).join());
  }

  /** Whether no node that runs takes this one to be up. */
  isMissed(name: NodeName): boolean {
    return this.#nodes.values().every(({ up }) => !up.has(name));
  }

  /** What nodes said to have gone since then. */
  downs(since: Millis): string[] {
    return this.events.flatMap(({ at, node, peer, isUp }) =>
      at >= since && !isUp ? [`${at}: ${peer} is down for ${node}`] : []
    );
  }

  /** How many messages of a type were sent. */
  countSent(type: GossipMessage["type"]): number {
    return this.sent.filter((message) => message.type === type).length;
  }

  // --- what nodes want

  #outbox(name: NodeName, at: string, told: Omit<VirtualNode, "process">): GossipOutbox {
    return {
      send: (address, message) => this.#send(at, machineOf(address), message),
      check: (address) => this.#check(at, machineOf(address)),
      heard: (rumor) => told.heard.push(rumor),
      peer: (peer, isUp) => {
        assert.notEqual(told.up.has(peer), isUp, `${peer} changes for ${at}`);
        if (isUp) told.up.add(peer);
        else told.up.delete(peer);
        this.events.push({ at: this.now, node: name, peer, isUp });
      },
      displaced: () => {
        assert.ok(this.#shared.has(name), `nobody else is called ${name}`);
        this.displaced.push(name);
        this.kill(at);
      },
      left: () => {
        this.left.set(name, this.node(at));
        this.kill(at);
      },
    };
  }

  #send(from: string, to: string, message: GossipMessage): void {
    assert.notEqual(from, to, "nobody sends to himself");
    this.sent.push(message);
    if (this.#random.chance(this.loss) || this.isCut(from, to)) return;
    this.after(this.delayOf(message), () => {
      if (this.isCut(from, to)) return;
      this.#nodes.get(to)?.process.do((node, now) => node.receive(deepCopy(message), now));
    });
  }

  #check(from: string, to: string): void {
    if (!this.#answersChecks) return;
    this.after(2 * this.#longestMs, () => {
      const isRejected = this.isRejected(from, to);
      if (!isRejected && (this.isCut(from, to) || this.isCut(to, from))) return;
      const result = !isRejected && this.#nodes.has(to) ? "accepted" : "refused";
      this.#nodes.get(from)?.process.do((node, now) => node[result](addressOf(to), now));
    });
  }

  #at(at: string): VirtualNode {
    const node = this.#nodes.get(at);
    assert.ok(node, `nothing runs at ${at}`);
    return node;
  }
}

function addressOf(machine: string): string {
  return `${machine}:1`;
}

function machineOf(address: string): string {
  return address.slice(0, -2);
}
