/** The client of a token ring node that runs in another process on this machine. */

import type { Millis } from "../../base/process.ts";
import { explainWrongServer } from "../../net/identify_server.ts";
import { describeAddress } from "../../net/named_hosts.ts";
import { connectTcp } from "../../net/tcp_client.ts";
import type { TcpConnection } from "../../net/tcp_connection.ts";
import { HandshakeTimeoutError } from "../../net/tcp_errors.ts";
import { clientHeartbeatIntervalMs } from "../protocol/client_lease.ts";
import {
  decodeRingReply,
  MAX_CONTROL_FRAME_BYTES,
  type RequestTarget,
  type RingCommand,
  type RingNodeStatus,
  type RingReply,
  type RingRequest,
  type StartQuorum,
} from "../wire/ring_control_messages.ts";
import { AwakeTimer } from "./awake_timer.ts";
import type { LockHandle, LockListener, LockProvider } from "./ring_lock.ts";
import { identifyRing, type RingNodeAddress } from "./ring_machines.ts";

/** The kind of server, for error messages. */
const SERVER_KIND = "node of a token ring";

const REPLY_TIMEOUT_MS: Millis = 5000;
const TIMEOUT_REASON = "no reply within 5 s";

/** The connection ended without a reply. The node may be stopping, and may come back. */
export class NoReplyError extends Error {}

/** A client for one request. */
export class RingClient implements LockProvider, Disposable {
  #connection: TcpConnection;
  #nodeAddress: RingNodeAddress;

  /**
   * Connects to the node.
   *
   * @throws {Error} with one line that names the address, if the connection fails.
   */
  static async connect(node: RingNodeAddress): Promise<RingClient> {
    const connection = await openConnection(node).catch(async (error: Error) => {
      if (!(error.cause instanceof HandshakeTimeoutError)) throw error;
      throw await explainWrongServer(SERVER_KIND, node.address, error, { hasReplied: false });
    });
    return new RingClient(connection, node);
  }

  private constructor(connection: TcpConnection, node: RingNodeAddress) {
    this.#connection = connection;
    this.#nodeAddress = node;
  }

  /** The address for further requests. After `status`, it has the node's lease. */
  get nodeAddress(): RingNodeAddress {
    return this.#nodeAddress;
  }

