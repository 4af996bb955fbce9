/**
 * The port where a participant gets its messages: the coordinator connects to it and delivers.
 *
 * @module
 */

import type { Door } from "../../core/host/door.ts";
import type { TcpConnection } from "../../core/host/tcp_connection.ts";
import { TcpServer } from "../../core/host/tcp_server.ts";
import type { Address } from "../../core/protocol/address.ts";
import type { Millis } from "../../core/protocol/process.ts";
import { type DeliveryReceiver, receiveOpen } from "./delivery_receiver.ts";

/** Only the coordinator connects; the rest is for connections it hasn't given up yet. */
const MAX_CONNECTIONS = 32;

/** The most connections that have said nothing yet. The oldest of them gives way: so strangers
 * can't keep out the coordinator, which speaks at once. */
const MAX_SILENT = 8;

/** A new connection must say `open` by then. */
const OPEN_MS: Millis = 10_000;

/** A port that opens and closes as the participant's state requires. */
export class DeliveryPort {
  readonly #receiver: DeliveryReceiver;
  readonly #door: Door | undefined;
  /** Connections that have said nothing yet, oldest first. */
  readonly #silent = new Set<TcpConnection>();
  #server: TcpServer | null = null;
  #closing: Promise<void> | undefined;

  /** The port is closed.
   *
   * @param door Lets the coordinator in; anybody by default. */
  constructor(receiver: DeliveryReceiver, door: Door | undefined) {
    this.#receiver = receiver;
    this.#door = door;
  }

  /** Where it listens; null if it doesn't. */
  get address(): Address | null {
    return this.#server?.address ?? null;
  }

  /** Listens, instead of where it did before, and returns the address with the actual port. If the port
   * is no longer wanted once it is open, nothing changes, and it returns null.
   *
   * @throws {Error} in one line that names the address, if that isn't possible. */
  async listen(address: Address, isWanted: () => boolean = () => true): Promise<Address | null> {
    await this.#closing; // The port may be the same.
    const server = await TcpServer.listen(address, (connection) => this.#serve(connection), {
      maxConnections: MAX_CONNECTIONS,
      firstDeadlineMs: OPEN_MS,
      door: this.#door,
    });
    if (!isWanted()) return await server.close().then(() => null);
    void this.close();
    this.#server = server;
    return server.address;
  }

  /** Closes the port and all connections. */
  async close(): Promise<void> {
    const server = this.#server;
    this.#server = null;
    if (server !== null) this.#closing = server.close();
    await this.#closing;
  }

  async #serve(connection: TcpConnection): Promise<void> {
    this.#silent.add(connection);
    const [oldest] = this.#silent;
    if (this.#silent.size > MAX_SILENT) oldest!.close();
    const open = await receiveOpen(connection);
    this.#silent.delete(connection);
    if (open !== null) await this.#receiver.serve(connection, open);
  }
}
