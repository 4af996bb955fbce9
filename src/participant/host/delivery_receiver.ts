/**
 * The participant's side of a delivery connection, whichever side opened it. It replies to `open`,
 * logs the messages, and acknowledges them.
 */

import type { Millis } from "../../base/process.ts";
import type { TcpConnection } from "../../net/tcp_connection.ts";
import { ownIdentity } from "../../os/process_identity.ts";
import { WakeUpTimer } from "../../os/wake_up_timer.ts";
import type { LogUpdate } from "../../persistent/protocol/log_state.ts";
import type { LinkCloseReason } from "../../persistent/protocol/messages.ts";
import type { OpenResult, Participant } from "../../persistent/protocol/participant.ts";
import { readDeliver } from "../../persistent/wire/deliver_frames.ts";
import {
  decodeDeliveryMessage,
  type DeliveryMessage,
  type DeliveryReply,
  type OpenMessage,
} from "../../persistent/wire/persistent_messages.ts";
import type { ParticipantLog } from "./participant_log.ts";

/**
 * If the coordinator sends heartbeats (one every second), it counts as unreachable after this much
 * silence.
 */
const HEARTBEAT_TIMEOUT_MS: Millis = 10_000;

export interface DeliveryEvents {
  /** A delivery connection has opened. */
  readonly onConnected: () => void;
  /** Called with an update that must be written to the log before the messages that follow. */
  readonly onUpdate: (update: LogUpdate) => void;
  /** The last open connection has closed. */
  readonly onDisconnected: (reason: string) => void;
  /**
   * A delivery connection has closed. `closeReason` is the coordinator's reason, if it gave one.
   * The protocol state has already been updated.
   */
  readonly onLinkClosed: (closeReason: LinkCloseReason | null) => void;
}

export class DeliveryReceiver {
  readonly #participant: Participant;
  readonly #log: ParticipantLog;
  readonly #events: DeliveryEvents;
  /** The delivery connections, by the link IDs that the `Participant` uses. */
  readonly #links = new Map<number, TcpConnection>();
  readonly #heartbeatTimeoutMs: Millis;
  #lastLinkId = 0;
  #acknowledgementTimer: ReturnType<typeof setTimeout> | undefined;

  constructor(
    participant: Participant,
    log: ParticipantLog,
    events: DeliveryEvents,
    heartbeatTimeoutMs: Millis = HEARTBEAT_TIMEOUT_MS,
  ) {
    this.#heartbeatTimeoutMs = heartbeatTimeoutMs;
    this.#participant = participant;
    this.#log = log;
    this.#events = events;
  }

  get isConnected(): boolean {
    return this.#links.size > 0;
  }

