/**
 * A participant's side of its delivery connections, in either direction: it answers `open`, logs the
 * messages, and acknowledges them.
 *
 * @module
 */

import type { LogUpdate } from "../protocol/log_state.ts";
import type { LinkEnd } from "../protocol/messages.ts";
import type { OpenAnswer, Participant } from "../protocol/participant.ts";
import type { Millis } from "../../core/protocol/process.ts";
import {
  decodeDeliveryMessage,
  type DeliveryMessage,
  type DeliveryReply,
  type Open,
} from "../wire/persistent_messages.ts";
import { readDeliver } from "../wire/deliver_frames.ts";
import type { ParticipantLog } from "./participant_log.ts";
import type { TcpConnection } from "../../core/host/tcp_connection.ts";
import { ownIdentity } from "../../core/host/process_identity.ts";
import { WakeUpTimer } from "../../core/host/wake_up_timer.ts";

/** A coordinator that sends a heartbeat every second is unreachable if nothing comes for this long. */
const SILENT_MS: Millis = 10_000;

/** What a receiver reports. */
export interface DeliveryEvents {
  /** A connection is up; messages can come. */
  readonly onConnected: () => void;
  /** This must be written to the log before the messages that follow. */
  readonly onUpdate: (update: LogUpdate) => void;
  /** The last connection has ended. */
  readonly onUnconnected: (reason: string) => void;
  /** A delivery connection has ended, for this reason of the coordinator's; the participant knows
   * already. */
  readonly onLinkClosed: (why: LinkEnd | null) => void;
}

/** Receives a participant's messages. */
export class DeliveryReceiver {
  readonly #participant: Participant;
  readonly #log: ParticipantLog;
  readonly #events: DeliveryEvents;
  /** Delivery connections, by the numbers the participant knows. */
  readonly #links = new Map<number, TcpConnection>();
  readonly #silentMs: Millis;
  #linksMade = 0;
  #timer: ReturnType<typeof setTimeout> | undefined;

  /** @param silentMs How long a coordinator that sends heartbeats may be silent. */
  constructor(
    participant: Participant,
    log: ParticipantLog,
    events: DeliveryEvents,
    silentMs: Millis = SILENT_MS,
  ) {
    this.#silentMs = silentMs;
    this.#participant = participant;
    this.#log = log;
    this.#events = events;
  }

  /** Whether a connection is up. */
  get isConnected(): boolean {
    return this.#links.size > 0;
  }

  /** Sends no more heartbeats until the next connection. */
  stop(): void {
    clearTimeout(this.#timer);
  }

  /** The log is on disk up to this message: now that may be acknowledged. */
  logged(seq: number): void {
    this.#participant.logged(seq);
    this.#acknowledge();
  }

  /** Answers `open`, and logs what follows until the connection ends. Returns the coordinator's reason
   * for that, if it gave one. */
  async serve(connection: TcpConnection, open: Open): Promise<LinkEnd | null> {
    const link = ++this.#linksMade;
    const answer = this.#participant.open(link, open, performance.now());
    if (answer.type === "refused") {
      void connection.send({ type: "error", reason: answer.reason } satisfies DeliveryReply);
      return null;
    }
    if (answer.type === "diverged") {
      const { id, session, after: logged } = open;
      const diverged = answer.position;
      void connection.send(
        { type: "opened", id, session, logged, diverged } satisfies DeliveryReply,
      );
      return null;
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
    return why;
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
      const message = await receive(connection);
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

/** The `open` with which a connection must begin; null if it doesn't. */
export async function receiveOpen(connection: TcpConnection): Promise<Open | null> {
  const message = await receive(connection);
  if (message === null || message.type === "open") return message;
  await connection.reject("the first message wasn't open");
  return null;
}

/** The next message; null if there is none. */
async function receive(connection: TcpConnection): Promise<DeliveryMessage | null> {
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
