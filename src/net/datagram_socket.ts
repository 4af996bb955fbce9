/**
 * A UDP socket for protocol hosts. It delivers datagrams by callback, signals the end of each turn
 * of the event loop, and sends without waiting.
 */

import { setImmediate } from "node:timers";
import { type Address, unmapHost } from "../base/address.ts";
import type { DatagramCipher } from "../codec/encryption/datagram_seal.ts";
import { SEALED_MARKER, SEALED_OVERHEAD_BYTES } from "../codec/encryption/envelope.ts";
import {
  Authenticator,
  decodeRefusalNotice,
  encodeRefusalNotice,
  type Refusal,
} from "./authenticator.ts";
import { bind } from "./bind.ts";

/**
 * Datagrams are received back to back into blocks of this size, and payloads are views of these
 * blocks. Nothing is copied, and a block is freed once none of its payloads is in use.
 */
const BLOCK_BYTES = 1024 * 1024;

/** The largest UDP payload. A block needs this much free space to receive another datagram. */
const MAX_RECEIVED_BYTES = 65_536;

/**
 * A turn ends after this many datagrams even if more are waiting, so that timers and
 * acknowledgements aren't starved.
 */
const MAX_DATAGRAMS_PER_TURN = 128;

/**
 * The maximum number of side sockets, which are additional sockets for receiving. If file
 * descriptors run out, `RESERVED_DESCRIPTORS` of the sockets are closed again.
 */
const MAX_SIDE_SOCKETS = 7;
const RESERVED_DESCRIPTORS = 4;

/** With this many pending sends, the sender should back off. */
const CONGESTED_PENDING_SENDS = 256;

/** The limit on pending sends. Further datagrams are dropped, as by a full network queue. */
const MAX_PENDING_SENDS = 4096;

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

export class DatagramSocket {
  readonly #socket: Deno.DatagramConn;
  readonly #handler: DatagramHandler;
  readonly #authenticator: Authenticator;
  /** Null in an open group. */
  readonly #cipher: DatagramCipher<Deno.NetAddr> | null;
  readonly #counts: DatagramCounts = { datagrams: 0, bytes: 0, unsent: 0 };
  readonly #receiveLoops: Promise<void>[];
  #sideSockets: readonly Deno.DatagramConn[] = [];
  #isClosed = false;
  #pendingSends = 0;
  #isTurnScheduled = false;
  #datagramsInTurn = 0;

  /** The bound address, with the actual port. */
  readonly address: Address;

  /** Called with the source of each accepted datagram. The socket's address book sets it. */
  onAccepted: ((from: Deno.NetAddr) => void) | null = null;

  /**
   * Opens a socket on `address`; port 0 means any free port.
   *
   * @param authenticator Admits datagrams. The default admits all.
   * @throws {Error} naming the address, if binding fails.
   */
  static async open(
    address: Address,
    handler: DatagramHandler,
    authenticator = new Authenticator(),
  ): Promise<DatagramSocket> {
    const { port } = address;
    const listen = (hostname: string) => Deno.listenDatagram({ transport: "udp", hostname, port });
    return new DatagramSocket(await bind(address, listen), handler, authenticator);
  }

