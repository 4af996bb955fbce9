/** The TCP port on which a participant accepts the coordinator's delivery connections. */

import type { Address } from "../../base/address.ts";
import type { Millis } from "../../base/process.ts";
import type { Authenticator } from "../../net/authenticator.ts";
import type { TcpConnection } from "../../net/tcp_connection.ts";
import { TcpServer } from "../../net/tcp_server.ts";
import { type DeliveryReceiver, receiveOpen } from "./delivery_receiver.ts";

/** Only the coordinator connects. The limit leaves room for its stale connections. */
const MAX_CONNECTIONS = 32;

/**
 * The maximum number of connections that haven't sent anything yet. The oldest is evicted, so that
 * an attacker can't lock out the coordinator, which sends `open` immediately.
 */
const MAX_SILENT = 8;

/** A new connection must send `open` within this time. */
const OPEN_TIMEOUT_MS: Millis = 10_000;

/** A port that opens and closes as the participant's state requires. */
export class DeliveryPort {
  readonly #receiver: DeliveryReceiver;
  readonly #authenticator: Authenticator | undefined;
  /** Connections that haven't sent anything yet, oldest first. */
  readonly #silent = new Set<TcpConnection>();
  #server: TcpServer | null = null;
  #closing: Promise<void> | undefined;

  /**
   * The port starts out closed.
   *
   * @param authenticator Authenticates the coordinator. By default any peer is admitted.
   */
  constructor(receiver: DeliveryReceiver, authenticator: Authenticator | undefined) {
    this.#receiver = receiver;
    this.#authenticator = authenticator;
  }

  /** The listening address, or null if the port is closed. */
  get address(): Address | null {
    return this.#server?.address ?? null;
  }

  /**
   * Listens on `address` instead of the previous address, and returns it with the actual port. If
   * `isWanted` returns false once the port is open, changes nothing and returns null.
   *
   * @throws {Error} with a one-line message that names the address.
   */
  async listen(address: Address, isWanted: () => boolean = () => true): Promise<Address | null> {
    await this.#closing; // The port may be the same.
    const server = await TcpServer.listen(address, (connection) => this.#serve(connection), {
      maxConnections: MAX_CONNECTIONS,
      firstDeadlineMs: OPEN_TIMEOUT_MS,
      authenticator: this.#authenticator,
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
