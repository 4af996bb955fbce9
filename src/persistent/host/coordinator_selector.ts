/**
 * Client-side failover between a group's coordinators: use the one that last replied, and move to
 * the next when it fails.
 */

import { type Address, formatAddress } from "../../base/address.ts";
import type { Millis } from "../../base/process.ts";
import { RejectedError } from "../../net/authenticator.ts";
import { shortReason } from "../../net/tcp_errors.ts";

/** The address of a group's coordinator, or of several that each accept any request. */
export type Coordinators = Address | readonly Address[];

/**
 * The timeout per coordinator when there are several, needed because a paused process still accepts
 * connections. A shorter one would abandon a busy coordinator too early.
 */
const ATTEMPT_TIMEOUT_MS: Millis = 3000;

/** A coordinator was reached but didn't reply. */
export class NoReplyError extends Error {
  constructor(address: Address, readonly reason: string) {
    super(`No answer from the coordinator at ${formatAddress(address)} (${reason})`);
  }
}

/** The reply is invalid, so retrying at this address is pointless. */
export class ProtocolMismatchError extends Error {
  constructor(address: Address, reason: string) {
    super(`${formatAddress(address)} isn't a coordinator, or runs another version: ${reason}`);
  }
}

/** A coordinator reports that there is no leader. The message has the reason. */
export class NoLeaderError extends Error {}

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

/** The latest error from each coordinator that was tried for a request. */
export class AttemptErrors {
  readonly #addresses: readonly Address[];
  readonly #errors = new Map<Address, Error>();

  constructor({ addresses }: CoordinatorSelector) {
    this.#addresses = addresses;
  }

  /** Whether none of the addresses belongs to a coordinator. */
  get isPermanent(): boolean {
    return this.#addresses.every((address) =>
      this.#errors.get(address) instanceof ProtocolMismatchError
    );
  }

  /** A one-line summary of all errors. */
  get error(): Error {
    const errors = [...this.#errors.values()];
    if (this.#addresses.length === 1) return errors[0]!;
    const noLeaderError = errors.find((error) => error instanceof NoLeaderError);
    if (noLeaderError !== undefined) return noLeaderError;
    const attemptSummaries = this.#addresses.flatMap((address) => {
      const error = this.#errors.get(address);
      return error === undefined ? [] : [`${formatAddress(address)} (${summarizeError(error)})`];
    });
    return new Error(`No coordinator answers at ${attemptSummaries.join(", ")}`);
  }

  add(address: Address, error: Error): void {
    // The last attempt has little time left, so its timeout must not hide a coordinator's
    // explanation.
    if (this.#errors.get(address) instanceof NoLeaderError && error instanceof NoReplyError) {
      return;
    }
    this.#errors.set(address, error);
  }

  /** Forgets all errors. Called after a successful reply. */
  clear(): void {
    this.#errors.clear();
  }
}

function summarizeError(error: Error): string {
  if (error instanceof NoReplyError) return error.reason;
  if (error instanceof ProtocolMismatchError) return "not a coordinator, or another version";
  if (error.cause instanceof RejectedError) {
    return `rejected the connection: ${error.cause.message}`;
  }
  return shortReason(error.cause ?? error);
}
