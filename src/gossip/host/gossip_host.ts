/**
 * A gossip node on real sockets and a real clock.
 *
 * @module
 */

import type { Contact } from "../protocol/contacts.ts";
import { GossipNode, type GossipStatus } from "../protocol/gossip_node.ts";
import {
  DEFAULT_MEMBERSHIP,
  type GossipOptions,
  type GossipOutbox,
  type MongeringOptions,
} from "../protocol/gossip_options.ts";
import type {
  GossipMessage,
  MemberRecord,
  NodeName,
  Rumor,
  RumorId,
} from "../protocol/messages.ts";
import type { Millis } from "../../core/protocol/process.ts";
import { Random } from "../../core/protocol/random.ts";
import {
  type Address,
  advertisedAddress,
  formatAddress,
  isUnspecified,
} from "../../core/protocol/address.ts";
import { type GossipTraffic, GossipTransport } from "./gossip_transport.ts";
import type { Door, Refusals } from "../../core/host/door.ts";
import type { LinkSpec } from "../../core/host/links/link_spec.ts";
import { NewsQueue } from "../../core/host/news_queue.ts";
import { pause } from "../../core/host/pause.ts";
import { WakeUpTimer } from "../../core/host/wake_up_timer.ts";

export { MAX_MEMBERS, MAX_RUMOR_BYTES } from "../protocol/messages.ts";
export type { MemberRecord, Rumor } from "../protocol/messages.ts";

/** How many bytes of rumors to keep for others by default: the oldest go first. */
export const KEEP_BYTES = 64 * 1024 * 1024;

/** How many rumors to keep for others by default. */
export const KEEP_RUMORS = 100_000;

/** A leaving node ends when nobody has taken any of its last words for this time. */
const LEAVE_WITHIN_MS: Millis = 10_000;

/** A node's options. */
export interface GossipHostOptions
  extends
    MongeringOptions,
    Pick<GossipOptions, "name" | "fanout" | "intervalMs" | "antiEntropyMs"> {
  /** Its address in the machines file. */
  readonly address: Address;
  /** Where it listens, on UDP and TCP, if not at `address`. */
  readonly listen?: Address | undefined;
  /** Where others reach it, if not where it listens. Port 0 means the socket's. */
  readonly advertise?: Address | undefined;
  /** @default {KEEP_BYTES} */
  readonly keepBytes?: number;
  /** @default {KEEP_RUMORS} */
  readonly keepRumors?: number;
  /** The emulated link to all others: affects datagrams.
   *
   * @default {{}} */
  readonly link?: Partial<LinkSpec>;
  /** Lets in who may take part; everybody by default. */
  readonly door?: Door | undefined;
  /** Called with each event, once the node has handled it. */
  readonly onEvent: (event: GossipEvent) => void;
}

/** An event at a node. */
export type GossipEvent =
  /** A rumor new to this node, its own included. */
  | { readonly type: "rumor"; readonly rumor: Rumor }
  /** A node has joined, returned or gone. */
  | { readonly type: "peer"; readonly name: NodeName; readonly isUp: boolean };

/** A node's status and costs. */
export interface GossipReport extends GossipStatus, GossipTraffic {
  /** The other nodes it knows, by name. */
  readonly peers: readonly MemberRecord[];
  /** Nodes it was told to join that don't answer. */
  readonly sought: readonly Contact[];
  /** What it hasn't let in. */
  readonly refused: Refusals;
}

/** A node that takes part until it leaves. */
export class GossipHost implements GossipOutbox {
  readonly #options: GossipHostOptions;
  readonly #transport: GossipTransport;
  readonly #node: GossipNode;
  readonly #news = new NewsQueue();
  readonly #left = Promise.withResolvers<void>();
  readonly #failed = Promise.withResolvers<never>();
  readonly #timer = new WakeUpTimer(() => this.endTurn());
  #isClosed = false;

  /**
   * Binds the node's address and starts; it knows nobody yet.
   *
   * @throws {Error} in one line that names the address, if it is taken.
   */
  static async open(options: GossipHostOptions): Promise<GossipHost> {
    let host: GossipHost | null = null;
    const transport = await GossipTransport.open(
      options.listen ?? options.address,
      {
        receive: (message) => host?.receive(message),
        accepted: (address) => host?.accepted(address),
        refused: (address) => host?.refused(address),
        endTurn: () => host?.endTurn(),
        needsTurn: () => host?.needsTurn() ?? false,
      },
      options.link,
      options.door,
    );
    host = new GossipHost(options, transport);
    transport.scheduleTurn();
    return host;
  }

