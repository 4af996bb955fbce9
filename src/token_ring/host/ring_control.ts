/**
 * The TCP port of a token ring node. It serves other processes on its machine: each connection
 * requests the lock or the node's status. The previous node also brings it tokens here.
 *
 * A client reports now and then that it is alive, and what its clock shows. All times it is told
 * are on that clock, so that delays don't matter. A client that is silent, because it was stopped,
 * keeps the lock no longer than it was told; one whose connection breaks without a word may have
 * been killed, and what it ran needs as long to end.
 *
 * @module
 */

import type { Door } from "../../core/host/door.ts";
import { isIP } from "../../core/host/resolve.ts";
import type { TcpConnection } from "../../core/host/tcp_connection.ts";
import { TcpServer } from "../../core/host/tcp_server.ts";
import type { Millis } from "../../core/protocol/process.ts";
import {
  type Addressed,
  decodeRingRequest,
  type RingCommandRequest,
  type RingLockRequest,
  type RingLockWord,
  type RingPlaceRequest,
  type RingReply,
  type RingRequest,
  type RingTokensRequest,
} from "../wire/ring_control_messages.ts";
import type { Lockable, LockHandle, LockListener, RingUser } from "./ring_lock.ts";
import type { TokenRingHost } from "./token_ring_host.ts";

/** Messages are small. */
export const MAX_CONTROL_FRAME_BYTES = 64 * 1024;

/** A new connection is closed if no request comes within this time. */
const FIRST_REQUEST_MS: Millis = 10_000;

/** A connection that brings no token for so long is closed: its sender's machine may have vanished.
 * If it hasn't, it opens another one when it needs it. */
const TOKENS_MS: Millis = 10_000;

/** The node that the control port serves. */
export interface ControlledNode extends TokenRingHost {
  readonly user: RingUser | null;
  giveWay(isWanted: () => boolean): Promise<void>;
}

/** A node's port for other processes. */
export class RingControl {
  readonly #host: ControlledNode;
  readonly #leaseMs: Millis;
  readonly #server: TcpServer;
  readonly #sessions = new Set<RingControlSession>();
  /** The connections that bring tokens, by node. */
  readonly #bringers = new Map<string, TcpConnection>();
  #isClosing = false;

  /**
   * Listens at the node's own address.
   *
   * @param leaseMs The lease of a client that is silent for longer isn't extended.
   * @throws {Error} in one line that names it, if that isn't possible.
   */
  static async listen(host: ControlledNode, leaseMs: Millis, door?: Door): Promise<RingControl> {
    let control: RingControl | null = null;
    const server = await TcpServer.listen(
      host.address,
      async (connection) => await control?.serve(connection),
      { maxFrameBytes: MAX_CONTROL_FRAME_BYTES, door },
    );
    return control = new RingControl(host, leaseMs, server);
  }

  private constructor(host: ControlledNode, leaseMs: Millis, server: TcpServer) {
    this.#host = host;
    this.#leaseMs = leaseMs;
    this.#server = server;
  }

