/**
 * The lock of a token ring, through a node in another process on this machine.
 *
 * @module
 */

import type { Millis } from "../../core/protocol/process.ts";
import { formatAddress } from "../../core/protocol/address.ts";
import {
  type Addressed,
  decodeRingReply,
  type RingCommand,
  type RingNodeStatus,
  type RingReply,
  type RingRequest,
} from "../wire/ring_control_messages.ts";
import { AwakeTimer } from "./awake_timer.ts";
import { MAX_CONTROL_FRAME_BYTES } from "./ring_control.ts";
import type { RingNodeAddress } from "./ring_machines.ts";
import type { Lockable, LockHandle, LockListener } from "./ring_lock.ts";
import { connectTcp } from "../../core/host/tcp_client.ts";
import type { TcpConnection } from "../../core/host/tcp_connection.ts";
import { foundInstead } from "../../core/host/who_listens.ts";

/** What it connects to, for error messages. */
const WHAT = "node of a token ring";

/** How long a node has to answer. */
const ANSWER_MS: Millis = 5000;
const NOTHING_CAME = "nothing came within 5 s";

/** A node in another process. */
export class RingClient implements Lockable {
  readonly #connection: TcpConnection;
  readonly #node: RingNodeAddress;

  /**
   * Connects to the node.
   *
   * @throws {Error} in one line that names the address, if nobody listens there.
   */
  static async connect(node: RingNodeAddress): Promise<RingClient> {
    const connection = await connectTcp(WHAT, node.address, {
      maxFrameBytes: MAX_CONTROL_FRAME_BYTES,
      timeoutMs: ANSWER_MS,
      door: node.door,
    });
    return new RingClient(connection, node);
  }

  private constructor(connection: TcpConnection, node: RingNodeAddress) {
    this.#connection = connection;
    this.#node = node;
  }

