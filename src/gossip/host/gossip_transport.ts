/**
 * Carries gossip messages: small ones by UDP, large ones by TCP on the same port. Messages may be
 * lost on either transport.
 */

import {
  type Address,
  formatAddress,
  type ListenAddress,
  readAddress,
} from "../../base/address.ts";
import type { Millis } from "../../base/process.ts";
import { SAFE_DATAGRAM_BYTES } from "../../codec/tuples.ts";
import type { UdpStatus } from "../../codec/udp_status.ts";
import type { Authenticator } from "../../net/authenticator.ts";
import { DatagramSocket } from "../../net/datagram_socket.ts";
import { EmulatedSender } from "../../net/emulation/emulated_sender.ts";
import type { LinkSpec } from "../../net/emulation/link_spec.ts";
import { openTcp } from "../../net/tcp_client.ts";
import type { TcpConnection } from "../../net/tcp_connection.ts";
import { TcpServer } from "../../net/tcp_server.ts";
import type { SocketOptions } from "../../net/udp/udp_driver.ts";
import {
  type AwaitedPeer,
  explainsSilence,
  UdpMonitor,
  type UdpMonitorOptions,
} from "../../net/udp_monitor.ts";
import { waitAtMost } from "../../os/pause.ts";
import type { GossipMessage } from "../protocol/messages.ts";
import {
  decodeGossip,
  encodeGossip,
  MAX_GOSSIP_BYTES,
  MAX_UDP_BYTES,
  readGossip,
} from "../wire/gossip_messages.ts";
import { GOSSIP_DEADLINE_MS, GossipConnections } from "./gossip_connections.ts";

/** The maximum number of concurrent incoming connections. */
const MAX_CONNECTIONS = 128;

/**
 * A new connection that sends nothing within this time is closed, so that it doesn't count toward
 * `MAX_CONNECTIONS`.
 */
const FIRST_MESSAGE_TIMEOUT_MS: Millis = 2000;

/** How many free UDP ports to try when the port is 0. */
const BIND_ATTEMPTS = 5;

export interface GossipHandler extends PortCheckHandler {
  /** `source` is where a datagram came from. A message over TCP has none. */
  receive(message: GossipMessage, source?: Address): void;
  /** Called after all pending input has been passed to the handler. */
  endTurn(): void;
  /** Returns whether `endTurn` has any work. A turn is one batch of input from the event loop. */
  needsTurn(): boolean;
}

export interface TransportOptions {
  /** The emulated link for outgoing datagrams. TCP is unaffected. */
  readonly link?: Partial<LinkSpec> | undefined;
  /** Authenticates peers; by default all are admitted. */
  readonly authenticator?: Authenticator | undefined;
  readonly socketOptions?: SocketOptions | undefined;
}

export interface GossipTraffic {
  /** Messages sent as datagrams. */
  readonly datagrams: number;
  /** Messages sent over TCP. */
  readonly frames: number;
  /** The bytes sent by UDP and TCP together, excluding UDP and TCP headers. */
  readonly bytes: number;
  /** Messages dropped before sending, because of an invalid address or a full queue. */
  readonly unsent: number;
  /** Malformed messages received. */
  readonly malformed: number;
}

export class GossipTransport {
  readonly #handler: GossipHandler;
  readonly #socket: DatagramSocket;
  readonly #server: TcpServer;
  readonly #sender: EmulatedSender;
  readonly #connections: GossipConnections;
  readonly #portChecker: PortChecker;
  readonly #maxUdpBytes: number;
  #tcpMessageCount = 0;
  #tcpBytes = 0;
  #unsentCount = 0;
  #malformedCount = 0;