  /**
   * Requests the node's status.
   *
   * @param onOverdue If given, a late reply is reported to it instead of ending the request.
   * @throws {Error} if the node doesn't reply, or isn't the expected node.
   */
  async status(onOverdue?: (reason: string) => void): Promise<RingNodeStatus> {
    try {
      const status = await this.tryStatus(onOverdue);
      if (status !== null) return status;
      throw noReplyError(this.#connection, this.#nodeAddress);
    } catch (error) {
      const { address, authenticator } = this.#nodeAddress;
      const hasReplied = !(error instanceof NoReplyError);
      throw await explainWrongServer(SERVER_KIND, address, error as Error, {
        authenticator,
        hasReplied,
      });
    }
  }

  /** Like `status`, but returns null if the node doesn't reply or is stopping. */
  async tryStatus(onOverdue?: (reason: string) => void): Promise<RingNodeStatus | null> {
    let reply = await this.#requestStatus(onOverdue);
    const { machines, adoptsLease } = this.#nodeAddress;
    const leaseMs = reply?.type === "error" ? reply.leaseMs : undefined;
    if (adoptsLease && machines !== undefined && leaseMs !== undefined) {
      const { group } = await identifyRing(machines, leaseMs);
      this.#nodeAddress = { ...this.#nodeAddress, group, leaseMs };
      this.close();
      const connection = await openConnection(this.#nodeAddress).catch(() => null);
      if (connection === null) return null; // The node has just exited.
      this.#connection = connection;
      reply = await this.#requestStatus(onOverdue);
    }
    if (reply === null || reply.type === "lost") return null;
    if (reply.type !== "status") throw unexpectedReplyError(this.#nodeAddress, reply);
    const { type: _type, ...status } = reply;
    return status;
  }

  async #requestStatus(onOverdue?: (reason: string) => void): Promise<RingReply | null> {
    const timer = new AwakeTimer(REPLY_TIMEOUT_MS, () => {
      if (onOverdue === undefined) void this.#connection.reject(TIMEOUT_REASON);
      else onOverdue(noReplyError(this.#connection, this.#nodeAddress, TIMEOUT_REASON).message);
    });
    void this.#connection.send({ type: "status", ...requestTarget(this.#nodeAddress) });
    return await nextReply(this.#connection, this.#nodeAddress).finally(() => timer.stop());
  }

  /** Requests the lock. Call at most once. The lock is lost if the connection breaks. */
  lock(listener: LockListener, startQuorum?: StartQuorum): LockHandle {
    return new RemoteLock(this.#connection, this.#nodeAddress, listener, startQuorum);
  }

  /**
   * Runs a command at the node, and resolves when the command has completed. `summary` describes
   * the result or the refusal.
   *
   * @throws {Error} if the node doesn't reply.
   */
  async command(
    command: RingCommand,
    listener: Pick<LockListener, "busy" | "quorum">,
    startQuorum?: StartQuorum,
    deadNames?: readonly string[],
  ): Promise<
    { readonly isDone: boolean; readonly summary: string; readonly fence: number | null }
  > {
    void this.#connection.send({
      ...(deadNames ? { type: "dead", names: deadNames } : { type: "command", command }),
      ...requestTarget(this.#nodeAddress),
      startQuorum,
    });
    for (;;) {
      const reply = await nextReply(this.#connection, this.#nodeAddress);
      if (reply === null) throw noReplyError(this.#connection, this.#nodeAddress);
      if (reply.type === "busy") listener.busy(reply.holder, reply.fence);
      else if (reply.type === "quorum") listener.quorum(reply);
      else if (reply.type === "done") {
        // The node only keeps the lock if the client confirms the grant.
        void this.#connection.send({ type: "alive", sentAt: performance.now() });
        const wasDoneRepeated = await this.#connection.receive() !== undefined;
        if (reply.willRepeat && !wasDoneRepeated) {
          throw noReplyError(this.#connection, this.#nodeAddress);
        }
        return { isDone: true, summary: reply.story, fence: reply.fence };
      } else if (reply.type === "error" || reply.type === "lost") {
        return { isDone: false, summary: reply.reason, fence: null };
      } else throw unexpectedReplyError(this.#nodeAddress, reply);
    }
  }

  /** Asks a temporary node to exit, and waits until it has. */
  async takeOver(): Promise<void> {
    void this.#connection.send({ type: "place", ...requestTarget(this.#nodeAddress) });
    const reply = await nextReply(this.#connection, this.#nodeAddress);
    if (reply !== null) throw unexpectedReplyError(this.#nodeAddress, reply);
  }

  close(): void {
    this.#connection.close();
  }

  [Symbol.dispose](): void {
    this.close();
  }
}

function openConnection({ address, authenticator }: RingNodeAddress): Promise<TcpConnection> {
  return connectTcp(SERVER_KIND, address, {
    maxFrameBytes: MAX_CONTROL_FRAME_BYTES,
    timeoutMs: REPLY_TIMEOUT_MS,
    authenticator,
  });
}

/** Returns the fields that identify the expected node and ring. */
function requestTarget({ group, node, machines, leaseMs }: RingNodeAddress): RequestTarget {
  return { group, node, ...(machines && { terms: { machines, leaseMs } }) };
}

/**
 * Returns the node's next reply, or null if the connection has closed.
 *
 * @throws {Error} if the reply is malformed.
 */
async function nextReply(
  connection: TcpConnection,
  node: RingNodeAddress,
): Promise<RingReply | null> {
  const message = await connection.receive();
  if (message === undefined) return null;
  try {
    return decodeRingReply(message);
  } catch (error) {
    throw protocolError(node, (error as Error).message);
  }
}

function noReplyError(
  { closeReason }: TcpConnection,
  { address }: RingNodeAddress,
  reason = closeReason ?? "it is stopping",
): Error {
  return new NoReplyError(`No answer from the node at ${describeAddress(address)} (${reason})`);
}

function unexpectedReplyError(node: RingNodeAddress, reply: RingReply): Error {
  return reply.type === "error"
    ? new Error(reply.reason)
    : protocolError(node, "unexpected answer");
}

function protocolError({ address }: RingNodeAddress, reason: string): Error {
  const formattedAddress = describeAddress(address);
  return new Error(
    `${formattedAddress} isn't a node of a token ring, or runs another version: ${reason}`,
  );
}

/** A lock request to a node in another process. */
class RemoteLock implements LockHandle {
  readonly #connection: TcpConnection;
  readonly #nodeAddress: RingNodeAddress;
  readonly #readLoop: Promise<void>;
  readonly #heartbeatTimer: ReturnType<typeof setInterval>;
  #listener: LockListener | null;
  #isDone = false;

  constructor(
    connection: TcpConnection,
    address: RingNodeAddress,
    listener: LockListener,
    startQuorum: StartQuorum | undefined,
  ) {
    const { leaseMs } = address;
    this.#connection = connection;
    this.#nodeAddress = address;
    this.#listener = listener;
    this.#send({
      type: "lock",
      ...requestTarget(address),
      startQuorum,
      sentAt: performance.now(),
    });
    this.#heartbeatTimer = setInterval(
      () => this.#send({ type: "alive", sentAt: performance.now() }),
      clientHeartbeatIntervalMs(leaseMs),
    );
    this.#readLoop = this.#readReplies();
  }

  async unlock(): Promise<void> {
    this.#listener = null;
    if (!this.#isDone) this.#send({ type: "unlock" });
    const timer = new AwakeTimer(REPLY_TIMEOUT_MS, () => this.#connection.close());
    await this.#readLoop;
    timer.stop();
  }

  async #readReplies(): Promise<void> {
    try {
      while (!this.#isDone) {
        const reply = await nextReply(this.#connection, this.#nodeAddress);
        if (reply === null) throw noReplyError(this.#connection, this.#nodeAddress);
        this.#dispatch(reply);
      }
    } catch (error) {
      this.#listener?.lost((error as Error).message);
    }
    this.#isDone = true;
    clearInterval(this.#heartbeatTimer);
    // After losing the lock, the client stays connected, so that it can tell the node when the
    // lock's user has stopped.
    if (this.#listener === null) this.#connection.close();
  }

  #dispatch(reply: RingReply): void {
    const listener = this.#listener;
    switch (reply.type) {
      case "granted":
        return listener?.granted(reply.fence, reply.until);
      case "extended":
        return listener?.extended(reply.until);
      case "busy":
        return listener?.busy(reply.holder, reply.fence);
      case "quorum":
        return listener?.quorum(reply);
      case "error":
        return this.#refuse(reply.reason);
      case "lost":
        this.#listener = null;
        return listener?.lost(reply.reason);
      case "unlocked":
        this.#isDone = true;
        return;
      case "status":
      case "done":
        return this.#refuse("The node answered a different request");
    }
  }

  #refuse(reason: string): void {
    this.#isDone = true;
    const listener = this.#listener;
    this.#listener = null;
    listener?.refused(reason);
  }

  #send(request: RingRequest): void {
    void this.#connection.send(request);
  }
}
