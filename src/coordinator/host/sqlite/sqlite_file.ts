/**
 * A store's SQLite file, open for its single writer. Other processes may read it concurrently.
 *
 * This module coordinates the work around each commit. Its parts are:
 *
 * - `sqlite_connection.ts` opens and locks the file, once `sqlite_prepare.ts` has accepted it;
 * - `sqlite_transactions.ts` commits, and excludes other writers;
 * - `sqlite_checkpoints.ts` copies the write-ahead log (WAL) to the main file;
 * - `sqlite_guard.ts` checks before each write that the files still hold the store;
 * - `sqlite_space.ts` handles a full disk.
 */

import type { DatabaseSync } from "node:sqlite";
import { Checkpointer } from "./sqlite_checkpoints.ts";
import { type FileOptions, WriterConnection } from "./sqlite_connection.ts";
import { mayBeDiskFull, toStoreError, transientError } from "./sqlite_errors.ts";
import { type ExpectedFiles, FileGuard, StoreLostError } from "./sqlite_guard.ts";
import { DiskReserve, fileSizeLimit } from "./sqlite_reserve.ts";
import { readPragma } from "./sqlite_schema.ts";
import { describeSizeLimit, DiskSpace } from "./sqlite_space.ts";
import { readStamp, writeStamp } from "./sqlite_stamp.ts";
import type { Transactions } from "./sqlite_transactions.ts";

interface DiskComponents {
  readonly guard: FileGuard;
  readonly checkpointer: Checkpointer;
}

/** A store's database, on disk or in memory. */
export class StoreFile {
  readonly path: string;
  /** The path without symbolic links. */
  readonly realPath: string;
  /**
   * Always inside a transaction, except right after a commit or while another process has the write
   * lock.
   */
  readonly db: DatabaseSync;
  /** What opening the file has found. */
  readonly opening: Pick<WriterConnection, "isNew" | "isOlderCopy" | "warnings">;
  readonly space: DiskSpace;
  /** Called with the stamp's ID before a checkpoint, and with null before the next transaction. */
  onCheckpoint: (id: string | null) => void = () => {};
  /**
   * Schedules the work that follows a commit: reacquiring the write lock, and running a checkpoint
   * if one is due. A host may defer this work in order to send its replies first.
   */
  afterCommit: (work: () => void) => void = (work) => work();
  readonly #connection: WriterConnection;
  readonly #transactions: Transactions;
  /** Null for an in-memory store, and until the store is loaded. */
  #disk: DiskComponents | null = null;
  #writeFailure: string | null = null;

  /**
   * Opens or creates the store at `path`, and migrates an earlier format.
   *
   * @param load Reads the store, and may write to it. If `load` throws, the store is unchanged.
   * @throws {Error} as {@linkcode WriterConnection.open} does.
   */
  static open<T>(path: string, options: FileOptions, load: (file: StoreFile) => T): T {
    return WriterConnection.open(path, options, (connection) => {
      const file = new StoreFile(connection);
      const loaded = load(file);
      file.#startWriting();
      return loaded;
    });
  }

  private constructor(connection: WriterConnection) {
    this.path = connection.path;
    this.realPath = connection.realPath;
    this.db = connection.db;
    this.opening = connection;
    this.#connection = connection;
    this.#transactions = connection.transactions;
    this.space = new DiskSpace(this.path, new DiskReserve(this.realPath), {
      db: this.db,
      mainBytes: () => this.#disk?.guard.mainBytes ?? null,
      isCheckpointed: () => this.#disk?.checkpointer.isCheckpointed ?? true,
      emptyWal: () => this.#emptyWal(),
      commit: (write) => this.#commit(write),
    });
  }

