/**
 * The connections on which a coordinator sends messages to participants. It opens them, unless a
 * participant has an outbound address: then it waits for that participant's connection.
 *
 * @module
 */

import type { Address } from "../../core/protocol/address.ts";
import { type LinkEnd, MAX_MEMBERS, type MemberId, type Message } from "../protocol/messages.ts";
import { isOutbound } from "../protocol/outbound_address.ts";
import type { LogPosition } from "../protocol/store_history.ts";
import { DeliverFrames } from "../wire/deliver_frames.ts";
import {
  type CoordinatorReply,
  decodeDeliveryReply,
  decodeReceive,
  type DeliveryMessage,
  type Open,
  type Receive,
} from "../wire/persistent_messages.ts";
import type { Door } from "../../core/host/door.ts";
import { hasExited, type ProcessIdentity } from "../../core/host/process_identity.ts";
import { connectTcp } from "../../core/host/tcp_client.ts";
import type { TcpConnection } from "../../core/host/tcp_connection.ts";
import { IncomingConnections } from "./incoming_connections.ts";

/** How long a participant has to accept the connection, and then again to answer. */
const OPENING_MS = 5000;

/** Much more than the coordinator ever sends unacknowledged. */
const MAX_QUEUED_BYTES = 8 * 1024 * 1024;

/** How often to send `alive` to participants that understand it. */
const SIGN_OF_LIFE_MS = 1000;

/** Whom a connection is for, and which messages will come. */
type Opening = Omit<Open, "type" | "alive">;

/** An attempt to get a connection, until the participant has answered `open`. */
interface Attempt {
  readonly open: Opening;
  readonly isOutbound: boolean;
  /** Ends it without a call of the handler. */
  readonly dropped: AbortController;
}

/** Hears what becomes of the connections. */
export interface DeliveryHandler {
  /** Whether this session may open a delivery connection itself. */
  awaits(id: MemberId, session: string): boolean;
  /** A participant answered as expected. `at`: when its message `logged` was sent, if it says so. */
  linkOpened(
    link: number,
    id: MemberId,
    session: string,
    logged: number,
    at?: number,
    diverged?: LogPosition,
  ): void;
  /** An attempt failed; without a reason if it only waited for the participant. `isGone`: the local kernel says that the participant's process has exited. */
  linkFailed(id: MemberId, session: string, reason: string | null, isGone: boolean): void;
  /** A participant has everything up to `seq`. */
  acknowledged(link: number, seq: number): void;
  /** The other side or the network has closed it. */
  linkClosed(link: number, id: MemberId, reason: string, isOutbound: boolean): void;
}

