/**
 * The delivery connections that participants open to the coordinator. Each is matched with the protocol's
 * attempt to connect to that session, whichever of the two comes first.
 *
 * @module
 */

import { addAbortListener } from "node:events";
import { waitAtMost } from "../../core/host/pause.ts";
import type { TcpConnection } from "../../core/host/tcp_connection.ts";
import type { Receive } from "../wire/persistent_messages.ts";

/** How long a connection waits for an attempt. One comes within a turn, unless the store is slow. */
const UNCLAIMED_MS = 5000;

type Session = Pick<Receive, "id" | "session">;

/** A connection that a participant has opened. */
class Offer {
  readonly claimed = Promise.withResolvers<void>();
  readonly released = Promise.withResolvers<void>();
  isClaimed = false;

  constructor(readonly connection: TcpConnection) {}

  /** Closes it. If it is in use, its user releases it. */
  withdraw(): void {
    this.connection.close();
    this.claimed.resolve();
  }
}

/** Matches connections with attempts. */
export class IncomingConnections {
  /** The latest connection of each session. */
  readonly #offers = new Map<string, Offer>();
  /** The attempts that have no connection yet. */
  readonly #waiting = new Map<string, (connection: TcpConnection) => void>();
  readonly #claimed = new Map<TcpConnection, Offer>();

  /** Takes a connection. It replaces the session's previous one, which may be dead without this side
   * knowing it. Resolves when the connection is no longer needed. */
  async offer(session: Session, connection: TcpConnection): Promise<void> {
    const key = keyOf(session);
    const offer = new Offer(connection);
    this.#offers.get(key)?.withdraw();
    this.#offers.set(key, offer);
    this.#match(key);
    await waitAtMost(UNCLAIMED_MS, offer.claimed.promise);
    if (offer.isClaimed) await offer.released.promise;
    if (this.#offers.get(key) === offer) this.#offers.delete(key);
  }

  /** Waits for a session's next connection, which must be released afterwards. Rejects when aborted. */
  async claim(session: Session, signal: AbortSignal): Promise<TcpConnection> {
    const key = keyOf(session);
    const { promise, resolve, reject } = Promise.withResolvers<TcpConnection>();
    using _abort = addAbortListener(signal, () => {
      if (this.#waiting.get(key) === resolve) this.#waiting.delete(key);
      reject(signal.reason);
    });
    this.#waiting.set(key, resolve);
    this.#match(key);
    return await promise;
  }

  /** A connection is no longer in use. Those that weren't claimed here are ignored. */
  release(connection: TcpConnection): void {
    this.#claimed.get(connection)?.released.resolve();
    this.#claimed.delete(connection);
  }

  /** Closes all connections. */
  close(): void {
    for (const offer of this.#offers.values()) offer.withdraw();
  }

  #match(key: string): void {
    const offer = this.#offers.get(key);
    const take = this.#waiting.get(key);
    if (offer === undefined || offer.isClaimed || take === undefined) return;
    this.#waiting.delete(key);
    this.#claimed.set(offer.connection, offer);
    offer.isClaimed = true;
    offer.claimed.resolve();
    take(offer.connection);
  }
}

/** A member's ID has no white space. */
function keyOf({ id, session }: Session): string {
  return `${id} ${session}`;
}
