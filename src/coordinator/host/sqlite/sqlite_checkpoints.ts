/**
 * Copies a store's write-ahead log (WAL) to its main file. SQLite's automatic checkpoints are off,
 * because each checkpoint needs a stamp: a record that ties the main file to its WAL. See
 * `sqlite_stamp.ts`.
 */

import type { DatabaseSync } from "node:sqlite";
import { checkpoint } from "../../../os/sqlite_checkpoint.ts";
import { CheckpointThread } from "./sqlite_checkpoint_thread.ts";
import { WRITER_PRAGMAS, type WriterConnection } from "./sqlite_connection.ts";
import { isIoError, mayBeDiskFull } from "./sqlite_errors.ts";
import { StoreLostError } from "./sqlite_guard.ts";
import { fileSizeLimit } from "./sqlite_reserve.ts";
import { addOptionalTables, readPragma } from "./sqlite_schema.ts";
import type { DiskSpace } from "./sqlite_space.ts";
import { newStampId, readMainStamp, readStamp, type Stamp, writeStamp } from "./sqlite_stamp.ts";
import type { Transactions } from "./sqlite_transactions.ts";

/**
 * The number of WAL frames that triggers a checkpoint: normally SQLite's default, and on a full
 * disk few enough to fit into the reserved space.
 */
const CHECKPOINT_FRAMES = 1000;
const CHECKPOINT_FRAMES_WHEN_FULL = 16;

/** The number of frames that remain in the WAL after a checkpoint, for the stamp. */
const STAMP_FRAMES = 1;

/**
 * If a reader has prevented more than this many frames from being copied, the worker thread copies
 * them.
 */
const MAX_BLOCKING_FRAMES = 2500;

/**
 * The WAL's size limit after a checkpoint. A larger WAL shrinks by only this many bytes per
 * checkpoint, since freeing disk space is slow too.
 */
const MAX_WAL_BYTES = 16 * 1024 * 1024;
const MAX_WAL_BYTES_WHEN_FULL = 128 * 1024;

export interface CheckpointListener {
  /** Called with the stamp's ID before a checkpoint, and with null before the next transaction. */
  onCheckpoint(id: string | null): void;
  /** Called after this thread has written to the main file. */
  onMainWritten(): void;
  /**
   * Called after the worker thread has copied frames, so a checkpoint may now be able to complete.
   */
  onBackgroundProgress(): void;
}

/**
 * Maintains a store's stamp and runs its checkpoints. The caller must first check that the files
 * still hold the store.
 */
export class Checkpointer {
  readonly #connection: WriterConnection;
  readonly #db: DatabaseSync;
  readonly #transactions: Transactions;
  readonly #space: DiskSpace;
  readonly #listener: CheckpointListener;
  readonly #thread = new CheckpointThread();
  /**
   * The IDs of the stamp in the main file and of the latest stamp. They differ until a checkpoint
   * succeeds.
   */
  #mainStampId: string;
  #latestStampId: string;
  /**
   * The state of the latest stamp, or null if this process hasn't written a stamp since the main
   * file last contained all data.
   */
  #stampState: Stamp["state"] | null = null;
  #schemaCookie: number;
  /**
   * The WAL's length in frames when the latest checkpoint ended incomplete, or null if that
   * checkpoint completed.
   */
  #blockedAtFrame: number | null = null;
  /** The number of frames that fill half of the file size limit. */
  #framesAtHalfSizeLimit = Infinity;

  constructor(connection: WriterConnection, space: DiskSpace, listener: CheckpointListener) {
    this.#connection = connection;
    this.#db = connection.db;
    this.#transactions = connection.transactions;
    this.#space = space;
    this.#listener = listener;
    this.#mainStampId = readMainStamp(connection.realPath).id;
    this.#latestStampId = readStamp(this.#db).id;
    this.#schemaCookie = readPragma(this.#db, "schema_version");
    this.#transactions.onWalTruncated = () => this.#stampState = null;
    this.readFileSizeLimit();
  }

