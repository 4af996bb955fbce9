/**
 * A UDP socket for protocol hosts. It delivers datagrams by callback, signals the end of each turn
 * of the event loop, and sends without waiting.
 */

import { setImmediate } from "node:timers";
import { type Address, formatAddress, unmapHost, wildcardHostFor } from "../base/address.ts";
import type { Millis } from "../base/process.ts";
import type { DatagramCipher } from "../codec/encryption/datagram_seal.ts";
import { SEALED_MARKER, SEALED_OVERHEAD_BYTES } from "../codec/encryption/envelope.ts";
import { MAX_FALLBACK_REASON_LENGTH, type UdpStatus } from "../codec/udp_status.ts";
import {
  Authenticator,
  decodeRefusalNotice,
  encodeRefusalNotice,
  type Refusal,
} from "./authenticator.ts";
import { bind } from "./bind.ts";
import { unfragmentedDatagramBytes } from "./datagram_sizes.ts";
import { checkPort } from "./port_check.ts";
import { openDriver } from "./udp/open_driver.ts";
import type { SocketOptions, UdpDriver, WaitMode } from "./udp/udp_driver.ts";

/**
 * While datagrams keep arriving, a receive loop lets timers and other input run at this interval.
 */
const YIELD_INTERVAL_MS: Millis = 1;
/** The same, if the handler has no other urgent input. */
const EXCLUSIVE_YIELD_INTERVAL_MS: Millis = 5;

/**
 * The maximum number of side sockets, which are additional sockets for receiving. If file
 * descriptors run out, `RESERVED_DESCRIPTORS` of the sockets are closed again.
 */
const MAX_SIDE_SOCKETS = 7;
const RESERVED_DESCRIPTORS = 4;

/** A receive buffer of this size holds as much as all side sockets would with Linux's default. */
const LARGE_RECEIVE_BUFFER_BYTES = (1 + MAX_SIDE_SOCKETS) * 212_992;

/** With this many pending sends, the sender should back off. */
const CONGESTED_PENDING_SENDS = 256;

/** The limit on pending sends. Further datagrams are dropped, as by a full network queue. */
const MAX_PENDING_SENDS = 4096;

/** How long to wait for another machine to answer at a socket's address: above any real round trip. */
const OWNER_CHECK_TIMEOUT_MS: Millis = 500;

export interface DatagramHandler {
  /** Called for each datagram. Its bytes are never reused. */
  receive(bytes: Uint8Array, from: Deno.NetAddr): void;
  /**
   * Called after all waiting datagrams have been passed to `receive`, so that replies can be
   * batched.
   */
  endTurn(): void;
  /**
   * Whether the last datagram requires a call to `endTurn`. If this method is omitted, every
   * datagram does. A turn costs about a tenth as much as handling a datagram.
   */
  needsTurn?(): boolean;
  /**
   * Whether this socket is the thread's only urgent input, so that timers may be a few milliseconds
   * late while datagrams keep arriving, and other input some tens. That shortens the time to each
   * reply.
   */
  readonly isExclusive?: boolean;
}

export interface DatagramCounts {
  /** Datagrams sent. */
  datagrams: number;
  /** The total payload size of the datagrams sent. */
  bytes: number;
  /**
   * Sends that the operating system rejected, or that were dropped because too many were pending.
   */
  unsent: number;
}

/** An additional socket for receiving. */
interface SideSocket {
  readonly port: number;
  readonly driver: UdpDriver;
}

export class DatagramSocket {
  readonly #driver: UdpDriver;
  readonly #options: SocketOptions;
  readonly #handler: DatagramHandler;
  readonly #authenticator: Authenticator;
  /** Null in an open group. */
  readonly #cipher: DatagramCipher<Deno.NetAddr> | null;
  readonly #counts: DatagramCounts = { datagrams: 0, bytes: 0, unsent: 0 };
  readonly #receiveLoops: Promise<void>[];
  #sideSockets: readonly SideSocket[] = [];
  #isClosed = false;
  #isTurnScheduled = false;
  /** Whether the handler has received a datagram that requires a turn. */
  #needsTurn = false;
  /** When the current batch of datagrams was read; null until somebody asks. */
  #receivedAt: Millis | null = null;

