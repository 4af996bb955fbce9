/**
 * The TCP port of a token ring node. Processes on the same machine connect to request the lock or
 * the status, and the predecessor in the ring sends tokens here.
 */

import type { Millis } from "../../base/process.ts";
import type { Authenticator } from "../../net/authenticator.ts";
import { isIP } from "../../net/resolve.ts";
import type { TcpConnection } from "../../net/tcp_connection.ts";
import { TcpServer } from "../../net/tcp_server.ts";
import { waitAtMost } from "../../os/pause.ts";
import { ClientLease } from "../protocol/client_lease.ts";
import {
  decodeRingRequest,
  MAX_CONTROL_FRAME_BYTES,
  type QuorumReport,
  type RequestTarget,
  type RingCommandRequest,
  type RingLockRequest,
  type RingLockUpdate,
  type RingReply,
  type RingRequest,
  type RingTakeoverRequest,
  type RingTokensRequest,
} from "../wire/ring_control_messages.ts";
import type { CommandHandler, LockHandle, LockListener, LockProvider } from "./ring_lock.ts";
import type { TokenRingHost } from "./token_ring_host.ts";

/** A new connection is closed if no request arrives within this time. */
const FIRST_REQUEST_TIMEOUT_MS: Millis = 10_000;

/**
 * A token connection is closed after this idle time, since the sender's machine may have vanished.
 * A live sender reconnects when it needs to.
 */
const TOKEN_IDLE_TIMEOUT_MS: Millis = 10_000;

/** The node that the control port serves. */
export interface ControlledNode extends TokenRingHost {
  readonly commandHandler: CommandHandler | null;
  handOver(isRequesterWaiting: () => boolean): Promise<void>;
}

export class RingControl {
  readonly #node: ControlledNode;
  readonly #leaseMs: Millis;
  readonly #server: TcpServer;
  readonly #sessions = new Set<RingControlSession>();
  /** The incoming token connections, by sender. */
  readonly #tokenConnections = new Map<string, TcpConnection>();
  #isClosing = false;

  /**
   * Listens at the node's own address.
   *
   * @param leaseMs A client that is silent for longer than this gets no further extensions.
   * @throws {Error} with one line that names the address, if it can't be bound.
   */
  static async listen(
    host: ControlledNode,
    leaseMs: Millis,
    authenticator?: Authenticator,
  ): Promise<RingControl> {
    let control: RingControl | null = null;
    const server = await TcpServer.listen(
      host.address,
      async (connection) => await control?.serve(connection),
      { maxFrameBytes: MAX_CONTROL_FRAME_BYTES, authenticator },
    );
    return control = new RingControl(host, leaseMs, server);
  }

  private constructor(host: ControlledNode, leaseMs: Millis, server: TcpServer) {
    this.#node = host;
    this.#leaseMs = leaseMs;
    this.#server = server;
  }

