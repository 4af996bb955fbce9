/**
 * The connections on which participants send requests to the coordinator: one request each, or
 * many.
 *
 * @module
 */

import type { Reply, Request } from "../protocol/messages.ts";
import { type Address, isUnspecified } from "../../core/protocol/address.ts";
import {
  type CoordinatorReply,
  type CoordinatorRequest,
  type CoordinatorStatus,
  decodeCoordinatorRequest,
} from "../wire/persistent_messages.ts";
import { MsendReader, ReplyFrames } from "../wire/request_frames.ts";
import type { Door } from "../../core/host/door.ts";
import type { TcpConnection } from "../../core/host/tcp_connection.ts";
import { type ConnectionHandler, TcpServer } from "../../core/host/tcp_server.ts";
import { HEADER_BYTES, readFrameLength } from "../../core/wire/framing.ts";
import { noLeaderReply } from "../wire/no_leader.ts";

/** With this many unread answers, a client's requests aren't read until it has read them. */
const UNREAD_ANSWERS = 2048;

/** With this many bytes of unanswered requests, no client is read until its own are answered. */
const WAITING_BYTES = 4 * 1024 * 1024;

/** A new connection is closed if it brings no request within this time. Later, silence is
 * normal. */
const FIRST_REQUEST_MS = 10_000;

/** A member may keep two connections, for `msend` and for deliveries; the rest is for short-lived ones. */
const MAX_CONNECTIONS = 4096;

/** Who answers. */
export interface RequestHandler {
  /** Takes a request, to be answered by {@linkcode CoordinatorClients.reply}. */
  request(connection: number, request: Request): void;
  /** All that one read has brought is taken.
   *
   * @param isAlone No other client seems to be about to ask, so it is no use waiting for one. */
  taken(isAlone: boolean): void;
  /** The current status, or why that is unknown; null if this coordinator turns out not to lead any
   * more. */
  confirmedStatus(): Promise<CoordinatorStatus | string | null>;
  /** A request was granted. */
  granted(request: Request): void;
}

/** A connection that brings requests. */
interface Client {
  readonly number: number;
  readonly connection: TcpConnection;
  /** Unanswered requests, except `msend`, in order. */
  readonly changes: Request[];
  /** How many are unanswered, and the bytes read since none was. */
  waiting: number;
  waitingBytes: number;
  /** Called when none are left. */
  onAnswered: (() => void) | null;
  /** Answers since it last had read all, and whether it took the latest one. */
  unread: number;
  taken: Promise<boolean>;
}

/**
 * Listens for request connections on `address`, port 0 for any.
 *
 * @throws {Error} in one line that names the address, if that isn't possible.
 */
export function listenForRequests(
  address: Address,
  serve: ConnectionHandler,
  door: Door | undefined,
  onError: (error: unknown) => void,
): Promise<TcpServer> {
  const limits = { maxConnections: MAX_CONNECTIONS, firstDeadlineMs: FIRST_REQUEST_MS };
  return TcpServer.listen(address, serve, { ...limits, door, onError });
}

/** The connections that bring requests. */
export class CoordinatorClients {
  readonly #handler: RequestHandler;
  readonly #clients = new Map<number, Client>();
  readonly #msend = new MsendReader();
  readonly #replies = new ReplyFrames();
  /** Whose answers those are; null if there are none. */
  #answering: Client | null = null;
  /** Whose requests were read last. */
  #latest: Client | null = null;
  #waitingBytes = 0;
  #clientsMade = 0;
  #isClosed = false;

  constructor(handler: RequestHandler) {
    this.#handler = handler;
  }