  private constructor(options: GossipHostOptions, transport: GossipTransport) {
    const { onEvent: _, link: _link, ...others } = options;
    const run = drawNumber();
    this.#options = options;
    this.#transport = transport;
    this.#failed.promise.catch(() => {}); // Awaiting it still rejects.
    this.#node = new GossipNode(
      {
        ...DEFAULT_MEMBERSHIP,
        keepBytes: KEEP_BYTES,
        keepRumors: KEEP_RUMORS,
        ...others,
        address: formatAddress(reachedAt(options, transport.address)),
        run,
        incarnation: Date.now(),
        wantsReceipts: true,
      },
      this,
      new Random([run, drawNumber()]),
      performance.now(),
    );
  }

  /** Where it listens. */
  get address(): Address {
    return this.#transport.address;
  }

  /** Rejects when the node can't go on because another process has its name. */
  get failed(): Promise<never> {
    return this.#failed.promise;
  }

  /** Status. */
  get report(): GossipReport {
    const peers = this.#node.members.filter(({ name }) => name !== this.#options.name)
      .sort((a, b) => a.name < b.name ? -1 : 1);
    return {
      ...this.#node.status,
      ...this.#transport.traffic,
      peers,
      sought: this.#node.sought,
      refused: this.#options.door?.refused ?? {},
    };
  }

  /** The rumors it keeps, in the order they were heard. */
  get rumors(): readonly Rumor[] {
    return this.#node.rumors;
  }

  /**
   * Says something to all.
   *
   * @returns The rumor.
   * @throws {RangeError} if the text is longer than {@linkcode MAX_RUMOR_BYTES}.
   */
  say(text: string): Rumor {
    return this.#do((now) => this.#node.say(text.toWellFormed(), now));
  }

  /** Joins this node's network, now or as soon as it is there. */
  join(name: NodeName, address: Address): void {
    this.#do((now) => this.#node.join({ name, address: formatAddress(address) }, now));
  }

  /** Says goodbye to others, then closes. */
  async leave(): Promise<void> {
    if (!this.#isClosed) {
      this.#do((now) => this.#node.leave(now));
      await this.#untilLeft();
      this.#end();
      await this.#transport.finish(LEAVE_WITHIN_MS);
    }
    await this.close();
  }

  async #untilLeft(): Promise<void> {
    const done = new AbortController();
    const left = this.#left.promise.then(() => done.abort());
    for (let before = Infinity; !done.signal.aborted;) {
      const { unheard } = this.#node.status;
      if (unheard >= before) return;
      before = unheard;
      await Promise.race([left, pause(LEAVE_WITHIN_MS, done.signal)]);
    }
  }

  /** Stops at once, as if killed. */
  async close(): Promise<void> {
    this.#end();
    await this.#transport.close();
  }

  // --- from the transport

  /** Takes in a message. */
  receive(message: GossipMessage): void {
    if (this.#isClosed) return;
    this.#node.receive(message, performance.now());
    this.#news.tellAll();
  }

  /** A check's connection was accepted. */
  accepted(address: string): void {
    this.#do((now) => this.#node.accepted(address, now));
  }

  /** A check's connection was refused. */
  refused(address: string): void {
    this.#do((now) => this.#node.refused(address, now));
  }

  /** Whether the timer would be too late. */
  needsTurn(): boolean {
    return this.#node.deadline < this.#timer.at;
  }

  /** Does what is due, and sets the timer for the rest. */
  endTurn(): void {
    if (this.#isClosed) return;
    const now = performance.now();
    if (this.#node.deadline <= now) {
      this.#node.tick(now);
      this.#news.tellAll();
    }
    this.#schedule(now);
  }

  // --- GossipOutbox

  send(address: string, message: GossipMessage): void {
    if (!this.#isClosed) this.#transport.send(address, message);
  }

  check(address: string): void {
    if (!this.#isClosed) this.#transport.check(address);
  }

  heard(rumor: Rumor): void {
    this.#news.add(() => this.#options.onEvent({ type: "rumor", rumor }));
  }

  peer(name: NodeName, isUp: boolean): void {
    this.#news.add(() => this.#options.onEvent({ type: "peer", name, isUp }));
  }

  displaced(address: string): void {
    const reason =
      `another node, at ${address}, is also called ${this.#options.name}, and was started ` +
      "later: names must differ";
    this.#news.add(() => this.#failed.reject(new Error(reason)));
  }

  left(): void {
    this.#left.resolve();
  }

  // --- turns

  /** Gives the protocol an input other than a message. */
  #do<T>(input: (now: Millis) => T): T {
    const result = input(performance.now());
    if (!this.#isClosed) this.#transport.scheduleTurn();
    this.#news.tellAll();
    return result;
  }

  /** One timer for all. If it fires early, it is just set again. */
  #schedule(now: Millis): void {
    const at = this.#node.deadline;
    if (at <= now) this.#transport.scheduleTurn();
    else this.#timer.set(at, now);
  }

  #end(): void {
    this.#isClosed = true;
    this.#timer.stop();
  }
}

/** A rumor's name for people and programs. */
export function rumorName({ origin, run, seq }: RumorId): string {
  return `${origin}/${run.toString(16)}/${seq}`;
}

/** The address that a node gives to others. Host names stay names: their IP addresses may change. */
function reachedAt({ address, listen, advertise }: GossipHostOptions, bound: Address): Address {
  const { host, port } = advertisedAddress({ ...listen ?? address, port: bound.port }, advertise);
  if (!isUnspecified(host)) return { host, port };
  // The file may have the port that is forwarded to a fixed one.
  return advertise === undefined && listen?.port !== 0 ? address : { host: address.host, port };
}

/** 1 to 2^32 - 1. */
function drawNumber(): number {
  return crypto.getRandomValues(new Uint32Array(1))[0]! || 1;
}
