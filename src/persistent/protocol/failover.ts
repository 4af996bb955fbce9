/**
 * Client-side failover between a group's coordinators: use the one that last replied, and move to
 * the next when it fails.
 */

import type { Address } from "../../base/address.ts";
import type { Millis } from "../../base/process.ts";
import { ReconnectBackoff } from "./reconnect_backoff.ts";

/** The address of a group's coordinator, or of several that each accept any request. */
export type Coordinators = Address | readonly Address[];

/**
 * The timeout per coordinator when there are several, needed because a paused process still accepts
 * connections. A shorter one would abandon a busy coordinator too early.
 */
const ATTEMPT_TIMEOUT_MS: Millis = 3000;

/** Tracks which coordinator to try first. Clients that share a selector fail over together. */
export class CoordinatorSelector {
  readonly addresses: readonly Address[];
  #current: Address;

  /** Creates a selector, or returns the argument if it already is one. */
  static of(coordinators: Coordinators | CoordinatorSelector): CoordinatorSelector {
    if (coordinators instanceof CoordinatorSelector) return coordinators;
    return new CoordinatorSelector("host" in coordinators ? [coordinators] : coordinators);
  }

  private constructor(addresses: readonly Address[]) {
    if (addresses[0] === undefined) throw new RangeError("At least one coordinator is required");
    this.addresses = addresses;
    this.#current = addresses[0];
  }

  /** The address to try first. */
  get current(): Address {
    return this.#current;
  }

  /** All addresses, in the order in which to try them now. */
  get candidates(): readonly Address[] {
    const currentIndex = this.addresses.indexOf(this.#current);
    return [...this.addresses.slice(currentIndex), ...this.addresses.slice(0, currentIndex)];
  }

  /**
   * Returns the timeout per coordinator that lets all of them be tried within `timeoutMs`. Infinity
   * if there is only one.
   */
  attemptTimeoutMs(timeoutMs: Millis): Millis {
    const count = this.addresses.length;
    return count === 1 ? Infinity : Math.ceil(Math.min(ATTEMPT_TIMEOUT_MS, timeoutMs / count));
  }

  markSucceeded(address: Address): void {
    this.#current = address;
  }

  /** Moves on to the next coordinator, if `address` is the current one. */
  markFailed(address: Address): void {
    if (address === this.#current) this.#current = this.candidates[1] ?? address;
  }
}

export interface RetryLimits {
  /** The client gives up after this time without progress. */
  readonly timeoutMs: Millis;
  /** Whether it gives up once it has tried each coordinator. */
  readonly isSingleRound?: boolean;
}

/**
 * Decides when a client abandons an attempt, when it makes the next, and when it gives up. It tries
 * the coordinators in rounds, with a backoff between rounds.
 */
export class RetrySchedule {
  readonly #selector: CoordinatorSelector;
  readonly #limits: RetryLimits;
  readonly #backoff = new ReconnectBackoff();
  #failureCount = 0;
  #progressAt: Millis;

  constructor(selector: CoordinatorSelector, limits: RetryLimits, now: Millis) {
    this.#selector = selector;
    this.#limits = limits;
    this.#progressAt = now;
  }

  /** When a request was last completed, or when the client started to wait. */
  get progressAt(): Millis {
    return this.#progressAt;
  }

  /** Restarts the timeouts, because a request was completed or the client starts to wait. */
  recordProgress(now: Millis): void {
    this.#progressAt = now;
  }

  /** Returns the timeout that an attempt has exceeded, its own or the client's, or null. */
  exceededTimeout(startedAt: Millis, attemptTimeoutMs: Millis, now: Millis): Millis | null {
    if (now >= Math.max(startedAt, this.#progressAt) + attemptTimeoutMs) return attemptTimeoutMs;
    const { timeoutMs } = this.#limits;
    return now >= this.#progressAt + timeoutMs ? timeoutMs : null;
  }

  succeeded(address: Address): void {
    this.#selector.markSucceeded(address);
    this.#backoff.reset();
    this.#failureCount = 0;
  }

  /** Returns the delay before the next attempt, which is 0 within a round, or null to give up. */
  failed(address: Address, now: Millis): Millis | null {
    this.#selector.markFailed(address);
    const isRoundOver = ++this.#failureCount % this.#selector.addresses.length === 0;
    if (isRoundOver && this.#limits.isSingleRound) return null;
    const delayMs = isRoundOver ? this.#backoff.next() : 0;
    return now + delayMs >= this.#progressAt + this.#limits.timeoutMs ? null : delayMs;
  }
}