  /**
   * Asks for its status.
   *
   * @throws {Error} in one line, if it doesn't answer, or is another node.
   */
  async status(): Promise<RingNodeStatus> {
    try {
      const status = await this.tryStatus();
      if (status !== null) return status;
      throw noAnswer(this.#connection, this.#node);
    } catch (error) {
      throw await foundInstead(WHAT, this.#node.address, error as Error, this.#node.door);
    }
  }

  /** The same, or null if it doesn't answer, or is stopping. */
  async tryStatus(): Promise<RingNodeStatus | null> {
    const timer = new AwakeTimer(ANSWER_MS, () => void this.#connection.reject(NOTHING_CAME));
    void this.#connection.send({ type: "status", ...addressed(this.#node) });
    const reply = await nextReply(this.#connection, this.#node).finally(() => timer.stop());
    if (reply === null || reply.type === "lost") return null;
    if (reply.type !== "status") throw unexpected(this.#node, reply);
    const { type: _type, ...status } = reply;
    return status;
  }

  /** Requests the lock; only once. If the connection breaks, it is lost. */
  lock(listener: LockListener): LockHandle {
    return new RemoteLock(this.#connection, this.#node, listener);
  }

  /** Gives a command to the node's user, and resolves when that is done. The story says what was done,
   * or why not.
   *
   * @throws {Error} in one line, if the node doesn't answer. */
  async command(
    command: RingCommand,
    listener: Pick<LockListener, "busy" | "quorum">,
  ): Promise<{ readonly isDone: boolean; readonly story: string; readonly fence: number | null }> {
    void this.#connection.send({ type: "command", ...addressed(this.#node), command });
    for (;;) {
      const reply = await nextReply(this.#connection, this.#node);
      if (reply === null) throw noAnswer(this.#connection, this.#node);
      if (reply.type === "busy") listener.busy(reply.holder, reply.fence);
      else if (reply.type === "quorum") {
        listener.quorum(reply.hasQuorum, reply.reached, reply.machines, reply.waitsFor);
      } else if (reply.type === "done") {
        // It keeps a lock only for somebody who knows.
        void this.#connection.send({ type: "alive", sentAt: performance.now() });
        const isRepeated = await this.#connection.receive() !== undefined;
        if (reply.willRepeat && !isRepeated) throw noAnswer(this.#connection, this.#node);
        return { isDone: true, story: reply.story, fence: reply.fence };
      } else if (reply.type === "error" || reply.type === "lost") {
        return { isDone: false, story: reply.reason, fence: null };
      } else throw unexpected(this.#node, reply);
    }
  }

  /** Asks a temporary node for its place, and waits until it has given that up. */
  async takePlace(): Promise<void> {
    void this.#connection.send({ type: "place", ...addressed(this.#node) });
    const reply = await nextReply(this.#connection, this.#node);
    if (reply !== null) throw unexpected(this.#node, reply);
  }

  /** Ends the connection. */
  close(): void {
    this.#connection.close();
  }
}

/** Says which node is meant, and of which ring. */
function addressed({ group, node, machines, leaseMs }: RingNodeAddress): Addressed {
  return { group, node, ...(machines && { terms: { machines, leaseMs } }) };
}

/** The node's next reply; null if there is none.
 *
 * @throws {Error} in one line, if it makes no sense. */
async function nextReply(
  connection: TcpConnection,
  node: RingNodeAddress,
): Promise<RingReply | null> {
  const message = await connection.receive();
  if (message === undefined) return null;
  try {
    return decodeRingReply(message);
  } catch (error) {
    throw strange(node, (error as Error).message);
  }
}

function noAnswer(
  { ending }: TcpConnection,
  { address }: RingNodeAddress,
  reason = ending ?? "it is stopping",
): Error {
  return new Error(`No answer from the node at ${formatAddress(address)} (${reason})`);
}

function unexpected(node: RingNodeAddress, reply: RingReply): Error {
  return reply.type === "error" ? new Error(reply.reason) : strange(node, "unexpected answer");
}

function strange({ address }: RingNodeAddress, reason: string): Error {
  const name = formatAddress(address);
  return new Error(`${name} isn't a node of a token ring, or runs another version: ${reason}`);
}

/** A lock request to another process's node. */
class RemoteLock implements LockHandle {
  readonly #connection: TcpConnection;
  readonly #node: RingNodeAddress;
  readonly #followed: Promise<void>;
  readonly #signs: ReturnType<typeof setInterval>;
  readonly #patience: AwakeTimer;
  #listener: LockListener | null;
  #isDone = false;
  /** Whether it has had a reply that only a node sends. */
  #isMet = false;

  constructor(
    connection: TcpConnection,
    address: RingNodeAddress,
    listener: LockListener,
  ) {
    const { leaseMs } = address;
    this.#connection = connection;
    this.#node = address;
    this.#listener = listener;
    this.#say({ type: "lock", ...addressed(address), sentAt: performance.now() });
    this.#signs = setInterval(
      () => this.#say({ type: "alive", sentAt: performance.now() }),
      leaseMs / 3,
    );
    this.#patience = new AwakeTimer(ANSWER_MS, () => void this.#wonder());
    this.#followed = this.#follow();
  }

  /** Releases it. */
  async unlock(): Promise<void> {
    this.#listener = null;
    if (!this.#isDone) this.#say({ type: "unlock" });
    const timer = new AwakeTimer(ANSWER_MS, () => this.#connection.close());
    await this.#followed;
    timer.stop();
  }

  async #follow(): Promise<void> {
    try {
      while (!this.#isDone) {
        const reply = await nextReply(this.#connection, this.#node);
        if (reply === null) throw noAnswer(this.#connection, this.#node);
        if (reply.type === "error") this.#refuse(await this.#explain(new Error(reply.reason)));
        else this.#take(reply);
        this.#isMet = true;
      }
    } catch (error) {
      const { message } = error as Error;
      const reason = await this.#explain(error as Error);
      // A node that has ended may come back, but something else stays what it is.
      if (reason === message) this.#listener?.lost(reason);
      else this.#refuse(reason);
    }
    this.#isDone = true;
    clearInterval(this.#signs);
    this.#patience.stop();
    // After losing the lock, the client says when whatever used it has ended.
    if (this.#listener === null) this.#connection.close();
  }

  /** Finds out whether a silent node is there at all: it always tells its status. */
  async #wonder(): Promise<void> {
    if (this.#isMet) return;
    try {
      const client = await RingClient.connect(this.#node);
      const status = await client.tryStatus().finally(() => client.close());
      if (status !== null || this.#isMet) return;
      this.#listener?.unanswered?.(noAnswer(this.#connection, this.#node, NOTHING_CAME).message);
    } catch {
      // The connection that waits will tell.
    }
  }

  /** Why it has failed, or what is there instead of a node. */
  async #explain(error: Error): Promise<string> {
    return this.#isMet
      ? error.message
      : (await foundInstead(WHAT, this.#node.address, error, this.#node.door)).message;
  }

  #take(reply: Exclude<RingReply, { type: "error" }>): void {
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

  #say(request: RingRequest): void {
    void this.#connection.send(request);
  }
}
