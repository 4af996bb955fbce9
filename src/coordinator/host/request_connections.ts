/**
 * The server side of the request connections from participants. A connection carries one request or
 * many.
 */

import { isUnspecified, type ListenAddress } from "../../base/address.ts";
import { HEADER_BYTES, readFrameLength } from "../../codec/framing.ts";
import type { Authenticator } from "../../net/authenticator.ts";
import type { TcpConnection } from "../../net/tcp_connection.ts";
import { type ConnectionHandler, TcpServer } from "../../net/tcp_server.ts";
import type { Reply, Request } from "../../persistent/protocol/messages.ts";
import {
  PendingRequests,
  type RequestBudget,
} from "../../persistent/protocol/request_backpressure.ts";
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

/** The budget for the pending requests of all clients. */
const MAX_PENDING_BYTES = 4 * 1024 * 1024;

/**
 * A new connection is closed if it sends no request within this time. After its first request, a
 * connection may stay idle.
 */
const FIRST_REQUEST_TIMEOUT_MS = 10_000;

/**
 * A member may keep two connections open, for `msend` and for deliveries. The remaining capacity is
 * for short-lived connections.
 */
const MAX_CONNECTIONS = 4096;

export interface RequestHandler {
  /** Handles a request. The reply is sent later with {@linkcode RequestConnections.reply}. */
  request(connection: number, request: Request): void;
  /**
   * Called after all requests from one socket read have been handled.
   *
   * @param isOnlyClient True if no other client appears to be active, so that waiting for a larger
   * batch is pointless.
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
  readonly pending: PendingRequests;
  /** Called when no requests are pending. */
  onAllReplied: (() => void) | null;
  /**
   * The number of replies since the last wait for this client's writes to complete, and the promise
   * for the latest write.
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
  address: ListenAddress,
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
  readonly #budget: RequestBudget = { maxBytes: MAX_PENDING_BYTES, usedBytes: 0 };
  #lastClientId = 0;
  #isClosed = false;

  constructor(handler: RequestHandler) {
    this.#handler = handler;
  }

  /**
   * Buffers the reply to the oldest pending request on a connection. The reply is sent no later
   * than the next `flush`.
   */
  reply(connection: number, reply: Reply): void {
    const client = this.#clients.get(connection);
    if (client === undefined) return; // The client has disconnected.
    if (client !== this.#replyingTo || this.#replies.isFull) this.flush();
    this.#replyingTo = client;
    this.#replies.add(reply);
    client.pending.recordReply();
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
    if (client.pending.isEmpty) this.#releaseBackpressure(client);
  }

  /** Closes all connections after their queued replies have been written. */
  async close(): Promise<void> {
    this.#isClosed = true;
    const clients = [...this.#clients.values()];
    for (const client of clients) this.#releaseBackpressure(client);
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
      onAllReplied: null,
      pending: new PendingRequests(this.#budget),
      unreadReplies: 0,
      lastWrite: Promise.resolve(true),
    };
    this.#clients.set(client.id, client);
    try {
      for (;; initialFrames = undefined) {
        const frames = initialFrames ?? await connection.receiveFrames();
        if (frames === undefined || this.#isClosed) break;
        for (
          let offset = 0;
          (offset = this.#handleMsends(client, frames, offset)) < frames.length;
        ) {
          const end = offset + HEADER_BYTES + readFrameLength(frames, offset);
          const message = connection.decode(frames.subarray(offset + HEADER_BYTES, end));
          const request = message === undefined
            ? null
            : parseRequest(message, connection.remote.host);
          if (request === null || !this.#handleRequest(client, request)) {
            if (!await this.#replyWithStatusOrError(client, request)) return;
          }
          offset = end;
        }
        this.#finishRead(client, frames.length);
        if (client.pending.mustPause) await this.#waitForReplies(client);
        if (client.unreadReplies < MAX_UNREAD_REPLIES) continue;
        client.unreadReplies = 0;
        await client.lastWrite;
      }
      await this.#waitForReplies(client);
    } finally {
      client.pending.release();
      this.#clients.delete(client.id);
    }
  }

  /**
   * The fast path: handles consecutive plain `msend` frames, starting at `offset`. Returns the
   * offset of the first frame of another kind, or the length of `frames` if there is none.
   */
  #handleMsends(client: Client, frames: Uint8Array, offset: number): number {
    while (offset < frames.length) {
      const end = offset + HEADER_BYTES + readFrameLength(frames, offset);
      const request = this.#msendReader.read(frames, offset + HEADER_BYTES, end);
      if (request === null) break;
      this.#handleRequest(client, request);
      offset = end;
    }
    return offset;
  }

  /**
   * Passes a request to the handler. Returns false if the protocol core doesn't handle this kind of
   * request.
   */
  #handleRequest(client: Client, request: CoordinatorRequest | CoordinatorReply): boolean {
    if (!("id" in request)) return false;
    client.pending.recordRequest();
    if (request.type !== "msend") client.membershipRequests.push(request);
    this.#handler.request(client.id, request);
    return true;
  }

  /**
   * Replies to `status` or to a malformed request, after the replies to all earlier requests.
   * Returns whether to keep the connection open.
   */
  async #replyWithStatusOrError(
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
    client.pending.recordRead(bytes);
    if (client.pending.isEmpty) return;
    const isOnlyClient = client === this.#lastReadClient || this.#clients.size === 1;
    this.#lastReadClient = client;
    this.#handler.onEndOfRead(isOnlyClient);
  }

  /**
   * Resolves when all of a client's requests have received replies, or when the connections are
   * closing.
   */
  #waitForReplies(client: Client): Promise<void> {
    if (client.pending.isEmpty || this.#isClosed) return Promise.resolve();
    return new Promise((resolve) => client.onAllReplied = resolve);
  }

  #releaseBackpressure(client: Client): void {
    client.onAllReplied?.();
    client.onAllReplied = null;
  }
}

/**
 * Validates a request, and replaces an unspecified host with the host that the request came from.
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
 * Returns a connection's first message if it is a `receive`, which identifies a delivery
 * connection. Otherwise returns null.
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
