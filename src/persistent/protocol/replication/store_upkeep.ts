/**
 * What a leader does to its store besides appending batches: it keeps the bucket up to date, deletes
 * entries that nobody needs, and makes up for what somebody else has deleted.
 *
 * @module
 */

import type { Millis } from "../../../core/protocol/process.ts";
import { REPLICATION_LANDMARKS } from "../landmarks.ts";
import { type Checkpoint, isLater } from "./entries.ts";
import type { EntryStream, StreamWorld } from "./entry_stream.ts";
import type { Ledger } from "./ledger.ts";
import type { ReplicatedLog } from "./replicated_log.ts";
import type { StoreSpace } from "./store_space.ts";
import { call, type CheckpointKey, failureOf, MissingFailure, type Task } from "./tasks.ts";

/** What the upkeep needs of its coordinator. */
export interface UpkeepWorld extends StreamWorld {
  readonly ledger: Ledger;
  readonly stream: EntryStream;
  readonly log: ReplicatedLog;
  readonly space: StoreSpace;
  /** Tells the operator of damage, or of its repair. */
  warn(reason: string): void;
}

/** The upkeep during one term. It is safe even if another coordinator has taken over: that one needs no
 * more than this one. */
export class StoreUpkeep {
  readonly #world: UpkeepWorld;
  /** The bucket is known to have the roster as of this entry. */
  #savedIndex = 0;
  /** Turns don't wait for a bucket that has failed. */
  #isBucketFailing = false;
  /** When the bucket was first found missing; null while it exists. */
  #missingSince: Millis | null = null;
  /** How the stream was when it was last checked for lost messages. */
  #checkedFirst = 1;
  #holes: number | null = null;

  constructor(world: UpkeepWorld) {
    this.#world = world;
  }

  /** Copies a change of the roster to the bucket, before it is acknowledged. So it survives if its entry
   * is trimmed away, which no append would notice. */
  *saveRoster(): Task<void> {
    if (this.#isBucketFailing || this.#world.ledger.rosterIndex <= this.#savedIndex) return;
    this.#isBucketFailing = (yield* failureOf(this.#saveLatest())) !== null;
  }

  /** Looks after the stream and the bucket once. Returns false if the stream doesn't seem to end with
   * this term's latest entry.
   *
   * @throws {StreamFailure} If the stream can't be used. */
  *run(): Task<boolean> {
    const { stream, ledger, log, space, warn } = this.#world;
    const { index } = ledger.mark;
    const { first, last, holes } = yield* stream.bounds();
    if (last < index || last > ledger.mark.index || first > ledger.mark.index) return false;
    if (first > space.snapshotIndex || holes > (this.#holes ?? holes) && !space.isTight) {
      REPLICATION_LANDMARKS.trimNoticed.pass();
      warn("entries have been deleted from the stream: storing the members again");
      log.requestSnapshot(holes > 0 ? Infinity : first);
    }
    this.#holes = holes;
    space.check(first);
    if (first > this.#checkedFirst) yield* log.checkOldest();
    this.#checkedFirst = Math.max(this.#checkedFirst, first);
    const checkpoint = yield* this.#lookAfterBucket();
    if (checkpoint !== undefined && checkpoint.index > first) yield* this.#purge(checkpoint, first);
    return true;
  }

  /** Returns the checkpoint that the bucket has at least, if any. */
  *#lookAfterBucket(): Task<Checkpoint | undefined> {
    const { ledger, log, limits, now, warn } = this.#world;
    const checkpoint = ledger.checkpoint(log.answersBefore);
    try {
      const isSaved = checkpoint !== undefined && (yield* saveCheckpoint("checkpoint", checkpoint));
      yield* this.#saveLatest();
      this.#isBucketFailing = false;
      this.#missingSince = null;
      return isSaved ? checkpoint : undefined;
    } catch (error) {
      if (!(error instanceof MissingFailure)) throw error;
      if (this.#missingSince === null) warn(`${error.message}: it will be created again`);
      this.#missingSince ??= now();
      if (now() - this.#missingSince < limits.recreateMs) return undefined;
      yield* call("create", {});
      yield* this.#saveLatest();
      this.#isBucketFailing = false;
      return undefined;
    }
  }

  /** A conflict is usually with this leader's own upkeep, so it is tried twice. */
  *#saveLatest(): Task<void> {
    const { state } = this.#world.ledger;
    if ((yield* saveCheckpoint("latest", state)) || (yield* saveCheckpoint("latest", state))) {
      this.#savedIndex = Math.max(this.#savedIndex, state.index);
    }
  }

  /** The stream keeps a snapshot, so that it can be read without the bucket. */
  *#purge(checkpoint: Checkpoint, first: number): Task<void> {
    const { stream, ledger, log, space } = this.#world;
    const { index, lastSeq, prunedUpTo } = ledger.mark;
    const needed = lastSeq === 0
      ? index
      : yield* stream.find((mark) => mark.lastSeq > prunedUpTo, index);
    const unneeded = Math.min(checkpoint.index, needed);
    if (unneeded > space.snapshotIndex) log.requestSnapshot();
    const before = Math.min(unneeded, space.snapshotIndex);
    if (before <= Math.max(1, first)) return;
    REPLICATION_LANDMARKS.purged.pass();
    this.#checkedFirst = before;
    yield* call("purge", { before });
    space.check(before);
  }
}

/** Stores a checkpoint, unless a later one is there. Returns false if another write has come between. */
export function* saveCheckpoint(key: CheckpointKey, checkpoint: Checkpoint): Task<boolean> {
  const stored = yield* call("getCheckpoint", { key });
  if (stored !== null && !isLater(checkpoint, stored.checkpoint)) return true;
  return yield* call("putCheckpoint", { key, checkpoint, revision: stored?.revision ?? 0 });
}
