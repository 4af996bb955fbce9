/**
 * A pool of persistent TCP connections to other gossip nodes, for messages that don't fit into a
 * datagram.
 *
 * Sending never blocks. A message that can't be sent is dropped like a lost datagram, and the
 * protocol recovers.
 */

import { type Address, formatAddress } from "../../base/address.ts";
import type { Millis } from "../../base/process.ts";
import { frameBody } from "../../codec/framing.ts";
import type { Authenticator } from "../../net/authenticator.ts";
import { connectTcp } from "../../net/tcp_client.ts";
import type { TcpConnection } from "../../net/tcp_connection.ts";
import { waitAtMost } from "../../os/pause.ts";
import { MAX_MEMBERS } from "../protocol/messages.ts";
import { MAX_GOSSIP_BYTES } from "../wire/gossip_messages.ts";

/** A connection is closed after being idle for this long. The receiver's timeout is longer. */
const IDLE_TIMEOUT_MS: Millis = 10_000;

/** How long the receiver may take to accept each message. */
export const GOSSIP_DEADLINE_MS: Millis = 30_000;

/**
 * The maximum number of connections. At the limit, the least recently used idle connection is
 * closed to make room.
 */
const MAX_CONNECTIONS = 64;

/** The queue limit for one node. Messages beyond it are dropped. */
const MAX_QUEUED_BYTES = 2 * MAX_GOSSIP_BYTES;

/** The queue limit for all nodes together. */
const MAX_TOTAL_QUEUED_BYTES = 4 * MAX_QUEUED_BYTES;

export class GossipConnections {
  /** Least recently used first. */
  readonly #pool = new Map<string, PooledConnection>();
  /** The highest incarnation seen from each address. */
  readonly #incarnations = new Map<string, number>();
  readonly #authenticator: Authenticator | undefined;
  #isClosed = false;

  /** @param authenticator Encrypts the connections, if the group has a secret. */
  constructor(authenticator?: Authenticator) {
    this.#authenticator = authenticator;
  }

  get size(): number {
    return this.#pool.size;
  }

  /**
   * Queues a message. Returns false if it was dropped.
   *
   * @param dedupKey Identifies the rumors in the message; null for a message without rumors. The
   * message is dropped while another with the same key is queued, since on a slow link a node that
   * repeats its request would get the rumors twice.
   */
  send(to: Address, message: Uint8Array, dedupKey: string | null): boolean {
    if (this.#isClosed || message.length > MAX_GOSSIP_BYTES) return false;
    const key = formatAddress(to);
    const connection = this.#pool.get(key) ?? this.#open(key, to);
    if (
      connection === null || !this.#hasRoom(connection, message.length) ||
      connection.isQueued(dedupKey)
    ) {
      return false;
    }
    this.#pool.delete(key);
    this.#pool.set(key, connection);
    connection.send(frameBody(message), dedupKey);
    return true;
  }

  /**
   * Records the incarnation in a message from this `HOST:PORT`. A higher incarnation may be a new
   * process at a new IP address, in which case writes on the old connection would appear to succeed
   * for minutes without arriving. So the old connection is closed here if it is idle. A busy
   * connection stays open until its deadline expires.
   */
  observeIncarnation(address: string, incarnation: number): void {
    if (incarnation <= (this.#incarnations.get(address) ?? -1)) return;
    const connection = this.#pool.get(address);
    if (connection !== undefined && connection.queuedBytes > 0) return;
    connection?.close();
    this.#incarnations.set(address, incarnation);
    if (this.#incarnations.size > MAX_MEMBERS) {
      this.#incarnations.delete(this.#incarnations.keys().next().value!);
    }
  }

  /** Closes all connections, and drops the queued messages. */
  close(): void {
    this.#isClosed = true;
    for (const connection of this.#pool.values()) connection.close();
  }

  /** Sends the queued messages for at most `timeoutMs`, and then closes all connections. */
  async drainAndClose(timeoutMs: Millis): Promise<void> {
    const connections = [...this.#pool.values()];
    await waitAtMost(timeoutMs, Promise.all(connections.map((connection) => connection.drain())));
    this.close();
  }

  #open(key: string, to: Address): PooledConnection | null {
    if (this.#pool.size >= MAX_CONNECTIONS) {
      const idleConnection = [...this.#pool.values()].find((candidate) =>
        candidate.queuedBytes === 0
      );
      if (idleConnection === undefined) return null;
      idleConnection.close();
    }
    const connection: PooledConnection = new PooledConnection(to, this.#authenticator, () => {
      if (this.#pool.get(key) === connection) this.#pool.delete(key);
    });
    this.#pool.set(key, connection);
    return connection;
  }

  #hasRoom(connection: PooledConnection, bytes: number): boolean {
    let totalBytes = bytes;
    for (const { queuedBytes } of this.#pool.values()) totalBytes += queuedBytes;
    return totalBytes <= MAX_TOTAL_QUEUED_BYTES &&
      connection.queuedBytes + bytes <= MAX_QUEUED_BYTES;
  }
}

/** One connection, including the attempt to open it. */
class PooledConnection {
  readonly #abort = new AbortController();
  readonly #onClose: () => void;
  readonly #connection: Promise<TcpConnection | null>;
  #lastWrite: Promise<unknown> = Promise.resolve();
  #idleTimer: ReturnType<typeof setTimeout> | undefined;
  /** Bytes passed to `send` and not yet written. */
  queuedBytes = 0;
  readonly #queuedDedupKeys = new Set<string>();

  constructor(to: Address, authenticator: Authenticator | undefined, onClose: () => void) {
    this.#onClose = onClose;
    this.#connection = this.#open(to, authenticator);
  }

  isQueued(dedupKey: string | null): boolean {
    return dedupKey !== null && this.#queuedDedupKeys.has(dedupKey);
  }

  send(frame: Uint8Array, dedupKey: string | null): void {
    clearTimeout(this.#idleTimer);
    this.queuedBytes += frame.length;
    if (dedupKey !== null) this.#queuedDedupKeys.add(dedupKey);
    this.#lastWrite = this.#connection.then((connection) => connection?.sendFrame(frame)).then(
      () => {
        this.queuedBytes -= frame.length;
        if (dedupKey !== null) this.#queuedDedupKeys.delete(dedupKey);
        if (this.queuedBytes === 0) this.#startIdleTimer();
      },
    );
  }

  /** Resolves when all queued messages have been written or dropped. */
  async drain(): Promise<void> {
    await this.#lastWrite;
  }

  close(): void {
    if (this.#abort.signal.aborted) return;
    this.#abort.abort();
    clearTimeout(this.#idleTimer);
    void this.#connection.then((connection) => connection?.close());
    this.#onClose();
  }

  #startIdleTimer(): void {
    if (this.#abort.signal.aborted) return;
    this.#idleTimer = setTimeout(() => this.close(), IDLE_TIMEOUT_MS);
  }

  async #open(
    to: Address,
    authenticator: Authenticator | undefined,
  ): Promise<TcpConnection | null> {
    const { signal } = this.#abort;
    try {
      const connection = await connectTcp("node", to, {
        signal,
        authenticator,
        deadlineMs: GOSSIP_DEADLINE_MS,
        maxFrameBytes: MAX_GOSSIP_BYTES,
        maxQueuedBytes: 2 * MAX_QUEUED_BYTES,
      });
      // Replies are sent to the address in the message, not on this connection. So this read only
      // detects that the connection has closed.
      const close = () => this.close();
      void connection.receiveAll(close).then(close);
      return connection;
    } catch {
      this.close(); // The node is unreachable, so the queue is dropped.
      return null;
    }
  }
}
