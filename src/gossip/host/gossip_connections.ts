/**
 * Persistent TCP connections to other gossip nodes, for messages that don't fit a datagram.
 *
 * Nobody waits for a message: what can't be sent is lost, like a datagram, and the protocol repeats
 * it.
 *
 * @module
 */

import type { Millis } from "../../core/protocol/process.ts";
import { type Address, formatAddress } from "../../core/protocol/address.ts";
import { MAX_MEMBERS } from "../protocol/messages.ts";
import { frameOf } from "../../core/wire/framing.ts";
import { MAX_GOSSIP_BYTES } from "../wire/gossip_messages.ts";
import { waitAtMost } from "../../core/host/pause.ts";
import type { Door } from "../../core/host/door.ts";
import { connectTcp } from "../../core/host/tcp_client.ts";
import type { TcpConnection } from "../../core/host/tcp_connection.ts";

/** Connections idle for this time are closed. The other side waits longer. */
const IDLE_MS: Millis = 10_000;

/** How long the other side may take to accept each message. */
export const GOSSIP_DEADLINE_MS: Millis = 30_000;

/** The most connections to keep. One more closes the one that has been idle longest. */
const MAX_CONNECTIONS = 64;

/** The most that may wait for one node: anything beyond is lost. */
const MAX_QUEUED_BYTES = 2 * MAX_GOSSIP_BYTES;

/** The most that may wait for all nodes together. */
const MAX_QUEUED_BYTES_IN_ALL = 4 * MAX_QUEUED_BYTES;

/** The connections this node has opened. */
export class GossipConnections {
  /** Least recently used first. */
  readonly #lines = new Map<string, Line>();
  /** The highest incarnation heard from each address. */
  readonly #incarnations = new Map<string, number>();
  readonly #door: Door | undefined;
  #isClosed = false;

  /** @param door Seals them, if the group is closed. */
  constructor(door?: Door) {
    this.#door = door;
  }

  /** Open connections. */
  get size(): number {
    return this.#lines.size;
  }

  /**
   * Sends a message after earlier ones. Returns false if it is already lost.
   *
   * @param topic The rumors it carries. While a message with the same waits, it isn't sent: on a
   * slow line, a node asking again would get them twice. Null for other messages.
   */
  send(to: Address, message: Uint8Array, topic: string | null): boolean {
    if (this.#isClosed || message.length > MAX_GOSSIP_BYTES) return false;
    const key = formatAddress(to);
    const line = this.#lines.get(key) ?? this.#open(key, to);
    if (line === null || !this.#hasRoom(line, message.length) || line.isWaiting(topic)) {
      return false;
    }
    this.#lines.delete(key);
    this.#lines.set(key, line);
    line.send(frameOf(message), topic);
    return true;
  }

  /**
   * A message came from the node at this `HOST:PORT`. If its incarnation has grown, it may be a new
   * process at a new IP address, and writes to the old one would succeed for minutes without arriving.
   * So the connection is replaced, unless it is busy: then its deadline ends it if it is dead.
   */
  heard(address: string, incarnation: number): void {
    if (incarnation <= (this.#incarnations.get(address) ?? -1)) return;
    const line = this.#lines.get(address);
    if (line !== undefined && line.queuedBytes > 0) return;
    line?.close();
    this.#incarnations.set(address, incarnation);
    if (this.#incarnations.size > MAX_MEMBERS) {
      this.#incarnations.delete(this.#incarnations.keys().next().value!);
    }
  }

  /** Closes all, losing the queue. */
  close(): void {
    this.#isClosed = true;
    for (const line of this.#lines.values()) line.close();
  }

  /** Sends what is queued, as far as receivers take it in this time, then closes. */
  async finish(withinMs: Millis): Promise<void> {
    const lines = [...this.#lines.values()];
    await waitAtMost(withinMs, Promise.all(lines.map((line) => line.finish())));
    this.close();
  }

  #open(key: string, to: Address): Line | null {
    if (this.#lines.size >= MAX_CONNECTIONS) {
      const idle = [...this.#lines.values()].find((line) => line.queuedBytes === 0);
      if (idle === undefined) return null;
      idle.close();
    }
    const line: Line = new Line(to, this.#door, () => {
      if (this.#lines.get(key) === line) this.#lines.delete(key);
    });
    this.#lines.set(key, line);
    return line;
  }

  #hasRoom(line: Line, bytes: number): boolean {
    let inAll = bytes;
    for (const { queuedBytes } of this.#lines.values()) inAll += queuedBytes;
    return inAll <= MAX_QUEUED_BYTES_IN_ALL && line.queuedBytes + bytes <= MAX_QUEUED_BYTES;
  }
}

/** One connection, from first attempt to end. */
class Line {
  readonly #giveUp = new AbortController();
  readonly #onEnd: () => void;
  readonly #opened: Promise<TcpConnection | null>;
  /** The latest write. */
  #last: Promise<unknown> = Promise.resolve();
  #idleTimer: ReturnType<typeof setTimeout> | undefined;
  /** Bytes given to `send`, yet unwritten. */
  queuedBytes = 0;
  readonly #topics = new Set<string>();

  constructor(to: Address, door: Door | undefined, onEnd: () => void) {
    this.#onEnd = onEnd;
    this.#opened = this.#open(to, door);
  }

  isWaiting(topic: string | null): boolean {
    return topic !== null && this.#topics.has(topic);
  }

  send(frame: Uint8Array, topic: string | null): void {
    clearTimeout(this.#idleTimer);
    this.queuedBytes += frame.length;
    if (topic !== null) this.#topics.add(topic);
    this.#last = this.#opened.then((connection) => connection?.sendFrame(frame)).then(() => {
      this.queuedBytes -= frame.length;
      if (topic !== null) this.#topics.delete(topic);
      if (this.queuedBytes === 0) this.#rest();
    });
  }

  /** Resolves when all is written, or can't be. */
  async finish(): Promise<void> {
    await this.#last;
  }

  close(): void {
    if (this.#giveUp.signal.aborted) return;
    this.#giveUp.abort();
    clearTimeout(this.#idleTimer);
    void this.#opened.then((connection) => connection?.close());
    this.#onEnd();
  }

  #rest(): void {
    if (this.#giveUp.signal.aborted) return;
    this.#idleTimer = setTimeout(() => this.close(), IDLE_MS);
  }

  async #open(to: Address, door: Door | undefined): Promise<TcpConnection | null> {
    const { signal } = this.#giveUp;
    try {
      const connection = await connectTcp("node", to, {
        signal,
        door,
        deadlineMs: GOSSIP_DEADLINE_MS,
        maxFrameBytes: MAX_GOSSIP_BYTES,
        maxQueuedBytes: 2 * MAX_QUEUED_BYTES,
      });
      // Only the end comes back: answers go to the address that messages name.
      const end = () => this.close();
      void connection.receiveAll(end).then(end);
      return connection;
    } catch {
      this.close(); // Nothing is there: the queue is lost.
      return null;
    }
  }
}
