/**
 * The leader's background maintenance of its store: it keeps the bucket up to date, purges unneeded
 * entries, and compensates for entries that were deleted externally.
 */

import type { Millis } from "../../../base/process.ts";
import { REPLICATION_COVERAGE_POINTS } from "../coverage.ts";
import { type Checkpoint, isLater } from "./entries.ts";
import type { EntryStream, StreamContext } from "./entry_stream.ts";
import type { Ledger } from "./ledger.ts";
import type { ReplicatedLog } from "./replicated_log.ts";
import type { StoreSpace } from "./store_space.ts";
import { call, catchFailure, type CheckpointKey, MissingFailure, type Task } from "./tasks.ts";

export interface MaintenanceContext extends StreamContext {
  readonly ledger: Ledger;
  readonly stream: EntryStream;
  readonly log: ReplicatedLog;
  readonly space: StoreSpace;
  /** Reports damage or its repair to the operator. */
  warn(reason: string): void;
}

/**
 * The maintenance during one term. It is safe even after a takeover, because the new leader needs
 * only entries that this leader needs too.
 */
export class StoreMaintenance {
  readonly #context: MaintenanceContext;
  /** The bucket is known to have the roster as of this entry. */
  #savedIndex = 0;
  /** Whether the bucket is failing. While it is, turns don't wait for it. */
  #isBucketFailing = false;
  /** When the bucket was first found missing, or null while it exists. */
  #bucketMissingSince: Millis | null = null;
  /** The stream's bounds at the last check for lost messages. */
  #checkedFirstIndex = 1;
  #checkedHoleCount: number | null = null;

  constructor(context: MaintenanceContext) {
    this.#context = context;
  }

  /**
   * Copies a roster change to the bucket before the change is acknowledged. The change then
   * survives even if its entry is deleted from the stream, which an append wouldn't detect.
   */
  *saveRoster(): Task<void> {
    if (this.#isBucketFailing || this.#context.ledger.rosterIndex <= this.#savedIndex) return;
    this.#isBucketFailing = (yield* catchFailure(this.#saveLatest())) !== null;
  }

  /**
   * Runs one round of maintenance. Returns false if the stream doesn't appear to end with this
   * term's latest entry.
   *
   * @throws {StreamFailure} If the stream is unavailable.
   */
  *run(): Task<boolean> {
    const { stream, ledger, log, space, warn } = this.#context;
    const { index } = ledger.position;
    const { first, last, holes } = yield* stream.bounds();
    if (last < index || last > ledger.position.index || first > ledger.position.index) return false;
    if (
      first > space.snapshotIndex ||
      holes > (this.#checkedHoleCount ?? holes) && !space.isNearlyFull
    ) {
      REPLICATION_COVERAGE_POINTS.trimDetected.hit();
      warn("entries have been deleted from the stream: storing the member list again");
      log.requestSnapshot(holes > 0 ? Infinity : first);
    }
    this.#checkedHoleCount = holes;
    space.recordFirstIndex(first);
    if (first > this.#checkedFirstIndex) yield* log.checkOldest();
    this.#checkedFirstIndex = Math.max(this.#checkedFirstIndex, first);
    const checkpoint = yield* this.#updateBucket();
    if (checkpoint !== undefined && checkpoint.index > first) yield* this.#purge(checkpoint, first);
    return true;
  }

  /** Updates the bucket. Returns a checkpoint that the bucket is known to have reached, if any. */
  *#updateBucket(): Task<Checkpoint | undefined> {
    const { ledger, log, limits, now, warn } = this.#context;
    const checkpoint = ledger.selectCheckpoint(log.pruneRepliesBefore);
    try {
      const isSaved = checkpoint !== undefined && (yield* saveCheckpoint("checkpoint", checkpoint));
      yield* this.#saveLatest();
      this.#isBucketFailing = false;
      this.#bucketMissingSince = null;
      return isSaved ? checkpoint : undefined;
    } catch (error) {
      if (!(error instanceof MissingFailure)) throw error;
      if (this.#bucketMissingSince === null) warn(`${error.message}: it will be recreated`);
      this.#bucketMissingSince ??= now();
      if (now() - this.#bucketMissingSince < limits.recreateDelayMs) return undefined;
      yield* call("create", {});
      yield* this.#saveLatest();
      this.#isBucketFailing = false;
      return undefined;
    }
  }

  /**
   * Saves the `latest` checkpoint. Tries twice, because a conflicting write usually comes from this
   * leader's own maintenance.
   */
  *#saveLatest(): Task<void> {
    const { state } = this.#context.ledger;
    if ((yield* saveCheckpoint("latest", state)) || (yield* saveCheckpoint("latest", state))) {
      this.#savedIndex = Math.max(this.#savedIndex, state.index);
    }
  }

  /**
   * Purges unneeded entries, but keeps a snapshot, so that the stream can be read without the
   * bucket.
   */
  *#purge(checkpoint: Checkpoint, firstIndex: number): Task<void> {
    const { stream, ledger, log, space } = this.#context;
    const { index, lastSeq, prunedUpTo } = ledger.position;
    const firstNeededIndex = lastSeq === 0
      ? index
      : yield* stream.bisect((position) => position.lastSeq > prunedUpTo, index);
    const purgeableBefore = Math.min(checkpoint.index, firstNeededIndex);
    if (purgeableBefore > space.snapshotIndex) log.requestSnapshot();
    const before = Math.min(purgeableBefore, space.snapshotIndex);
    if (before <= Math.max(1, firstIndex)) return;
    REPLICATION_COVERAGE_POINTS.purged.hit();
    this.#checkedFirstIndex = before;
    yield* call("purge", { before });
    space.recordFirstIndex(before);
  }
}

/**
 * Stores a checkpoint unless the bucket has a later one. Returns false after a conflicting write.
 */
export function* saveCheckpoint(key: CheckpointKey, checkpoint: Checkpoint): Task<boolean> {
  const stored = yield* call("getCheckpoint", { key });
  if (stored !== null && !isLater(checkpoint, stored.checkpoint)) return true;
  return yield* call("putCheckpoint", { key, checkpoint, revision: stored?.revision ?? 0 });
}
