/**
 * A TCP server that speaks frames: accepts, limits and counts connections, and survives any input.
 *
 * @module
 */

import { type Address, unmapHost } from "../protocol/address.ts";
import { bind } from "./bind.ts";
import { pause } from "./pause.ts";
import { Door, reasonThere, type Refusal, type Seal } from "./door.ts";
import { type ByteStream, type ConnectionOptions, TcpConnection } from "./tcp_connection.ts";

/** Serves one connection, which is closed when the promise settles. */
export type ConnectionHandler = (connection: TcpConnection) => Promise<void>;

/** Limits of a server and of its connections. */
export interface ServerOptions extends ConnectionOptions {
  /** The most connections. One more takes the place of the oldest that hasn't said anything yet; if all
   * have, it is closed as soon as it is accepted, so that they get served. Each needs a file descriptor,
   * of which a process often has 1024, and 64 KiB.
   *
   * @default {256} */
  readonly maxConnections?: number;
  /** Lets connections in; open by default. */
  readonly door?: Door | undefined;
  /** Called when a handler throws: a bug in the handler, which ends only its connection. */
  readonly onError?: (error: unknown, remote: Address) => void;
}

/** Counts since the server started. */
export interface ServerCounters {
  /** Connections given a handler. */
  accepted: number;
  /** Connections closed at once because there were too many. */
  turnedAway: number;
  /** Connections that sent invalid or nonsensical messages. */
  malformed: number;
  /** Handlers that threw. */
  failed: number;
}

/** The part of a listener that a server uses. */
export interface Acceptor {
  /** The listening address. */
  readonly addr: Deno.NetAddr;
  /** The next connection. */
  accept(): Promise<Deno.TcpConn>;
  /** Makes a pending accept fail. */
  close(): void;
}

/** A connection from when it is accepted. */
interface Visitor {
  readonly conn: Deno.TcpConn;
  /** Null until it is let in. */
  connection: TcpConnection | null;
}

/** How long a sealed connection may take to be let in. */
const GREETING_MS = 10_000;

/** How long to wait after a failed accept. Without free file descriptors, accept fails immediately
 * until a connection closes: waiting leaves the processor to open connections. */
const ACCEPT_RETRY_MS = 50;

/** A listening socket and its connections. */
export class TcpServer {
  /** Where it listens, with the actual port. */
  readonly address: Address;
  /** What it has seen. */
  readonly counters: Readonly<ServerCounters>;
  readonly #counters: ServerCounters = { accepted: 0, turnedAway: 0, malformed: 0, failed: 0 };
  readonly #listener: Acceptor;
  readonly #handler: ConnectionHandler;
  readonly #options: ServerOptions;
  readonly #maxConnections: number;
  /** The oldest first. */
  readonly #visitors = new Set<Visitor>();
  readonly #handlers = new Set<Promise<void>>();
  readonly #door: Door;
  readonly #closing = new AbortController();
  readonly #accepting: Promise<void>;
  #closed = false;

  /**
   * Listens on `address`, port 0 for any, and hands every connection to `handler`.
   *
   * @throws {Error} if that fails; the one-line message names the address.
   */
  static async listen(
    address: Address,
    handler: ConnectionHandler,
    options: ServerOptions = {},
  ): Promise<TcpServer> {
    const listener = await bind(
      address,
      (hostname) => Deno.listen({ hostname, port: address.port }),
    );
    return new TcpServer(listener, handler, options);
  }

  /** Serves an existing listener. */
  constructor(listener: Acceptor, handler: ConnectionHandler, options: ServerOptions = {}) {
    this.#listener = listener;
    this.#handler = handler;
    this.#options = options;
    this.#door = options.door ?? new Door();
    this.#maxConnections = options.maxConnections ?? 256;
    this.address = { host: listener.addr.hostname, port: listener.addr.port };
    this.counters = this.#counters;
    this.#accepting = this.#acceptAll();
  }

  /** Number of open connections. */
  get connections(): number {
    return this.#visitors.size;
  }

