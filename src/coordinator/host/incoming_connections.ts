/**
 * The delivery connections that participants open to the coordinator. Each connection is matched
 * with the protocol's connection attempt for the same session, whichever of the two comes first.
 */

import { addAbortListener } from "node:events";
import type { TcpConnection } from "../../net/tcp_connection.ts";
import { waitAtMost } from "../../os/pause.ts";
import {
  type MemberSession,
  OutboundMatcher,
} from "../../persistent/protocol/outbound_delivery.ts";

/**
 * How long a connection waits to be claimed. A claim normally arrives within one turn, unless the
 * store is slow.
 */
const CLAIM_TIMEOUT_MS = 5000;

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
  readonly #matcher = new OutboundMatcher<Offer>((offer) => offer.withdraw());
  readonly #claimedOffers = new Map<TcpConnection, Offer>();

  /**
   * Offers a connection to the session's connection attempt. The connection replaces the session's
   * previous one, which may be half-open. Resolves when the connection is no longer needed.
   */
  async offer(session: MemberSession, connection: TcpConnection): Promise<void> {
    const offer = new Offer(connection);
    this.#matcher.offer(session, offer);
    await waitAtMost(CLAIM_TIMEOUT_MS, offer.claimed.promise);
    if (offer.isClaimed) await offer.released.promise;
    this.#matcher.remove(session, offer);
  }

  /** Waits for a session's next connection, which the caller must release. Rejects on abort. */
  async claim(session: MemberSession, signal: AbortSignal): Promise<TcpConnection> {
    const { promise, resolve, reject } = Promise.withResolvers<TcpConnection>();
    const cancel = this.#matcher.claim(session, (offer) => {
      this.#claimedOffers.set(offer.connection, offer);
      offer.isClaimed = true;
      offer.claimed.resolve();
      resolve(offer.connection);
    });
    using _abort = addAbortListener(signal, () => {
      cancel();
      reject(signal.reason);
    });
    return await promise;
  }

  /** Releases a claimed connection. Does nothing for any other connection. */
  release(connection: TcpConnection): void {
    this.#claimedOffers.get(connection)?.released.resolve();
    this.#claimedOffers.delete(connection);
  }

  close(): void {
    this.#matcher.closeAll();
  }
}