  /** The bound address, with the actual port. */
  readonly address: Address;

  /** The requested address, if it isn't this machine's and the wildcard was bound in its place. */
  readonly foreignAddress: Address | null;

  /** Called with the source of each accepted datagram. The socket's address book sets it. */
  onAccepted: ((from: Deno.NetAddr) => void) | null = null;

  /** Called with the other end of each datagram, even one that is rejected. A `UdpMonitor` sets it. */
  onTraffic: ((peer: Deno.NetAddr, isReceived: boolean) => void) | null = null;

  /**
   * Opens a socket on `address`; port 0 means any free port.
   *
   * @param authenticator Admits datagrams. The default admits all.
   * @throws {Error} naming the address, if binding fails or another machine answers there.
   */
  static async open(
    address: Address,
    handler: DatagramHandler,
    authenticator = new Authenticator(),
    options: SocketOptions = {},
  ): Promise<DatagramSocket> {
    const { port } = address;
    const { socket, isForeign } = await bind(address, (hostname, isForeign) => ({
      socket: Deno.listenDatagram({ transport: "udp", hostname, port }),
      isForeign,
    }));
    if (isForeign && port !== 0) {
      await requireNoOtherOwner(address).catch((error) => {
        socket.close();
        throw error;
      });
    }
    return new DatagramSocket(
      socket,
      handler,
      authenticator,
      options,
      isForeign ? address : null,
    );
  }

