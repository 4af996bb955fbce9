/**
 * Pipelined requests to a coordinator over a persistent connection.
 *
 * Replies arrive in request order. When the connection breaks, pending requests are resent on a new
 * connection, in order and with the same IDs, so the coordinator executes each only once. With
 * several coordinators, the new connection goes to the next coordinator. Each connection has its
 * own fencing token, so a request delayed on an earlier connection can't take effect after requests
 * on the new one.
 */

import { addAbortListener } from "node:events";
import { setImmediate } from "node:timers";
import type { Address } from "../../base/address.ts";
import { encodeFrames, splitFrames } from "../../codec/framing.ts";
import type { Authenticator } from "../../net/authenticator.ts";
import { connectTcp, hasAddressChanged } from "../../net/tcp_client.ts";
import type { TcpConnection } from "../../net/tcp_connection.ts";
import { pause } from "../../os/pause.ts";
import { CoordinatorClient, REQUEST_TIMEOUT_MS } from "../../persistent/host/coordinator_client.ts";
import {
  AttemptErrors,
  type Coordinators,
  CoordinatorSelector,
  NoReplyError,
  ProtocolMismatchError,
} from "../../persistent/host/coordinator_selector.ts";
import { ConnectionFence, FirstAttempt } from "../../persistent/protocol/fencing.ts";
import type { MemberId, Reply, Request } from "../../persistent/protocol/messages.ts";
import { ReconnectBackoff } from "../../persistent/protocol/reconnect_backoff.ts";
import { decodeCoordinatorReply } from "../../persistent/wire/persistent_messages.ts";

/** The size of the send window. A larger window hides more latency. */
const MAX_PENDING_REQUESTS = 1024;

/** The size of the send window in payload bytes. */
const MAX_PENDING_BYTES = 4 * 1024 * 1024;

/**
 * An idle connection is closed after this time, because a NAT that has dropped its mapping would
 * silently discard the next request.
 */
const IDLE_TIMEOUT_MS = 10_000;

/** After this time without a reply, check whether either end has a new address. */
const ADDRESS_CHECK_MS = 1000;

const CONNECT_TIMEOUT_MS = 5000;

export interface RequestStreamOptions {
  /** Encrypts the connection if the group has a secret. */
  readonly authenticator?: Authenticator | undefined;
  /**
   * The stream fails after this time without a reply.
   *
   * @default {10000}
   */
  readonly timeoutMs?: number;
  /**
   * Called with the reason when connecting has failed for every coordinator. It isn't called again
   * until a reply has arrived.
   */
  readonly onWarning?: (reason: string) => void;
  /** Called once per cause when a coordinator explains why it can't serve requests. */
  readonly onCause?: (cause: string) => void;
}

interface PendingRequest {
  readonly request: Request;
  readonly firstAttempt: FirstAttempt;
  readonly bytes: number;
  readonly reply: PromiseWithResolvers<Reply>;
}

/** The state of one connection. */
interface ConnectionState {
  readonly connection: TcpConnection;
  /** The fencing state of each member that has sent requests on this connection. */
  readonly fences: Map<MemberId, ConnectionFence>;
  /**
   * Whether the last request sent asks for a fencing token. No other request may be sent until its
   * reply arrives.
   */
  isAwaitingToken: boolean;
  /** How many of the oldest pending requests have been sent with the current token. */
  sentCount: number;
  /** How many of the next replies are for requests with a stale token. */
  staleReplyCount: number;
}

export class RequestStream {
  readonly #selector: CoordinatorSelector;
  readonly #options: RequestStreamOptions;
  readonly #timeoutMs: number;
  readonly #closeController = new AbortController();
  /** Oldest first. */
  #pending: PendingRequest[] = [];
  #isSendScheduled = false;
  #pendingBytes = 0;
  #capacityAvailable: PromiseWithResolvers<void> | null = null;
  #connectionState: ConnectionState | null = null;
  #runLoop: Promise<void> | null = null;
  #failure: Error | null = null;
  /** When the last reply arrived, or when the stream started waiting for a reply. */
  #lastProgressAt = 0;

  /**
   * Creates a stream to one coordinator or to any of several. It connects when there is a request
   * to send.
   */
  constructor(
    coordinators: Coordinators | CoordinatorSelector,
    options: RequestStreamOptions = {},
  ) {
    this.#selector = CoordinatorSelector.of(coordinators);
    this.#options = options;
    this.#timeoutMs = options.timeoutMs ?? REQUEST_TIMEOUT_MS;
  }

  get pendingCount(): number {
    return this.#pending.length;
  }

