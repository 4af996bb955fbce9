/**
 * Carries a node's support for a token across a restart. The next process must not vote while that
 * support may last. Processes share no monotonic clock, so the machine's uptime is used.
 */

import type { Millis } from "../../base/process.ts";

/** What a process stores about its support. */
export interface StoredSupport {
  readonly leaseMs: Millis;
  /** When the support expires, in seconds since boot; null unless the process exited cleanly. */
  readonly supportsUntilSeconds: number | null;
}

/** Returns the expiry to store at a clean exit, if the support lasts for another `supportMs`. */
export function supportExpirySeconds(supportMs: Millis, uptimeSeconds: number): number {
  // The uptime has a resolution of one second, and may be about to increase.
  return supportMs > 0 ? uptimeSeconds + 1 + Math.ceil(supportMs / 1000) : 0;
}

/**
 * Returns the longest time for which the previous process's support may still hold.
 *
 * A reboot resets the uptime. If the uptime exceeds the stored value, the support has expired
 * whether or not there was a reboot: after a reboot, the machine has been up for longer than any
 * support lasts.
 */
export function remainingQuarantineMs(
  stored: StoredSupport,
  leaseMs: Millis,
  uptimeSeconds: number,
): Millis {
  const until = stored.supportsUntilSeconds;
  return until !== null && uptimeSeconds >= until ? 0 : Math.max(stored.leaseMs, leaseMs);
}
