/**
 * The delivery connection of a participant that has no reachable port. The participant connects to
 * a coordinator, and reconnects whenever the connection closes.
 */

import { addAbortListener } from "node:events";
import type { Address } from "../../base/address.ts";
import type { Millis } from "../../base/process.ts";
import type { Authenticator } from "../../net/authenticator.ts";
import { connectTcp } from "../../net/tcp_client.ts";
import type { TcpConnection } from "../../net/tcp_connection.ts";
import { pause } from "../../os/pause.ts";
import { NoReplyError, ProtocolMismatchError } from "../../persistent/host/coordinator_errors.ts";
import type { CoordinatorSelector } from "../../persistent/protocol/failover.ts";
import type { LinkCloseReason } from "../../persistent/protocol/messages.ts";
import { OutboundSchedule } from "../../persistent/protocol/outbound_delivery.ts";
import {
  decodeCoordinatorReply,
  decodeDeliveryMessage,
  type OpenMessage,
  type ReceiveMessage,
} from "../../persistent/wire/persistent_messages.ts";
import type { DeliveryReceiver } from "./delivery_receiver.ts";

/**
 * The timeout for connecting and for receiving `open`. A shorter one applies if there are several
 * coordinators. The value is lower than an inbound connection's timeout, because only the
 * participant can replace a dead outbound connection.
 */
const CONNECT_TIMEOUT_MS: Millis = 5000;

/** How a connection ended that had been open. */
interface ClosedConnection {
  readonly reason: LinkCloseReason | null;
  readonly durationMs: Millis;
}

/** Keeps a delivery connection open for one session. */
export class OutboundConnection {
  readonly #receiveRequest: ReceiveMessage;
  readonly #receiver: DeliveryReceiver;
  readonly #selector: CoordinatorSelector;
  readonly #authenticator: Authenticator | undefined;
  readonly #stopController = new AbortController();
  readonly #runLoop: Promise<void>;
  #failure: string | null = null;

  /** Starts connecting. */
  constructor(
    receiveRequest: ReceiveMessage,
    receiver: DeliveryReceiver,
    selector: CoordinatorSelector,
    authenticator: Authenticator | undefined,
  ) {
    this.#receiveRequest = receiveRequest;
    this.#receiver = receiver;
    this.#selector = selector;
    this.#authenticator = authenticator;
    this.#runLoop = this.#run();
  }

  /** Why the last attempt failed, or null if it succeeded. */
  get failure(): string | null {
    return this.#failure;
  }

  /** Closes the connection and stops reconnecting. */
  async close(): Promise<void> {
    this.#stopController.abort();
    await this.#runLoop;
  }

  async #run(): Promise<void> {
    const { signal } = this.#stopController;
    const schedule = new OutboundSchedule(this.#selector, Math.random);
    while (!signal.aborted) {
      const address = schedule.startAttempt();
      const closed = await this.#receiveFrom(address).catch((error: Error) => {
        this.#failure = error.message;
        return null;
      });
      if (signal.aborted) return;
      const delayMs = closed === null
        ? schedule.failed(address)
        : schedule.closed(address, closed.reason, closed.durationMs);
      if (delayMs > 0) await pause(delayMs, signal);
    }
  }

  async #receiveFrom(address: Address): Promise<ClosedConnection> {
    const { signal } = this.#stopController;
    const timeoutMs = Math.min(CONNECT_TIMEOUT_MS, this.#selector.attemptTimeoutMs(Infinity));
    using connection = await connectTcp("coordinator", address, {
      timeoutMs,
      deadlineMs: timeoutMs,
      peerIsServer: true,
      authenticator: this.#authenticator,
      signal,
    });
    using _stop = addAbortListener(signal, () => connection.close());
    void connection.send(this.#receiveRequest);
    const openMessage = await awaitOpen(connection, address);
    this.#failure = null;
    const openedAt = performance.now();
    const reason = await this.#receiver.serve(connection, openMessage);
    await connection.finish();
    return { reason, durationMs: performance.now() - openedAt };
  }
}

/** @throws {Error} with a one-line message if the reply to `receive` isn't `open`. */
async function awaitOpen(connection: TcpConnection, address: Address): Promise<OpenMessage> {
  const message = await connection.receive();
  if (message === undefined) {
    throw new NoReplyError(address, connection.closeReason ?? "no answer");
  }
  const isRefusal = (message as { type?: unknown } | null)?.type === "error";
  const reply = isRefusal ? decodeCoordinatorReply(message) : decodeDeliveryMessage(message);
  if (reply.type === "open") return reply;
  if (reply.type === "error") throw new Error(reply.reason);
  throw new ProtocolMismatchError(address, 'expected "open" as the first message');
}