  private constructor(
    socket: Deno.DatagramConn,
    handler: DatagramHandler,
    authenticator: Authenticator,
    options: SocketOptions,
    foreignAddress: Address | null,
  ) {
    this.foreignAddress = foreignAddress;
    this.#driver = openDriver(socket, this.#onDatagram, options);
    this.#options = options;
    this.#handler = handler;
    this.#authenticator = authenticator;
    this.#cipher =
      authenticator.cipher?.createDatagramCipher((datagram, to) => this.#transmit(datagram, to)) ??
        null;
    const { hostname, port } = socket.addr as Deno.NetAddr;
    this.address = { host: hostname, port };
    this.#receiveLoops = [this.#runReceiveLoop(this.#driver)];
  }

  get counts(): Readonly<DatagramCounts> {
    return { ...this.#counts, unsent: this.#counts.unsent + this.#driver.failedSends };
  }

  /** When the datagram that is being handled was read, on the clock of `performance.now`. */
  get receivedAt(): Millis {
    return this.#receivedAt ??= performance.now();
  }

  /** Which system calls move the datagrams. */
  get status(): UdpStatus {
    const { mode, fallbackReason, receiveBufferBytes } = this.#driver;
    return {
      mode,
      fallbackReason: fallbackReason?.slice(0, MAX_FALLBACK_REASON_LENGTH) ?? null,
      receiveBufferBytes,
    };
  }

  /** Returns the payload capacity of a datagram of this size, after the overhead of encryption. */
  payloadCapacity(datagramBytes: number): number {
    return this.#cipher === null ? datagramBytes : datagramBytes - SEALED_OVERHEAD_BYTES;
  }

  /** Returns the largest payload that the system sends to an address without fragmenting it. */
  maxUnfragmentedBytes(to: Deno.NetAddr): number {
    return this.payloadCapacity(unfragmentedDatagramBytes(to));
  }

  /** The ports of the side sockets. */
  get sidePorts(): readonly number[] {
    return this.#sideSockets.map(({ port }) => port);
  }

  /**
   * Opens the side ports, unless they are open already: additional receive ports, each with its own
   * kernel buffer. Returns the port numbers. There may be fewer than `MAX_SIDE_SOCKETS` if file
   * descriptors run out, and there are none if the main port's buffer is large.
   */
  openSidePorts(): readonly number[] {
    const isBufferLarge = (this.#driver.receiveBufferBytes ?? 0) >= LARGE_RECEIVE_BUFFER_BYTES;
    if (this.#sideSockets.length === 0 && !this.#isClosed && !isBufferLarge) {
      this.#sideSockets = this.#openSideSockets();
      for (const { driver } of this.#sideSockets) {
        this.#receiveLoops.push(this.#runReceiveLoop(driver));
      }
    }
    return this.sidePorts;
  }

  /** Whether the sender should wait for another turn, because too many sends are pending. */
  get isCongested(): boolean {
    return this.#driver.pendingSends >= CONGESTED_PENDING_SENDS;
  }

  /**
   * Sends a datagram without waiting. The bytes may be reused afterwards. A failed send is
   * counted, and otherwise treated as a loss.
   *
   * @param isBroadcast Whether the same bytes go to other peers too, so that they are encrypted
   * only once.
   * @param mayBatch Whether to allow GSO. Some networks drop its batches, so only a sender that would
   * notice may use it.
   */
  send(bytes: Uint8Array, to: Deno.NetAddr, isBroadcast = false, mayBatch = false): void {
    this.onTraffic?.(to, false);
    const datagram = this.#encrypt(bytes, to, isBroadcast);
    if (datagram !== null) this.#transmit(datagram, to, mayBatch);
  }

  /**
   * Encrypts a datagram if the group is closed. Returns null if the datagram is queued until a
   * handshake completes.
   */
  #encrypt(bytes: Uint8Array, to: Deno.NetAddr, isBroadcast = false): Uint8Array | null {
    if (this.#cipher === null) return bytes;
    return this.#cipher.seal(bytes, to, performance.now(), isBroadcast);
  }

  #transmit(bytes: Uint8Array, to: Deno.NetAddr, mayBatch = false): void {
    if (this.#isClosed || this.#driver.pendingSends >= MAX_PENDING_SENDS) {
      this.#counts.unsent++;
      return;
    }
    this.#counts.datagrams++;
    this.#counts.bytes += bytes.length;
    this.#driver.send(bytes, to, mayBatch);
  }

  /** Sends a datagram from every port, so that stateful firewalls admit replies to each. */
  sendFromAllPorts(bytes: Uint8Array, to: Deno.NetAddr): void {
    this.send(bytes, to);
    if (this.#isClosed) return;
    for (const { driver } of this.#sideSockets) {
      const datagram = this.#encrypt(bytes, to);
      if (datagram !== null) driver.send(datagram, to, false);
    }
  }

  /** Sends the batched datagrams now, rather than at the end of the turn. */
  flush(): void {
    if (!this.#isClosed) this.#driver.flush();
  }

  /**
   * Flushes, and may block for a millisecond to pass the replies to the handler within its `endTurn`.
   * Returns whether any have arrived.
   */
  receiveReplies(): boolean {
    this.flush();
    this.#receivedAt = null;
    return !this.#isClosed && this.#driver.receiveBlocking() > 0;
  }

  /** Calls the handler's `endTurn` after all other events of this turn. */
  scheduleTurn(): void {
    if (this.#isTurnScheduled) return;
    this.#isTurnScheduled = true;
    setImmediate(this.#onTurn);
  }

  async close(): Promise<void> {
    if (!this.#isClosed) {
      this.#isClosed = true;
      this.#driver.close();
      for (const { driver } of this.#sideSockets) driver.close();
    }
    await Promise.all(this.#receiveLoops);
  }

  /** Reads the waiting datagrams, and calls the handler's `endTurn` now. */
  runTurn(): void {
    if (!this.#isClosed) this.#driver.receiveWaiting();
    this.#endTurn();
  }

  readonly #onTurn = (): void => {
    this.#isTurnScheduled = false;
    this.runTurn();
  };

  #endTurn(): void {
    if (this.#isClosed) return;
    this.#needsTurn = false;
    this.#receivedAt = null;
    this.#handler.endTurn();
    this.#driver.flush();
  }

  #openSideSockets(): SideSocket[] {
    const sockets: Deno.DatagramConn[] = [];
    const address = { transport: "udp", hostname: this.address.host, port: 0 } as const;
    try {
      while (sockets.length < MAX_SIDE_SOCKETS) sockets.push(Deno.listenDatagram(address));
    } catch {
      for (const socket of sockets.splice(-RESERVED_DESCRIPTORS)) socket.close();
    }
    return sockets.map((socket) => ({
      port: (socket.addr as Deno.NetAddr).port,
      driver: openDriver(socket, this.#onDatagram, this.#options),
    }));
  }

  readonly #onDatagram = (bytes: Uint8Array, from: Deno.NetAddr): void => {
    if (this.#isClosed) return;
    this.onTraffic?.(from, true);
    this.#handleDatagram(bytes, from);
    this.#needsTurn ||= this.#handler.needsTurn?.() ?? true;
  };

  #handleDatagram(bytes: Uint8Array, from: Deno.NetAddr): void {
    const refusal = decodeRefusalNotice(bytes);
    if (refusal !== null) return this.#authenticator.onRefusedBy(unmapHost(from.hostname), refusal);
    const plaintext = this.#cipher !== null
      ? this.#cipher.receive(bytes, from, this.receivedAt)
      : bytes[0] === SEALED_MARKER && bytes.length >= SEALED_OVERHEAD_BYTES
      ? "sealed"
      : bytes;
    if (plaintext instanceof Uint8Array) {
      this.onAccepted?.(from);
      this.#handler.receive(plaintext, from);
    } else if (plaintext !== null) this.#refuse(plaintext, from);
  }

  #refuse(reason: Refusal, from: Deno.NetAddr): void {
    if (this.#authenticator.recordRefusal(unmapHost(from.hostname), reason)) {
      this.#transmit(encodeRefusalNotice(reason), from);
    }
  }

  async #runReceiveLoop(driver: UdpDriver): Promise<void> {
    let yieldAt: Millis = 0;
    while (!this.#isClosed) {
      const wait = this.#waitMode;
      let count: number;
      try {
        // While datagrams are waiting, this loop stays in the same turn of the event loop.
        count = await driver.receive(wait);
      } catch (error) {
        if (this.#isClosed) return;
        throw error;
      }
      this.#receivedAt = null;
      // A batch holds everything that was waiting, whereas a single datagram may be one of many.
      if (this.#needsTurn && driver.mode === "batched") this.#endTurn();
      else if (this.#needsTurn) this.scheduleTurn();
      if (count > 0 && performance.now() < yieldAt) continue;
      await nextTurn();
      yieldAt = performance.now() +
        (wait === "blocking" ? EXCLUSIVE_YIELD_INTERVAL_MS : YIELD_INTERVAL_MS);
    }
  }

  get #waitMode(): WaitMode {
    if (this.#handler.isExclusive !== true || this.#sideSockets.length > 0) return "async";
    return this.#isTurnScheduled ? "none" : "blocking";
  }
}

/**
 * Binding the wildcard doesn't show that an address leads here: a node may have been started under
 * another machine's name. Every process opens its TCP port after its UDP port, so a connection at
 * this point can only be accepted by another process.
 */
async function requireNoOtherOwner(address: Address): Promise<void> {
  const state = await checkPort(address, OWNER_CHECK_TIMEOUT_MS);
  if (state === "refused" || state === "unreachable") return;
  const wildcard = formatAddress({ host: wildcardHostFor(address.host), port: address.port });
  throw new Error(
    `${address.host} is not an address of this machine, and another process already answers at ` +
      `${
        formatAddress(address)
      }: use this machine's own name or address, or --listen ${wildcard} ` +
      "if that process is a proxy",
  );
}

function nextTurn(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}
