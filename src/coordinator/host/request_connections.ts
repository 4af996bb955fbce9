/**
 * The server side of the request connections from participants. A connection carries one request or
 * many.
 */

import { type Address, isUnspecified } from "../../base/address.ts";
import { HEADER_BYTES, readFrameLength } from "../../codec/framing.ts";
import type { Authenticator } from "../../net/authenticator.ts";
import type { TcpConnection } from "../../net/tcp_connection.ts";
import { type ConnectionHandler, TcpServer } from "../../net/tcp_server.ts";
import type { Reply, Request } from "../../persistent/protocol/messages.ts";
import { noLeaderReply } from "../../persistent/wire/no_leader.ts";
import {
  type CoordinatorReply,
  type CoordinatorRequest,
  type CoordinatorStatus,
  decodeCoordinatorRequest,
} from "../../persistent/wire/persistent_messages.ts";
import { MsendReader, ReplyFrames } from "../../persistent/wire/request_frames.ts";

/**
 * Backpressure: after this many replies, stop reading a client's requests until its replies have
 * been written.
 */
const MAX_UNREAD_REPLIES = 2048;

/**
 * Backpressure: above this many bytes of pending requests in total, stop reading from each client
 * until its own requests are answered.
 */
const MAX_PENDING_BYTES = 4 * 1024 * 1024;

/**
 * A new connection is closed if it sends no request within this time. After that it may be idle.
 */
const FIRST_REQUEST_TIMEOUT_MS = 10_000;

/**
 * A member may keep two connections open, for `msend` and for deliveries. The remaining capacity is
 * for short-lived connections.
 */
const MAX_CONNECTIONS = 4096;

export interface RequestHandler {
  /** Handles a request, which is answered later with {@linkcode RequestConnections.reply}. */
  request(connection: number, request: Request): void;
  /**
   * Called after all requests from one read have been handled.
   *
   * @param isOnlyClient No other client appears to be active, so waiting for a larger batch is
   * pointless.
   */
  onEndOfRead(isOnlyClient: boolean): void;
  /**
   * Returns the current status, or the reason why it is unavailable, or null if this coordinator is
   * no longer the leader.
   */
  confirmedStatus(): Promise<CoordinatorStatus | string | null>;
  /** Called when a membership request has succeeded. */
  onGranted(request: Request): void;
}

interface Client {
  readonly id: number;
  readonly connection: TcpConnection;
  /** Pending requests other than `msend`, in order. */
  readonly membershipRequests: Request[];
  /** The number of pending requests, and the bytes read since that number was last zero. */
  pendingCount: number;
  pendingBytes: number;
  /** Called when no requests are pending. */
  onAnswered: (() => void) | null;
  /**
   * The number of replies since the client last drained them, and the completion of the latest
   * write.
   */
  unreadReplies: number;
  lastWrite: Promise<boolean>;
}

/**
 * Listens for request connections on `address`. Port 0 picks a free port.
 *
 * @throws {Error} with a one-line message that names the address.
 */
export function listenForRequests(
  address: Address,
  serve: ConnectionHandler,
  authenticator: Authenticator | undefined,
  onError: (error: unknown) => void,
): Promise<TcpServer> {
  const limits = { maxConnections: MAX_CONNECTIONS, firstDeadlineMs: FIRST_REQUEST_TIMEOUT_MS };
  return TcpServer.listen(address, serve, { ...limits, authenticator, onError });
}

export class RequestConnections {
  readonly #handler: RequestHandler;
  readonly #clients = new Map<number, Client>();
  readonly #msendReader = new MsendReader();
  readonly #replies = new ReplyFrames();
  /** The client that the buffered replies belong to, or null if the buffer is empty. */
  #replyingTo: Client | null = null;
  /** The client whose requests were read last. */
  #lastReadClient: Client | null = null;
  #pendingBytes = 0;
  #lastClientId = 0;
  #isClosed = false;

  constructor(handler: RequestHandler) {
    this.#handler = handler;
  }

