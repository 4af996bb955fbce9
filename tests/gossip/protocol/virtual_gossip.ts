/**
 * A gossip network in virtual time: real nodes, a network that the test controls, and machines that
 * answer port checks.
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
 */

import assert from "node:assert/strict";
import type { Millis } from "../../../src/base/process.ts";
import { Random } from "../../../src/base/random.ts";
import { GossipNode } from "../../../src/gossip/protocol/gossip_node.ts";
import {
  DEFAULT_MEMBERSHIP,
  type GossipOptions,
  type GossipOutbox,
} from "../../../src/gossip/protocol/gossip_options.ts";
import type {
  DeliveredRumor,
  GossipMessage,
  MemberRecord,
  NodeName,
} from "../../../src/gossip/protocol/messages.ts";
import { deepCopy, VirtualProcess, VirtualWorld } from "../../base/virtual_world.ts";

/** The command's default settings. */
export const KNOBS: Omit<GossipOptions, "name" | "address" | "run" | "incarnation"> = {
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

export interface VirtualGossipOptions {
  readonly seed: number;
  /** Settings for all nodes. */
  readonly knobs?: Partial<GossipOptions>;
  /** The probability that a message is lost. */
  readonly loss?: number;
  /** The range of message delays. */
  readonly delayMs?: readonly [min: Millis, max: Millis];
  /** Whether machines refuse connections to ports without a listener. */
  readonly answersChecks?: boolean;
}

/** An up or down event that a node reported. */
interface PeerEvent {
  readonly at: Millis;
  readonly node: NodeName;
  readonly peer: NodeName;
  readonly isUp: boolean;
}

/** A process of a node, and its outputs. */
interface VirtualNode {
  readonly process: VirtualProcess<GossipNode>;
  readonly heard: DeliveredRumor[];
  readonly up: Set<NodeName>;
}

/**
 * All nodes and the network between them. Nodes are addressed by machine name, which defaults to
 * the node's name.
 */
export class VirtualGossip extends VirtualWorld {
  readonly #seed: number;
  readonly #knobs: Partial<GossipOptions>;
  readonly #answersChecks: boolean;
  readonly #longestMs: Millis;
  readonly #random: Random;
  readonly #nodes = new Map<string, VirtualNode>();
  /** Node names that have been used on another machine. */
  readonly #shared = new Set<NodeName>();
  /** The default machines file: each name so far, at its first machine. */
  readonly #file: Record<NodeName, string> = {};
  #boots = 0;
  /** The probability that a message is lost from now on. */
  loss: number;
  /** How long a message takes. */
  delayOf: (message: GossipMessage) => Millis;
  /** Whether messages can't go from one machine to another. */
  isCut: (from: string, to: string) => boolean = () => false;
  /** Changes each message on its way. */
  rewrite: (message: GossipMessage) => GossipMessage = (message) => message;
  /** Whether a firewall answers connections from one machine to another with a reset. */
  isRejected: (from: string, to: string) => boolean = () => false;
  readonly events: PeerEvent[] = [];
  /** The nodes that have reported being displaced, and those that have reported leaving. */
  readonly displaced: NodeName[] = [];
  readonly left = new Map<NodeName, GossipNode>();
  /** How many rumors the latest process of each machine had when it became ready. */
  readonly heardWhenReady = new Map<string, number>();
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

  // --- actions

  /** Starts a process, with one contact or without. */
  boot(
    name: NodeName,
    contact?: NodeName,
    { at = name, incarnation = 1000 * ++this.#boots, knobs = {} }: {
      readonly at?: string;
      readonly incarnation?: number;
      /** Settings for this node only. */
      readonly knobs?: Partial<GossipOptions>;
    } = {},
  ): void {
    assert.ok(!this.#nodes.has(at), `a node runs at ${at}`);
    if (at !== name) this.#shared.add(name);
    this.heardWhenReady.delete(at);
    const run = ++this.#boots;
    const identity = { name, address: addressOf(at), run, incarnation };
    const outputs = { heard: [] as DeliveredRumor[], up: new Set<NodeName>() };
    const process = new VirtualProcess(this, () =>
      new GossipNode(
        { ...KNOBS, ...this.#knobs, ...knobs, ...identity },
        this.#outbox(name, at, outputs),
        new Random([this.#seed, run]),
        this.now,
      ));
    this.#nodes.set(at, { process, ...outputs });
    this.#file[name] ??= at;
    this.list(at, this.#file);
    if (contact !== undefined) this.join(at, contact);
  }

  /** Boots n0, n1 and so on, each of which knows the one before. */
  bootChain(size: number): void {
    for (let i = 0; i < size; i++) this.boot(`n${i}`, i === 0 ? undefined : `n${i - 1}`);
  }

  join(at: string, contact: NodeName, contactAt = contact): void {
    const to = { name: contact, address: addressOf(contactAt) };
    this.#at(at).process.do((node, now) => node.join(to, now));
  }

  /** Gives a node a machines file, as the machine of each name. */
  list(at: string, machines: Readonly<Record<NodeName, string>>): void {
    this.node(at).setMachines(
      Object.entries(machines).map(([name, machine]) => ({ name, address: addressOf(machine) })),
    );
  }

  /** Kills a process. Messages in flight to it are lost. */
  kill(at: string): void {
    this.#at(at).process.end();
    this.#nodes.delete(at);
  }

  /** Pauses a process. Incoming messages are queued. */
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

  // --- observations

  /** A running node. */
  node(at: string): GossipNode {
    return this.#at(at).process.protocol;
  }

  /** The machines with a running node. */
  get running(): string[] {
    return [...this.#nodes.keys()];
  }

  /** Returns the members that a node considers up, sorted by name. */
  up(at: string): NodeName[] {
    return [...this.#at(at).up].toSorted();
  }

  /** Returns a node's record of another node. */
  known(at: string, name: NodeName): MemberRecord | undefined {
    return this.node(at).members.find((member) => member.name === name);
  }

  /** Returns the rumors that a node has delivered, in order. */
  heard(at: string): readonly DeliveredRumor[] {
    return this.#at(at).heard;
  }

  /** Returns the texts of those rumors. */
  texts(at: string): string[] {
    return this.heard(at).map(({ text }) => text);
  }

  /** Whether each running node considers exactly the other running nodes to be up. */
  get isComplete(): boolean {
    const { size } = this.#nodes;
    for (const { up } of this.#nodes.values()) {
      // Counting first, because that is quick.
      if (up.size !== size - 1) return false;
    }
    const names = this.running.toSorted();
    return names.every((name) => this.up(name).join() === names.filter((n) => n !== name).join());
  }

  /** Returns whether all running nodes consider this one down. */
  isDownEverywhere(name: NodeName): boolean {
    return this.#nodes.values().every(({ up }) => !up.has(name));
  }

  /** Returns the down events since the given time. */
  downs(since: Millis): string[] {
    return this.events.flatMap(({ at, node, peer, isUp }) =>
      at >= since && !isUp ? [`${at}: ${peer} is down for ${node}`] : []
    );
  }

  /** How many messages of a type were sent. */
  countSent(type: GossipMessage["type"]): number {
    return this.sent.filter((message) => message.type === type).length;
  }

  // --- the nodes' outputs

  #outbox(name: NodeName, at: string, outputs: Omit<VirtualNode, "process">): GossipOutbox {
    return {
      send: (address, message) => this.#send(at, machineOf(address), message),
      checkPort: (address) => this.#check(at, machineOf(address)),
      deliver: (rumor) => outputs.heard.push(rumor),
      peerChanged: (peer, isUp) => {
        assert.notEqual(outputs.up.has(peer), isUp, `${peer} changes for ${at}`);
        if (isUp) outputs.up.add(peer);
        else outputs.up.delete(peer);
        this.events.push({ at: this.now, node: name, peer, isUp });
      },
      neighborChanged: () => {},
      ready: () => this.heardWhenReady.set(at, outputs.heard.length),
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
      this.#nodes.get(to)?.process.do((node, now) =>
        node.receive(deepCopy(this.rewrite(message)), now)
      );
    });
  }

  #check(from: string, to: string): void {
    if (!this.#answersChecks) return;
    this.after(this.#longestMs, () => {
      const isRejected = this.isRejected(from, to);
      if (!isRejected && (this.isCut(from, to) || this.isCut(to, from))) return;
      const result = !isRejected && this.#nodes.has(to) ? "accepted" : "refused";
      this.after(this.#longestMs, () => {
        this.#nodes.get(from)?.process.do((node, now) => node[result](addressOf(to), now));
      });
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
