/**
 * The port where a participant gets its messages: the coordinator connects to it and delivers.
 *
 * @module
 */

import type { LogUpdate } from "../protocol/log_state.ts";
import type { LinkEnd } from "../protocol/messages.ts";
import type { OpenAnswer, Participant } from "../protocol/participant.ts";
import type { Millis } from "../../core/protocol/process.ts";
import type { Address } from "../../core/protocol/address.ts";
import {
  decodeDeliveryMessage,
  type DeliveryMessage,
  type DeliveryReply,
  type Open,
} from "../wire/persistent_messages.ts";
import { readDeliver } from "../wire/deliver_frames.ts";
import type { ParticipantLog } from "./participant_log.ts";
import type { TcpConnection } from "../../core/host/tcp_connection.ts";
import type { Door } from "../../core/host/door.ts";
import { ownIdentity } from "../../core/host/process_identity.ts";
import { TcpServer } from "../../core/host/tcp_server.ts";
import { WakeUpTimer } from "../../core/host/wake_up_timer.ts";

/** Only the coordinator connects; the rest is for connections it hasn't given up yet. */
const MAX_CONNECTIONS = 32;

/** The most connections that have said nothing yet. The oldest of them gives way: so strangers
 * can't keep out the coordinator, which speaks at once. */
const MAX_SILENT = 8;

/** A new connection must say `open` by then. */
const OPEN_MS: Millis = 10_000;

/** A coordinator that gives signs of life every second is gone if nothing comes for this long. */
const SILENT_MS: Millis = 10_000;

/** How a port works. */
export interface DeliveryPortOptions {
  /** How long a coordinator that gives signs of life may be silent.
   *
   * @default {10000} */
  readonly silentMs?: Millis;
  /** Lets the coordinator in; anybody by default. */
  readonly door?: Door | undefined;
}

/** What a port reports. */
export interface DeliveryEvents {
  /** The coordinator has connected; messages can come. */
  readonly onConnected: () => void;
  /** This must be written to the log before the messages that follow. */
  readonly onUpdate: (update: LogUpdate) => void;
  /** The coordinator is gone. */
  readonly onUnconnected: (reason: string) => void;
  /** A delivery connection has ended, for this reason of the coordinator's; the participant knows
   * already. */
  readonly onLinkClosed: (why: LinkEnd | null) => void;
}

/** A port that opens and closes as the participant's state requires. */
export class DeliveryPort {
  readonly #participant: Participant;
  readonly #log: ParticipantLog;
  readonly #events: DeliveryEvents;
  /** Delivery connections, by the numbers the participant knows. */
  readonly #links = new Map<number, TcpConnection>();
  /** Connections that have said nothing yet, oldest first. */
  readonly #silent = new Set<TcpConnection>();
  readonly #silentMs: Millis;
  readonly #door: Door | undefined;
  #linksMade = 0;
  #server: TcpServer | null = null;
  #closing: Promise<void> | undefined;
  #timer: ReturnType<typeof setTimeout> | undefined;

  /** The port is closed. */
  constructor(
    participant: Participant,
    log: ParticipantLog,
    events: DeliveryEvents,
    { silentMs = SILENT_MS, door }: DeliveryPortOptions = {},
  ) {
    this.#silentMs = silentMs;
    this.#door = door;
    this.#participant = participant;
    this.#log = log;
    this.#events = events;
  }

  /** Where it listens; null if it doesn't. */
  get address(): Address | null {
    return this.#server?.address ?? null;
  }

  /** Whether the coordinator is connected. */
  get isConnected(): boolean {
    return this.#links.size > 0;
  }

  /** Listens. Returns where, with the actual port.
   *
   * @throws {Error} in one line that names the address, if that isn't possible. */
  async listen(address: Address): Promise<Address> {
    await this.#closing; // The port may be the same.
    this.#server = await this.#openServer(address);
    return this.#server.address;
  }

  /** Listens at another address instead. Returns false if the port has been closed or the coordinator
   * has connected meanwhile.
   *
   * @throws {Error} in one line that names the address, if that isn't possible. */
  async moveTo(address: Address): Promise<boolean> {
    const old = this.#server;
    if (old === null) return false;
    const server = await this.#openServer(address);
    const isWanted = this.#server === old && !this.isConnected;
    if (isWanted) this.#server = server;
    await (isWanted ? old : server).close();
    return isWanted && this.#server === server;
  }