  /**
   * Buffers the reply to the oldest pending request on a connection. It is sent by the next `flush`
   * at the latest.
   */
  reply(connection: number, reply: Reply): void {
    const client = this.#clients.get(connection);
    if (client === undefined) return; // The client has disconnected.
    if (client !== this.#replyingTo || this.#replies.isFull) this.flush();
    this.#replyingTo = client;
    this.#replies.add(reply);
    client.pendingCount--;
    client.unreadReplies++;
    if (client.membershipRequests[0]?.request !== reply.request) return;
    const request = client.membershipRequests.shift()!;
    if (reply.type === "ok") this.#handler.onGranted(request);
  }

  /** Sends the buffered replies. */
  flush(): void {
    const client = this.#replyingTo;
    if (client === null) return;
    this.#replyingTo = null;
    client.lastWrite = client.connection.sendFrame(this.#replies.take());
    if (client.pendingCount === 0) this.#release(client);
  }

  /** Closes all connections after their queued replies have been written. */
  async close(): Promise<void> {
    this.#isClosed = true;
    const clients = [...this.#clients.values()];
    for (const client of clients) this.#release(client);
    await Promise.all(clients.map(({ connection }) => connection.finish()));
  }

  /**
   * Serves a connection until it closes.
   *
   * @param initialFrames Frames that have already been received.
   */
  async serve(connection: TcpConnection, initialFrames: Uint8Array | undefined): Promise<void> {
    const client: Client = {
      id: ++this.#lastClientId,
      connection,
      membershipRequests: [],
      onAnswered: null,
      pendingCount: 0,
      pendingBytes: 0,
      unreadReplies: 0,
      lastWrite: Promise.resolve(true),
    };
    this.#clients.set(client.id, client);
    try {
      for (;; initialFrames = undefined) {
        const frames = initialFrames ?? await connection.receiveFrames();
        if (frames === undefined || this.#isClosed) break;
        for (let at = 0; (at = this.#handleMsends(client, frames, at)) < frames.length;) {
          const end = at + HEADER_BYTES + readFrameLength(frames, at);
          const message = connection.decode(frames.subarray(at + HEADER_BYTES, end));
          const request = message === undefined
            ? null
            : parseRequest(message, connection.remote.host);
          if (request === null || !this.#handleRequest(client, request)) {
            if (!await this.#answerStatusOrError(client, request)) return;
          }
          at = end;
        }
        this.#finishRead(client, frames.length);
        if (this.#pendingBytes > MAX_PENDING_BYTES) await this.#waitForReplies(client);
        if (client.unreadReplies < MAX_UNREAD_REPLIES) continue;
        client.unreadReplies = 0;
        await client.lastWrite;
      }
      await this.#waitForReplies(client);
    } finally {
      this.#release(client);
      this.#clients.delete(client.id);
    }
  }

  /**
   * The fast path: handles plain `msend` frames from `at` on. Returns the offset of the first other
   * frame, or the end.
   */
  #handleMsends(client: Client, frames: Uint8Array, at: number): number {
    while (at < frames.length) {
      const end = at + HEADER_BYTES + readFrameLength(frames, at);
      const request = this.#msendReader.read(frames, at + HEADER_BYTES, end);
      if (request === null) break;
      this.#handleRequest(client, request);
      at = end;
    }
    return at;
  }

  /** Returns false for anything that the protocol core doesn't handle. */
  #handleRequest(client: Client, request: CoordinatorRequest | CoordinatorReply): boolean {
    if (!("id" in request)) return false;
    client.pendingCount++;
    if (request.type !== "msend") client.membershipRequests.push(request);
    this.#handler.request(client.id, request);
    return true;
  }

  /**
   * Answers `status` or a malformed request, after all earlier requests. Returns whether to keep
   * the connection.
   */
  async #answerStatusOrError(
    client: Client,
    request: CoordinatorRequest | CoordinatorReply | null,
  ) {
    const { connection } = client;
    this.#handler.onEndOfRead(true);
    await this.#waitForReplies(client);
    if (request?.type === "status") {
      const status = await this.#handler.confirmedStatus();
      if (status === null) return false;
      const reply: CoordinatorReply = typeof status === "string"
        ? noLeaderReply(status)
        : { type: "status", ...status };
      client.lastWrite = connection.send(reply);
      client.unreadReplies++;
      return true;
    }
    if (request !== null) void connection.send(request);
    await connection.reject("malformed");
    return false;
  }

  #finishRead(client: Client, bytes: number): void {
    if (client.pendingCount === 0) return;
    client.pendingBytes += bytes;
    this.#pendingBytes += bytes;
    const isOnlyClient = client === this.#lastReadClient || this.#clients.size === 1;
    this.#lastReadClient = client;
    this.#handler.onEndOfRead(isOnlyClient);
  }

  /** Resolves when all of a client's requests have been answered, or never will be. */
  #waitForReplies(client: Client): Promise<void> {
    if (client.pendingCount === 0 || this.#isClosed) return Promise.resolve();
    return new Promise((resolve) => client.onAnswered = resolve);
  }

  #release(client: Client): void {
    this.#pendingBytes -= client.pendingBytes;
    client.pendingBytes = 0;
    client.onAnswered?.();
    client.onAnswered = null;
  }
}

/**
 * Validates a request, and fills in an unspecified host with the one that the request came from.
 * Returns an error reply if the request is invalid.
 */
export function parseRequest(
  message: unknown,
  observedHost: string,
): CoordinatorRequest | CoordinatorReply & { readonly type: "error" } {
  try {
    const request = decodeCoordinatorRequest(message);
    if (!("address" in request) || !isUnspecified(request.address.host)) return request;
    return { ...request, address: { host: observedHost, port: request.address.port } };
  } catch (error) {
    return { type: "error", request: extractRequestId(message), reason: (error as Error).message };
  }
}

/**
 * Returns a connection's first message if it is a `receive`, which makes it a delivery connection.
 */
export function peekReceive(connection: TcpConnection, initialFrames: Uint8Array): object | null {
  const end = HEADER_BYTES + readFrameLength(initialFrames, 0);
  const message = connection.decode(initialFrames.subarray(HEADER_BYTES, end));
  return (message as { type?: unknown } | null | undefined)?.type === "receive" ? message! : null;
}

/** Returns the ID of a malformed request if it has a usable one, otherwise "". */
function extractRequestId(message: unknown): string {
  const request = (message as { request?: unknown } | null)?.request;
  return typeof request === "string" && request.length <= 64 ? request : "";
}
