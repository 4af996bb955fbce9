/** Why a client's attempts to reach a coordinator have failed. */

import { type Address, isLoopback } from "../../base/address.ts";
import { RejectedError } from "../../net/authenticator.ts";
import { describeAddress } from "../../net/named_hosts.ts";
import { airPlayHint, firewallHint, shortReason } from "../../net/tcp_errors.ts";
import type { CoordinatorSelector } from "../protocol/failover.ts";

/** A coordinator was reached but didn't reply. */
export class NoReplyError extends Error {
  constructor(address: Address, readonly reason: string) {
    const hint = isLoopback(address.host) ? airPlayHint(address.port) : "";
    super(`No answer from the coordinator at ${describeAddress(address)} (${reason})${hint}`);
  }
}

/** The reply is invalid, so retrying at this address is pointless. */
export class ProtocolMismatchError extends Error {
  constructor(address: Address, reason: string) {
    super(`${describeAddress(address)} isn't a coordinator, or runs another version: ${reason}`);
  }
}

/** A coordinator reports that there is no leader. The message has the reason. */
export class NoLeaderError extends Error {}

/** The latest error from each coordinator that was tried for a request. */
export class AttemptErrors {
  readonly #addresses: readonly Address[];
  readonly #errors = new Map<Address, Error>();

  constructor({ addresses }: CoordinatorSelector) {
    this.#addresses = addresses;
  }

  /** Whether none of the addresses belongs to a coordinator that admits this process. */
  get isPermanent(): boolean {
    return this.#addresses.every((address) => {
      const error = this.#errors.get(address);
      return error instanceof ProtocolMismatchError || error?.cause instanceof RejectedError;
    });
  }

  /** A one-line summary of all errors. */
  get error(): Error {
    const errors = [...this.#errors.values()];
    if (this.#addresses.length === 1) return errors[0]!;
    const noLeaderError = errors.find((error) => error instanceof NoLeaderError);
    if (noLeaderError !== undefined) return noLeaderError;
    const attemptSummaries = this.#addresses.flatMap((address) => {
      const error = this.#errors.get(address);
      return error === undefined ? [] : [`${describeAddress(address)} (${summarizeError(error)})`];
    });
    const hint = errors.some(({ cause }) => (cause as Error | undefined)?.name === "TimeoutError")
      ? " (a firewall may block the port, or an address is outdated or private to another network)"
      : "";
    const nameHint = Array.from(
      this.#errors,
      ([address, { cause }]) => firewallHint(cause, address),
    ).find(Boolean);
    return new Error(`No coordinator answers at ${attemptSummaries.join(", ")}${nameHint ?? hint}`);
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
