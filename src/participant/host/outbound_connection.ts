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
import { ReconnectBackoff } from "../../persistent/protocol/reconnect_backoff.ts";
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

/** A connection that has lasted this long resets the backoff. */
const STABLE_CONNECTION_MS: Millis = 1000;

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
    const backoff = new ReconnectBackoff();
    while (!signal.aborted) {
      if (await this.#connectToAny() >= STABLE_CONNECTION_MS) backoff.reset();
      // The jitter spreads out the members that lost their coordinator at the same time.
      await pause(backoff.nextAttemptAt(0) * (1 + Math.random()) / 2, signal);
    }
  }

  /**
   * Tries each coordinator until one opens a delivery connection. Returns how long that connection
   * lasted.
   */
  async #connectToAny(): Promise<Millis> {
    for (const address of this.#selector.candidates) {
      try {
        return await this.#receiveFrom(address);
      } catch (error) {
        if (this.#stopController.signal.aborted) break;
        this.#failure = (error as Error).message;
        this.#selector.markFailed(address);
      }
    }
    return 0;
  }

  async #receiveFrom(address: Address): Promise<Millis> {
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
    const closeReason = await this.#receiver.serve(connection, openMessage);
    await connection.finish();
    // Try another coordinator next, because a suspended coordinator still accepts connections.
    if (closeReason === null && !signal.aborted) this.#selector.markFailed(address);
    return performance.now() - openedAt;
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
