/**
 * The connections on which a coordinator delivers messages to participants. The coordinator opens
 * them, unless a participant has an outbound address, in which case it waits for the participant to
 * connect.
 */

import type { Address } from "../../base/address.ts";
import type { Authenticator } from "../../net/authenticator.ts";
import { connectTcp } from "../../net/tcp_client.ts";
import type { TcpConnection } from "../../net/tcp_connection.ts";
import { hasExited, type ProcessIdentity } from "../../os/process_identity.ts";
import {
  type LinkCloseReason,
  MAX_MEMBERS,
  type MemberId,
  type Message,
} from "../../persistent/protocol/messages.ts";
import { isOutbound } from "../../persistent/protocol/outbound_address.ts";
import type { LogPosition } from "../../persistent/protocol/store_history.ts";
import { DeliverEncoder } from "../../persistent/wire/deliver_frames.ts";
import {
  type CoordinatorReply,
  decodeDeliveryReply,
  decodeReceive,
  type DeliveryMessage,
  type OpenMessage,
  type ReceiveMessage,
} from "../../persistent/wire/persistent_messages.ts";
import { IncomingConnections } from "./incoming_connections.ts";

/** The timeout for connecting, and again for the reply to `open`. */
const OPEN_TIMEOUT_MS = 5000;

/** Much more than the delivery window. */
const MAX_QUEUED_BYTES = 8 * 1024 * 1024;

/** How often to send `alive` to participants that support it. */
const HEARTBEAT_MS = 1000;

/** The recipient and start position of a connection. */
type OpenParams = Omit<OpenMessage, "type" | "alive">;

/** A connection attempt, which lasts until the participant has answered `open`. */
interface ConnectionAttempt {
  readonly open: OpenParams;
  readonly isOutbound: boolean;
  /** Cancels the attempt without calling the handler. */
  readonly canceller: AbortController;
}

export interface DeliveryHandler {
  /** Whether this session may open a delivery connection itself. */
  expectsConnection(id: MemberId, session: string): boolean;
  /**
   * The participant has accepted `open`. `logged` is the last sequence number in its log, and `at`
   * is that message's send time, if reported.
   */
  linkOpened(
    link: number,
    id: MemberId,
    session: string,
    logged: number,
    at?: number,
    diverged?: LogPosition,
  ): void;
  /**
   * An attempt failed. `reason` is null if the attempt was only waiting for the participant to
   * connect. `hasProcessExited` is true if the local kernel reports that its process has exited.
   */
  linkFailed(id: MemberId, session: string, reason: string | null, hasProcessExited: boolean): void;
  /** The participant has acknowledged all messages up to `seq`. */
  acknowledged(link: number, seq: number): void;
  /** The participant or the network has closed the connection. */
  linkClosed(link: number, id: MemberId, reason: string, isOutbound: boolean): void;
}

