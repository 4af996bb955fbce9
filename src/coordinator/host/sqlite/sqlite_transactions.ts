/**
 * The transactions of a store's single writer.
 *
 * SQLite's write lock excludes other writers: the next transaction begins as soon as the previous
 * one's replies are sent. If another program writes between the two transactions, `begin` detects
 * that write.
 */

import type { DatabaseSync, StatementSync } from "node:sqlite";
import { describeFileError } from "../../../os/files.ts";
import { type Ownership, OWNERSHIP_LOST } from "../../../os/ownership.ts";
import { WAL_POSITION_QUERY, type WalPosition } from "../../../os/sqlite_checkpoint.ts";
import { StoreLostError } from "./sqlite_guard.ts";
import { IN_MEMORY } from "./sqlite_schema.ts";
import { walSizeBytes } from "./sqlite_stamp.ts";

const EMPTY_WAL: WalPosition = { log: 0, checkpointed: 0 };

/** Begins and ends transactions, and tracks the WAL's position. */
export class Transactions {
  /** Set once the files no longer hold this store. */
  lostError: StoreLostError | null = null;
  /** Called when another program's checkpoint has emptied the WAL. */
  onWalTruncated: () => void = () => {};
  readonly #db: DatabaseSync;
  readonly #path: string;
  readonly #realPath: string;
  readonly #ownership: Ownership | null;
  readonly #statements: Readonly<Record<"begin" | "commit" | "version" | "wal", StatementSync>>;
  /** SQLite's `data_version`, which changes when another connection writes to the store. */
  #dataVersion: number;
  #walPosition = EMPTY_WAL;
  /**
   * Whether a transaction has ended since `#walPosition` was read. The position can only be read
   * between transactions.
   */
  #isWalPositionStale = false;

  /** @param realPath The store's path without symbolic links. */
  constructor(db: DatabaseSync, path: string, realPath: string, ownership: Ownership | null) {
    this.#db = db;
    this.#path = path;
    this.#realPath = realPath;
    this.#ownership = ownership;
    this.#statements = {
      begin: db.prepare("BEGIN IMMEDIATE"),
      commit: db.prepare("COMMIT"),
      version: db.prepare("PRAGMA data_version"),
      wal: db.prepare(WAL_POSITION_QUERY),
    };
    this.#dataVersion = this.#readDataVersion();
  }

  /** The WAL's position after the latest transaction. */
  get wal(): WalPosition {
    if (this.#isWalPositionStale) this.#refreshWalPosition();
    return this.#walPosition;
  }

  /**
   * Runs `write` in the open transaction or a new one, and commits it. If that fails, nothing is
   * stored, unless the store is lost.
   */
  commit(write: () => void): void {
    this.verifyOwnership();
    this.begin();
    try {
      write();
      this.#statements.commit.run();
    } catch (error) {
      this.rollBack();
      throw error;
    } finally {
      this.#isWalPositionStale = true;
    }
    try {
      this.verifyOwnership(); // A new owner may have read the store before this commit arrived.
    } catch (error) {
      throw this.lostError ??= new StoreLostError(this.#path, describeFileError(error), false);
    }
  }

  /** @throws {StoreLostError} if another process has claimed the store. */
  verifyOwnership(): void {
    // `FileGuard` detects an owner that has come and gone while the owner file was missing.
    if (this.#ownership === null || this.#ownership.isHeld || this.#ownership.tryRestore()) return;
    throw this.lostError = new StoreLostError(this.#path, OWNERSHIP_LOST, false);
  }

  /**
   * Begins a transaction and takes the write lock, unless a transaction is already open.
   *
   * @throws {StoreLostError} if another program has written since the last transaction.
   */
  begin(): void {
    if (this.#db.isTransaction) return;
    if (this.#isWalPositionStale) this.#refreshWalPosition();
    this.#statements.begin.run();
    const version = this.#readDataVersion();
    if (version === this.#dataVersion) return;
    // A checkpoint that truncates the WAL counts as a change too.
    const wasTruncated = walSizeBytes(this.#realPath) === 0;
    if (!wasTruncated) {
      const reason = "another program has written to it while the coordinator was running";
      throw this.lostError = new StoreLostError(this.#path, reason, true);
    }
    this.#dataVersion = version;
    this.#walPosition = EMPTY_WAL;
    this.onWalTruncated();
  }

  /** Like {@linkcode begin}, but never throws. */
  holdWriteLock(): void {
    try {
      if (this.lostError === null) this.begin();
    } catch {
      // The next transaction tries again, or reports the failure.
    }
  }

  rollBack(): void {
    // SQLite may have rolled back already, as it does when the disk is full.
    if (this.#db.isTransaction) this.#db.exec("ROLLBACK");
    this.#isWalPositionStale = true;
  }

  /** Switches the store to WAL mode. Call it between two transactions. */
  startWal(): void {
    // SQLite opens the WAL at the first read.
    this.#db.exec("PRAGMA journal_mode = WAL; SELECT 1 FROM store");
    this.#dataVersion = this.#readDataVersion();
  }

  #readDataVersion(): number {
    return this.#statements.version.get()!.data_version as number;
  }

  #refreshWalPosition(): void {
    this.#isWalPositionStale = false;
    if (this.#path === IN_MEMORY) return;
    const position = this.#statements.wal.get() as unknown as WalPosition;
    if (position.log >= 0) this.#walPosition = position;
  }
}
