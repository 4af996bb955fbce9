/** Computes when to terminate a command before its lease expires. */

import type { Millis } from "../../base/process.ts";

/**
 * The command gets SIGTERM when this fraction of the lease is left. A larger margin would terminate
 * commands during an outage that they must survive; a smaller one would leave less time to clean up.
 */
export const SIGTERM_LEASE_FRACTION = 0.2;

/**
 * How long before the lease expires the command gets SIGKILL, capped at a fraction of the lease. A
 * busy machine needs this time to kill the command.
 */
const SIGKILL_MARGIN_MS: Millis = 100;
const SIGKILL_MAX_LEASE_FRACTION = 0.1;

/**
 * A command is only started if at least this much time is left until SIGTERM. The margin is capped
 * at a fraction of the lease.
 */
const START_MARGIN_MS: Millis = 150;
const START_MAX_LEASE_FRACTION = 0.2;

/**
 * If the guard hasn't killed the command, mpcomm does so when this fraction of the SIGKILL margin
 * is left.
 */
const BACKUP_KILL_FRACTION = 0.5;

/** The expiry of a lease, and the deadlines before it. */
export interface GuardDeadline {
  readonly until: Millis;
  /** The command isn't started after this, unless the lease is extended. */
  readonly startBy: Millis;
  /** When the command gets SIGTERM. */
  readonly termAt: Millis;
  /** When the command gets SIGKILL. */
  readonly killAt: Millis;
  /** When mpcomm kills the command if the guard hasn't. */
  readonly backupKillAt: Millis;
}

/** Returns the deadlines for a lease of `leaseMs` that expires at `until`. */
export function computeGuardDeadline(until: Millis, leaseMs: Millis): GuardDeadline {
  const killMarginMs = Math.min(SIGKILL_MARGIN_MS, SIGKILL_MAX_LEASE_FRACTION * leaseMs);
  const termAt = until - SIGTERM_LEASE_FRACTION * leaseMs;
  return {
    until,
    startBy: termAt - Math.min(START_MARGIN_MS, START_MAX_LEASE_FRACTION * leaseMs),
    termAt,
    killAt: until - killMarginMs,
    backupKillAt: until - BACKUP_KILL_FRACTION * killMarginMs,
  };
}