export class DeliveryConnections {
  readonly #handler: DeliveryHandler;
  readonly #authenticator: Authenticator | undefined;
  readonly #links = new Map<
    number,
    { readonly id: MemberId; readonly connection: TcpConnection }
  >();
  /** The process that last answered for each member, ordered from oldest to newest. */
  readonly #processes = new Map<
    MemberId,
    { readonly session: string; readonly identity: ProcessIdentity }
  >();
  /** The latest pending attempt for each member. */
  readonly #attempts = new Map<MemberId, ConnectionAttempt>();
  readonly #incoming = new IncomingConnections();
  readonly #frameEncoder = new DeliverEncoder();
  /** Members at the same position are given the same array, so it is encoded only once. */
  readonly #frameCache = new WeakMap<readonly Message[], Uint8Array[]>();
  readonly #closeController = new AbortController();
  readonly #connectionTasks = new Set<Promise<void>>();
  /** The connections whose participants expect heartbeats. */
  readonly #heartbeatConnections = new Set<TcpConnection>();
  readonly #heartbeatTimer = setInterval(() => {
    this.#sendHeartbeats();
    this.#cancelStaleAttempts();
  }, HEARTBEAT_MS);
  #lastLinkId = 0;

  /** @param authenticator Encrypts the connections if the group is closed. */
  constructor(handler: DeliveryHandler, authenticator?: Authenticator) {
    this.#handler = handler;
    this.#authenticator = authenticator;
  }

  /**
   * Connects to a participant, or waits for it to connect, and sends `open`. See {@linkcode
   * CoordinatorOutbox.connect}.
   */
  connect(address: Address, open: OpenParams): void {
    const attempt = { open, isOutbound: isOutbound(address), canceller: new AbortController() };
    const previous = this.#attempts.get(open.id);
    if (previous?.isOutbound || attempt.isOutbound) previous?.canceller.abort();
    this.#attempts.set(open.id, attempt);
    const task: Promise<void> = this.#run(address, attempt).finally(() =>
      this.#connectionTasks.delete(task)
    );
    this.#connectionTasks.add(task);
  }

  /**
   * Handles a connection that a participant has opened with `receive`. Resolves when it has closed.
   */
  async accept(connection: TcpConnection, message: unknown): Promise<void> {
    const refuse = (reason: string) =>
      void connection.send({ type: "error", request: "", reason } satisfies CoordinatorReply);
    let receive: ReceiveMessage;
    try {
      receive = decodeReceive(message);
    } catch (error) {
      refuse((error as Error).message);
      return await connection.reject("malformed");
    }
    // Only the member's process knows its session ID, so no other client can replace its
    // connection.
    if (this.#handler.expectsConnection(receive.id, receive.session)) {
      return await this.#incoming.offer(receive, connection);
    }
    refuse(`${receive.id} isn't online with this session and an outbound address`);
  }

  /** Sends messages on a connection, unless it is closed. */
  deliver(link: number, messages: readonly Message[]): void {
    const connection = this.#links.get(link)?.connection;
    if (connection === undefined) return;
    let frames = this.#frameCache.get(messages);
    if (frames === undefined) {
      frames = this.#frameEncoder.encode(messages);
      this.#frameCache.set(messages, frames);
    }
    for (const frame of frames) void connection.sendFrame(frame);
  }

  /**
   * Sends the reason and closes a connection. Returns its member, or undefined if it was already
   * closed.
   */
  closeLink(link: number, reason: LinkCloseReason): MemberId | undefined {
    const { id, connection } = this.#links.get(link) ?? {};
    if (connection === undefined) return undefined;
    this.#links.delete(link);
    void connection.send({ type: "close", why: reason } satisfies DeliveryMessage);
    void connection.finish();
    return id;
  }

  /**
   * Closes all connections without sending `close`, so that participants wait for the coordinator
   * to return.
   */
  async close(): Promise<void> {
    clearInterval(this.#heartbeatTimer);
    this.#closeController.abort(new Error("The coordinator is stopping"));
    for (const { connection } of this.#links.values()) connection.close();
    this.#incoming.close();
    await Promise.all(this.#connectionTasks);
  }

  async #run(address: Address, attempt: ConnectionAttempt): Promise<void> {
    const { open, isOutbound, canceller } = attempt;
    const { id, session } = open;
    const signal = AbortSignal.any([this.#closeController.signal, canceller.signal]);
    let connection: TcpConnection | undefined;
    let link: number;
    try {
      connection = isOutbound
        ? await this.#incoming.claim(open, signal)
        : await connectTcp(`participant ${id}`, address, {
          timeoutMs: OPEN_TIMEOUT_MS,
          signal,
          maxQueuedBytes: MAX_QUEUED_BYTES,
          authenticator: this.#authenticator,
        });
      const { logged, at, diverged, process } = await this.#open(connection, open, signal);
      if (process !== undefined) this.#recordProcess(open, process);
      signal.throwIfAborted();
      link = ++this.#lastLinkId;
      this.#links.set(link, { id, connection });
      this.#handler.linkOpened(link, id, session, logged, at, diverged);
    } catch (error) {
      if (connection !== undefined) this.#release(connection);
      if (signal.aborted) return;
      const reason = isOutbound ? null : (error as Error).message;
      return this.#handler.linkFailed(id, session, reason, this.#hasExited(open));
    } finally {
      if (this.#attempts.get(id) === attempt) this.#attempts.delete(id);
    }
    const reason = await this.#readAcks(connection, link);
    this.#release(connection);
    if (this.#links.delete(link)) this.#handler.linkClosed(link, id, reason, isOutbound);
  }

  #release(connection: TcpConnection): void {
    this.#heartbeatConnections.delete(connection);
    connection.close();
    this.#incoming.release(connection);
  }

  #recordProcess({ id, session }: OpenParams, identity: ProcessIdentity): void {
    this.#processes.delete(id);
    this.#processes.set(id, { session, identity });
    if (this.#processes.size > MAX_MEMBERS) {
      this.#processes.delete(this.#processes.keys().next().value!);
    }
  }

  /**
   * Asks the kernel, because no network event proves an exit: a firewall or proxy may refuse the
   * connection, and another process may have the old address of one that has moved.
   */
  #hasExited({ id, session }: OpenParams): boolean {
    const process = this.#processes.get(id);
    return process?.session === session && hasExited(process.identity);
  }

  /** Sends `open` and returns the participant's reply. */
  async #open(connection: TcpConnection, open: OpenParams, signal: AbortSignal) {
    void connection.send({ type: "open", ...open, alive: true } satisfies DeliveryMessage);
    const close = () => connection.close();
    const timer = setTimeout(close, OPEN_TIMEOUT_MS);
    signal.addEventListener("abort", close);
    if (signal.aborted) close();
    const message = await connection.receive();
    signal.removeEventListener("abort", close);
    clearTimeout(timer);
    if (message === undefined) {
      throw new Error(`No answer from participant ${open.id} (${connection.closeReason})`);
    }
    const reply = decodeDeliveryReply(message);
    if (reply.type === "error") throw new Error(reply.reason);
    if (reply.type !== "opened" || reply.id !== open.id || reply.session !== open.session) {
      throw new Error(`Not participant ${open.id} in its latest session`);
    }
    if (reply.watches) this.#heartbeatConnections.add(connection);
    return reply;
  }

  #sendHeartbeats(): void {
    for (const connection of this.#heartbeatConnections) {
      void connection.send({ type: "alive" } satisfies DeliveryMessage);
    }
  }

  /** Stops waiting for sessions that have ended and for processes that have exited. */
  #cancelStaleAttempts(): void {
    for (const { open, isOutbound, canceller } of this.#attempts.values()) {
      if (!isOutbound) continue;
      const hasProcessExited = this.#hasExited(open);
      if (!hasProcessExited && this.#handler.expectsConnection(open.id, open.session)) continue;
      canceller.abort();
      this.#handler.linkFailed(open.id, open.session, null, hasProcessExited);
    }
  }

  /** Processes acknowledgements until the connection closes, and returns the reason. */
  async #readAcks(connection: TcpConnection, link: number): Promise<string> {
    for (;;) {
      const message = await connection.receive();
      if (message === undefined) return connection.closeReason ?? "closed";
      try {
        const reply = decodeDeliveryReply(message);
        if (reply.type === "error") return reply.reason;
        if (reply.type === "opened") return 'unexpected second "opened" reply';
        if (this.#links.has(link)) this.#handler.acknowledged(link, reply.seq);
      } catch (error) {
        return (error as Error).message;
      }
    }
  }
}
