/**
 * Requests to a coordinator over a kept connection, many at a time.
 *
 * Answers come in the order of the requests. When the connection breaks, unanswered requests are
 * resent on a new one, in order and with the same IDs: the coordinator does each only once. If
 * there are several coordinators, the new connection goes to the next. Each connection has its own
 * fencing token, so what is delayed on an earlier one can't overtake it.
 *
 * @module
 */

import { addAbortListener } from "node:events";
import { setImmediate } from "node:timers";
import { bodiesOf, encodeFrames } from "../../core/wire/framing.ts";
import { Backoff } from "../protocol/backoff.ts";
import { ConnectionFence } from "../protocol/fencing.ts";
import type { MemberId, Reply, Request } from "../protocol/messages.ts";
import type { Address } from "../../core/protocol/address.ts";
import { decodeCoordinatorReply } from "../wire/persistent_messages.ts";
import {
  CoordinatorChoice,
  type Coordinators,
  Failures,
  Misunderstanding,
  NoAnswer,
} from "./coordinator_choice.ts";
import { CoordinatorClient, PATIENCE_MS } from "./coordinator_client.ts";
import { pause } from "../../core/host/pause.ts";
import type { Door } from "../../core/host/door.ts";
import { connectTcp, isOutdated } from "../../core/host/tcp_client.ts";
import type { TcpConnection } from "../../core/host/tcp_connection.ts";

/** The most unanswered requests: more hide longer delays to the coordinator. */
const WINDOW_REQUESTS = 1024;

/** The most unanswered payload bytes. */
const WINDOW_BYTES = 4 * 1024 * 1024;

/** A connection is closed after this time without a request. A NAT that has forgotten the
 * connection by then would silently drop the next one. */
const IDLE_MS = 10_000;

/** After this time without an answer, check whether either end has a new address. */
const SUSPECT_MS = 1000;

/** How long a connection may take to open. */
const CONNECT_MS = 5000;

/** How a stream works. */
export interface RequestStreamOptions {
  /** Seals what is said, if the group is closed. */
  readonly door?: Door | undefined;
  /** Give up after this time without an answer, in milliseconds.
   *
   * @default {10000} */
  readonly patienceMs?: number;
  /** Told why no connection holds, while retrying: once until there is an answer again. */
  readonly onTrouble?: (reason: string) => void;
  /** Told why a coordinator says that it can't answer, while retrying: once for each cause. */
  readonly onCause?: (cause: string) => void;
}

/** An unanswered request. */
interface Waiting {
  readonly request: Request;
  readonly bytes: number;
  readonly answer: PromiseWithResolvers<Reply>;
}

/** An open connection. */
interface Channel {
  readonly connection: TcpConnection;
  /** One for each member whose requests it has carried. */
  readonly fences: Map<MemberId, ConnectionFence>;
  /** Whether the latest request sent asks for a token. Nothing may follow it before its answer. */
  isAwaitingToken: boolean;
  /** How many of the oldest waiting requests have been sent with the current token. */
  sent: number;
  /** How many of the next answers are to requests with an outdated token. */
  outdated: number;
}

/** A stream of requests. */
export class RequestStream {
  readonly #choice: CoordinatorChoice;
  readonly #options: RequestStreamOptions;
  readonly #patienceMs: number;
  readonly #closing = new AbortController();
  /** Oldest first. */
  #waiting: Waiting[] = [];
  #isSendScheduled = false;
  #waitingBytes = 0;
  #room: PromiseWithResolvers<void> | null = null;
  #channel: Channel | null = null;
  #running: Promise<void> | null = null;
  #failure: Error | null = null;
  /** When the last answer came, or the wait for one began. */
  #movedAt = 0;

  /** A stream to the coordinator at this address, or to any of several. It connects when there is data to send. */
  constructor(coordinators: Coordinators | CoordinatorChoice, options: RequestStreamOptions = {}) {
    this.#choice = CoordinatorChoice.of(coordinators);
    this.#options = options;
    this.#patienceMs = options.patienceMs ?? PATIENCE_MS;
  }

  /** Unanswered requests. */
  get waiting(): number {
    return this.#waiting.length;
  }