  /**
   * Resolves when the window has room for another request. Sending without waiting buffers requests
   * in memory.
   */
  async waitForCapacity(): Promise<void> {
    while (this.#isFull && this.#failure === null) {
      this.#capacityAvailable ??= Promise.withResolvers();
      await this.#capacityAvailable.promise;
    }
  }

  /**
   * Sends a request after the previous ones. The request's ID must be new.
   *
   * @returns the reply. Rejects with a one-line message on timeout, in which case the request may
   * or may not have been executed.
   */
  send(request: Request): Promise<Reply> {
    if (this.#failure !== null) return Promise.reject(this.#failure);
    const bytes = request.type === "msend" ? request.payload.length : 0;
    const reply = Promise.withResolvers<Reply>();
    if (this.#pending.length === 0) this.#lastProgressAt = performance.now();
    this.#pending.push({ request, firstAttempt: new FirstAttempt(), bytes, reply });
    this.#pendingBytes += bytes;
    // Coalesce the requests of one event loop iteration into one write.
    if (!this.#isSendScheduled) setImmediate(() => this.#sendPending());
    this.#isSendScheduled = true;
    this.#runLoop ??= this.#run();
    return reply.promise;
  }

  /**
   * Switches to a new connection, whose token fences off all requests sent earlier on any
   * connection.
   */
  reconnect(): void {
    const state = this.#connectionState;
    this.#connectionState = null;
    state?.connection.close();
  }

  /** Closes the stream and abandons the pending requests. */
  async close(): Promise<void> {
    this.#fail(new Error("The connection to the coordinator was closed here"));
    await this.#runLoop;
  }

  get #isFull(): boolean {
    return this.#pending.length >= MAX_PENDING_REQUESTS ||
      this.#pendingBytes >= MAX_PENDING_BYTES;
  }

  /** Keeps a connection open, and reconnects as long as requests are pending. */
  async #run(): Promise<void> {
    const backoff = new ReconnectBackoff();
    const failures = new AttemptErrors(this.#selector);
    using stallDiagnosis = new CoordinatorClient(this.#selector, this.#options.authenticator)
      .diagnose({
        timeoutMs: this.#timeoutMs,
        waitingSince: () => this.#pending.length === 0 ? null : this.#lastProgressAt,
        onCause: this.#options.onCause,
      });
    let progressAtLastWarning = -1;
    let failedAttempts = 0;
    for (;;) {
      const address = this.#selector.candidates[0]!;
      const error = await this.#runConnection(address, () => {
        this.#selector.markSucceeded(address);
        backoff.reset();
        failures.clear();
        failedAttempts = 0;
      }).catch((error: Error) => error);
      if (this.#failure !== null || this.#pending.length === 0) break;
      if (error === null) continue;
      this.#selector.markFailed(address);
      failures.add(address, error);
      const hasTriedAll = ++failedAttempts % this.#selector.addresses.length === 0;
      const retryAt = hasTriedAll ? backoff.nextAttemptAt(performance.now()) : performance.now();
      if (failures.isPermanent || retryAt - this.#lastProgressAt > this.#timeoutMs) {
        this.#fail(stallDiagnosis.explain(failures.error));
        break;
      }
      if (!hasTriedAll) continue;
      if (progressAtLastWarning !== this.#lastProgressAt) {
        this.#options.onWarning?.(failures.error.message);
      }
      progressAtLastWarning = this.#lastProgressAt;
      await pause(retryAt - performance.now(), this.#closeController.signal);
    }
    this.#runLoop = null;
  }

  /**
   * Sends the pending requests on a new connection, and processes replies until the connection
   * closes. Returns the error, or null if this side closed the connection deliberately.
   */
  async #runConnection(address: Address, onFirstReply: () => void): Promise<Error | null> {
    const { signal } = this.#closeController;
    const attemptTimeoutMs = this.#selector.attemptTimeoutMs(this.#timeoutMs);
    using connection = await connectTcp("coordinator", address, {
      signal,
      peerIsServer: true,
      authenticator: this.#options.authenticator,
      timeoutMs: Math.min(CONNECT_TIMEOUT_MS, attemptTimeoutMs),
    });
    using _stop = addAbortListener(signal, () => connection.close());
    const openedAt = performance.now();
    let exceededTimeoutMs: number | null = null;
    const state: ConnectionState = {
      connection,
      fences: new Map(),
      isAwaitingToken: false,
      sentCount: 0,
      staleReplyCount: 0,
    };
    const watchdog = setInterval(() => {
      exceededTimeoutMs = this.#exceededTimeout(openedAt, attemptTimeoutMs);
      const isIdle = this.#pending.length === 0 &&
        performance.now() - this.#lastProgressAt >= IDLE_TIMEOUT_MS;
      if (isIdle) this.reconnect();
      else if (exceededTimeoutMs !== null) connection.close();
      else if (this.#exceededTimeout(openedAt, ADDRESS_CHECK_MS) !== null) {
        void hasAddressChanged(connection, address).then((hasChanged) =>
          hasChanged && connection.close()
        );
      }
    }, Math.min(IDLE_TIMEOUT_MS, Math.max(1, Math.min(this.#timeoutMs, attemptTimeoutMs) / 8)));
    try {
      this.#connectionState = state;
      this.#sendPending();
      for (let isFirstReply = true;;) {
        let hasCompletedRequest = false;
        const frames = await connection.receiveFrames();
        if (frames === undefined) break;
        for (const body of splitFrames(frames)) {
          const message = connection.decode(body);
          if (message === undefined) break;
          if (this.#handleReply(state, message, address)) hasCompletedRequest = true;
        }
        if (!this.#isSendScheduled) this.#sendPending();
        if (!hasCompletedRequest) continue;
        this.#lastProgressAt = performance.now();
        if (isFirstReply) onFirstReply();
        isFirstReply = false;
      }
      if (this.#connectionState !== state) return null;
    } finally {
      this.#connectionState = null;
      clearInterval(watchdog);
    }
    const reason = exceededTimeoutMs === null
      ? connection.closeReason
      : `no answer within ${exceededTimeoutMs} ms`;
    return new NoReplyError(address, reason ?? "no answer");
  }

  #sendPending(): void {
    this.#isSendScheduled = false;
    const state = this.#connectionState;
    if (state === null) return;
    const requests: Request[] = [];
    while (state.sentCount < this.#pending.length && !state.isAwaitingToken) {
      const { request, firstAttempt } = this.#pending[state.sentCount++]!;
      const fence = state.fences.getOrInsertComputed(request.id, newFence);
      requests.push(fence.stamp(request, firstAttempt));
      state.isAwaitingToken = !fence.isEstablished;
    }
    if (requests.length > 0) void state.connection.sendFrame(encodeFrames(requests));
  }

  /**
   * Returns the timeout that the coordinator has exceeded, or null. A hung coordinator can only be
   * detected while a request is pending.
   */
  #exceededTimeout(openedAt: number, attemptTimeoutMs: number): number | null {
    if (this.#pending.length === 0) return null;
    const now = performance.now();
    if (now - Math.max(openedAt, this.#lastProgressAt) >= attemptTimeoutMs) return attemptTimeoutMs;
    return now - this.#lastProgressAt >= this.#timeoutMs ? this.#timeoutMs : null;
  }

  /**
   * Processes a reply, and returns whether it completed a request.
   *
   * @throws {ProtocolMismatchError} if the message isn't the expected reply.
   */
  #handleReply(state: ConnectionState, message: unknown, address: Address): boolean {
    try {
      const reply = decodeCoordinatorReply(message);
      if (state.staleReplyCount > 0) {
        state.staleReplyCount--;
        return false;
      }
      const oldest = this.#pending[0];
      if (reply.type === "status" || oldest === undefined || state.sentCount === 0) {
        throw new Error("it sent an answer without a request");
      }
      // The error reply to an unparsable request has no request ID. It belongs to the oldest
      // pending request, which is the last one that the coordinator read.
      const isParseError = reply.type === "error" && reply.request === "";
      const { request } = oldest.request;
      if (reply.request !== request && !isParseError) {
        throw new Error("its answers are out of order");
      }
      state.sentCount--;
      const mustRetry = state.fences.get(oldest.request.id)!.mustRetry(reply);
      if (mustRetry) {
        state.staleReplyCount = state.sentCount;
        state.sentCount = 0;
      }
      if (state.sentCount === 0) state.isAwaitingToken = false;
      if (mustRetry) return false;
      this.#pending.shift();
      this.#pendingBytes -= oldest.bytes;
      oldest.reply.resolve(isParseError ? { ...reply, request } : reply);
      if (!this.#isFull) this.#signalCapacity();
      return true;
    } catch (error) {
      throw new ProtocolMismatchError(address, (error as Error).message);
    }
  }

  #fail(failure: Error): void {
    if (this.#failure !== null) return;
    this.#failure = failure;
    this.#closeController.abort(failure);
    for (const { reply } of this.#pending) {
      reply.promise.catch(() => {}); // The caller of `send` may never await this promise.
      reply.reject(failure);
    }
    this.#pending = [];
    this.#signalCapacity();
  }

  #signalCapacity(): void {
    this.#capacityAvailable?.resolve();
    this.#capacityAvailable = null;
  }
}

function newFence(): ConnectionFence {
  return new ConnectionFence();
}
