/**
 * A server for framed TCP connections. It accepts, limits and counts them, and survives any input.
 */

import { type Address, type ListenAddress, unmapHost } from "../base/address.ts";
import type { Refusal } from "../codec/refusals.ts";
import { pause } from "../os/pause.ts";
import { Authenticator, type GroupCipher, remoteReason } from "./authenticator.ts";
import { bindTcp } from "./bind.ts";
import { stallPortCheck } from "./port_check.ts";
import { type ByteStream, type ConnectionOptions, TcpConnection } from "./tcp_connection.ts";

/** Serves one connection, which is closed when the promise settles. */
export type ConnectionHandler = (connection: TcpConnection) => Promise<void>;

export interface ServerOptions extends ConnectionOptions {
  /**
   * Whether the process emulates a link that can silence its datagrams. It then looks paused to port
   * checks, so that its peers don't blame a firewall.
   */
  readonly emulatesSilence?: boolean | undefined;
  /**
   * The maximum number of open connections. At the limit, a new connection evicts the oldest one
   * that hasn't sent anything yet. If there is no such connection, the new one is closed right
   * after it is accepted, so that the others keep being served. Each connection needs 64 KiB and a
   * file descriptor, and a process is often limited to 1024 descriptors.
   *
   * @default {256}
   */
  readonly maxConnections?: number;
  /** Authenticates connections. By default, all are admitted. */
  readonly authenticator?: Authenticator | undefined;
  /** Called when a handler throws. That is a bug, but it closes only the handler's connection. */
  readonly onError?: (error: unknown, remote: Address) => void;
}

/** Counts since the server started. */
export interface ServerCounters {
  /** Connections that were passed to the handler. */
  accepted: number;
  /** Connections rejected right after accept, because the server was at its limit. */
  rejectedAtLimit: number;
  /** Connections that sent invalid or unexpected messages. */
  malformed: number;
  /** Handlers that threw. */
  failed: number;
}

/** The part of a listener that a server uses. */
export interface Listener {
  readonly addr: Deno.NetAddr;
  accept(): Promise<Deno.TcpConn>;
  /** Makes a pending accept fail. */
  close(): void;
}

/** An accepted connection, before and after its handshake. */
interface Client {
  readonly conn: ByteStream;
  /** Null until the client is admitted. */
  connection: TcpConnection | null;
}

/** The timeout of the encryption handshake. */
const HANDSHAKE_TIMEOUT_MS = 10_000;

/**
 * The delay after a failed accept. Without free file descriptors, accept fails immediately until a
 * connection closes, so retrying without a delay would starve the open connections.
 */
const ACCEPT_RETRY_MS = 50;

/** @throws {Error} naming the address, if binding fails. */
export function listenTcp(address: ListenAddress): Promise<Deno.TcpListener> {
  return bindTcp(address, (hostname) => Deno.listen({ hostname, port: address.port }));
}

/** A listening socket and its connections. */
export class TcpServer {
  /** The bound address, with the actual port. */
  readonly address: Address;
  readonly counters: Readonly<ServerCounters>;
  readonly #counters: ServerCounters = { accepted: 0, rejectedAtLimit: 0, malformed: 0, failed: 0 };
  readonly #listeners: readonly Listener[];
  readonly #handler: ConnectionHandler;
  readonly #options: ServerOptions;
  readonly #maxConnections: number;
  /** Oldest first. */
  readonly #clients = new Set<Client>();
  readonly #runningHandlers = new Set<Promise<void>>();
  readonly #authenticator: Authenticator;
  readonly #closeController = new AbortController();
  readonly #acceptLoops: readonly Promise<void>[];
  #isClosed = false;

  /**
   * Listens on `address` and passes every connection to `handler`. Port 0 means any free port.
   *
   * @throws {Error} naming the address, if binding fails.
   */
  static async listen(
    address: ListenAddress,
    handler: ConnectionHandler,
    options: ServerOptions = {},
  ): Promise<TcpServer> {
    return new TcpServer(await listenTcp(address), handler, options);
  }

  /** Serves one or more existing listeners. `address` is that of the first. */
  constructor(
    listeners: Listener | readonly Listener[],
    handler: ConnectionHandler,
    options: ServerOptions = {},
  ) {
    this.#listeners = [listeners].flat();
    this.#handler = handler;
    this.#options = options;
    this.#authenticator = options.authenticator ?? new Authenticator();
    this.#maxConnections = options.maxConnections ?? 256;
    const { hostname, port } = this.#listeners[0]!.addr;
    this.address = { host: hostname, port };
    this.counters = this.#counters;
    this.#acceptLoops = this.#listeners.map((listener) => this.#acceptUntilClosed(listener));
  }

  /** Number of open connections. */
  get connectionCount(): number {
    return this.#clients.size;
  }