  /** Serves a connection to its end. */
  async serve(connection: TcpConnection): Promise<void> {
    const { host } = connection.remote;
    if (!isLocal(connection) && !this.#host.isMachine(host)) return;
    const timer = setTimeout(() => connection.close(), FIRST_REQUEST_MS);
    const request = await next(connection);
    clearTimeout(timer);
    if (request === null) return;
    if (request.type === "tokens") return await this.#serveTokens(connection, request);
    if (!isLocal(connection)) return; // Others don't get this lock.
    if (request.type === "place") return await this.#servePlace(connection, request);
    const refusal = this.#refusalOf(request);
    if (this.#isClosing) await connection.send({ type: "lost", reason: "the node is stopping" });
    else if (refusal !== null) await connection.send({ type: "error", reason: refusal });
    else if (request.type === "status") {
      await connection.send({ type: "status", ...this.#host.status });
    } else if (request.type === "lock") await this.#serveLock(connection, request);
    else if (request.type === "command") await this.#serveCommand(connection, request);
  }

  /** Ends all requests, and waits until what ran under them has ended, or must have. Whoever comes
   * later hears that the node is stopping. */
  async dismissAll(): Promise<void> {
    this.#isClosing = true;
    await Promise.all([...this.#sessions].map((session) => session.dismiss()));
  }

  /** The same, and then closes the port. */
  async close(): Promise<void> {
    await this.dismissAll();
    await this.#server.close();
  }

  /** Another process is to be this node. */
  async #servePlace(connection: TcpConnection, request: RingPlaceRequest): Promise<void> {
    const reason = this.#mistakenFor(request) ??
      (this.#host.status.isTemporary ? null : `${this.#host.name} runs already`);
    if (reason !== null) return void await connection.send({ type: "error", reason });
    void this.#host.giveWay(() => connection.ending === null);
    await next(connection); // It has nothing more to say, and sees the connection end.
  }

  async #serveLock(connection: TcpConnection, request: RingLockRequest): Promise<void> {
    const session = new RingControlSession(connection, this.#leaseMs, request.sentAt);
    this.#sessions.add(session);
    this.#host.start(); // Who asks here can't type it.
    session.begin(this.#host);
    for (;;) {
      const word = await next(connection);
      if (word === null) break;
      if (word.type === "alive" || word.type === "unlock") await session.heard(word);
      else await connection.reject(`${word.type} is only allowed as the first message`);
    }
    await session.gone();
    this.#sessions.delete(session);
  }

  /** Passes a command from another process on to the node's user. */
  async #serveCommand(connection: TcpConnection, { command }: RingCommandRequest): Promise<void> {
    const end = Promise.withResolvers<RingReply>();
    const repeat = command === "lock" && { willRepeat: true };
    const takeBack = this.#host.user?.obey(command, {
      done: (story, fence) => end.resolve({ type: "done", story, fence, ...repeat }),
      refused: (reason) => end.resolve({ type: "error", reason }),
      busy: (holder, fence) => void connection.send({ type: "busy", holder, fence }),
      quorum: (...quorum) => void connection.send(quorumReply(...quorum)),
    });
    if (takeBack === undefined) {
      end.resolve({ type: "error", reason: "nobody is there to do that" });
    }
    const isConfirmed = next(connection).then((word) => word?.type === "alive");
    const reply = await Promise.race([end.promise, isConfirmed.then(() => null)]);
    if (reply !== null) await connection.send(reply);
    if (command !== "lock" || reply?.type === "error") return;
    // A client that has stopped waiting doesn't know of the lock. But the connection may also have
    // been reset under a live client, so that one only relies on the lock after a second `done`.
    if (!await isConfirmed) takeBack?.();
    else if (reply !== null) await connection.send(reply);
  }

  /** Takes tokens from the previous node, over one connection at a time. */
  async #serveTokens(connection: TcpConnection, request: RingTokensRequest): Promise<void> {
    if (this.#mistakenFor(request) !== null) return; // Its datagrams report this.
    const { from } = request;
    this.#bringers.get(from)?.close();
    this.#bringers.set(from, connection);
    let isSilent = false;
    const timer = setInterval(() => {
      if (isSilent) connection.close();
      isSilent = true;
    }, TOKENS_MS / 2);
    await connection.receiveAll((body) => {
      isSilent = false;
      if (!this.#host.receiveFrame(body)) connection.close();
    });
    clearInterval(timer);
    if (this.#bringers.get(from) === connection) this.#bringers.delete(from);
  }

  /** Why a connection can't begin so; null if it can. */
  #refusalOf(request: RingRequest): string | null {
    if (request.type !== "lock" && request.type !== "status" && request.type !== "command") {
      return `${request.type} isn't allowed as the first message`;
    }
    return this.#mistakenFor(request);
  }

  #mistakenFor({ node, group, terms }: Addressed): string | null {
    if (node !== this.#host.name) return `This is ${this.#host.name}, not ${node}`;
    const differences = this.#host.differsFrom(group, terms);
    return differences === null ? null : `${node} is in another ring: ${differences}`;
  }
}

function quorumReply(
  hasQuorum: boolean,
  reached: number,
  machines: number,
  waitsFor?: string,
): RingReply {
  return { type: "quorum", hasQuorum, reached, machines, ...(waitsFor && { waitsFor }) };
}

/** The next request; null if there is no valid one. */
async function next(connection: TcpConnection): Promise<RingRequest | null> {
  const message = await connection.receive();
  if (message === undefined) return null;
  try {
    return decodeRingRequest(message);
  } catch (error) {
    void connection.send({ type: "error", reason: (error as Error).message });
    await connection.reject("malformed");
    return null;
  }
}

/** Whether both ends are on this machine. */
function isLocal({ remote, local }: TcpConnection): boolean {
  return remote.host === local.host ||
    (isIP(remote.host) === 4 ? remote.host.startsWith("127.") : remote.host === "::1");
}

/** A client that wants or has the lock. */
export class RingControlSession implements LockListener {
  readonly #connection: TcpConnection;
  readonly #leaseMs: Millis;
  /** Null once the lock is no longer wanted. */
  #handle: LockHandle | null = null;
  /** The client's clock is at least this far ahead of ours. */
  #aheadMs: Millis;
  #heardAt: Millis;
  /** As far as the client knows, it has the lock until then, by our clock. */
  #toldUntil: Millis = -Infinity;
  #timer: ReturnType<typeof setTimeout> | undefined;
  readonly #over = Promise.withResolvers<void>();

  constructor(
    connection: TcpConnection,
    leaseMs: Millis,
    sentAt: Millis,
  ) {
    this.#connection = connection;
    this.#leaseMs = leaseMs;
    this.#heardAt = performance.now();
    this.#aheadMs = sentAt - this.#heardAt;
  }

  /** Requests the node's lock. */
  begin(node: Lockable): void {
    this.#handle = node.lock(this);
  }

  /** Handles a client's word. */
  async heard(word: RingLockWord): Promise<void> {
    this.#heardAt = performance.now();
    if (word.type === "alive") {
      this.#aheadMs = Math.max(this.#aheadMs, word.sentAt - this.#heardAt);
      return;
    }
    await this.#giveUp();
    this.#say({ type: "unlocked" });
  }

  /** The connection has ended. The client may have been killed: what it ran ends within the time it
   * was told, and until then nobody else gets the lock. */
  async gone(): Promise<void> {
    this.#giveUpLater();
    await this.#over.promise;
  }

  /** The node ends. Resolves when the client has released the lock, or must have. */
  async dismiss(): Promise<void> {
    this.#giveUpLater();
    await this.#connection.send({ type: "lost", reason: "the node is stopping" });
    await this.#over.promise;
  }

  // --- LockListener

  granted(fence: number, until: Millis): void {
    this.#toldUntil = until;
    this.#say({ type: "granted", fence, until: until + this.#aheadMs });
  }

  extended(until: Millis): void {
    if (this.#timer !== undefined) return; // It is ending.
    if (performance.now() - this.#heardAt > this.#leaseMs) {
      this.#say({ type: "lost", reason: "silent for longer than a lease" });
      this.#giveUpLater();
      return;
    }
    this.#toldUntil = until;
    this.#say({ type: "extended", until: until + this.#aheadMs });
  }

  lost(reason: string): void {
    this.#say({ type: "lost", reason });
    this.#handle = null;
    this.#finish();
  }

  refused(reason: string): void {
    this.#say({ type: "error", reason });
    this.#handle = null;
    this.#finish();
  }

  busy(holder: string, fence: number): void {
    this.#say({ type: "busy", holder, fence });
  }

  quorum(hasQuorum: boolean, reached: number, machines: number, waitsFor?: string): void {
    this.#say(quorumReply(hasQuorum, reached, machines, waitsFor));
  }

  #say(reply: RingReply): void {
    void this.#connection.send(reply);
  }

  #giveUpLater(): void {
    if (this.#handle === null) return this.#finish();
    const leftMs = this.#toldUntil - performance.now();
    if (leftMs <= 0) void this.#giveUp();
    else this.#timer ??= setTimeout(() => void this.#giveUp(), leftMs);
  }

  async #giveUp(): Promise<void> {
    const handle = this.#handle;
    this.#handle = null;
    await handle?.unlock();
    this.#finish();
  }

  #finish(): void {
    clearTimeout(this.#timer);
    this.#over.resolve();
  }
}
