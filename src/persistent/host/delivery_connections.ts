/**
 * The connections on which a coordinator sends messages to participants.
 *
 * @module
 */

import type { Address } from "../../core/protocol/address.ts";
import { type LinkEnd, MAX_MEMBERS, type MemberId, type Message } from "../protocol/messages.ts";
import type { LogPosition } from "../protocol/store_history.ts";
import { DeliverFrames } from "../wire/deliver_frames.ts";
import {
  decodeDeliveryReply,
  type DeliveryMessage,
  type Open,
} from "../wire/persistent_messages.ts";
import type { Door } from "../../core/host/door.ts";
import { hasExited, type ProcessIdentity } from "../../core/host/process_identity.ts";
import { connectTcp } from "../../core/host/tcp_client.ts";
import type { TcpConnection } from "../../core/host/tcp_connection.ts";

/** How long a participant has to accept the connection, and then again to answer. */
const OPENING_MS = 5000;

/** Much more than the coordinator ever sends unacknowledged. */
const MAX_QUEUED_BYTES = 8 * 1024 * 1024;

/** How often to send `alive` to participants that understand it. */
const SIGN_OF_LIFE_MS = 1000;

/** Whom a connection is for, and which messages will come. */
type Opening = Omit<Open, "type" | "alive">;

/** Hears what becomes of the connections. */
export interface DeliveryHandler {
  /** A participant answered as expected. `at`: when its message `logged` was sent, if it says so. */
  linkOpened(
    link: number,
    id: MemberId,
    session: string,
    logged: number,
    at?: number,
    diverged?: LogPosition,
  ): void;
  /** An attempt failed. `isGone`: the local kernel says that the participant's process has exited. */
  linkFailed(id: MemberId, session: string, reason: string, isGone: boolean): void;
  /** A participant has everything up to `seq`. */
  acknowledged(link: number, seq: number): void;
  /** The other side or the network has closed it. */
  linkClosed(link: number, id: MemberId, reason: string): void;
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
  readonly #frames = new DeliverFrames();
  /** All members at the same position get the same array, encoded only once. */
  readonly #encoded = new WeakMap<readonly Message[], Uint8Array[]>();
  readonly #giveUp = new AbortController();
  readonly #running = new Set<Promise<void>>();
  /** Those whose participants notice if the coordinator's machine vanishes. */
  readonly #watched = new Set<TcpConnection>();
  readonly #pulse = setInterval(() => this.#giveSignsOfLife(), SIGN_OF_LIFE_MS);
  #linksMade = 0;

  /** Connects to nobody yet.
   *
   * @param door Seals the connections, if the group is closed. */
  constructor(handler: DeliveryHandler, door?: Door) {
    this.#handler = handler;
    this.#door = door;
  }

  /** Connects to a participant and says `open`. Ends in one call of `linkOpened` or
   * `linkFailed`. */
  connect(address: Address, open: Opening): void {
    const running: Promise<void> = this.#run(address, open).finally(() =>
      this.#running.delete(running)
    );
    this.#running.add(running);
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
    await Promise.all(this.#running);
  }

  async #run(address: Address, open: Opening): Promise<void> {
    const { id, session } = open;
    let connection: TcpConnection | undefined;
    let link: number;
    try {
      connection = await connectTcp(`participant ${id}`, address, {
        timeoutMs: OPENING_MS,
        signal: this.#giveUp.signal,
        maxQueuedBytes: MAX_QUEUED_BYTES,
        door: this.#door,
      });
      const { logged, at, diverged, process } = await this.#open(connection, open);
      if (process !== undefined) this.#remember(open, process);
      this.#giveUp.signal.throwIfAborted();
      link = ++this.#linksMade;
      this.#links.set(link, { id, connection });
      this.#handler.linkOpened(link, id, session, logged, at, diverged);
    } catch (error) {
      connection?.close();
      if (!this.#giveUp.signal.aborted) {
        this.#handler.linkFailed(id, session, (error as Error).message, this.#hasExited(open));
      }
      return;
    }
    const reason = await this.#listen(connection, link);
    this.#watched.delete(connection);
    connection.close();
    if (this.#links.delete(link)) this.#handler.linkClosed(link, id, reason);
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
  async #open(connection: TcpConnection, open: Opening) {
    void connection.send({ type: "open", ...open, alive: true } satisfies DeliveryMessage);
    const close = () => connection.close();
    const timer = setTimeout(close, OPENING_MS);
    this.#giveUp.signal.addEventListener("abort", close);
    const message = await connection.receive();
    this.#giveUp.signal.removeEventListener("abort", close);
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
