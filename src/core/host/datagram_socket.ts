/**
 * A UDP socket for protocol hosts: delivers datagrams by callback, marks turns of the event loop,
 * and sends without waiting.
 *
 * @module
 */

import { setImmediate } from "node:timers";
import { type Address, unmapHost } from "../protocol/address.ts";
import type { DatagramSeal } from "../wire/sealing/datagram_seal.ts";
import { SEALED_BEGINS, SEALED_EXTRA_BYTES } from "../wire/sealing/envelope.ts";
import { bind } from "./bind.ts";
import { decodeNote, Door, encodeNote, type Refusal } from "./door.ts";

/** Datagrams are received back to back into blocks of this size, and payloads are views on them:
 * nothing is copied, and a block is freed with its last payload. */
const BLOCK_BYTES = 1024 * 1024;

/** The largest UDP payload, and so the minimum free space in a block. */
const MAX_RECEIVED_BYTES = 65_536;

/** A turn ends after this many datagrams even if more are waiting, so that timers and
 * acknowledgements aren't starved. */
const MAX_DATAGRAMS_PER_TURN = 128;

/** How many more sockets it may have; and how many files a process may still open if it can't have all. */
const SIDE_PORTS = 7;
const SPARE_FILES = 4;

/** With more unfinished sends than this, the sender should wait. */
const MANY_PENDING_SENDS = 256;

/** The most unfinished sends; further datagrams are lost, as in a full network queue. */
const MAX_PENDING_SENDS = 4096;

/** A socket's callbacks. */
export interface DatagramHandler {
  /** A datagram arrived; its bytes are never reused. */
  receive(bytes: Uint8Array, from: Deno.NetAddr): void;
  /** All waiting datagrams have been delivered: time to answer. */
  endTurn(): void;
  /** Whether the turn of the last datagram needs an `endTurn`. If omitted, it always does; a turn
   * costs about a tenth of handling a datagram. */
  needsTurn?(): boolean;
}

/** Traffic counts of a socket. */
export interface DatagramCounts {
  /** Datagrams sent. */
  datagrams: number;
  /** Their payload bytes. */
  bytes: number;
  /** Sends refused by the operating system, or made while too many were pending. */
  unsent: number;
}

/** A UDP socket that receives until it is closed. */
export class DatagramSocket {
  readonly #socket: Deno.DatagramConn;
  readonly #handler: DatagramHandler;
  readonly #door: Door;
  /** Null in an open group. */
  readonly #seal: DatagramSeal<Deno.NetAddr> | null;
  readonly #counts: DatagramCounts = { datagrams: 0, bytes: 0, unsent: 0 };
  readonly #closed: Promise<void>[];
  #side: readonly Deno.DatagramConn[] = [];
  #isClosed = false;
  #pendingSends = 0;
  #turnScheduled = false;
  #datagramsInTurn = 0;

  /** The address it receives on, with the actual port. */
  readonly address: Address;

  /** Called with the source of each datagram that the handler gets, for the socket's address book. */
  onHeard: ((from: Deno.NetAddr) => void) | null = null;

  /**
   * Opens a socket on `address`, port 0 for any.
   *
   * @param door Lets datagrams in; open by default.
   * @throws {Error} if that fails; the one-line message names the address.
   */
  static async open(
    address: Address,
    handler: DatagramHandler,
    door = new Door(),
  ): Promise<DatagramSocket> {
    const { port } = address;
    const listen = (hostname: string) => Deno.listenDatagram({ transport: "udp", hostname, port });
    return new DatagramSocket(await bind(address, listen), handler, door);
  }

  private constructor(socket: Deno.DatagramConn, handler: DatagramHandler, door: Door) {
    this.#socket = socket;
    this.#handler = handler;
    this.#door = door;
    this.#seal = door.seal?.datagrams((datagram, to) => this.#transmit(datagram, to)) ?? null;
    const { hostname, port } = socket.addr as Deno.NetAddr;
    this.address = { host: hostname, port };
    this.#closed = [this.#receiveAll(socket)];
  }

  /** What has been sent so far. */
  get counts(): Readonly<DatagramCounts> {
    return this.#counts;
  }

  /** What is left of a datagram of this size for its text. */
  roomIn(datagramBytes: number): number {
    return this.#seal === null ? datagramBytes : datagramBytes - SEALED_EXTRA_BYTES;
  }

  /** The ports of its other sockets. */
  get sidePorts(): readonly number[] {
    return this.#side.map(({ addr }) => (addr as Deno.NetAddr).port);
  }