  private constructor(
    socket: Deno.DatagramConn,
    handler: DatagramHandler,
    authenticator: Authenticator,
  ) {
    this.#socket = socket;
    this.#handler = handler;
    this.#authenticator = authenticator;
    this.#cipher =
      authenticator.cipher?.createDatagramCipher((datagram, to) => this.#transmit(datagram, to)) ??
        null;
    const { hostname, port } = socket.addr as Deno.NetAddr;
    this.address = { host: hostname, port };
    this.#receiveLoops = [this.#runReceiveLoop(socket)];
  }

  get counts(): Readonly<DatagramCounts> {
    return this.#counts;
  }

  /** Returns the payload capacity of a datagram of this size, after the overhead of encryption. */
  payloadCapacity(datagramBytes: number): number {
    return this.#cipher === null ? datagramBytes : datagramBytes - SEALED_OVERHEAD_BYTES;
  }

  /** The ports of the side sockets. */
  get sidePorts(): readonly number[] {
    return this.#sideSockets.map(({ addr }) => (addr as Deno.NetAddr).port);
  }

  /**
   * Opens the side ports, unless they are open already: additional receive ports, each with its own
   * kernel buffer. Returns the port numbers. There may be fewer than `MAX_SIDE_SOCKETS` if file
   * descriptors run out.
   */
  openSidePorts(): readonly number[] {
    if (this.#sideSockets.length === 0 && !this.#isClosed) {
      this.#sideSockets = this.#openSideSockets();
      for (const socket of this.#sideSockets) this.#receiveLoops.push(this.#runReceiveLoop(socket));
    }
    return this.sidePorts;
  }

  /** Whether the sender should wait for another turn, because too many sends are pending. */
  get isCongested(): boolean {
    return this.#pendingSends >= CONGESTED_PENDING_SENDS;
  }

  /**
   * Sends a datagram without waiting. The bytes must not change afterwards. A failed send is
   * counted, and otherwise treated as a loss.
   *
   * @param isBroadcast Whether the same bytes go to other peers too, so that they are encrypted
   * only once.
   */
  send(bytes: Uint8Array, to: Deno.NetAddr, isBroadcast = false): void {
    const datagram = this.#encrypt(bytes, to, isBroadcast);
    if (datagram !== null) this.#transmit(datagram, to);
  }

  /**
   * Encrypts a datagram if the group is closed. Returns null if the datagram is queued until a
   * handshake completes.
   */
  #encrypt(bytes: Uint8Array, to: Deno.NetAddr, isBroadcast = false): Uint8Array | null {
    if (this.#cipher === null) return bytes;
    return this.#cipher.seal(bytes, to, performance.now(), isBroadcast);
  }

  #transmit(bytes: Uint8Array, to: Deno.NetAddr): void {
    if (this.#isClosed || this.#pendingSends >= MAX_PENDING_SENDS) {
      this.#counts.unsent++;
      return;
    }
    this.#pendingSends++;
    this.#counts.datagrams++;
    this.#counts.bytes += bytes.length;
    this.#socket.send(bytes, to).then(this.#onSent, this.#onSendFailed);
  }

  /** Sends a datagram from every port, so that stateful firewalls admit replies to each. */
  sendFromAllPorts(bytes: Uint8Array, to: Deno.NetAddr): void {
    this.send(bytes, to);
    if (this.#isClosed) return;
    for (const socket of this.#sideSockets) {
      const datagram = this.#encrypt(bytes, to);
      if (datagram !== null) socket.send(datagram, to).catch(() => {});
    }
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
      for (const socket of [this.#socket, ...this.#sideSockets]) socket.close();
    }
    await Promise.all(this.#receiveLoops);
  }

  readonly #onSent = (): void => {
    this.#pendingSends--;
  };

  readonly #onSendFailed = (): void => {
    this.#pendingSends--;
    this.#counts.unsent++;
  };

  readonly #onTurn = (): void => {
    this.#isTurnScheduled = false;
    this.#datagramsInTurn = 0;
    if (!this.#isClosed) this.#handler.endTurn();
  };

  #openSideSockets(): Deno.DatagramConn[] {
    const sockets: Deno.DatagramConn[] = [];
    const address = { transport: "udp", hostname: this.address.host, port: 0 } as const;
    try {
      while (sockets.length < MAX_SIDE_SOCKETS) sockets.push(Deno.listenDatagram(address));
    } catch {
      for (const socket of sockets.splice(-RESERVED_DESCRIPTORS)) socket.close();
    }
    return sockets;
  }

  #handleDatagram(bytes: Uint8Array, from: Deno.NetAddr): void {
    const refusal = decodeRefusalNotice(bytes);
    if (refusal !== null) return this.#authenticator.onRefusedBy(unmapHost(from.hostname), refusal);
    const plaintext = this.#cipher !== null
      ? this.#cipher.receive(bytes, from, performance.now())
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

  async #runReceiveLoop(socket: Deno.DatagramConn): Promise<void> {
    let block = new Uint8Array(BLOCK_BYTES);
    let usedBytes = 0;
    while (!this.#isClosed) {
      if (BLOCK_BYTES - usedBytes < MAX_RECEIVED_BYTES) {
        block = new Uint8Array(BLOCK_BYTES);
        usedBytes = 0;
      }
      try {
        // While datagrams are waiting, this loop stays in the same turn of the event loop.
        const target = block.subarray(usedBytes, usedBytes + MAX_RECEIVED_BYTES);
        const [bytes, from] = await socket.receive(target);
        if (this.#isClosed) return;
        usedBytes += bytes.length;
        this.#handleDatagram(bytes, from as Deno.NetAddr);
      } catch (error) {
        if (this.#isClosed) return;
        if (!(error instanceof Deno.errors.ConnectionReset)) throw error;
        // Windows reports here that an earlier datagram hit a closed port.
      }
      if (this.#handler.needsTurn?.() ?? true) this.scheduleTurn();
      if (++this.#datagramsInTurn >= MAX_DATAGRAMS_PER_TURN) await nextTurn();
    }
  }
}

function nextTurn(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}