  #openServer(address: Address): Promise<TcpServer> {
    return TcpServer.listen(address, (connection) => this.#serve(connection), {
      maxConnections: MAX_CONNECTIONS,
      firstDeadlineMs: OPEN_MS,
      door: this.#door,
    });
  }

  /** Closes the port and all connections. */
  async close(): Promise<void> {
    const server = this.#server;
    this.#server = null;
    // Not later: it may be open again by then.
    clearTimeout(this.#timer);
    if (server !== null) this.#closing = server.close();
    await this.#closing;
  }

  /** The log is on disk up to this message: now that may be acknowledged. */
  logged(seq: number): void {
    this.#participant.logged(seq);
    this.#acknowledge();
  }

  async #serve(connection: TcpConnection): Promise<void> {
    const open = await this.#firstWords(connection);
    if (open === null) return;
    const link = ++this.#linksMade;
    const answer = this.#participant.open(link, open, performance.now());
    if (answer.type === "refused") {
      void connection.send({ type: "error", reason: answer.reason } satisfies DeliveryReply);
      return;
    }
    if (answer.type === "diverged") {
      const { id, session, after: logged } = open;
      const diverged = answer.position;
      void connection.send(
        { type: "opened", id, session, logged, diverged } satisfies DeliveryReply,
      );
      return;
    }
    this.#links.set(link, connection);
    this.#opened(connection, open, answer);
    let why: LinkEnd | null = null;
    using silence = open.alive ? new Silence(connection, this.#silentMs) : null;
    try {
      why = await this.#deliverAll(link, connection, silence);
    } finally {
      this.#links.delete(link);
      this.#participant.linkClosed(link, why);
    }
    // Another connection may have replaced this one.
    if (!this.isConnected) {
      const reason = silence?.isOver ? `silent for ${this.#silentMs / 1000} s` : connection.ending;
      this.#events.onUnconnected(reason ?? "closed");
    }
    this.#events.onLinkClosed(why);
  }

  async #firstWords(connection: TcpConnection): Promise<Open | null> {
    this.#silent.add(connection);
    const [oldest] = this.#silent;
    if (this.#silent.size > MAX_SILENT) oldest!.close();
    const message = await this.#receive(connection);
    this.#silent.delete(connection);
    if (message === null) return null;
    if (message.type === "open") return message;
    await connection.reject("the first message wasn't open");
    return null;
  }

  #opened(
    connection: TcpConnection,
    { id, session, alive }: Open,
    { logged, update, replaces }: OpenAnswer & { readonly type: "opened" },
  ): void {
    this.#events.onUpdate(update);
    if (replaces !== null) this.#links.get(replaces)?.close();
    const { logged: last, at } = this.#log.state;
    const process = ownIdentity();
    const opened: DeliveryReply = {
      type: "opened",
      id,
      session,
      logged,
      ...(process === null ? {} : { process }),
      ...(last === logged && at !== undefined ? { at } : {}),
      ...(alive ? { watches: true } : {}),
    };
    void connection.send(opened);
    this.#schedule();
    if (this.#links.size === 1) this.#events.onConnected();
  }

  /** Logs what comes until the connection ends. Returns the coordinator's reason. */
  async #deliverAll(
    link: number,
    connection: TcpConnection,
    silence: Silence | null,
  ): Promise<LinkEnd | null> {
    for (;;) {
      const message = await this.#receive(connection);
      if (message === null) return null;
      silence?.end();
      if (message.type === "alive") continue;
      if (message.type === "close") return message.why;
      const fresh = message.type === "open"
        ? null
        : this.#participant.deliver(link, message.messages);
      if (fresh === null) {
        await connection.reject("it sent an unexpected message");
        return null;
      }
      if (fresh.length > 0) this.#log.append(fresh);
    }
  }

  /** The next message; null if there is none. */
  async #receive(connection: TcpConnection): Promise<DeliveryMessage | null> {
    const body = await connection.receiveBody();
    if (body === undefined) return null;
    const messages = readDeliver(body);
    if (messages !== null) return { type: "deliver", messages };
    const message = connection.decode(body);
    if (message === undefined) return null;
    try {
      return decodeDeliveryMessage(message);
    } catch (error) {
      const { message: reason } = error as Error;
      void connection.send({ type: "error", reason } satisfies DeliveryReply);
      await connection.reject(reason);
      return null;
    }
  }

  #acknowledge(): void {
    const acknowledgement = this.#participant.acknowledgement(performance.now());
    if (acknowledgement === null) return;
    const { link, seq } = acknowledgement;
    void this.#links.get(link)?.send({ type: "logged", seq } satisfies DeliveryReply);
  }

  #schedule(): void {
    clearTimeout(this.#timer);
    const { deadline } = this.#participant;
    if (deadline === Infinity) return;
    this.#timer = setTimeout(() => {
      this.#acknowledge();
      this.#schedule();
    }, Math.max(0, deadline - performance.now()));
  }
}

/** Closes a connection that has been silent for too long. The kernel would need minutes to notice
 * that the other machine has vanished. */
class Silence implements Disposable {
  readonly #connection: TcpConnection;
  readonly #maxMs: Millis;
  readonly #timer = new WakeUpTimer(() => this.#look());
  #since = performance.now();
  /** Whether it lasted too long. */
  isOver = false;

  constructor(connection: TcpConnection, maxMs: Millis) {
    this.#connection = connection;
    this.#maxMs = maxMs;
    this.#look();
  }

  /** Something has come. */
  end(): void {
    this.#since = performance.now();
  }

  [Symbol.dispose](): void {
    this.#timer.stop();
  }

  #look(): void {
    const now = performance.now();
    this.isOver = now - this.#since >= this.#maxMs;
    if (this.isOver) this.#connection.close();
    else this.#timer.set(this.#since + this.#maxMs, now);
  }
}
