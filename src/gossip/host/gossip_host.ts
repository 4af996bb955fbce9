/** A gossip node on real sockets and a real clock. */

import { type Address, formatAddress, readAddress } from "../../base/address.ts";
import type { Millis } from "../../base/process.ts";
import { Random } from "../../base/random.ts";
import type { Refusals } from "../../codec/refusals.ts";
import type { UdpStatus } from "../../codec/udp_status.ts";
import { advertisedAddress, listedListenAddress } from "../../net/bind.ts";
import { type AwaitedPeer, explainsSilence, type UdpMonitor } from "../../net/udp_monitor.ts";
import { CallbackQueue } from "../../os/callback_queue.ts";
import { WakeUpTimer } from "../../os/wake_up_timer.ts";
import type { Contact } from "../protocol/contacts.ts";
import { GossipNode, type GossipStatus } from "../protocol/gossip_node.ts";
import {
  DEFAULT_KEEP_BYTES,
  DEFAULT_KEEP_RUMORS,
  DEFAULT_MEMBERSHIP,
  type GossipOptions,
  type GossipOutbox,
  type MongeringOptions,
} from "../protocol/gossip_options.ts";
import type {
  DeliveredRumor,
  GossipMessage,
  MemberRecord,
  NodeName,
  Rumor,
  RumorId,
} from "../protocol/messages.ts";
import { AddressChecker } from "./address_checker.ts";
import { type GossipTraffic, GossipTransport, type TransportOptions } from "./gossip_transport.ts";

/** How long a node that has left waits for its last messages to be sent. */
const DRAIN_TIMEOUT_MS: Millis = 10_000;

/** A node that ignores this one as an outsider is as silent as one behind a firewall. */
const OUTSIDER_REMEDY =
  "If that node runs, but its machines file lists no node of this network, type 'add NAME' here";

export interface GossipHostOptions
  extends
    MongeringOptions,
    TransportOptions,
    Pick<GossipOptions, "name" | "fanout" | "intervalMs" | "antiEntropyMs" | "usesNeighbors"> {
  /** The node's address in the machines file. */
  readonly address: Address;
  /** Where the node listens, on UDP and TCP, if not at `address`. */
  readonly listen?: Address | undefined;
  /**
   * Where other nodes reach this node, if not at the listening address. Port 0 means the socket's
   * port.
   */
  readonly advertise?: Address | undefined;
  /** @default {DEFAULT_KEEP_BYTES} */
  readonly keepBytes?: number;
  /** @default {DEFAULT_KEEP_RUMORS} */
  readonly keepRumors?: number;
  readonly onWarning?: (reason: string) => void;
  /** Called with each event, after the node has handled the event. */
  readonly onEvent: (event: GossipEvent) => void;
}

export type GossipEvent =
  /** A rumor that is new to this node, including one that it has created. */
  | { readonly type: "rumor"; readonly rumor: DeliveredRumor }
  /** A node has come up or gone down. */
  | { readonly type: "peer"; readonly name: NodeName; readonly isUp: boolean }
  /** With `usesNeighbors`: a node has started or ceased to be a neighbor that is up. */
  | { readonly type: "neighbor"; readonly name: NodeName; readonly isUp: boolean };

/** A node's status and traffic. */
export interface GossipNodeReport extends GossipStatus, GossipTraffic {
  /** The other known nodes, sorted by name. */
  readonly peers: readonly MemberRecord[];
  /** The neighbors that are up, sorted; null without `usesNeighbors`. */
  readonly neighbors: readonly NodeName[] | null;
  /** The contacts that the user named and that don't reply. */
  readonly unansweredContacts: readonly Contact[];
  /** Counts of the traffic that the authenticator has rejected. */
  readonly refused: Refusals;
  readonly udp: UdpStatus;
}

export class GossipHost implements GossipOutbox {
  readonly #options: GossipHostOptions;
  readonly #transport: GossipTransport;
  readonly #node: GossipNode;
  readonly #pendingCallbacks = new CallbackQueue();
  readonly #ready = Promise.withResolvers<void>();
  readonly #leaveFinished = Promise.withResolvers<void>();
  readonly #failure = Promise.withResolvers<never>();
  readonly #timer = new WakeUpTimer(() => this.endTurn());
  readonly #udpMonitor: UdpMonitor | undefined;
  readonly #addressChecker: AddressChecker | undefined;
  #isClosed = false;

