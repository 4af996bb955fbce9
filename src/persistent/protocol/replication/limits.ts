/**
 * The timeouts and size limits for the coordinators of a replicated store. Safety doesn't depend on
 * their values. The simulator also uses smaller random values.
 */

import type { Millis } from "../../../base/process.ts";
import { DEFAULT_REPLY_CACHE_CAPACITY } from "../reply_cache.ts";

export interface ReplicationLimits {
  /** How often followers ping the leader and read its new entries. */
  readonly pingIntervalMs: Millis;
  /**
   * A leader that neither replies to pings nor writes for this long is replaced. A lower value
   * replaces a paused leader sooner, but may replace a busy one needlessly. A leader whose process
   * has exited is replaced immediately.
   */
  readonly leaderTimeoutMs: Millis;
  /** The delay before a failed call is retried. */
  readonly retryMs: Millis;
  /**
   * A leader that can't reach the stream for this long steps down. The timeout must exceed the
   * duration of the servers' own leader election, which takes up to nine seconds.
   */
  readonly stepDownTimeoutMs: Millis;
  /**
   * How often a coordinator reads its clock. A gap of twice this interval means that the
   * coordinator was paused. That gap must be shorter than the time after which clients fail over.
   */
  readonly pauseCheckMs: Millis;
  /**
   * How long a coordinator neither follows nor takes over after a pause. The quarantine must exceed
   * the time for which the host keeps a connection waiting for a leader.
   */
  readonly quarantineMs: Millis;
  /** How often the leader looks for entries to delete. */
  readonly maintenanceIntervalMs: Millis;
  /**
   * How long an operator has to restore a deleted stream or bucket before it is recreated. The
   * group is unavailable while the stream is missing, so this is well below a request's default
   * timeout.
   */
  readonly recreateDelayMs: Millis;
  /** An entry of this size accepts no more messages. */
  readonly entryBytes: number;
  /**
   * The space reserved for everything except messages when the servers are full, in addition to the
   * space per member. A quarter of the reserve holds the latest cached replies when their entries
   * are deleted early.
   */
  readonly reserveBytes: number;
  /** The maximum number of cached replies. Must be a power of two. */
  readonly maxCachedReplies: number;
  /**
   * The maximum number of cached entry positions. With fewer, finding an old entry takes more
   * calls.
   */
  readonly maxCachedPositions: number;
}

export const REPLICATION_LIMITS: ReplicationLimits = {
  pingIntervalMs: 200,
  leaderTimeoutMs: 2500,
  retryMs: 100,
  stepDownTimeoutMs: 12_000,
  pauseCheckMs: 1000,
  quarantineMs: 2500,
  maintenanceIntervalMs: 5000,
  recreateDelayMs: 5000,
  entryBytes: 256 * 1024,
  reserveBytes: 32 * 1024,
  maxCachedReplies: DEFAULT_REPLY_CACHE_CAPACITY,
  maxCachedPositions: 16_384,
};

/** The maximum entry size: NATS's default message limit, minus room for two headers. */
export const MAX_ENTRY_BYTES = 1024 * 1024 - 128;
