/**
 * The connections on which a coordinator delivers messages to participants. The coordinator opens
 * each connection, unless the participant has an outbound address, in which case the coordinator
 * waits for the participant to connect.
 */

import type { Address } from "../../base/address.ts";
import type { ProcessIdentity } from "../../codec/process_identity.ts";
import type { Authenticator } from "../../net/authenticator.ts";
import { connectTcp } from "../../net/tcp_client.ts";
import type { TcpConnection } from "../../net/tcp_connection.ts";
import { hasExited } from "../../os/process_identity.ts";
import {
  type LinkCloseReason,
  MAX_MEMBERS,
  type MemberId,
  type Message,
} from "../../persistent/protocol/messages.ts";
import { isOutbound } from "../../persistent/protocol/outbound_address.ts";
import { cancelsAttempt } from "../../persistent/protocol/outbound_delivery.ts";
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

/** The timeout for connecting. The same timeout then applies to the reply to `open`. */
const OPEN_TIMEOUT_MS = 5000;

/** Much larger than the data in one delivery window. */
const MAX_QUEUED_BYTES = 8 * 1024 * 1024;

/** How often to send a heartbeat (`alive`) to participants that support heartbeats. */
const HEARTBEAT_INTERVAL_MS = 1000;

/** The recipient and start position of a connection. */
type OpenParams = Omit<OpenMessage, "type" | "alive">;

/** A connection attempt, which lasts until the participant has replied to `open`. */
interface ConnectionAttempt {
  readonly open: OpenParams;
  readonly session: string;
  readonly isOutbound: boolean;
  /** Cancels the attempt without calling the handler. */
  readonly canceller: AbortController;
}

export interface DeliveryHandler {
  /**
   * Whether the participant with this session may open its delivery connection to the coordinator.
   */
  expectsConnection(id: MemberId, session: string): boolean;
  /**
   * The participant has accepted `open`. `lastLoggedSeq` is the last sequence number in its log,
   * and `at` is that message's send time, if reported.
   */
  linkOpened(
    link: number,
    id: MemberId,
    session: string,
    lastLoggedSeq: number,
    at?: number,
    diverged?: LogPosition,
  ): void;
  /**
   * A connection attempt has failed. `reason` is null if the attempt was only waiting for the
   * participant to connect. `hasProcessExited` is true if the local kernel reports that the
   * participant's process has exited.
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
  /** The process that last replied to `open` for each member, ordered from oldest to newest. */
  readonly #processes = new Map<
    MemberId,
    { readonly session: string; readonly identity: ProcessIdentity }
  >();
  /** The latest pending attempt for each member. */
  readonly #attempts = new Map<MemberId, ConnectionAttempt>();
  readonly #incoming = new IncomingConnections();
  readonly #frameEncoder = new DeliverEncoder();
  /**
   * Members at the same position are given the same array of messages, so the array is encoded only
   * once.
   */
  readonly #frameCache = new WeakMap<readonly Message[], Uint8Array[]>();
  readonly #closeController = new AbortController();
  readonly #connectionTasks = new Set<Promise<void>>();
  /** The connections whose participants expect heartbeats. */
  readonly #heartbeatConnections = new Set<TcpConnection>();
  readonly #heartbeatTimer = setInterval(() => {
    this.#sendHeartbeats();
    this.#cancelStaleAttempts();
  }, HEARTBEAT_INTERVAL_MS);
  #lastLinkId = 0;

  /** @param authenticator Encrypts the connections if the group has a secret. */
  constructor(handler: DeliveryHandler, authenticator?: Authenticator) {
    this.#handler = handler;
    this.#authenticator = authenticator;
  }

  /**
   * Connects to a participant, or waits for it to connect, and sends `open`. See {@linkcode
   * CoordinatorOutbox.connect}.
   */
  connect(address: Address, open: OpenParams): void {
    const canceller = new AbortController();
    const attempt = { open, session: open.session, isOutbound: isOutbound(address), canceller };
    const previous = this.#attempts.get(open.id);
    if (previous !== undefined && cancelsAttempt(previous, attempt)) previous.canceller.abort();
    this.#attempts.set(open.id, attempt);
    const task: Promise<void> = this.#runConnection(address, attempt).finally(() =>
      this.#connectionTasks.delete(task)
    );
    this.#connectionTasks.add(task);
  }

  /**
   * Handles a connection that a participant has opened with `receive`. Resolves when the connection
   * has closed.
   */
  async accept(connection: TcpConnection, message: unknown): Promise<void> {
    const refuse = (reason: string) =>
      void connection.send({ type: "error", request: "", reason } satisfies CoordinatorReply);
    let receiveMessage: ReceiveMessage;
    try {
      receiveMessage = decodeReceive(message);
    } catch (error) {
      refuse((error as Error).message);
      return await connection.reject("malformed");
    }
    // Only the member's process knows the session ID, so no other client can replace the member's
    // connection.
    if (this.#handler.expectsConnection(receiveMessage.id, receiveMessage.session)) {
      return await this.#incoming.offer(receiveMessage, connection);
    }
    refuse(`${receiveMessage.id} isn't online with this session and an outbound address`);
  }

  /** Sends messages on a connection. Does nothing if the connection is closed. */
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
   * Sends `close` with the reason, and closes the connection. Returns the connection's member, or
   * undefined if the connection was already closed.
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
   * to restart.
   */
  async close(): Promise<void> {
    clearInterval(this.#heartbeatTimer);
    this.#closeController.abort(new Error("The coordinator is stopping"));
    for (const { connection } of this.#links.values()) connection.close();
    this.#incoming.close();
    await Promise.all(this.#connectionTasks);
  }

  async #runConnection(address: Address, attempt: ConnectionAttempt): Promise<void> {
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
      const { logged, at, diverged, process } = await this.#sendOpen(connection, open, signal);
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
   * Whether the session's process has exited. This queries the kernel, because no network event
   * proves an exit: a firewall or proxy may refuse the connection, and if the member has moved,
   * another process may be using its old address.
   */
  #hasExited({ id, session }: OpenParams): boolean {
    const process = this.#processes.get(id);
    return process?.session === session && hasExited(process.identity);
  }

  /** Sends `open` and returns the participant's reply. */
  async #sendOpen(connection: TcpConnection, open: OpenParams, signal: AbortSignal) {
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

  /** Processes acknowledgements until the connection closes, and returns why it closed. */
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
