/** Locks and verifies a data directory, without changing what it holds. */

import { existsSync } from "node:fs";
import { join } from "node:path";
import { readWal } from "../../../os/sqlite_wal.ts";
import { TransientError } from "../../../os/transient_error.ts";
import type { MemberState } from "../../protocol/durable/store.ts";
import { readCommitMarker } from "./commit_marker.ts";
import { LogDatabase } from "./log_database.ts";
import type { SnapshotFiles } from "./snapshot_files.ts";
import { Damage } from "./storage_errors.ts";

export const DATABASE_FILE = "member.db";
export const MARKER_FILE = "member.commits";

export interface DirectoryContents {
  /** Null if no member has used the directory. */
  readonly state: MemberState | null;
  readonly firstIndex: number;
  readonly lastIndex: number;
  readonly logBytes: number;
}

export class DirectoryInUseError extends TransientError {}

/**
 * Takes the directory's lock, which lasts until the returned file is closed or the process exits.
 *
 * @throws {DirectoryInUseError} if another process has it.
 */
export function lockDirectory(path: string): Deno.FsFile {
  const folder = Deno.openSync(path);
  try {
    if (!folder.statSync().isDirectory) throw new Error("it isn't a directory");
    if (!folder.tryLockSync(true)) throw new DirectoryInUseError("another process is using it");
    return folder;
  } catch (error) {
    folder.close();
    throw error;
  }
}

/**
 * Reads everything in a locked directory.
 *
 * @throws {Damage} or an error of SQLite, if anything is missing or altered.
 */
export function verifyDirectory(path: string, snapshots: SnapshotFiles): DirectoryContents {
  const databasePath = join(path, DATABASE_FILE);
  const { commitCount, ...contents } = readDatabase(databasePath);
  const hasSnapshot = Deno.readDirSync(path).some(({ name }) => name.startsWith("snapshot-"));
  if (commitCount < Math.max(readCommitMarker(join(path, MARKER_FILE)), Number(hasSnapshot))) {
    throw new Damage(`${DATABASE_FILE} or its write-ahead log has lost its latest changes`);
  }
  if (contents.state?.snapshot) snapshots.verify(contents.state.snapshot);
  return contents;
}

/**
 * Whether SQLite will find a commit in the write-ahead log.
 *
 * @throws {Damage} if it would silently drop the commits after a damaged frame.
 */
function hasWalCommits(path: string): boolean {
  if (!existsSync(path)) return false;
  using file = Deno.openSync(path);
  const { damagedAt, pageCount } = readWal(file);
  if (damagedAt !== null) throw new Damage("the write-ahead log has a wrong checksum");
  return pageCount !== null;
}

function readDatabase(path: string): DirectoryContents & { readonly commitCount: number } {
  // SQLite deletes the write-ahead log of an empty database, even when it only reads.
  if (!existsSync(path) || Deno.statSync(path).size === 0) {
    if (existsSync(`${path}-wal`)) throw new Damage(`${DATABASE_FILE} is missing or empty`);
    return { state: null, firstIndex: 1, lastIndex: 0, logBytes: 0, commitCount: 0 };
  }
  // It also deletes a log without commits, when it closes the database.
  const mode = hasWalCommits(`${path}-wal`) ? "read-with-wal" : "read-file";
  const database = new LogDatabase(path, mode);
  try {
    database.verify();
    const { stored, firstIndex, lastIndex, commitCount } = database;
    const logBytes = database.bytesAfter(firstIndex - 1);
    return { state: stored?.state ?? null, firstIndex, lastIndex, logBytes, commitCount };
  } finally {
    database.close();
  }
}