  #startWriting(): void {
    const wal = this.#connection.commitOpening();
    if (wal === null) return;
    const guard = new FileGuard(this.path, this.realPath, wal);
    const checkpointer = new Checkpointer(this.#connection, this.space, {
      onCheckpoint: (id) => this.onCheckpoint(id),
      onMainWritten: () => guard.recordCheckpoint(),
      onBackgroundProgress: () => this.checkpoint(),
    });
    this.#disk = { guard, checkpointer };
    this.checkpoint();
  }

  /** The reason why messages can't be stored, or null if they can be stored. */
  get failure(): string | null {
    return this.#writeFailure ?? this.space.refusal;
  }

  // --- writing

  /**
   * Runs `write` in a transaction, which is durable when this method returns. `write` may run
   * twice.
   *
   * @throws {Error} with a one-line message that names the file. In that case nothing is stored.
   */
  transact(write: () => void): void {
    try {
      try {
        this.#commit(write);
      } catch (error) {
        if (this.#disk === null || !mayBeDiskFull(error)) throw error;
        this.space.freeUpSpace();
        this.#commit(write);
      }
      this.#writeFailure = null;
    } catch (error) {
      const storeError = this.#toStoreError(error);
      this.#writeFailure = storeError.message;
      throw storeError;
    } finally {
      // When space is low, checkpoint now, before `endBatch` reclaims the reserved space that the
      // checkpoint needs.
      if (this.space.isLowOnSpace) this.#prepareNextTransaction();
      else this.afterCommit(this.#prepareNextTransaction);
      this.space.endBatch();
    }
  }

  #commit(write: () => void): void {
    if (this.#checkFiles() === "moved") {
      throw new Error("moved or deleted; put it back, or restart the coordinator");
    }
    if (this.#disk === null) this.#transactions.commit(write);
    else this.#disk.checkpointer.commit(write);
  }

  readonly #prepareNextTransaction = (): void => {
    if (!this.db.isOpen) return;
    this.#transactions.holdWriteLock();
    if (this.#writeFailure === null && this.#disk?.checkpointer.isDue) this.checkpoint();
  };

  #toStoreError(error: unknown): Error {
    const { walBytes, pageBytes } = this.#connection;
    const largestFileBytes = Math.max(this.#disk?.guard.mainBytes ?? 0, walBytes);
    const isAtLimit = mayBeDiskFull(error) && largestFileBytes + pageBytes > fileSizeLimit();
    return isAtLimit
      ? transientError(this.path, describeSizeLimit())
      : toStoreError(error, this.path);
  }

  // --- checking the files

  /** @throws {StoreLostError} if the files no longer hold this store. */
  verify(): void {
    this.#checkFiles();
  }

  #checkFiles(isThorough: boolean = false): "moved" | "present" {
    const transactions = this.#transactions;
    if (transactions.lostError !== null) throw transactions.lostError;
    if (this.#disk === null) return "present";
    const { guard, checkpointer } = this.#disk;
    const { pageBytes } = this.#connection;
    if (isThorough) transactions.verifyOwnership();
    // Acquire the write lock first, since otherwise another process may be truncating the WAL.
    transactions.begin();
    const expected: ExpectedFiles = {
      stampIds: checkpointer.stampIds,
      cookie: checkpointer.mainCookie,
      pageBytes,
      frames: transactions.wal.log,
      minBytes: () => Math.min(guard.mainBytes, readPragma(this.db, "page_count") * pageBytes),
    };
    try {
      const fileState = guard.check(expected, isThorough);
      if (fileState === "checkpointed") checkpointer.noteOtherCheckpoint();
      return fileState === "moved" ? "moved" : "present";
    } catch (error) {
      if (error instanceof StoreLostError) transactions.lostError = error;
      throw error;
    }
  }

  // --- maintenance

  /**
   * Runs the maintenance that can't wait for the next transaction. Call it about once per second.
   *
   * @throws {StoreLostError} if the files no longer hold this store.
   */
  maintain(): void {
    if (this.#disk === null) return;
    const { guard, checkpointer } = this.#disk;
    try {
      if (this.#checkFiles(true) === "moved") return;
      guard.checkIndex();
    } catch (error) {
      if (error instanceof StoreLostError) throw this.#transactions.lostError = error;
      return; // Another process has the write lock. The next transaction will report this.
    }
    checkpointer.readFileSizeLimit();
    if (checkpointer.isUnfinished) this.checkpoint();
    if (this.#writeFailure !== null) this.#probeWrite();
    this.space.maintain();
  }

  /** Tests whether writes work again. */
  #probeWrite(): void {
    try {
      this.transact(() => writeStamp(this.db, readStamp(this.db)));
    } catch {
      // The `failure` getter reports the reason.
    }
  }

  /** Copies the WAL to the main file, as far as readers and the disk allow. */
  checkpoint(): void {
    if (this.#disk === null || this.#disk.checkpointer.isBusy) return;
    try {
      if (this.#checkFiles(true) === "moved") return;
      this.#disk.checkpointer.run();
    } catch (error) {
      // No data is lost. The next transaction or `maintain` reports a failure of the disk.
      if (mayBeDiskFull(error)) this.space.freeUpSpace();
      this.space.reclaim();
    }
    this.#transactions.holdWriteLock();
  }

  /** Empties and truncates the WAL as far as possible. */
  #emptyWal(): void {
    if (this.#disk === null || this.#disk.checkpointer.isBusy) return;
    try {
      if (this.#checkFiles(true) === "moved") return;
      this.#disk.checkpointer.emptyWal();
    } catch {
      // The next transaction reports the failure.
    }
    this.#transactions.holdWriteLock();
  }

  // --- closing

  /**
   * Closes the file. If the store is intact and has no readers, the main file then contains all
   * data, or `failure` says why not.
   */
  close(): void {
    if (!this.db.isOpen) return;
    const isCheckpointed = this.#disk !== null && this.#runFinalCheckpoint(this.#disk.checkpointer);
    this.#disk?.checkpointer.close();
    this.#connection.close(isCheckpointed);
    this.space.reclaim();
  }

  /** Runs the final checkpoint. Returns false if it fails or would write into another store. */
  #runFinalCheckpoint(checkpointer: Checkpointer): boolean {
    if (!this.#mayCheckpoint()) {
      this.#writeFailure ??= this.#transactions.lostError?.message ?? null;
      return false;
    }
    try {
      this.space.prepareToClose();
      checkpointer.finish();
      return true;
    } catch (error) {
      this.#writeFailure = this.#toStoreError(error).message;
      return false;
    }
  }

  #mayCheckpoint(): boolean {
    try {
      return this.#checkFiles(true) === "present";
    } catch {
      return this.#transactions.lostError?.canCheckpoint ?? false;
    }
  }
}