  /** Stops listening, closes all connections and waits for their handlers. */
  async close(): Promise<void> {
    if (!this.#isClosed) {
      this.#isClosed = true;
      this.#closeController.abort();
      for (const listener of this.#listeners) listener.close();
      for (const client of this.#clients) closeClient(client);
    }
    await Promise.all(this.#acceptLoops);
    await Promise.all(this.#runningHandlers);
  }

  async #acceptUntilClosed(listener: Listener): Promise<void> {
    while (!this.#isClosed) {
      try {
        this.#admit(await listener.accept());
      } catch {
        // Either we are closing, a connection failed before it was accepted, or there are too many
        // open files. None of these is a reason to stop serving.
        await pause(ACCEPT_RETRY_MS, this.#closeController.signal);
      }
    }
  }

  #admit(conn: Deno.TcpConn): void {
    if (this.#isClosed || this.#clients.size >= this.#maxConnections && !this.#evictSilent(conn)) {
      this.#counters.rejectedAtLimit++;
      conn.close();
      return;
    }
    const stream = this.#options.emulatesSilence
      ? stallPortCheck(conn, this.#closeController.signal)
      : conn;
    const client: Client = { conn: stream, connection: null };
    this.#clients.add(client);
    const handlerDone = this.#serve(client).then(() => {
      this.#clients.delete(client);
      this.#runningHandlers.delete(handlerDone);
    });
    this.#runningHandlers.add(handlerDone);
  }

  /**
   * Evicts the oldest client that hasn't sent anything, preferring one from the same host as the
   * new connection. That way a flood from one host can't evict a distant member whose handshake is
   * slow. Returns whether a client was evicted.
   */
  #evictSilent(incoming: Deno.TcpConn): boolean {
    const isEstablished = ({ connection }: Client) =>
      connection !== null && (this.#authenticator.cipher !== null || connection.hasReceived);
    const silentClients = [...this.#clients].filter((client) => !isEstablished(client));
    const { hostname } = incoming.remoteAddr;
    const client = silentClients.find(({ conn }) => conn.remoteAddr.hostname === hostname) ??
      silentClients[0];
    if (client === undefined) return false;
    this.#authenticator.recordRefusal(remoteHost(client), "silent");
    closeClient(client);
    this.#clients.delete(client);
    return true;
  }

  async #serve(client: Client): Promise<void> {
    const connection = await this.#authenticate(client);
    if (connection !== null) {
      this.#counters.accepted++;
      client.connection = connection;
      try {
        await this.#handler(connection);
      } catch (error) {
        this.#counters.failed++;
        this.#options.onError?.(error, connection.remote);
      }
      await connection.finish();
      if (connection.isPeerEncrypted) {
        this.#authenticator.recordRefusal(connection.remote.host, "sealed");
      } else if (connection.isMalformed) this.#counters.malformed++;
    }
  }

  /** Returns null if the client is rejected. */
  async #authenticate(client: Client): Promise<TcpConnection | null> {
    const { cipher } = this.#authenticator;
    const stream = cipher === null ? client.conn : await this.#handshake(client, cipher);
    if (stream !== null && typeof stream !== "string") {
      return new TcpConnection(stream, this.#options);
    }
    await this.#reject(client, stream);
    return null;
  }

  /** Runs the server's handshake. Returns null if the connection closes meanwhile. */
  async #handshake(client: Client, cipher: GroupCipher): Promise<ByteStream | Refusal | null> {
    const timer = setTimeout(() => {
      this.#authenticator.recordRefusal(remoteHost(client), "silent");
      closeClient(client);
    }, HANDSHAKE_TIMEOUT_MS);
    try {
      return await cipher.accept(
        client.conn,
        () => this.#authenticator.recordRefusal(remoteHost(client), "changed"),
      );
    } catch {
      return null;
    } finally {
      clearTimeout(timer);
    }
  }

  /** Closes the connection. If the refusal suggests a misconfiguration, sends the reason first. */
  async #reject(client: Client, refusal: Refusal | null): Promise<void> {
    if (refusal !== null) this.#authenticator.recordRefusal(remoteHost(client), refusal);
    const reason = refusal === null ? null : remoteReason(refusal);
    if (reason === null) return closeClient(client);
    const connection = client.connection = new TcpConnection(client.conn);
    // Clients of a coordinator expect `request` in every error. No request has been read yet.
    await connection.send({ type: "error", reason, request: "" });
    await connection.finish();
  }
}

function remoteHost({ conn }: Client): string {
  return unmapHost(conn.remoteAddr.hostname);
}

function closeClient({ conn, connection }: Client): void {
  if (connection !== null) return connection.close();
  try {
    conn.close();
  } catch {
    // It is already closed.
  }
}
