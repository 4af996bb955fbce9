/**
 * The delivery connection of a participant that has no reachable port: it connects to a coordinator, and
 * again whenever that connection ends.
 *
 * @module
 */

import { addAbortListener } from "node:events";
import type { Door } from "../../core/host/door.ts";
import { pause } from "../../core/host/pause.ts";
import { connectTcp } from "../../core/host/tcp_client.ts";
import type { TcpConnection } from "../../core/host/tcp_connection.ts";
import type { Address } from "../../core/protocol/address.ts";
import type { Millis } from "../../core/protocol/process.ts";
import { Backoff } from "../protocol/backoff.ts";
import {
  decodeCoordinatorReply,
  decodeDeliveryMessage,
  type Open,
  type Receive,
} from "../wire/persistent_messages.ts";
import { type CoordinatorChoice, Misunderstanding, NoAnswer } from "./coordinator_choice.ts";
import type { DeliveryReceiver } from "./delivery_receiver.ts";

/** How long a single coordinator may be silent; one of several, for less. It sends a heartbeat every
 * second. The limit is shorter than at a port, because only this side can replace a dead connection. */
const SILENCE_MS: Millis = 5000;

/** A connection that has lasted this long resets the backoff. */
const STABLE_MS: Millis = 1000;

/** Keeps a delivery connection open for one session. */
export class OutboundConnection {
  readonly #receive: Receive;
  readonly #receiver: DeliveryReceiver;
  readonly #choice: CoordinatorChoice;
  readonly #door: Door | undefined;
  readonly #stopping = new AbortController();
  readonly #running: Promise<void>;
  #failure: string | null = null;

  /** Begins to connect. */
  constructor(
    receive: Receive,
    receiver: DeliveryReceiver,
    choice: CoordinatorChoice,
    door: Door | undefined,
  ) {
    this.#receive = receive;
    this.#receiver = receiver;
    this.#choice = choice;
    this.#door = door;
    this.#running = this.#run();
  }

  /** Why the latest attempt failed; null if it didn't. */
  get failure(): string | null {
    return this.#failure;
  }

  /** Closes the connection for good. */
  async close(): Promise<void> {
    this.#stopping.abort();
    await this.#running;
  }

  async #run(): Promise<void> {
    const { signal } = this.#stopping;
    const backoff = new Backoff();
    while (!signal.aborted) {
      if (await this.#connectToAny() >= STABLE_MS) backoff.reset();
      // The jitter spreads out the members that have lost their coordinator at the same moment.
      await pause(backoff.after(0) * (1 + Math.random()) / 2, signal);
    }
  }

  /** Tries each coordinator until one delivers. Returns how long that connection lasted. */
  async #connectToAny(): Promise<Millis> {
    for (const address of this.#choice.round) {
      try {
        return await this.#receiveFrom(address);
      } catch (error) {
        if (this.#stopping.signal.aborted) break;
        this.#failure = (error as Error).message;
        this.#choice.leave(address);
      }
    }
    return 0;
  }

  async #receiveFrom(address: Address): Promise<Millis> {
    const { signal } = this.#stopping;
    const silenceMs = Math.min(SILENCE_MS, this.#choice.silenceMs(Infinity));
    using connection = await connectTcp("coordinator", address, {
      timeoutMs: silenceMs,
      deadlineMs: silenceMs,
      isServer: true,
      door: this.#door,
      signal,
    });
    using _stop = addAbortListener(signal, () => connection.close());
    void connection.send(this.#receive);
    const open = await awaitOpen(connection, address);
    this.#failure = null;
    const openedAt = performance.now();
    const why = await this.#receiver.serve(connection, open);
    await connection.finish();
    // A coordinator that is suspended still accepts connections.
    if (why === null && !signal.aborted) this.#choice.leave(address);
    return performance.now() - openedAt;
  }
}

/** @throws {Error} in one line, if the answer to `receive` isn't `open`. */
async function awaitOpen(connection: TcpConnection, address: Address): Promise<Open> {
  const message = await connection.receive();
  if (message === undefined) throw new NoAnswer(address, connection.ending ?? "no answer");
  const isRefusal = (message as { type?: unknown } | null)?.type === "error";
  const answer = isRefusal ? decodeCoordinatorReply(message) : decodeDeliveryMessage(message);
  if (answer.type === "open") return answer;
  if (answer.type === "error") throw new Error(answer.reason);
  throw new Misunderstanding(address, "its first message wasn't open");
}
