/** Chooses the lease of a temporary node that was started without `--lease`. */

import type { Millis } from "../../base/process.ts";
import { MAX_LEASE_MS, MIN_LEASE_MS } from "./messages.ts";

export class LeaseAdoption {
  /** Whether the lease was adopted from a machine that had a quorum. */
  #isConfirmed = false;
  readonly #defaultLeaseMs: Millis;

  constructor(defaultLeaseMs: Millis) {
    this.#defaultLeaseMs = defaultLeaseMs;
  }

  /**
   * Returns whether the node must restart with another machine's lease. A lease with a quorum wins.
   * The others are ranked, so that two temporary nodes don't swap theirs forever: the longest comes
   * first, and the default, which may be a guess, last.
   */
  tryAdopt(leaseMs: Millis, hasQuorum: boolean, ownLeaseMs: Millis): boolean {
    const rank = (ms: Millis) => ms === this.#defaultLeaseMs ? 0 : ms;
    const isBetter = hasQuorum || (!this.#isConfirmed && rank(leaseMs) > rank(ownLeaseMs));
    if (!isBetter || !isValidLease(leaseMs)) return false;
    this.#isConfirmed = hasQuorum;
    return true;
  }
}

export function isValidLease(leaseMs: Millis): boolean {
  return leaseMs >= MIN_LEASE_MS && leaseMs <= MAX_LEASE_MS;
}