  /** Answers the oldest unanswered request on a connection, by the next `flush`. */
  reply(connection: number, reply: Reply): void {
    const client = this.#clients.get(connection);
    if (client === undefined) return; // It didn't wait.
    if (client !== this.#answering || this.#replies.isFull) this.flush();
    this.#answering = client;
    this.#replies.add(reply);
    client.waiting--;
    client.unread++;
    if (client.changes[0]?.request !== reply.request) return;
    const request = client.changes.shift()!;
    if (reply.type === "ok") this.#handler.granted(request);
  }

  /** Sends the answers. */
  flush(): void {
    const client = this.#answering;
    if (client === null) return;
    this.#answering = null;
    client.taken = client.connection.sendFrame(this.#replies.take());
    if (client.waiting === 0) this.#release(client);
  }

  /** Sends the answers that have been given, and closes all connections. */
  async close(): Promise<void> {
    this.#isClosed = true;
    const clients = [...this.#clients.values()];
    for (const client of clients) this.#release(client);
    await Promise.all(clients.map(({ connection }) => connection.finish()));
  }

  /** Answers a connection's requests until it ends.
   *
   * @param first Frames that have been received already. */
  async serve(connection: TcpConnection, first: Uint8Array | undefined): Promise<void> {
    const client: Client = {
      number: ++this.#clientsMade, connection, changes: [], onAnswered: null,
      waiting: 0, waitingBytes: 0, unread: 0, taken: Promise.resolve(true),
    };
    this.#clients.set(client.number, client);
    try {
      for (;; first = undefined) {
        const frames = first ?? await connection.receiveFrames();
        if (frames === undefined || this.#isClosed) break;
        for (let at = 0; (at = this.#takeMsends(client, frames, at)) < frames.length;) {
          const end = at + HEADER_BYTES + readFrameLength(frames, at);
          const message = connection.decode(frames.subarray(at + HEADER_BYTES, end));
          const request = message === undefined ? null : typed(message, connection.remote.host);
          if (request === null || !this.#takeRequest(client, request)) {
            if (!await this.#answerOther(client, request)) return;
          }
          at = end;
        }
        this.#note(client, frames.length);
        if (this.#waitingBytes > WAITING_BYTES) await this.#answered(client);
        if (client.unread < UNREAD_ANSWERS) continue;
        client.unread = 0;
        await client.taken;
      }
      await this.#answered(client);
    } finally {
      this.#release(client);
      this.#clients.delete(client.number);
    }
  }

  /** Takes the usual requests from an offset on. Returns where another one begins, or the end. */
  #takeMsends(client: Client, frames: Uint8Array, at: number): number {
    while (at < frames.length) {
      const end = at + HEADER_BYTES + readFrameLength(frames, at);
      const request = this.#msend.read(frames, at + HEADER_BYTES, end);
      if (request === null) break;
      this.#takeRequest(client, request);
      at = end;
    }
    return at;
  }

  /** Returns false if it is no request for the protocol. */
  #takeRequest(client: Client, request: CoordinatorRequest | CoordinatorReply): boolean {
    if (!("id" in request)) return false;
    client.waiting++;
    if (request.type !== "msend") client.changes.push(request);
    this.#handler.request(client.number, request);
    return true;
  }

  /** Answers `status`, or what makes no sense, after all before it. Returns whether to go on. */
  async #answerOther(client: Client, request: CoordinatorRequest | CoordinatorReply | null) {
    const { connection } = client;
    this.#handler.taken(true);
    await this.#answered(client);
    if (request?.type === "status") {
      const status = await this.#handler.confirmedStatus();
      if (status === null) return false;
      const reply: CoordinatorReply = typeof status === "string"
        ? noLeaderReply(status)
        : { type: "status", ...status };
      client.taken = connection.send(reply);
      client.unread++;
      return true;
    }
    if (request !== null) void connection.send(request);
    await connection.reject("malformed");
    return false;
  }

  #note(client: Client, bytes: number): void {
    if (client.waiting === 0) return;
    client.waitingBytes += bytes;
    this.#waitingBytes += bytes;
    const isAlone = client === this.#latest || this.#clients.size === 1;
    this.#latest = client;
    this.#handler.taken(isAlone);
  }

  /** Resolves when all its requests are answered, or never will be. */
  #answered(client: Client): Promise<void> {
    if (client.waiting === 0 || this.#isClosed) return Promise.resolve();
    return new Promise((resolve) => client.onAnswered = resolve);
  }

  #release(client: Client): void {
    this.#waitingBytes -= client.waitingBytes;
    client.waitingBytes = 0;
    client.onAnswered?.();
    client.onAnswered = null;
  }
}

/** A request, whose address has the host that it came from if it names none; or the error to answer
 * with. */
export function typed(
  message: unknown,
  observedHost: string,
): CoordinatorRequest | CoordinatorReply & { readonly type: "error" } {
  try {
    const request = decodeCoordinatorRequest(message);
    if (!("address" in request) || !isUnspecified(request.address.host)) return request;
    return { ...request, address: { host: observedHost, port: request.address.port } };
  } catch (error) {
    return { type: "error", request: requestOf(message), reason: (error as Error).message };
  }
}

/** A connection's first message if it is a `receive`, which makes it a delivery connection. */
export function leadingReceive(connection: TcpConnection, first: Uint8Array): object | null {
  const end = HEADER_BYTES + readFrameLength(first, 0);
  const message = connection.decode(first.subarray(HEADER_BYTES, end));
  return (message as { type?: unknown } | null | undefined)?.type === "receive" ? message! : null;
}

/** The request's ID, if it can be read from a malformed request; otherwise "". */
function requestOf(message: unknown): string {
  const request = (message as { request?: unknown } | null)?.request;
  return typeof request === "string" && request.length <= 64 ? request : "";
}