  /** Serves a connection until it closes. */
  async serve(connection: TcpConnection): Promise<void> {
    const { host } = connection.remote;
    if (!isLocal(connection) && !this.#node.isMachineHost(host)) return;
    const timer = setTimeout(() => connection.close(), FIRST_REQUEST_TIMEOUT_MS);
    const request = await nextRequest(connection);
    clearTimeout(timer);
    if (request === null) return;
    if (request.type === "tokens") return await this.#serveTokens(connection, request);
    if (!isLocal(connection)) return; // Only local processes may use the lock.
    if (request.type === "place") return await this.#serveTakeover(connection, request);
    const refusal = this.#checkFirstRequest(request);
    if (this.#isClosing) await connection.send({ type: "lost", reason: "the node is stopping" });
    else if (refusal !== null) {
      const leaseField = request.type === "status" && { leaseMs: this.#leaseMs };
      await connection.send({ type: "error", reason: refusal, ...leaseField });
    } else if (request.type === "status") {
      await connection.send({ type: "status", ...this.#node.status });
    } else if (request.type === "lock") await this.#serveLock(connection, request);
    else if (request.type === "command") await this.#serveCommand(connection, request);
    else if (request.type === "dead") {
      if (request.startQuorum) this.#node.setStartQuorum(request.startQuorum);
      await connection.send(this.#node.declareDead(request.names));
    }
  }

  /**
   * Cancels all requests, and waits until each client has released the lock or its lease has
   * expired. Clients that connect later are told that the node is stopping.
   */
  async dismissAll(): Promise<void> {
    this.#isClosing = true;
    await Promise.all([...this.#sessions].map((session) => session.dismiss()));
  }

  /** Cancels all requests, and then closes the port. */
  async close(): Promise<void> {
    await this.dismissAll();
    await this.#server.close();
  }

  /** Hands the node's address over to another process. */
  async #serveTakeover(connection: TcpConnection, request: RingTakeoverRequest): Promise<void> {
    const reason = this.#checkTarget(request) ??
      (this.#node.status.isTemporary ? null : `${this.#node.name} runs already`);
    if (reason !== null) return void await connection.send({ type: "error", reason });
    void this.#node.handOver(() => connection.closeReason === null);
    await nextRequest(connection); // The client sends nothing more, and waits for the connection to close.
  }

  async #serveLock(connection: TcpConnection, request: RingLockRequest): Promise<void> {
    const session = new RingControlSession(
      connection,
      this.#leaseMs,
      request.sentAt,
    );
    this.#sessions.add(session);
    if (request.startQuorum) this.#node.setStartQuorum(request.startQuorum);
    this.#node.start(); // A client has no prompt at which to type `start`.
    session.start(this.#node);
    for (;;) {
      const update = await nextRequest(connection);
      if (update === null) break;
      if (update.type === "alive" || update.type === "unlock") await session.handle(update);
      else await connection.reject(`${update.type} is only allowed as the first message`);
    }
    await session.disconnected();
    this.#sessions.delete(session);
  }

  /** Forwards a command from another process to the node's session. */
  async #serveCommand(connection: TcpConnection, request: RingCommandRequest): Promise<void> {
    const { command } = request;
    if (request.startQuorum) this.#node.setStartQuorum(request.startQuorum);
    const finalReply = Promise.withResolvers<RingReply>();
    const repeatField = command === "lock" && { willRepeat: true };
    const cancel = this.#node.commandHandler?.execute(command, {
      done: (summary, fence) =>
        finalReply.resolve({ type: "done", story: summary, fence, ...repeatField }),
      refused: (reason) => finalReply.resolve({ type: "error", reason }),
      busy: (holder, fence) => void connection.send({ type: "busy", holder, fence }),
      quorum: (report) => void connection.send(quorumReply(report)),
    });
    if (cancel === undefined) {
      finalReply.resolve({ type: "error", reason: "this node doesn't accept commands" });
    }
    const confirmation = nextRequest(connection).then((update) => update?.type === "alive");
    const reply = await Promise.race([finalReply.promise, confirmation.then(() => null)]);
    if (reply !== null) await connection.send(reply);
    if (command !== "lock" || reply?.type === "error") return;
    // A client that has stopped waiting doesn't know that it got the lock, so an unconfirmed grant
    // is cancelled. However, a live client's confirmation may have been lost in a connection reset,
    // so a client only relies on the lock after it has received a second `done`.
    if (!await confirmation) cancel?.();
    else if (reply !== null) await connection.send(reply);
  }

  /** Receives tokens from the predecessor, over one connection at a time. */
  async #serveTokens(connection: TcpConnection, request: RingTokensRequest): Promise<void> {
    if (this.#checkTarget(request) !== null) return; // The mismatch is reported when the sender's datagrams arrive.
    const { from } = request;
    this.#tokenConnections.get(from)?.close();
    this.#tokenConnections.set(from, connection);
    let isIdle = false;
    const timer = setInterval(() => {
      if (isIdle) connection.close();
      isIdle = true;
    }, TOKEN_IDLE_TIMEOUT_MS / 2);
    await connection.receiveAll((body) => {
      isIdle = false;
      if (!this.#node.receiveFrame(body)) connection.close();
    });
    clearInterval(timer);
    if (this.#tokenConnections.get(from) === connection) this.#tokenConnections.delete(from);
  }

  /** Returns why a request is invalid as a connection's first message, or null. */
  #checkFirstRequest(request: RingRequest): string | null {
    if (request.type === "alive" || request.type === "unlock") {
      return `${request.type} isn't allowed as the first message`;
    }
    return this.#checkTarget(request);
  }

  #checkTarget({ node, group, terms }: RequestTarget): string | null {
    if (node !== this.#node.name) return `This is ${this.#node.name}, not ${node}`;
    const differences = this.#node.describeMismatch(group, terms);
    return differences === null ? null : `${node} is in another ring: ${differences}`;
  }
}

function quorumReply({ waitsFor, ...counts }: QuorumReport): RingReply {
  return { type: "quorum", ...counts, ...(waitsFor && { waitsFor }) };
}

/** Returns the next request, or null if the connection has closed or the request is malformed. */
async function nextRequest(connection: TcpConnection): Promise<RingRequest | null> {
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

/** Returns whether both ends are on this machine. */
function isLocal({ remote, local }: TcpConnection): boolean {
  return remote.host === local.host ||
    (isIP(remote.host) === 4 ? remote.host.startsWith("127.") : remote.host === "::1");
}

/** A client that is waiting for the lock or holding it. */
export class RingControlSession implements LockListener {
  readonly #connection: TcpConnection;
  readonly #lease: ClientLease;
  /** Null once the request has ended. */
  #handle: LockHandle | null = null;
  #delayedRelease: Promise<void> | undefined;
  readonly #finished = Promise.withResolvers<void>();

  constructor(
    connection: TcpConnection,
    leaseMs: Millis,
    sentAt: Millis,
  ) {
    this.#connection = connection;
    this.#lease = new ClientLease(leaseMs, sentAt, performance.now());
  }

  /** Requests the lock. */
  start(node: LockProvider): void {
    this.#handle = node.lock(this);
  }

  async handle(update: RingLockUpdate): Promise<void> {
    if (update.type === "alive") {
      this.#lease.receiveHeartbeat(update.sentAt, performance.now());
      return;
    }
    await this.#release();
    this.#send({ type: "unlocked" });
  }

  /**
   * Handles the end of the connection. The client may have been killed, and its command may run
   * until the last lease expiry sent to it, so the lock is kept until then.
   */
  async disconnected(): Promise<void> {
    this.#releaseAtExpiry();
    await this.#finished.promise;
  }

  /**
   * Notifies the client that the node is stopping. Resolves when the client has released the lock
   * or its lease has expired.
   */
  async dismiss(): Promise<void> {
    this.#releaseAtExpiry();
    await this.#connection.send({ type: "lost", reason: "the node is stopping" });
    await this.#finished.promise;
  }

  // --- LockListener

  granted(fence: number, until: Millis): void {
    this.#send({ type: "granted", fence, until: this.#lease.grant(until) });
  }

  extended(until: Millis): void {
    const extension = this.#lease.extend(until, performance.now());
    if (extension === "silent") {
      this.#send({ type: "lost", reason: "silent for longer than a lease" });
      this.#releaseAtExpiry();
    } else if (extension !== "ended") this.#send({ type: "extended", until: extension });
  }

  lost(reason: string): void {
    this.#send({ type: "lost", reason });
    this.#handle = null;
    this.#finished.resolve();
  }

  refused(reason: string): void {
    this.#send({ type: "error", reason });
    this.#handle = null;
    this.#finished.resolve();
  }

  busy(holder: string, fence: number): void {
    this.#send({ type: "busy", holder, fence });
  }

  quorum(report: QuorumReport): void {
    this.#send(quorumReply(report));
  }

  #send(reply: RingReply): void {
    void this.#connection.send(reply);
  }

  #releaseAtExpiry(): void {
    if (this.#handle === null) return this.#finished.resolve();
    const remainingMs = this.#lease.end() - performance.now();
    if (remainingMs <= 0) void this.#release();
    else this.#delayedRelease ??= this.#releaseAfter(remainingMs);
  }

  async #releaseAfter(delayMs: Millis): Promise<void> {
    await waitAtMost(delayMs, this.#finished.promise);
    await this.#release();
  }

  async #release(): Promise<void> {
    const handle = this.#handle;
    this.#handle = null;
    await handle?.unlock();
    this.#finished.resolve();
  }
}
