/**
 * The coordinator's timeouts and size limits. Hosts use the defaults. The simulator also uses
 * smaller random values, because a simulated run is too short to last an hour or send a thousand
 * messages.
 */

import type { Millis } from "../../base/process.ts";
import { MAX_PAYLOAD_BYTES } from "./messages.ts";

export interface CoordinatorLimits {
  /** The participants' heartbeat interval. The heartbeat timeouts are multiples of it. */
  readonly heartbeatMs: Millis;
  /**
   * How long replies are cached to deduplicate retries. The outcome of a later retry may be
   * unknown.
   */
  readonly replyRetentionMs: Millis;
  /**
   * An online member is marked offline after a silence of td or of this time, whichever is longer.
   * Until then its messages aren't pruned, since its machine may be asleep or the network down.
   */
  readonly offlineTimeoutMs: Millis;
  /** At most this many payload bytes are in flight to one member. */
  readonly windowBytes: number;
  /**
   * The maximum number of messages in a page. It is a fraction of the window, so that a page still
   * fits a nearly full window.
   */
  readonly pageMessages: number;
  /** How many recent messages to cache in memory: those of many event-loop turns. */
  readonly cachedMessages: number;
}

export const COORDINATOR_LIMITS: CoordinatorLimits = {
  heartbeatMs: 1000,
  replyRetentionMs: 300_000,
  offlineTimeoutMs: 3_600_000,
  windowBytes: MAX_PAYLOAD_BYTES + 1024,
  pageMessages: 64,
  cachedMessages: 8192,
};

/**
 * A process is suspected after this many missed heartbeats. Another process may then replace it
 * without `takeOver`.
 */
export const MISSED_HEARTBEATS = 3;

/** {@linkcode MISSED_HEARTBEATS} as a duration. */
export const HEARTBEAT_TIMEOUT_MS: Millis = MISSED_HEARTBEATS * COORDINATOR_LIMITS.heartbeatMs;