  /** Stops the periodic acknowledgements until the next connection. */
  stop(): void {
    clearTimeout(this.#acknowledgementTimer);
  }

  /** Acknowledges the messages of `store` up to `seq`, which are now on disk. */
  acknowledgeLogged(seq: number, store: string | null): void {
    this.#participant.markSynced(seq, store);
    this.#acknowledge();
  }

  /**
   * Replies to `open`, and logs the messages that follow until the connection closes. Returns the
   * coordinator's reason for closing, if it gave one.
   */
  async serve(connection: TcpConnection, open: OpenMessage): Promise<LinkCloseReason | null> {
    const linkId = ++this.#lastLinkId;
    const result = this.#participant.open(linkId, open, performance.now());
    if (result.type === "refused") {
      void connection.send({ type: "error", reason: result.reason } satisfies DeliveryReply);
      return null;
    }
    if (result.type === "diverged") {
      const { id, session, after: lastLoggedSeq } = open;
      const divergedPosition = result.position;
      void connection.send(
        {
          type: "opened",
          id,
          session,
          logged: lastLoggedSeq,
          diverged: divergedPosition,
        } satisfies DeliveryReply,
      );
      return null;
    }
    this.#links.set(linkId, connection);
    this.#acceptOpen(connection, open, result);
    let closeReason: LinkCloseReason | null = null;
    using idleTimeout = open.alive ? new IdleTimeout(connection, this.#heartbeatTimeoutMs) : null;
    try {
      closeReason = await this.#deliverAll(linkId, connection, idleTimeout);
    } finally {
      this.#links.delete(linkId);
      this.#participant.linkClosed(linkId, closeReason);
    }
    // Another connection may have replaced this one.
    if (!this.isConnected) {
      const reason = idleTimeout?.hasExpired
        ? `silent for ${this.#heartbeatTimeoutMs / 1000} s`
        : connection.closeReason;
      this.#events.onDisconnected(reason ?? "closed");
    }
    this.#events.onLinkClosed(closeReason);
    return closeReason;
  }

  #acceptOpen(
    connection: TcpConnection,
    { id, session, alive }: OpenMessage,
    { logged, at, update, replaces }: OpenResult & { readonly type: "opened" },
  ): void {
    this.#events.onUpdate(update);
    if (replaces !== null) this.#links.get(replaces)?.close();
    const processIdentity = ownIdentity();
    const opened: DeliveryReply = {
      type: "opened",
      id,
      session,
      logged,
      ...(processIdentity === null ? {} : { process: processIdentity }),
      ...(at === undefined ? {} : { at }),
      ...(alive ? { watches: true } : {}),
    };
    void connection.send(opened);
    this.#scheduleAcknowledgement();
    if (this.#links.size === 1) this.#events.onConnected();
  }

  /**
   * Logs messages until the connection closes. Returns the coordinator's reason for closing, if it
   * gave one.
   */
  async #deliverAll(
    linkId: number,
    connection: TcpConnection,
    idleTimeout: IdleTimeout | null,
  ): Promise<LinkCloseReason | null> {
    for (;;) {
      const message = await receiveMessage(connection);
      if (message === null) return null;
      idleTimeout?.reset();
      if (message.type === "alive") continue;
      if (message.type === "close") return message.why;
      const newMessages = message.type === "open"
        ? null
        : this.#participant.deliver(linkId, message.messages);
      if (newMessages === null) {
        await connection.reject("it sent an unexpected message");
        return null;
      }
      if (newMessages.length > 0) this.#log.append(newMessages);
    }
  }

  #acknowledge(): void {
    const acknowledgement = this.#participant.takeAcknowledgement(performance.now());
    if (acknowledgement === null) return;
    const { link, seq } = acknowledgement;
    void this.#links.get(link)?.send({ type: "logged", seq } satisfies DeliveryReply);
  }

  #scheduleAcknowledgement(): void {
    clearTimeout(this.#acknowledgementTimer);
    const { deadline } = this.#participant;
    if (deadline === Infinity) return;
    this.#acknowledgementTimer = setTimeout(() => {
      this.#acknowledge();
      this.#scheduleAcknowledgement();
    }, Math.max(0, deadline - performance.now()));
  }
}

/** Receives a connection's first message. Returns null unless it is `open`. */
export async function receiveOpen(connection: TcpConnection): Promise<OpenMessage | null> {
  const message = await receiveMessage(connection);
  if (message === null || message.type === "open") return message;
  await connection.reject('expected "open" as the first message');
  return null;
}

/** Returns the next message, or null if the connection has closed or the message is invalid. */
async function receiveMessage(connection: TcpConnection): Promise<DeliveryMessage | null> {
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

/**
 * Closes a connection that has been idle for too long. The kernel would need minutes to notice that
 * the other machine is gone.
 */
class IdleTimeout implements Disposable {
  readonly #connection: TcpConnection;
  readonly #timeoutMs: Millis;
  readonly #timer = new WakeUpTimer(() => this.#check());
  #lastActivityAt = performance.now();
  hasExpired = false;

  constructor(connection: TcpConnection, timeoutMs: Millis) {
    this.#connection = connection;
    this.#timeoutMs = timeoutMs;
    this.#check();
  }

  /** Restarts the timeout. */
  reset(): void {
    this.#lastActivityAt = performance.now();
  }

  [Symbol.dispose](): void {
    this.#timer.stop();
  }

  #check(): void {
    const now = performance.now();
    this.hasExpired = now - this.#lastActivityAt >= this.#timeoutMs;
    if (this.hasExpired) this.#connection.close();
    else this.#timer.set(this.#lastActivityAt + this.#timeoutMs, now);
  }
}
