/**
 * The times and sizes that coordinators of a replicated store keep to. The stream is safe with any
 * of them. The simulator also draws smaller ones.
 *
 * @module
 */

import type { Millis } from "../../../core/protocol/process.ts";
import { ANSWERS_KEPT } from "../answer_index.ts";

/** What they keep to. */
export interface ReplicationLimits {
  /** How often the others ask the leader whether it is there, and read what it has written. */
  readonly pingMs: Millis;
  /** A leader that neither answers nor writes for this long is replaced. Less replaces a stopped one
   * sooner, and a busy one needlessly. One whose process has ended is replaced at once. */
  readonly silenceMs: Millis;
  /** The pause before a call that has failed is made again. */
  readonly retryMs: Millis;
  /** A leader that can't reach the stream for this long gives up: longer than the servers need to
   * elect a leader of their own, which is up to nine seconds. */
  readonly patienceMs: Millis;
  /** How often a coordinator looks at its clock. If twice as much has passed, it was stopped: that must
   * be less than clients wait before they go to another one. */
  readonly pulseMs: Millis;
  /** For how long it then neither follows nor takes over: longer than its host keeps a connection
   * waiting for a leader. */
  readonly aloofMs: Millis;
  /** How often the leader looks for what can be deleted. */
  readonly upkeepMs: Millis;
  /** How long a deleted stream or bucket is left for an operator to restore, before it is created
   * again. Without the stream, the group waits that long, so it is well below a request's default timeout. */
  readonly recreateMs: Millis;
  /** An entry takes no further message beyond this size. */
  readonly entryBytes: number;
  /** The space that is kept for all but messages when the servers are full, besides what grows with the
   * members. A quarter of it holds the latest answers when their entries are deleted early. */
  readonly reserveBytes: number;
  /** The most answers to remember: a power of two. */
  readonly answersKept: number;
  /** The most marks to remember. With fewer, finding an old entry takes more calls. */
  readonly marksKept: number;
}

/** The usual ones. */
export const REPLICATION_LIMITS: ReplicationLimits = {
  pingMs: 200,
  silenceMs: 2500,
  retryMs: 100,
  patienceMs: 12_000,
  pulseMs: 1000,
  aloofMs: 2500,
  upkeepMs: 5000,
  recreateMs: 5000,
  entryBytes: 256 * 1024,
  reserveBytes: 32 * 1024,
  answersKept: ANSWERS_KEPT,
  marksKept: 16_384,
};

/** The largest entry: what NATS takes by default, less room for two headers. */
export const MAX_ENTRY_BYTES = 1024 * 1024 - 128;
