/**
 * Delivery over a connection that the participant opens, because it has no reachable port. The
 * coordinator's connection attempt then waits for that connection instead of dialing.
 */

import type { Address } from "../../base/address.ts";
import type { Millis } from "../../base/process.ts";
import type { CoordinatorSelector } from "./failover.ts";
import type { LinkCloseReason, MemberId } from "./messages.ts";
import { ReconnectBackoff } from "./reconnect_backoff.ts";

/** A connection that has lasted this long resets the backoff. */
const STABLE_CONNECTION_MS: Millis = 1000;

/**
 * The participant's side: where and when to connect. It tries the coordinators in rounds, with a
 * backoff between rounds, and never gives up.
 */
export class OutboundSchedule {
  readonly #selector: CoordinatorSelector;
  readonly #random: () => number;
  readonly #backoff = new ReconnectBackoff();
  /** The coordinators that the current round hasn't tried yet. */
  #round: Address[] = [];

  /** @param random Returns a number between 0 and 1. */
  constructor(selector: CoordinatorSelector, random: () => number) {
    this.#selector = selector;
    this.#random = random;
  }

  /** Returns the coordinator to connect to. */
  startAttempt(): Address {
    if (this.#round.length === 0) this.#round = [...this.#selector.candidates];
    return this.#round.shift()!;
  }

  /** Handles an attempt that got no `open`, and returns the delay before the next. */
  failed(address: Address): Millis {
    this.#selector.markFailed(address);
    return this.#round.length > 0 ? 0 : this.#endRound();
  }

  /** Handles the end of an open connection, and returns the delay before the next attempt. */
  closed(address: Address, reason: LinkCloseReason | null, durationMs: Millis): Millis {
    // Try another coordinator next, because a suspended coordinator still accepts connections.
    if (reason === null) this.#selector.markFailed(address);
    if (durationMs >= STABLE_CONNECTION_MS) this.#backoff.reset();
    return this.#endRound();
  }

  #endRound(): Millis {
    this.#round = [];
    // The jitter spreads out the members that lost their coordinator at the same time.
    return this.#backoff.nextAttemptAt(0) * (1 + this.#random()) / 2;
  }
}

export interface MemberSession {
  readonly id: MemberId;
  readonly session: string;
}

/**
 * The coordinator's side: matches a session's connection (an offer) with its connection attempt (a
 * claim), whichever of the two comes first.
 */
export class OutboundMatcher<Connection> {
  readonly #close: (connection: Connection) => void;
  /** The latest connection of each session. */
  readonly #offers = new Map<string, { readonly connection: Connection; isClaimed: boolean }>();
  /** The attempts that are still waiting for a connection. */
  readonly #claims = new Map<string, (connection: Connection) => void>();

  constructor(close: (connection: Connection) => void) {
    this.#close = close;
  }

  /** Adds a connection, and closes the session's previous one, which may be half-open. */
  offer(session: MemberSession, connection: Connection): void {
    const key = sessionKey(session);
    const previous = this.#offers.get(key);
    if (previous !== undefined) this.#close(previous.connection);
    this.#offers.set(key, { connection, isClaimed: false });
    this.#match(key);
  }

  /** Forgets a connection that has ended. */
  remove(session: MemberSession, connection: Connection): void {
    const key = sessionKey(session);
    if (this.#offers.get(key)?.connection === connection) this.#offers.delete(key);
  }

  /** Passes the session's next unclaimed connection to `claim`. Returns a function that cancels. */
  claim(session: MemberSession, claim: (connection: Connection) => void): () => void {
    const key = sessionKey(session);
    this.#claims.set(key, claim);
    this.#match(key);
    return () => {
      if (this.#claims.get(key) === claim) this.#claims.delete(key);
    };
  }

  closeAll(): void {
    for (const { connection } of this.#offers.values()) this.#close(connection);
  }

  #match(key: string): void {
    const offer = this.#offers.get(key);
    const claim = this.#claims.get(key);
    if (offer === undefined || offer.isClaimed || claim === undefined) return;
    this.#claims.delete(key);
    offer.isClaimed = true;
    claim(offer.connection);
  }
}

/** The key is unambiguous because member IDs contain no white space. */
function sessionKey({ id, session }: MemberSession): string {
  return `${id} ${session}`;
}

/**
 * Whether a member's next connection attempt cancels its pending one. An outbound attempt has no
 * timeout, and the late failure of a dial would be taken for that of an outbound attempt, or of a
 * later dial in its session. Any other dial runs to its end, so that a process that accepts it is
 * told that it has been replaced.
 */
export function cancelsAttempt(
  previous: { readonly session: string; readonly isOutbound: boolean },
  next: { readonly session: string; readonly isOutbound: boolean },
): boolean {
  return previous.isOutbound || next.isOutbound || previous.session === next.session;
}
