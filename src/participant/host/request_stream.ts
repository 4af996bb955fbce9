/**
 * Runs a `RequestPipeline` on a persistent connection to a coordinator, and reconnects as its
 * `RetrySchedule` says.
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
  NoReplyError,
  ProtocolMismatchError,
} from "../../persistent/host/coordinator_errors.ts";
import {
  type Coordinators,
  CoordinatorSelector,
  RetrySchedule,
} from "../../persistent/protocol/failover.ts";
import type { Reply, Request } from "../../persistent/protocol/messages.ts";
import { RequestPipeline } from "../../persistent/protocol/request_pipeline.ts";
import { decodeCoordinatorReply } from "../../persistent/wire/persistent_messages.ts";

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
  /** Whether the stream fails at the first `error` reply, so that no later request takes effect. */
  readonly stopsAtError?: boolean;
}

export class RequestStream {
  readonly #selector: CoordinatorSelector;
  readonly #options: RequestStreamOptions;
  readonly #timeoutMs: number;
  readonly #closeController = new AbortController();
  readonly #pipeline = new RequestPipeline<PromiseWithResolvers<Reply>>();
  readonly #retries: RetrySchedule;
  #isSendScheduled = false;
  #capacityAvailable: PromiseWithResolvers<void> | null = null;
  #connection: TcpConnection | null = null;
  #runLoop: Promise<void> | null = null;
  #failure: Error | null = null;
  #abandonedInDoubtCount = 0;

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
    const limits = { timeoutMs: this.#timeoutMs };
    this.#retries = new RetrySchedule(this.#selector, limits, performance.now());
  }

  get pendingCount(): number {
    return this.#pipeline.pendingCount;
  }

  /** How many of the pending or abandoned requests have been sent. */
  get inDoubtCount(): number {
    return this.#abandonedInDoubtCount + this.#pipeline.inDoubtCount;
  }

  /**
   * Resolves when the window has room for another request. Sending without waiting buffers requests
   * in memory.
   */
  async waitForCapacity(): Promise<void> {
    while (this.#pipeline.isFull && this.#failure === null) {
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
    const reply = Promise.withResolvers<Reply>();
    if (this.pendingCount === 0) this.#retries.recordProgress(performance.now());
    this.#pipeline.add(request, reply);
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
    const connection = this.#connection;
    this.#connection = null;
    connection?.close();
  }

  /** Closes the stream and abandons the pending requests. */
  async close(): Promise<void> {
    this.#fail(new Error("The connection to the coordinator was closed here"));
    await this.#runLoop;
  }

  /** Keeps a connection open, and reconnects as long as requests are pending. */
  async #run(): Promise<void> {
    const failures = new AttemptErrors(this.#selector);
    using stallDiagnosis = new CoordinatorClient(this.#selector, this.#options.authenticator)
      .diagnose({
        timeoutMs: this.#timeoutMs,
        waitingSince: () => this.pendingCount === 0 ? null : this.#retries.progressAt,
        onCause: this.#options.onCause,
      });
    let progressAtLastWarning = -1;
    for (;;) {
      const address = this.#selector.current;
      const error = await this.#runConnection(address, () => {
        this.#retries.succeeded(address);
        failures.clear();
      }).catch((error: Error) => error);
      if (this.#failure !== null || this.pendingCount === 0) break;
      if (error === null) continue;
      failures.add(address, error);
      const delayMs = this.#retries.failed(address, performance.now());
      if (failures.isPermanent || delayMs === null) {
        this.#fail(stallDiagnosis.explain(failures.error));
        break;
      }
      if (delayMs === 0) continue;
      if (progressAtLastWarning !== this.#retries.progressAt) {
        this.#options.onWarning?.(failures.error.message);
      }
      progressAtLastWarning = this.#retries.progressAt;
      await pause(delayMs, this.#closeController.signal);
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
    const watchdog = setInterval(() => {
      exceededTimeoutMs = this.#exceededTimeout(openedAt, attemptTimeoutMs);
      const isIdle = this.pendingCount === 0 &&
        performance.now() - this.#retries.progressAt >= IDLE_TIMEOUT_MS;
      if (isIdle) this.reconnect();
      else if (exceededTimeoutMs !== null) connection.close();
      else if (this.#exceededTimeout(openedAt, ADDRESS_CHECK_MS) !== null) {
        void hasAddressChanged(connection, address).then((hasChanged) =>
          hasChanged && connection.close()
        );
      }
    }, Math.min(IDLE_TIMEOUT_MS, Math.max(1, Math.min(this.#timeoutMs, attemptTimeoutMs) / 8)));
    try {
      this.#connection = connection;
      this.#pipeline.startConnection();
      this.#sendPending();
      for (let isFirstReply = true;;) {
        let hasCompletedRequest = false;
        const frames = await connection.receiveFrames();
        if (frames === undefined) break;
        for (const body of splitFrames(frames)) {
          const message = connection.decode(body);
          if (message === undefined || this.#failure !== null) break;
          if (this.#handleReply(message, address)) hasCompletedRequest = true;
        }
        if (!this.#isSendScheduled) this.#sendPending();
        if (!hasCompletedRequest) continue;
        this.#retries.recordProgress(performance.now());
        if (isFirstReply) onFirstReply();
        isFirstReply = false;
      }
      if (this.#connection !== connection) return null;
    } finally {
      this.#connection = null;
      clearInterval(watchdog);
    }
    const reason = exceededTimeoutMs === null
      ? connection.closeReason
      : `no answer within ${exceededTimeoutMs} ms`;
    return new NoReplyError(address, reason ?? "no answer");
  }

  #sendPending(): void {
    this.#isSendScheduled = false;
    if (this.#connection === null) return;
    const requests = this.#pipeline.takeRequests();
    if (requests.length > 0) void this.#connection.sendFrame(encodeFrames(requests));
  }

  /**
   * Returns the timeout that the coordinator has exceeded, or null. A hung coordinator can only be
   * detected while a request is pending.
   */
  #exceededTimeout(openedAt: number, attemptTimeoutMs: number): number | null {
    if (this.pendingCount === 0) return null;
    return this.#retries.exceededTimeout(openedAt, attemptTimeoutMs, performance.now());
  }

  /**
   * Processes a reply, and returns whether it completed a request.
   *
   * @throws {ProtocolMismatchError} if the message isn't the expected reply.
   */
  #handleReply(message: unknown, address: Address): boolean {
    try {
      const reply = decodeCoordinatorReply(message);
      const completed = this.#pipeline.handleReply(reply);
      if (completed === null || reply.type === "status") return false;
      const { request } = completed.request;
      completed.caller.resolve(reply.request === request ? reply : { ...reply, request });
      if (reply.type === "error" && this.#options.stopsAtError) this.#fail(new Error(reply.reason));
      if (!this.#pipeline.isFull) this.#signalCapacity();
      return true;
    } catch (error) {
      throw new ProtocolMismatchError(address, (error as Error).message);
    }
  }

  #fail(failure: Error): void {
    if (this.#failure !== null) return;
    this.#failure = failure;
    this.#abandonedInDoubtCount = this.#pipeline.inDoubtCount;
    this.#closeController.abort(failure);
    for (const reply of this.#pipeline.abandon()) {
      reply.promise.catch(() => {}); // The caller of `send` may never await this promise.
      reply.reject(failure);
    }
    this.#signalCapacity();
  }

  #signalCapacity(): void {
    this.#capacityAvailable?.resolve();
    this.#capacityAvailable = null;
  }
}