/** All delivery connections of a coordinator. */
export class DeliveryConnections {
  readonly #handler: DeliveryHandler;
  readonly #door: Door | undefined;
  readonly #links = new Map<
    number,
    { readonly id: MemberId; readonly connection: TcpConnection }
  >();
  /** The process that last answered for each member, the most recent last. */
  readonly #processes = new Map<
    MemberId,
    { readonly session: string; readonly identity: ProcessIdentity }
  >();
  /** The latest attempt for each member, while it lasts. */
  readonly #attempts = new Map<MemberId, Attempt>();
  readonly #incoming = new IncomingConnections();
  readonly #frames = new DeliverFrames();
  /** All members at the same position get the same array, encoded only once. */
  readonly #encoded = new WeakMap<readonly Message[], Uint8Array[]>();
  readonly #giveUp = new AbortController();
  readonly #running = new Set<Promise<void>>();
  /** Those whose participants notice if the coordinator's machine vanishes. */
  readonly #watched = new Set<TcpConnection>();
  readonly #pulse = setInterval(() => {
    this.#giveSignsOfLife();
    this.#endFutileWaits();
  }, SIGN_OF_LIFE_MS);
  #linksMade = 0;

  /** Connects to nobody yet.
   *
   * @param door Seals the connections, if the group is closed. */
  constructor(handler: DeliveryHandler, door?: Door) {
    this.#handler = handler;
    this.#door = door;
  }

  /** Connects to a participant, or waits for it to connect, and says `open`: see
   * {@linkcode CoordinatorOutbox.connect}. */
  connect(address: Address, open: Opening): void {
    const attempt = { open, isOutbound: isOutbound(address), dropped: new AbortController() };
    const previous = this.#attempts.get(open.id);
    if (previous?.isOutbound || attempt.isOutbound) previous?.dropped.abort();
    this.#attempts.set(open.id, attempt);
    const running: Promise<void> = this.#run(address, attempt).finally(() =>
      this.#running.delete(running)
    );
    this.#running.add(running);
  }

  /** Takes a connection that a participant has opened with `receive`. Resolves when it has ended. */
  async accept(connection: TcpConnection, message: unknown): Promise<void> {
    const refuse = (reason: string) =>
      void connection.send({ type: "error", request: "", reason } satisfies CoordinatorReply);
    let receive: Receive;
    try {
      receive = decodeReceive(message);
    } catch (error) {
      refuse((error as Error).message);
      return await connection.reject("malformed");
    }
    // Only the member's process knows its session, so nobody else can replace its connection.
    if (this.#handler.awaits(receive.id, receive.session)) {
      return await this.#incoming.offer(receive, connection);
    }
    refuse(`${receive.id} isn't online with this session and an outbound address`);
  }

  /** Sends messages on a connection, unless it is closed. */
  deliver(link: number, messages: readonly Message[]): void {
    const connection = this.#links.get(link)?.connection;
    if (connection === undefined) return;
    let frames = this.#encoded.get(messages);
    if (frames === undefined) {
      frames = this.#frames.encode(messages);
      this.#encoded.set(messages, frames);
    }
    for (const frame of frames) void connection.sendFrame(frame);
  }

  /** Closes a connection, saying why. Returns whom it led to, unless it was closed before. */
  closeLink(link: number, why: LinkEnd): MemberId | undefined {
    const { id, connection } = this.#links.get(link) ?? {};
    if (connection === undefined) return undefined;
    this.#links.delete(link);
    void connection.send({ type: "close", why } satisfies DeliveryMessage);
    void connection.finish();
    return id;
  }

  /** Closes all connections without a word: participants expect the coordinator back. */
  async close(): Promise<void> {
    clearInterval(this.#pulse);
    this.#giveUp.abort(new Error("The coordinator is stopping"));
    for (const { connection } of this.#links.values()) connection.close();
    this.#incoming.close();
    await Promise.all(this.#running);
  }

  async #run(address: Address, attempt: Attempt): Promise<void> {
    const { open, isOutbound, dropped } = attempt;
    const { id, session } = open;
    const signal = AbortSignal.any([this.#giveUp.signal, dropped.signal]);
    let connection: TcpConnection | undefined;
    let link: number;
    try {
      connection = isOutbound
        ? await this.#incoming.claim(open, signal)
        : await connectTcp(`participant ${id}`, address, {
          timeoutMs: OPENING_MS,
          signal,
          maxQueuedBytes: MAX_QUEUED_BYTES,
          door: this.#door,
        });
      const { logged, at, diverged, process } = await this.#open(connection, open, signal);
      if (process !== undefined) this.#remember(open, process);
      signal.throwIfAborted();
      link = ++this.#linksMade;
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
    const reason = await this.#listen(connection, link);
    this.#release(connection);
    if (this.#links.delete(link)) this.#handler.linkClosed(link, id, reason, isOutbound);
  }

  #release(connection: TcpConnection): void {
    this.#watched.delete(connection);
    connection.close();
    this.#incoming.release(connection);
  }

  #remember({ id, session }: Opening, identity: ProcessIdentity): void {
    this.#processes.delete(id);
    this.#processes.set(id, { session, identity });
    if (this.#processes.size > MAX_MEMBERS) {
      this.#processes.delete(this.#processes.keys().next().value!);
    }
  }

  /** Nothing that comes over the network proves this. A firewall or proxy may refuse the connection,
   * and another process may have the address of one that has moved. */
  #hasExited({ id, session }: Opening): boolean {
    const process = this.#processes.get(id);
    return process?.session === session && hasExited(process.identity);
  }

  /** Returns how the participant answers. */
  async #open(connection: TcpConnection, open: Opening, signal: AbortSignal) {
    void connection.send({ type: "open", ...open, alive: true } satisfies DeliveryMessage);
    const close = () => connection.close();
    const timer = setTimeout(close, OPENING_MS);
    signal.addEventListener("abort", close);
    if (signal.aborted) close();
    const message = await connection.receive();
    signal.removeEventListener("abort", close);
    clearTimeout(timer);
    if (message === undefined) {
      throw new Error(`No answer from participant ${open.id} (${connection.ending})`);
    }
    const reply = decodeDeliveryReply(message);
    if (reply.type === "error") throw new Error(reply.reason);
    if (reply.type !== "opened" || reply.id !== open.id || reply.session !== open.session) {
      throw new Error(`Not participant ${open.id} in its latest session`);
    }
    if (reply.watches) this.#watched.add(connection);
    return reply;
  }

  #giveSignsOfLife(): void {
    for (const connection of this.#watched) {
      void connection.send({ type: "alive" } satisfies DeliveryMessage);
    }
  }

  /** Stops waiting for sessions that have ended, and for processes that have exited. */
  #endFutileWaits(): void {
    for (const { open, isOutbound, dropped } of this.#attempts.values()) {
      if (!isOutbound) continue;
      const isGone = this.#hasExited(open);
      if (!isGone && this.#handler.awaits(open.id, open.session)) continue;
      dropped.abort();
      this.#handler.linkFailed(open.id, open.session, null, isGone);
    }
  }

  /** Takes acknowledgements until the connection ends. Returns the reason. */
  async #listen(connection: TcpConnection, link: number): Promise<string> {
    for (;;) {
      const message = await connection.receive();
      if (message === undefined) return connection.ending ?? "closed";
      try {
        const reply = decodeDeliveryReply(message);
        if (reply.type === "error") return reply.reason;
        if (reply.type === "opened") return "it sent opened twice";
        if (this.#links.has(link)) this.#handler.acknowledged(link, reply.seq);
      } catch (error) {
        return (error as Error).message;
      }
    }
  }
}