  /**
   * Binds an address, for UDP and TCP.
   *
   * @throws {Error} with a one-line message that names the address, if the address is unavailable.
   */
  static async open(
    address: ListenAddress,
    handler: GossipHandler,
    options: TransportOptions = {},
  ): Promise<GossipTransport> {
    for (let attempt = 1;; attempt++) {
      try {
        return await GossipTransport.#bind(address, handler, options);
      } catch (error) {
        // The port that was free for UDP may be taken for TCP.
        if (address.port !== 0 || attempt === BIND_ATTEMPTS) throw error;
      }
    }
  }

  static async #bind(
    address: ListenAddress,
    handler: GossipHandler,
    { link = {}, authenticator, socketOptions }: TransportOptions,
  ): Promise<GossipTransport> {
    let transport: GossipTransport | null = null;
    const socket = await DatagramSocket.open(
      address,
      {
        receive: (bytes, from) => transport?.receiveDatagram(bytes, from),
        endTurn: () => handler.endTurn(),
        needsTurn: () => false, // `#receive` schedules the turns.
      },
      authenticator,
      socketOptions,
    );
    try {
      const server = await TcpServer.listen(
        socket.address,
        async (connection) => await transport?.serve(connection),
        {
          maxConnections: MAX_CONNECTIONS,
          maxFrameBytes: MAX_GOSSIP_BYTES,
          deadlineMs: GOSSIP_DEADLINE_MS,
          firstDeadlineMs: FIRST_MESSAGE_TIMEOUT_MS,
          emulatesSilence: explainsSilence(link),
          authenticator,
        },
      );
      return transport = new GossipTransport(socket, server, handler, link, authenticator);
    } catch (error) {
      await socket.close();
      throw error;
    }
  }

  private constructor(
    socket: DatagramSocket,
    server: TcpServer,
    handler: GossipHandler,
    link: Partial<LinkSpec>,
    authenticator: Authenticator | undefined,
  ) {
    this.#connections = new GossipConnections(authenticator);
    this.#handler = handler;
    this.#socket = socket;
    this.#maxUdpBytes = Math.min(MAX_UDP_BYTES, socket.payloadCapacity(SAFE_DATAGRAM_BYTES));
    this.#server = server;
    const seed = crypto.getRandomValues(new Uint32Array(1))[0]!;
    this.#sender = new EmulatedSender(socket, link, seed);
    this.#portChecker = new PortChecker(handler);
  }

  get address(): Address {
    return this.#socket.address;
  }

  get udpStatus(): UdpStatus {
    return this.#socket.status;
  }

  get traffic(): GossipTraffic {
    const { datagrams, bytes, unsent } = this.#socket.counts;
    return {
      datagrams,
      frames: this.#tcpMessageCount,
      bytes: bytes + this.#tcpBytes,
      unsent: unsent + this.#unsentCount,
      malformed: this.#malformedCount + this.#server.counters.malformed,
    };
  }

  /** The number of open outgoing connections. */
  get connections(): number {
    return this.#connections.size;
  }

  /** Sends a message to `HOST:PORT`, best effort. */
  send(address: string, message: GossipMessage): void {
    const to = readAddress(address);
    const bytes = encodeGossip(message);
    if (to === null) this.#unsentCount++;
    else if (bytes.length > this.#maxUdpBytes) this.#sendByTcp(to, bytes, toDedupKey(message));
    else if (!this.#sender.send(to, bytes)) this.#unsentCount++;
  }

  /**
   * Tries to open a TCP connection to `HOST:PORT`, and notifies the handler if the connection is
   * accepted or refused.
   */
  checkPort(address: string): void {
    const to = readAddress(address);
    if (to !== null) void this.#portChecker.check(to);
  }

  /** Starts a monitor on the socket, which the caller must close. */
  monitorUdp(options: UdpMonitorOptions<AwaitedPeer>): UdpMonitor {
    return new UdpMonitor(this.#socket, options);
  }

  /** Calls the handler's `endTurn` after all other work of this turn. */
  scheduleTurn(): void {
    this.#socket.scheduleTurn();
  }

  /** Sends the queued messages for at most `timeoutMs`, and then closes the transport. */
  async drainAndClose(timeoutMs: Millis): Promise<void> {
    const datagramsDrained = waitAtMost(timeoutMs, this.#sender.drained());
    await Promise.all([datagramsDrained, this.#connections.drainAndClose(timeoutMs)]);
    await this.close();
  }

  /** Closes the transport immediately, dropping any queued messages. */
  async close(): Promise<void> {
    this.#portChecker.close();
    this.#sender.close();
    this.#connections.close();
    await Promise.all([this.#socket.close(), this.#server.close()]);
  }

  receiveDatagram(bytes: Uint8Array, { hostname: host, port }: Deno.NetAddr): void {
    const message = decodeGossip(bytes);
    if (message === null) this.#malformedCount++;
    else this.#receive(message, { host, port });
  }

  async serve(connection: TcpConnection): Promise<void> {
    for await (const value of connection) {
      const message = readGossip(value);
      if (message === null) {
        const reason = "it isn't a message of a gossip network";
        void connection.send({ type: "error", reason });
        return await connection.reject(reason);
      }
      this.#receive(message);
    }
  }

  #receive(message: GossipMessage, source?: Address): void {
    this.#connections.observeIncarnation(message.from.address, message.from.incarnation);
    this.#handler.receive(message, source);
    // A scheduled turn comes after the output of a new rumor. If the socket ended the turn with its
    // batch, the rumor would be forwarded first, and printed only after the nodes that this wakes.
    if (this.#handler.needsTurn()) this.scheduleTurn();
  }

  #sendByTcp(to: Address, bytes: Uint8Array, dedupKey: string | null): void {
    if (!this.#connections.send(to, bytes, dedupKey)) {
      this.#unsentCount++;
      return;
    }
    this.#tcpMessageCount++;
    this.#tcpBytes += bytes.length;
  }
}

/**
 * Returns a key for the rumors in a message, to detect duplicates in a send queue. Returns null
 * unless the message is a supply or a push.
 */
function toDedupKey(message: GossipMessage): string | null {
  if (message.type === "supply") return "supply";
  if (message.type !== "push") return null;
  return message.rumors.map(({ origin, run, seq }) => `${origin} ${run} ${seq}`).join();
}

/** The maximum number of concurrent port checks. Further ones are skipped. */
const MAX_PORT_CHECKS = 64;

const PORT_CHECK_TIMEOUT_MS: Millis = 2000;

/** Receives the results of port checks. A check that times out reports nothing. */
interface PortCheckHandler {
  accepted(address: string): void;
  refused(address: string): void;
}

/**
 * Checks whether other nodes' TCP ports accept connections.
 *
 * If a process was killed, its machine refuses connections to its port. If the process is busy or
 * stopped, the machine still accepts them. A firewall may refuse connections too, so
 * `protocol/refusals.ts` decides what a refusal means.
 */
class PortChecker {
  readonly #handler: PortCheckHandler;
  readonly #inFlight = new Map<string, AbortController>();

  constructor(handler: PortCheckHandler) {
    this.#handler = handler;
  }

  /** Checks an address, unless that address is already being checked. */
  async check(address: Address): Promise<void> {
    const key = formatAddress(address);
    if (this.#inFlight.has(key) || this.#inFlight.size >= MAX_PORT_CHECKS) return;
    const abort = new AbortController();
    this.#inFlight.set(key, abort);
    const options = { timeoutMs: PORT_CHECK_TIMEOUT_MS, signal: abort.signal };
    const failure = await openTcp("node", address, options)
      .then((connection) => connection.close()).catch((error: Error) => error);
    this.#inFlight.delete(key);
    if (abort.signal.aborted) return;
    if (failure === undefined) this.#handler.accepted(key);
    else if (failure.cause instanceof Deno.errors.ConnectionRefused) this.#handler.refused(key);
  }

  /** Aborts all checks. */
  close(): void {
    for (const abort of this.#inFlight.values()) abort.abort();
  }
}