  /** The stamps that the main file may have. */
  get stampIds(): readonly string[] {
    return [this.#mainStampId, this.#latestStampId];
  }

  /** The main file's schema cookie, or null if it is unknown. */
  get mainCookie(): number | null {
    return this.#stampState === null || this.#blockedAtFrame !== null ? null : this.#schemaCookie;
  }

  /** Whether the worker thread is running a checkpoint. */
  get isBusy(): boolean {
    return this.#thread.isBusy;
  }

  /** Whether the WAL is already checkpointed, so that another checkpoint would free no space. */
  get isCheckpointed(): boolean {
    return this.#transactions.wal.log <= STAMP_FRAMES;
  }

  /** Whether the WAL has grown enough for a checkpoint. Checked after every commit. */
  get isDue(): boolean {
    const { log, checkpointed } = this.#transactions.wal;
    if (this.#blockedAtFrame !== null) return log - this.#blockedAtFrame >= CHECKPOINT_FRAMES;
    const thresholdFrames = this.#space.isLowOnSpace
      ? CHECKPOINT_FRAMES_WHEN_FULL
      : CHECKPOINT_FRAMES;
    return log - checkpointed >= Math.min(thresholdFrames, this.#framesAtHalfSizeLimit);
  }

  /** Whether the latest checkpoint was incomplete, or left a WAL that should shrink. */
  get isUnfinished(): boolean {
    return this.#blockedAtFrame !== null || this.#stampState !== "open" ||
      this.#connection.walBytes > MAX_WAL_BYTES;
  }

  /** Rereads the process's file size limit, which can be changed externally. */
  readFileSizeLimit(): void {
    this.#framesAtHalfSizeLimit = fileSizeLimit() / this.#connection.pageBytes / 2;
  }

  /** Records that another connection has checkpointed, so the main file now looks complete. */
  noteOtherCheckpoint(): void {
    if (this.#blockedAtFrame === null) this.#stampState = null;
  }

  /** Commits `write`, after making sure that the main file is marked as needing the WAL. */
  commit(write: () => void): void {
    if (this.#stampState === null) this.#checkpoint("open");
    // A checkpoint copies only the latest frame of each page. The worker's checkpoint therefore
    // leaves the main file's stamp unchanged, unless the checkpoint copies every frame.
    if (this.#stampState === "open" && this.#blockedAtFrame === null) {
      this.#transactions.commit(write);
    } else this.#commitStamp("open", write);
  }

  /**
   * Runs a checkpoint that copies as many frames as readers allow. A long checkpoint runs in the
   * worker thread.
   */
  run(): void {
    const { log, checkpointed } = this.#transactions.wal;
    const isLong = this.#blockedAtFrame !== null && log - checkpointed > MAX_BLOCKING_FRAMES;
    if (isLong && this.#thread.isUsable) this.#checkpointInBackground();
    else this.#checkpoint("open");
  }

  /** Checkpoints in this thread, even if the disk is full. */
  emptyWal(): void {
    try {
      this.#checkpoint("open");
    } catch (error) {
      if (!mayBeDiskFull(error)) throw error;
      // The WAL may have no room for the stamp until SQLite restarts the WAL from the beginning.
      if (this.#copyWal()) this.#checkpoint("open");
    }
  }

  /** Runs the checkpoint of a clean shutdown, after which the main file is complete. */
  finish(): void {
    this.#checkpoint("closed");
    // Truncate the WAL. A reader would keep SQLite from removing it, and a leftover WAL would
    // interfere with a restore.
    checkpoint(this.#db, "TRUNCATE");
  }

  /** Terminates the worker thread. */
  close(): void {
    this.#thread.close();
  }

  #checkpoint(finalState: "open" | "closed"): void {
    if (this.#latestStampId === this.#mainStampId) this.#latestStampId = newStampId();
    const walLimitBytes = this.#space.isLowOnSpace
      ? MAX_WAL_BYTES_WHEN_FULL
      : Math.max(MAX_WAL_BYTES, this.#connection.walBytes - MAX_WAL_BYTES);
    this.#listener.onCheckpoint(this.#latestStampId);
    try {
      this.#commitStamp(finalState === "open" ? "partial" : "closed");
      this.#blockedAtFrame = this.#transactions.wal.log;
      try {
        if (this.#copyWal()) {
          this.#mainStampId = this.#latestStampId;
          this.#blockedAtFrame = null;
        }
      } finally {
        this.#db.exec(`PRAGMA journal_size_limit = ${walLimitBytes}`);
        if (finalState === "open") this.#commitStamp("open");
      }
    } finally {
      this.#listener.onCheckpoint(null);
    }
  }

  #commitStamp(state: Stamp["state"], write?: () => void): void {
    let cookie = this.#schemaCookie;
    this.#transactions.commit(() => {
      if (this.#stampState === null) addOptionalTables(this.#db);
      write?.();
      writeStamp(this.#db, { id: this.#latestStampId, previous: this.#mainStampId, state });
      cookie = readPragma(this.#db, "schema_version");
    });
    this.#schemaCookie = cookie;
    this.#stampState = state;
  }

  /** Runs a passive checkpoint, and returns whether it copied every frame. */
  #copyWal(): boolean {
    try {
      return checkpoint(this.#db, "PASSIVE");
    } catch (error) {
      this.#stopIfDiskFailed(error);
      throw this.#transactions.lostError ?? error;
    } finally {
      this.#listener.onMainWritten();
    }
  }

  /**
   * Only a lack of space is worth a retry. A failed sync may drop the pages that an earlier, partial
   * checkpoint wrote, and this connection wouldn't copy those again.
   */
  #stopIfDiskFailed(error: unknown): void {
    if (!isIoError(error) || this.#space.isExhausted()) return;
    const { path } = this.#connection;
    const reason =
      `the disk failed during a checkpoint; keep ${path}-wal, which has the latest changes`;
    this.#transactions.lostError ??= new StoreLostError(path, reason, false);
  }

  #checkpointInBackground(): void {
    const transactions = this.#transactions;
    const checkpointedBefore = transactions.wal.checkpointed;
    const sql = `${WRITER_PRAGMAS} PRAGMA wal_checkpoint(PASSIVE)`;
    this.#thread.run(this.#connection.realPath, sql, (error) => {
      if (error !== null && this.#db.isOpen) this.#stopIfDiskFailed(error);
      if (!this.#db.isOpen || transactions.lostError !== null) return;
      transactions.rollBack(); // The WAL's position can only be read between transactions.
      this.#blockedAtFrame = transactions.wal.log;
      if (transactions.wal.checkpointed > checkpointedBefore) this.#listener.onBackgroundProgress();
      transactions.holdWriteLock();
    });
  }
}
