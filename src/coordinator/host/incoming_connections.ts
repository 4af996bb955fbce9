/**
 * The delivery connections that participants open to the coordinator. Each connection is matched
 * with the protocol's connection attempt for the same session, whichever of the two comes first.
 */

import { addAbortListener } from "node:events";
import type { TcpConnection } from "../../net/tcp_connection.ts";
import { waitAtMost } from "../../os/pause.ts";
import type { ReceiveMessage } from "../../persistent/wire/persistent_messages.ts";

/**
 * How long a connection waits to be claimed. A claim normally arrives within one turn, unless the
 * store is slow.
 */
const CLAIM_TIMEOUT_MS = 5000;

type Session = Pick<ReceiveMessage, "id" | "session">;

/** A connection that a participant has opened. */
class Offer {
  readonly claimed = Promise.withResolvers<void>();
  readonly released = Promise.withResolvers<void>();
  isClaimed = false;

  constructor(readonly connection: TcpConnection) {}

  /**
   * Closes the connection. If it has been claimed, the caller of `claim` still has to release it.
   */
  withdraw(): void {
    this.connection.close();
    this.claimed.resolve();
  }
}

export class IncomingConnections {
  /** The latest connection of each session. */
  readonly #offers = new Map<string, Offer>();
  /** The connection attempts that are still waiting for a connection. */
  readonly #pendingClaims = new Map<string, (connection: TcpConnection) => void>();
  readonly #claimedOffers = new Map<TcpConnection, Offer>();

  /**
   * Offers a connection to the session's connection attempt. The connection replaces the session's
   * previous one, which may be half-open. Resolves when the connection is no longer needed.
   */
  async offer(session: Session, connection: TcpConnection): Promise<void> {
    const key = sessionKey(session);
    const offer = new Offer(connection);
    this.#offers.get(key)?.withdraw();
    this.#offers.set(key, offer);
    this.#match(key);
    await waitAtMost(CLAIM_TIMEOUT_MS, offer.claimed.promise);
    if (offer.isClaimed) await offer.released.promise;
    if (this.#offers.get(key) === offer) this.#offers.delete(key);
  }

  /** Waits for a session's next connection, which the caller must release. Rejects on abort. */
  async claim(session: Session, signal: AbortSignal): Promise<TcpConnection> {
    const key = sessionKey(session);
    const { promise, resolve, reject } = Promise.withResolvers<TcpConnection>();
    using _abort = addAbortListener(signal, () => {
      if (this.#pendingClaims.get(key) === resolve) this.#pendingClaims.delete(key);
      reject(signal.reason);
    });
    this.#pendingClaims.set(key, resolve);
    this.#match(key);
    return await promise;
  }

  /** Releases a claimed connection. Does nothing for any other connection. */
  release(connection: TcpConnection): void {
    this.#claimedOffers.get(connection)?.released.resolve();
    this.#claimedOffers.delete(connection);
  }

  close(): void {
    for (const offer of this.#offers.values()) offer.withdraw();
  }

  #match(key: string): void {
    const offer = this.#offers.get(key);
    const resolveClaim = this.#pendingClaims.get(key);
    if (offer === undefined || offer.isClaimed || resolveClaim === undefined) return;
    this.#pendingClaims.delete(key);
    this.#claimedOffers.set(offer.connection, offer);
    offer.isClaimed = true;
    offer.claimed.resolve();
    resolveClaim(offer.connection);
  }
}

/** The key is unambiguous because member IDs contain no white space. */
function sessionKey({ id, session }: Session): string {
  return `${id} ${session}`;
}
