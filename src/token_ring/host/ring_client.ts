/** The client of a token ring node that runs in another process on this machine. */

import { formatAddress } from "../../base/address.ts";
import type { Millis } from "../../base/process.ts";
import { explainWrongServer } from "../../net/identify_server.ts";
import { connectTcp } from "../../net/tcp_client.ts";
import type { TcpConnection } from "../../net/tcp_connection.ts";
import {
  decodeRingReply,
  type RequestTarget,
  type RingCommand,
  type RingNodeStatus,
  type RingReply,
  type RingRequest,
} from "../wire/ring_control_messages.ts";
import { AwakeTimer } from "./awake_timer.ts";
import { MAX_CONTROL_FRAME_BYTES } from "./ring_control.ts";
import type { LockHandle, LockListener, LockProvider } from "./ring_lock.ts";
import type { RingNodeAddress } from "./ring_machines.ts";

/** The kind of server, for error messages. */
const SERVER_KIND = "node of a token ring";

const REPLY_TIMEOUT_MS: Millis = 5000;
const TIMEOUT_REASON = "no reply within 5 s";

export class RingClient implements LockProvider {
  readonly #connection: TcpConnection;
  readonly #nodeAddress: RingNodeAddress;

  /**
   * Connects to the node.
   *
   * @throws {Error} with one line that names the address, if the connection fails.
   */
  static async connect(node: RingNodeAddress): Promise<RingClient> {
    const connection = await connectTcp(SERVER_KIND, node.address, {
      maxFrameBytes: MAX_CONTROL_FRAME_BYTES,
      timeoutMs: REPLY_TIMEOUT_MS,
      authenticator: node.authenticator,
    });
    return new RingClient(connection, node);
  }

  private constructor(connection: TcpConnection, node: RingNodeAddress) {
    this.#connection = connection;
    this.#nodeAddress = node;
  }

  /**
   * Requests the node's status.
   *
   * @throws {Error} if the node doesn't reply, or isn't the expected node.
   */
  async status(): Promise<RingNodeStatus> {
    try {
      const status = await this.tryStatus();
      if (status !== null) return status;
      throw noReplyError(this.#connection, this.#nodeAddress);
    } catch (error) {
      throw await explainWrongServer(
        SERVER_KIND,
        this.#nodeAddress.address,
        error as Error,
        this.#nodeAddress.authenticator,
      );
    }
  }

  /** Like `status`, but returns null if the node doesn't reply or is stopping. */
  async tryStatus(): Promise<RingNodeStatus | null> {
    const timer = new AwakeTimer(
      REPLY_TIMEOUT_MS,
      () => void this.#connection.reject(TIMEOUT_REASON),
    );
    void this.#connection.send({ type: "status", ...requestTarget(this.#nodeAddress) });
    const reply = await nextReply(this.#connection, this.#nodeAddress).finally(() => timer.stop());
    if (reply === null || reply.type === "lost") return null;
    if (reply.type !== "status") throw unexpectedReplyError(this.#nodeAddress, reply);
    const { type: _type, ...status } = reply;
    return status;
  }

  /** Requests the lock. Call at most once. The lock is lost if the connection breaks. */
  lock(listener: LockListener): LockHandle {
    return new RemoteLock(this.#connection, this.#nodeAddress, listener);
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
  ): Promise<
    { readonly isDone: boolean; readonly summary: string; readonly fence: number | null }
  > {
    void this.#connection.send({
      type: "command",
      ...requestTarget(this.#nodeAddress),
      command,
    });
    for (;;) {
      const reply = await nextReply(this.#connection, this.#nodeAddress);
      if (reply === null) throw noReplyError(this.#connection, this.#nodeAddress);
      if (reply.type === "busy") listener.busy(reply.holder, reply.fence);
      else if (reply.type === "quorum") {
        listener.quorum(reply.hasQuorum, reply.reached, reply.machines, reply.waitsFor);
      } else if (reply.type === "done") {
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
  return new Error(`No answer from the node at ${formatAddress(address)} (${reason})`);
}

function unexpectedReplyError(node: RingNodeAddress, reply: RingReply): Error {
  return reply.type === "error"
    ? new Error(reply.reason)
    : protocolError(node, "unexpected answer");
}

function protocolError({ address }: RingNodeAddress, reason: string): Error {
  const formattedAddress = formatAddress(address);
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
  readonly #replyTimer: AwakeTimer;
  #listener: LockListener | null;
  #isDone = false;
  /** Whether a valid reply has shown that the server is a node. */
  #hasReplied = false;

  constructor(
    connection: TcpConnection,
    address: RingNodeAddress,
    listener: LockListener,
  ) {
    const { leaseMs } = address;
    this.#connection = connection;
    this.#nodeAddress = address;
    this.#listener = listener;
    this.#send({ type: "lock", ...requestTarget(address), sentAt: performance.now() });
    this.#heartbeatTimer = setInterval(
      () => this.#send({ type: "alive", sentAt: performance.now() }),
      leaseMs / 3,
    );
    this.#replyTimer = new AwakeTimer(REPLY_TIMEOUT_MS, () => void this.#probe());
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
        if (reply.type === "error") {
          this.#refuse(await this.#explainFailure(new Error(reply.reason)));
        } else this.#dispatch(reply);
        this.#hasReplied = true;
      }
    } catch (error) {
      const { message } = error as Error;
      const reason = await this.#explainFailure(error as Error);
      // `#explainFailure` only changes the message if a different kind of server replied. A node
      // that has exited may come back, so only a wrong server counts as a final refusal.
      if (reason === message) this.#listener?.lost(reason);
      else this.#refuse(reason);
    }
    this.#isDone = true;
    clearInterval(this.#heartbeatTimer);
    this.#replyTimer.stop();
    // After losing the lock, the client stays connected, so that it can tell the node when the
    // lock's user has stopped.
    if (this.#listener === null) this.#connection.close();
  }

  /**
   * Checks whether a node that hasn't replied yet is responsive at all. A healthy node always
   * replies to `status`.
   */
  async #probe(): Promise<void> {
    if (this.#hasReplied) return;
    try {
      const client = await RingClient.connect(this.#nodeAddress);
      const status = await client.tryStatus().finally(() => client.close());
      if (status !== null || this.#hasReplied) return;
      this.#listener?.unanswered?.(
        noReplyError(this.#connection, this.#nodeAddress, TIMEOUT_REASON).message,
      );
    } catch {
      // The lock request's own connection reports the failure.
    }
  }

  /** Returns the reason for a failure, or describes the server found instead of a node. */
  async #explainFailure(error: Error): Promise<string> {
    return this.#hasReplied ? error.message : (await explainWrongServer(
      SERVER_KIND,
      this.#nodeAddress.address,
      error,
      this.#nodeAddress.authenticator,
    ))
      .message;
  }

  #dispatch(reply: Exclude<RingReply, { type: "error" }>): void {
    const listener = this.#listener;
    switch (reply.type) {
      case "granted":
        return listener?.granted(reply.fence, reply.until);
      case "extended":
        return listener?.extended(reply.until);
      case "busy":
        return listener?.busy(reply.holder, reply.fence);
      case "quorum":
        return listener?.quorum(reply.hasQuorum, reply.reached, reply.machines, reply.waitsFor);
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