  /** Resolves when there is room for another request. Sending without waiting uses memory. */
  async untilRoom(): Promise<void> {
    while (this.#isFull && this.#failure === null) {
      this.#room ??= Promise.withResolvers();
      await this.#room.promise;
    }
  }

  /**
   * Sends a request after the previous ones. Its ID must be new.
   *
   * @returns the answer; rejects in one line if there is none. The request may have been done or
   * not.
   */
  send(request: Request): Promise<Reply> {
    if (this.#failure !== null) return Promise.reject(this.#failure);
    const bytes = request.type === "msend" ? request.payload.length : 0;
    const answer = Promise.withResolvers<Reply>();
    if (this.#waiting.length === 0) this.#movedAt = performance.now();
    this.#waiting.push({ request, bytes, answer });
    this.#waitingBytes += bytes;
    // All that this turn of the event loop brings goes in one write.
    if (!this.#isSendScheduled) setImmediate(() => this.#sendWaiting());
    this.#isSendScheduled = true;
    this.#running ??= this.#run();
    return answer.promise;
  }

  /** Goes on with a new connection, whose token fences off all requests sent before, on any. */
  reconnect(): void {
    const channel = this.#channel;
    this.#channel = null;
    channel?.connection.close();
  }

  /** Ends. Abandons unanswered requests. */
  async close(): Promise<void> {
    this.#fail(new Error("The connection to the coordinator was closed here"));
    await this.#running;
  }

  get #isFull(): boolean {
    return this.#waiting.length >= WINDOW_REQUESTS || this.#waitingBytes >= WINDOW_BYTES;
  }

  /** Keeps a connection, replacing it as long as there is something to ask. */
  async #run(): Promise<void> {
    const backoff = new Backoff();
    const failures = new Failures(this.#choice);
    using stall = new CoordinatorClient(this.#choice, this.#options.door).diagnose({
      timeoutMs: this.#patienceMs,
      waitingSince: () => this.#waiting.length === 0 ? null : this.#movedAt,
      onCause: this.#options.onCause,
    });
    let toldAt = -1;
    let failed = 0;
    for (;;) {
      const address = this.#choice.round[0]!;
      const error = await this.#converse(address, () => {
        this.#choice.stayWith(address);
        backoff.reset();
        failures.clear();
        failed = 0;
      }).catch((error: Error) => error);
      if (this.#failure !== null || this.#waiting.length === 0) break;
      if (error === null) continue;
      this.#choice.leave(address);
      failures.add(address, error);
      const isRoundOver = ++failed % this.#choice.addresses.length === 0;
      const retryAt = isRoundOver ? backoff.after(performance.now()) : performance.now();
      if (failures.isHopeless || retryAt - this.#movedAt > this.#patienceMs) {
        this.#fail(stall.explain(failures.error));
        break;
      }
      if (!isRoundOver) continue;
      if (toldAt !== this.#movedAt) this.#options.onTrouble?.(failures.error.message);
      toldAt = this.#movedAt;
      await pause(retryAt - performance.now(), this.#closing.signal);
    }
    this.#running = null;
  }

  /** Sends what is pending on a new connection, and hears answers until it breaks. Returns why; null
   * if there was nothing more to say. */
  async #converse(address: Address, onFirstAnswer: () => void): Promise<Error | null> {
    const { signal } = this.#closing;
    const silenceMs = this.#choice.silenceMs(this.#patienceMs);
    using connection = await connectTcp("coordinator", address, {
      signal, isServer: true, door: this.#options.door,
      timeoutMs: Math.min(CONNECT_MS, silenceMs),
    });
    using _stop = addAbortListener(signal, () => connection.close());
    const openedAt = performance.now();
    let lateMs: number | null = null;
    const channel: Channel = {
      connection,
      fences: new Map(),
      isAwaitingToken: false,
      sent: 0,
      outdated: 0,
    };
    const watch = setInterval(() => {
      lateMs = this.#lateness(openedAt, silenceMs);
      const isIdle = this.#waiting.length === 0 && performance.now() - this.#movedAt >= IDLE_MS;
      if (isIdle) this.reconnect();
      else if (lateMs !== null) connection.close();
      else if (this.#lateness(openedAt, SUSPECT_MS) !== null) {
        void isOutdated(connection, address).then((isOld) => isOld && connection.close());
      }
    }, Math.min(IDLE_MS, Math.max(1, Math.min(this.#patienceMs, silenceMs) / 8)));
    try {
      this.#channel = channel;
      this.#sendWaiting();
      for (let isFirst = true;;) {
        let isAnswered = false;
        const frames = await connection.receiveFrames();
        if (frames === undefined) break;
        for (const body of bodiesOf(frames)) {
          const message = connection.decode(body);
          if (message === undefined) break;
          if (this.#answer(channel, message, address)) isAnswered = true;
        }
        if (!this.#isSendScheduled) this.#sendWaiting();
        if (!isAnswered) continue;
        this.#movedAt = performance.now();
        if (isFirst) onFirstAnswer();
        isFirst = false;
      }
      if (this.#channel !== channel) return null;
    } finally {
      this.#channel = null;
      clearInterval(watch);
    }
    const why = lateMs === null ? connection.ending : `no answer within ${lateMs} ms`;
    return new NoAnswer(address, why ?? "no answer");
  }

  #sendWaiting(): void {
    this.#isSendScheduled = false;
    const channel = this.#channel;
    if (channel === null) return;
    const requests: Request[] = [];
    while (channel.sent < this.#waiting.length && !channel.isAwaitingToken) {
      const { request } = this.#waiting[channel.sent++]!;
      const fence = channel.fences.getOrInsertComputed(request.id, newFence);
      requests.push(fence.stamp(request));
      channel.isAwaitingToken = !fence.isEstablished;
    }
    if (requests.length > 0) void channel.connection.sendFrame(encodeFrames(requests));
  }

  /** The limit that the coordinator has exceeded if it hangs, which only shows while a request is
   * pending; otherwise null. */
  #lateness(openedAt: number, silenceMs: number): number | null {
    if (this.#waiting.length === 0) return null;
    const now = performance.now();
    if (now - Math.max(openedAt, this.#movedAt) >= silenceMs) return silenceMs;
    return now - this.#movedAt >= this.#patienceMs ? this.#patienceMs : null;
  }

  /** Returns whether a request has its final answer now.
   *
   * @throws {Misunderstanding} If this isn't the answer that is due. */
  #answer(channel: Channel, message: unknown, address: Address): boolean {
    try {
      const reply = decodeCoordinatorReply(message);
      if (channel.outdated > 0) {
        channel.outdated--;
        return false;
      }
      const first = this.#waiting[0];
      if (reply.type === "status" || first === undefined || channel.sent === 0) {
        throw new Error("it sent an answer without a request");
      }
      // An error for an unreadable request has no ID: it is for the oldest, and the last one read.
      const isUnread = reply.type === "error" && reply.request === "";
      const { request } = first.request;
      if (reply.request !== request && !isUnread) throw new Error("its answers are out of order");
      channel.sent--;
      const mustRepeat = channel.fences.get(first.request.id)!.mustRepeat(reply);
      if (mustRepeat) {
        channel.outdated = channel.sent;
        channel.sent = 0;
      }
      if (channel.sent === 0) channel.isAwaitingToken = false;
      if (mustRepeat) return false;
      this.#waiting.shift();
      this.#waitingBytes -= first.bytes;
      first.answer.resolve(isUnread ? { ...reply, request } : reply);
      if (!this.#isFull) this.#letGo();
      return true;
    } catch (error) {
      throw new Misunderstanding(address, (error as Error).message);
    }
  }

  #fail(failure: Error): void {
    if (this.#failure !== null) return;
    this.#failure = failure;
    this.#closing.abort(failure);
    for (const { answer } of this.#waiting) {
      answer.promise.catch(() => {}); // The sender may not await it.
      answer.reject(failure);
    }
    this.#waiting = [];
    this.#letGo();
  }

  #letGo(): void {
    this.#room?.resolve();
    this.#room = null;
  }
}

function newFence(): ConnectionFence {
  return new ConnectionFence();
}