  /** Stops listening, closes all connections and waits for their handlers. */
  async close(): Promise<void> {
    if (!this.#closed) {
      this.#closed = true;
      this.#closing.abort();
      this.#listener.close();
      for (const visitor of this.#visitors) dismiss(visitor);
    }
    await this.#accepting;
    await Promise.all(this.#handlers);
  }

  async #acceptAll(): Promise<void> {
    while (!this.#closed) {
      try {
        this.#admit(await this.#listener.accept());
      } catch {
        // Either we are closing, a connection failed before it was accepted, or there are too many
        // open files. None of these is a reason to stop serving.
        await pause(ACCEPT_RETRY_MS, this.#closing.signal);
      }
    }
  }

  #admit(conn: Deno.TcpConn): void {
    if (this.#closed || this.#visitors.size >= this.#maxConnections && !this.#makeRoom(conn)) {
      this.#counters.turnedAway++;
      conn.close();
      return;
    }
    const visitor: Visitor = { conn, connection: null };
    this.#visitors.add(visitor);
    const handler = this.#serve(visitor).then(() => {
      this.#visitors.delete(visitor);
      this.#handlers.delete(handler);
    });
    this.#handlers.add(handler);
  }

  /** Lets go of whoever has said nothing for longest, if possible on the newcomer's own host: a member that is
   * far away needs its time, however many others come. */
  #makeRoom(newcomer: Deno.TcpConn): boolean {
    const isKnown = ({ connection }: Visitor) =>
      connection !== null && (this.#door.seal !== null || connection.hasSpoken);
    const silent = [...this.#visitors].filter((visitor) => !isKnown(visitor));
    const { hostname } = newcomer.remoteAddr;
    const visitor = silent.find(({ conn }) => conn.remoteAddr.hostname === hostname) ?? silent[0];
    if (visitor === undefined) return false;
    this.#door.refuse(hostOf(visitor), "silent");
    dismiss(visitor);
    this.#visitors.delete(visitor);
    return true;
  }

  async #serve(visitor: Visitor): Promise<void> {
    const connection = await this.#letIn(visitor);
    if (connection !== null) {
      this.#counters.accepted++;
      visitor.connection = connection;
      try {
        await this.#handler(connection);
      } catch (error) {
        this.#counters.failed++;
        this.#options.onError?.(error, connection.remote);
      }
      await connection.finish();
      if (connection.isSealedThere) this.#door.refuse(connection.remote.host, "sealed");
      else if (connection.malformed) this.#counters.malformed++;
    }
  }

  /** Null if it has no business here. */
  async #letIn(visitor: Visitor): Promise<TcpConnection | null> {
    const { seal } = this.#door;
    const stream = seal === null ? visitor.conn : await this.#greet(visitor, seal);
    if (stream !== null && typeof stream !== "string") {
      return new TcpConnection(stream, this.#options);
    }
    await this.#sendAway(visitor, stream);
    return null;
  }

  /** Shakes hands with somebody who should have the secret. Null if the connection ends meanwhile. */
  async #greet(visitor: Visitor, seal: Seal): Promise<ByteStream | Refusal | null> {
    const timer = setTimeout(() => {
      this.#door.refuse(hostOf(visitor), "silent");
      dismiss(visitor);
    }, GREETING_MS);
    try {
      return await seal.accept(visitor.conn, () => this.#door.refuse(hostOf(visitor), "changed"));
    } catch {
      return null;
    } finally {
      clearTimeout(timer);
    }
  }

  /** Tells people why, if it may be theirs. */
  async #sendAway(visitor: Visitor, why: Refusal | null): Promise<void> {
    if (why !== null) this.#door.refuse(hostOf(visitor), why);
    const reason = why === null ? null : reasonThere(why);
    if (reason === null) return dismiss(visitor);
    const connection = visitor.connection = new TcpConnection(visitor.conn);
    // Coordinators name the request that they refuse: here none has been read.
    await connection.send({ type: "error", reason, request: "" });
    await connection.finish();
  }
}

function hostOf({ conn }: Visitor): string {
  return unmapHost(conn.remoteAddr.hostname);
}

function dismiss({ conn, connection }: Visitor): void {
  if (connection !== null) return connection.close();
  try {
    conn.close();
  } catch {
    // It has been dismissed before.
  }
}
