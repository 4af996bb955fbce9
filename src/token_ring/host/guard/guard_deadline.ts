/** Computes when to terminate a command before its lease expires. */

import type { Millis } from "../../../base/process.ts";

/**
 * How long before the lease expires the command gets SIGTERM, capped at a share of the lease. More
 * would terminate commands that a late extension could have saved; less would leave no time to
 * clean up.
 */
const TERM_MS: Millis = 300;
const TERM_SHARE = 0.3;

/**
 * How long before the lease expires the command gets SIGKILL, capped at a share of the lease. A
 * busy machine needs this time to kill it.
 */
const KILL_MS: Millis = 100;
const KILL_SHARE = 0.1;

/**
 * A command isn't started with less time than this left until SIGTERM, capped at a share of the
 * lease.
 */
const START_MS: Millis = 150;
const START_SHARE = 0.2;

/** The share of the SIGKILL margin at which mpcomm kills the command if the guard hasn't. */
const BACKUP_SHARE = 0.5;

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
  readonly backupAt: Millis;
}

/** Returns the deadlines for a lease of `leaseMs` that expires at `until`. */
export function guardDeadline(until: Millis, leaseMs: Millis): GuardDeadline {
  const killMs = Math.min(KILL_MS, KILL_SHARE * leaseMs);
  const termAt = until - Math.min(TERM_MS, TERM_SHARE * leaseMs);
  return {
    until,
    startBy: termAt - Math.min(START_MS, START_SHARE * leaseMs),
    termAt,
    killAt: until - killMs,
    backupAt: until - BACKUP_SHARE * killMs,
  };
}