  /**
   * Binds the node's address and starts the node, which knows no other members yet.
   *
   * @throws {Error} with a one-line message that names the address, if the address is in use.
   */
  static async open(options: GossipHostOptions): Promise<GossipHost> {
    let host: GossipHost | null = null;
    const transport = await GossipTransport.open(
      listedListenAddress(options.address, options.listen),
      {
        receive: (message, source) => host?.receive(message, source),
        accepted: (address) => host?.accepted(address),
        refused: (address) => host?.refused(address),
        endTurn: () => host?.endTurn(),
        needsTurn: () => host?.needsTurn() ?? false,
      },
      options,
    );
    host = new GossipHost(options, transport);
    transport.scheduleTurn();
    return host;
  }

  private constructor(options: GossipHostOptions, transport: GossipTransport) {
    const { onEvent: _, onWarning, link, ...nodeOptions } = options;
    const self = chooseAdvertisedAddress(options, transport.address);
    const run = randomNonZero();
    this.#options = options;
    this.#transport = transport;
    this.#failure.promise.catch(() => {}); // Callers that await `failed` still get the error.
    this.#node = new GossipNode(
      {
        ...DEFAULT_MEMBERSHIP,
        keepBytes: DEFAULT_KEEP_BYTES,
        keepRumors: DEFAULT_KEEP_RUMORS,
        ...nodeOptions,
        address: formatAddress(self),
        run,
        incarnation: Date.now(),
        wantsReceipts: true,
      },
      this,
      new Random([run, randomNonZero()]),
      performance.now(),
    );
    if (onWarning === undefined || explainsSilence(link)) return;
    this.#addressChecker = new AddressChecker(onWarning);
    this.#udpMonitor = transport.monitorUdp({
      self,
      listAwaited: () => this.#listAwaited(),
      onSuspect: (peer) => {
        const address = formatAddress(peer);
        if (this.#node.unansweredContacts.some((contact) => contact.address === address)) {
          this.#applyInput((now) => this.#node.retry(peer.name, now));
        }
      },
      onWarning: (reason) => onWarning(`${reason}. ${OUTSIDER_REMEDY}`),
    });
  }

  get address(): Address {
    return this.#transport.address;
  }

  /** Resolves when the node has the rumors from before its start. */
  get whenReady(): Promise<void> {
    return this.#ready.promise;
  }

  /** Rejects if the node has to stop because another process has its name. */
  get failed(): Promise<never> {
    return this.#failure.promise;
  }

  get report(): GossipNodeReport {
    const peers = this.#node.members.filter(({ name }) => name !== this.#options.name)
      .sort((a, b) => a.name < b.name ? -1 : 1);
    return {
      ...this.#node.status,
      ...this.#transport.traffic,
      peers,
      neighbors: this.#node.neighbors,
      unansweredContacts: this.#node.unansweredContacts,
      refused: this.#options.authenticator?.refusalCounts ?? {},
      udp: this.#transport.udpStatus,
    };
  }

  /** The stored rumors, in order of arrival. */
  get rumors(): readonly DeliveredRumor[] {
    return this.#node.rumors;
  }

  /**
   * Creates a rumor and starts spreading it.
   *
   * @throws {RangeError} if the text is longer than {@linkcode MAX_RUMOR_BYTES}.
   */
  say(text: string): Rumor {
    return this.#applyInput((now) => this.#node.say(text.toWellFormed(), now));
  }

  /** Joins the given node's network, as soon as that node is reachable. */
  join(name: NodeName, address: Address): void {
    this.#applyInput((now) => this.#node.join({ name, address: formatAddress(address) }, now));
  }

  /** Sets the nodes of the machines file, among which a restarted node looks for its network. */
  setMachines(machines: readonly { name: NodeName; address: Address }[]): void {
    this.#node.setMachines(
      machines.map(({ name, address }) => ({ name, address: formatAddress(address) })),
    );
  }

  /** Leaves the network gracefully, and then closes the sockets. */
  async leave(): Promise<void> {
    if (!this.#isClosed) {
      this.#applyInput((now) => this.#node.leave(now));
      await this.#leaveFinished.promise;
      this.#stop();
      await this.#transport.drainAndClose(DRAIN_TIMEOUT_MS);
    }
    await this.close();
  }

  /** Stops immediately, as if killed. */
  async close(): Promise<void> {
    this.#stop();
    await this.#transport.close();
  }

  // --- from the transport

  receive(message: GossipMessage, source?: Address): void {
    if (this.#isClosed) return;
    if (source !== undefined) this.#addressChecker?.observe(message.from, source);
    this.#node.receive(message, performance.now());
    this.#pendingCallbacks.runAll();
  }

  /** Handles a port check whose TCP connection was accepted. */
  accepted(address: string): void {
    this.#applyInput((now) => this.#node.accepted(address, now));
  }

  /** Handles a port check whose TCP connection was refused. */
  refused(address: string): void {
    this.#applyInput((now) => this.#node.refused(address, now));
  }

  /**
   * Returns whether the protocol's next deadline is earlier than the time that the timer is set to.
   */
  needsTurn(): boolean {
    return this.#node.deadline < this.#timer.at;
  }

  /** Runs the work that is due, and sets the timer for the next deadline. */
  endTurn(): void {
    if (this.#isClosed) return;
    const now = performance.now();
    if (this.#node.deadline <= now) {
      this.#node.tick(now);
      this.#pendingCallbacks.runAll();
    }
    this.#scheduleNextTurn(now);
  }

  // --- GossipOutbox

  send(address: string, message: GossipMessage): void {
    if (!this.#isClosed) this.#transport.send(address, message);
  }

  checkPort(address: string): void {
    if (!this.#isClosed) this.#transport.checkPort(address);
  }

  deliver(rumor: DeliveredRumor): void {
    this.#pendingCallbacks.add(() => this.#options.onEvent({ type: "rumor", rumor }));
  }

  peerChanged(name: NodeName, isUp: boolean): void {
    this.#pendingCallbacks.add(() => this.#options.onEvent({ type: "peer", name, isUp }));
  }

  neighborChanged(name: NodeName, isUp: boolean): void {
    this.#pendingCallbacks.add(() => this.#options.onEvent({ type: "neighbor", name, isUp }));
  }

  displaced(address: string): void {
    const reason =
      `another node, at ${address}, is also called ${this.#options.name}, and was started ` +
      "later: names must differ";
    this.#pendingCallbacks.add(() => this.#failure.reject(new Error(reason)));
  }

  ready(): void {
    this.#ready.resolve();
  }

  left(): void {
    this.#leaveFinished.resolve();
  }

  // --- turns

  /** Passes an input other than a message to the protocol. */
  #applyInput<T>(input: (now: Millis) => T): T {
    const result = input(performance.now());
    if (!this.#isClosed) this.#transport.scheduleTurn();
    this.#pendingCallbacks.runAll();
    return result;
  }

  /** Sets the node's only timer. If the timer fires early, it is set again. */
  #scheduleNextTurn(now: Millis): void {
    const at = this.#node.deadline;
    if (at <= now) this.#transport.scheduleTurn();
    else this.#timer.set(at, now);
  }

  #listAwaited(): AwaitedPeer[] {
    const suspects = this.#node.members.filter(({ state }) => state === "suspect");
    return [...this.#node.unansweredContacts, ...suspects].flatMap((peer) => {
      const address = readAddress(peer.address);
      return address === null ? [] : { name: peer.name, ...address };
    });
  }

  #stop(): void {
    this.#isClosed = true;
    this.#leaveFinished.resolve();
    this.#timer.stop();
    this.#udpMonitor?.close();
    this.#addressChecker?.close();
  }
}

/** Formats a rumor's ID for text and JSON output. */
export function formatRumorId({ origin, run, seq }: RumorId): string {
  return `${origin}/${run.toString(16)}/${seq}`;
}

/**
 * Returns the address that a node advertises. Host names aren't resolved, since their IP addresses
 * may change.
 */
function chooseAdvertisedAddress(
  { address, listen, advertise }: GossipHostOptions,
  boundAddress: Address,
): Address {
  const { host } = listen ?? address;
  return advertisedAddress({ listen, advertise, listed: address }, {
    host,
    port: boundAddress.port,
  });
}

/** Returns a random integer from 1 to 2^32 - 1. */
function randomNonZero(): number {
  return crypto.getRandomValues(new Uint32Array(1))[0]! || 1;
}
