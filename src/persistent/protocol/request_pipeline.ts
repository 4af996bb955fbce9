/**
 * A client's pending requests, across its connections to a coordinator.
 *
 * Replies arrive in request order. On a new connection, the pending requests are resent in order and
 * with the same IDs, so the coordinator executes each only once. Each connection has its own fencing
 * token, so a request delayed on an earlier connection can't take effect after those on the new one.
 *
 * A coordinator stores no message that was sent behind a refused one, unless it is resent. So if the
 * host calls `abandon` at the first refusal, the stored messages are a prefix of the added ones.
 *
 * The host sends what `takeRequests` returns after each `add`, `startConnection` and `handleReply`.
 */

import { PERSISTENT_COVERAGE_POINTS } from "./coverage.ts";
import { ConnectionFence, FirstAttempt } from "./fencing.ts";
import type { MemberId, Reply, Request } from "./messages.ts";

/** The size of the send window. A larger window hides more latency. */
const MAX_PENDING_REQUESTS = 1024;

/** The size of the send window in payload bytes. */
const MAX_PENDING_BYTES = 4 * 1024 * 1024;

export interface PendingRequest<Caller> {
  readonly request: Request;
  readonly firstAttempt: FirstAttempt;
  /** Who waits for the reply. */
  readonly caller: Caller;
}

/** A reply isn't for the request that is due. The host must close the connection. */
export class StrayReplyError extends Error {}

class ConnectionState {
  /** The fencing state of each member that has sent requests on this connection. */
  readonly fences = new Map<MemberId, ConnectionFence>();
  /** Whether the last request sent asks for a token. No other may be sent until its reply. */
  isAwaitingToken = false;
  /** How many of the oldest pending requests have been sent with the current token. */
  sentCount = 0;
  /** How many of the next replies are for requests with a stale token. */
  staleReplyCount = 0;
}

export class RequestPipeline<Caller> {
  /** Oldest first. */
  readonly #pending: PendingRequest<Caller>[] = [];
  #pendingBytes = 0;
  #inDoubtCount = 0;
  #connection = new ConnectionState();

  get pendingCount(): number {
    return this.#pending.length;
  }

  /** How many of the oldest pending requests have been sent, on any connection. */
  get inDoubtCount(): number {
    return this.#inDoubtCount;
  }

  /** Whether the window is full, so that callers should wait before they add more. */
  get isFull(): boolean {
    return this.#pending.length >= MAX_PENDING_REQUESTS || this.#pendingBytes >= MAX_PENDING_BYTES;
  }

  add(request: Request, caller: Caller): void {
    this.#pending.push({ request, firstAttempt: new FirstAttempt(), caller });
    this.#pendingBytes += payloadBytes(request);
  }

  /** Starts over on a new connection. The host passes no more replies from the previous one. */
  startConnection(): void {
    this.#connection = new ConnectionState();
  }

  /** Returns the requests to send now, with their tokens, and marks them as sent. */
  takeRequests(): Request[] {
    const connection = this.#connection;
    const requests: Request[] = [];
    while (connection.sentCount < this.#pending.length && !connection.isAwaitingToken) {
      const { request, firstAttempt } = this.#pending[connection.sentCount++]!;
      const fence = connection.fences.getOrInsertComputed(request.id, newFence);
      requests.push(fence.stamp(request, firstAttempt));
      connection.isAwaitingToken = !fence.isEstablished;
    }
    this.#inDoubtCount = Math.max(this.#inDoubtCount, connection.sentCount);
    return requests;
  }

  /**
   * Returns the request that a reply completes, or null if the request will be sent again.
   *
   * @throws {StrayReplyError}
   */
  handleReply(reply: Reply | { readonly type: "status" }): PendingRequest<Caller> | null {
    const connection = this.#connection;
    if (connection.staleReplyCount > 0) {
      PERSISTENT_COVERAGE_POINTS.pipelineFenced.hit();
      connection.staleReplyCount--;
      return null;
    }
    if (reply.type === "status" || connection.sentCount === 0) {
      throw new StrayReplyError("it sent an answer without a request");
    }
    const { request } = this.#pending[0]!;
    // The error reply to an unparsable request has no request ID. It belongs to the oldest pending
    // request, which is the last one that the coordinator read.
    const isParseError = reply.type === "error" && reply.request === "";
    if (reply.request !== request.request && !isParseError) {
      throw new StrayReplyError("its answers are out of order");
    }
    connection.sentCount--;
    const mustRetry = connection.fences.get(request.id)!.mustRetry(reply);
    if (mustRetry) {
      connection.staleReplyCount = connection.sentCount;
      connection.sentCount = 0;
    }
    if (connection.sentCount === 0) connection.isAwaitingToken = false;
    if (mustRetry) return null;
    this.#pendingBytes -= payloadBytes(request);
    this.#inDoubtCount--;
    return this.#pending.shift()!;
  }

  /**
   * Gives up on the connection and the pending requests, which may or may not have been executed.
   * Returns their callers.
   */
  abandon(): Caller[] {
    this.startConnection();
    this.#pendingBytes = this.#inDoubtCount = 0;
    return this.#pending.splice(0).map(({ caller }) => caller);
  }
}

function payloadBytes(request: Request): number {
  return request.type === "msend" ? request.payload.length : 0;
}

function newFence(): ConnectionFence {
  return new ConnectionFence();
}
