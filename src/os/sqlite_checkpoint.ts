/**
 * Explicit checkpoints of SQLite's write-ahead log (WAL).
 *
 * SQLite discards the result of an automatic checkpoint (see `sqlite3WalDefaultHook`), and that of
 * the checkpoint at close. So every writer turns the former off, and runs its own before it closes.
 * A failed checkpoint loses nothing: its frames stay in the WAL, and the next process copies them.
 */

import type { DatabaseSync } from "node:sqlite";

export const NO_AUTOMATIC_CHECKPOINTS = "PRAGMA wal_autocheckpoint = 0";

/** Selects the {@linkcode WalPosition}. It only works between transactions. */
export const WAL_POSITION_QUERY = "PRAGMA wal_checkpoint(NOOP)";

/** The WAL's total and checkpointed frame counts, named after SQLite's columns. */
export interface WalPosition {
  readonly log: number;
  readonly checkpointed: number;
}

/**
 * Copies the WAL to the main file. Returns false if other connections have prevented part of that.
 *
 * @throws {Error} from SQLite, if a write or a sync fails.
 */
export function checkpoint(db: DatabaseSync, mode: "PASSIVE" | "RESTART" | "TRUNCATE"): boolean {
  const { busy, log, checkpointed } = db.prepare(`PRAGMA wal_checkpoint(${mode})`).get()!;
  return busy === 0 && log === checkpointed;
}