  /** Lets it receive at some more ports, each with a buffer of its own, unless it does already. Returns
   * their numbers: fewer if the system has no more. */
  openSidePorts(): readonly number[] {
    if (this.#side.length === 0 && !this.#isClosed) {
      this.#side = this.#listenBeside();
      for (const socket of this.#side) this.#closed.push(this.#receiveAll(socket));
    }
    return this.sidePorts;
  }

  /** Whether so many sends are unfinished that the sender should wait for another turn. */
  get isCongested(): boolean {
    return this.#pendingSends >= MANY_PENDING_SENDS;
  }

  /** Sends a datagram and returns at once. The bytes must not change afterwards. A failed send is
   * counted, and otherwise like a loss in transit.
   *
   * @param isForAll Whether others get the same bytes: then they are sealed once. */
  send(bytes: Uint8Array, to: Deno.NetAddr, isForAll = false): void {
    const datagram = this.#sealed(bytes, to, isForAll);
    if (datagram !== null) this.#transmit(datagram, to);
  }

  /** Null if it is sent later. */
  #sealed(bytes: Uint8Array, to: Deno.NetAddr, isForAll = false): Uint8Array | null {
    if (this.#seal === null) return bytes;
    return this.#seal.seal(bytes, to, performance.now(), isForAll);
  }

  #transmit(bytes: Uint8Array, to: Deno.NetAddr): void {
    if (this.#isClosed || this.#pendingSends >= MAX_PENDING_SENDS) {
      this.#counts.unsent++;
      return;
    }
    this.#pendingSends++;
    this.#counts.datagrams++;
    this.#counts.bytes += bytes.length;
    this.#socket.send(bytes, to).then(this.#onSent, this.#onUnsent);
  }

  /** Sends a datagram from each of its ports: afterwards, most firewalls let in there what comes back. */
  sendFromAll(bytes: Uint8Array, to: Deno.NetAddr): void {
    this.send(bytes, to);
    if (this.#isClosed) return;
    for (const socket of this.#side) {
      const datagram = this.#sealed(bytes, to);
      if (datagram !== null) socket.send(datagram, to).catch(() => {});
    }
  }

  /** Calls the handler's `endTurn` after all other events of this turn. */
  scheduleTurn(): void {
    if (this.#turnScheduled) return;
    this.#turnScheduled = true;
    setImmediate(this.#onTurn);
  }

  /** Stops receiving and sending. */
  async close(): Promise<void> {
    if (!this.#isClosed) {
      this.#isClosed = true;
      for (const socket of [this.#socket, ...this.#side]) socket.close();
    }
    await Promise.all(this.#closed);
  }

  readonly #onSent = (): void => {
    this.#pendingSends--;
  };

  readonly #onUnsent = (): void => {
    this.#pendingSends--;
    this.#counts.unsent++;
  };

  readonly #onTurn = (): void => {
    this.#turnScheduled = false;
    this.#datagramsInTurn = 0;
    if (!this.#isClosed) this.#handler.endTurn();
  };

  #listenBeside(): Deno.DatagramConn[] {
    const sockets: Deno.DatagramConn[] = [];
    const address = { transport: "udp", hostname: this.address.host, port: 0 } as const;
    try {
      while (sockets.length < SIDE_PORTS) sockets.push(Deno.listenDatagram(address));
    } catch {
      for (const socket of sockets.splice(-SPARE_FILES)) socket.close();
    }
    return sockets;
  }

  #take(bytes: Uint8Array, from: Deno.NetAddr): void {
    const note = decodeNote(bytes);
    if (note !== null) return this.#door.refusedBy(unmapHost(from.hostname), note);
    const text = this.#seal !== null
      ? this.#seal.receive(bytes, from, performance.now())
      : bytes[0] === SEALED_BEGINS && bytes.length >= SEALED_EXTRA_BYTES
      ? "sealed"
      : bytes;
    if (text instanceof Uint8Array) {
      this.onHeard?.(from);
      this.#handler.receive(text, from);
    } else if (text !== null) this.#refuse(text, from);
  }

  #refuse(why: Refusal, from: Deno.NetAddr): void {
    if (this.#door.refuse(unmapHost(from.hostname), why)) this.#transmit(encodeNote(why), from);
  }

  async #receiveAll(socket: Deno.DatagramConn): Promise<void> {
    let block = new Uint8Array(BLOCK_BYTES);
    let used = 0;
    while (!this.#isClosed) {
      if (BLOCK_BYTES - used < MAX_RECEIVED_BYTES) {
        block = new Uint8Array(BLOCK_BYTES);
        used = 0;
      }
      try {
        // While datagrams are waiting, this loop stays in the same turn.
        const room = block.subarray(used, used + MAX_RECEIVED_BYTES);
        const [bytes, from] = await socket.receive(room);
        if (this.#isClosed) return;
        used += bytes.length;
        this.#take(bytes, from as Deno.NetAddr);
      } catch (error) {
        if (this.#isClosed) return;
        if (!(error instanceof Deno.errors.ConnectionReset)) throw error;
        // Windows reports an earlier datagram sent to a port where nobody listens.
      }
      if (this.#handler.needsTurn?.() ?? true) this.scheduleTurn();
      if (++this.#datagramsInTurn >= MAX_DATAGRAMS_PER_TURN) await nextTurn();
    }
  }
}

function nextTurn(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}
