/** Locks and verifies a data directory, without changing what it holds. */

import { existsSync, lstatSync } from "node:fs";
import { join } from "node:path";
import { tryLockPath } from "../../../os/file_lock.ts";
import { Ownership } from "../../../os/ownership.ts";
import { PAGE_BYTES, readAt, readWal } from "../../../os/sqlite_wal.ts";
import { TransientError } from "../../../os/transient_error.ts";
import type { MemberState } from "../../protocol/durable/store.ts";
import { MARKER_BYTES, readCommitMarker } from "./commit_marker.ts";
import { LogDatabase } from "./log_database.ts";
import type { SnapshotFiles } from "./snapshot_files.ts";
import { Damage } from "./storage_errors.ts";

export const DATABASE_FILE = "member.db";
export const MARKER_FILE = "member.commits";
export const COMMIT_INDEX_FILE = "mpcomm-commit-index";
const OWNER_FILE = "mpcomm-owner";

/** The write and read versions in SQLite's header, and their value with a write-ahead log. */
const VERSIONS_OFFSET = 18;
const WAL_VERSION = 2;

/** The first bytes of each file that SQLite writes (https://sqlite.org/fileformat2.html), in hex. */
const SIGNATURES: Readonly<Record<string, string>> = {
  [DATABASE_FILE]: "53514c697465",
  [`${DATABASE_FILE}-wal`]: "377f06",
  [`${DATABASE_FILE}-journal`]: "d9d505f920a163d7",
};

export interface DirectoryContents {
  /** Null if no member has used the directory. */
  readonly state: MemberState | null;
  readonly firstIndex: number;
  readonly lastIndex: number;
  readonly logBytes: number;
}

export class DirectoryInUseError extends TransientError {}

export interface DirectoryLock extends Disposable {
  /** Unclaimed at first. A writer must claim it. */
  readonly ownership: Ownership;
}

/**
 * Takes the directory's lock, which lasts until it is disposed of or the process exits.
 *
 * @throws {DirectoryInUseError} if another process has it.
 * @throws {OwnedError} if another machine may be using the directory.
 */
export function lockDirectory(path: string): DirectoryLock {
  if (!Deno.statSync(path).isDirectory) throw new Error("it isn't a directory");
  using cleanup = new DisposableStack();
  const lock = cleanup.use(tryLockPath(path));
  if (lock === null) throw new DirectoryInUseError("another process is using it");
  const realPath = Deno.realPathSync(path);
  const ownership = new Ownership(join(realPath, OWNER_FILE), join(realPath, DATABASE_FILE));
  cleanup.use(ownership).inspect();
  const resources = cleanup.move();
  return { ownership, [Symbol.dispose]: () => resources.dispose() };
}

/**
 * Reads everything in a locked directory.
 *
 * @throws {Damage} or an error of SQLite, if anything is missing or altered.
 */
export function verifyDirectory(path: string, snapshots: SnapshotFiles): DirectoryContents {
  for (const [name, signature] of Object.entries(SIGNATURES)) {
    verifySignature(path, name, signature);
  }
  const markerBytes = sizeOfRegularFile(path, MARKER_FILE);
  if (markerBytes > MARKER_BYTES) throw foreignFileError(MARKER_FILE);
  if (sizeOfRegularFile(path, COMMIT_INDEX_FILE) > MARKER_BYTES) {
    throw foreignFileError(COMMIT_INDEX_FILE);
  }
  const { commitCount, ...contents } = readDatabase(join(path, DATABASE_FILE));
  if (contents.state?.snapshot) snapshots.verify(contents.state.snapshot);
  const hasSnapshot = snapshots.findPublished();
  if (commitCount < Math.max(readCommitMarker(join(path, MARKER_FILE)), Number(hasSnapshot))) {
    throw new Damage(`${DATABASE_FILE} or its write-ahead log has lost its latest changes`);
  }
  // A marker may be torn, but it is empty until the first commit.
  if (commitCount === 0 && markerBytes > 0) throw foreignFileError(MARKER_FILE);
  if (commitCount === 0 && hasTracesOfCommits(path)) {
    throw new Damage(`${DATABASE_FILE} is missing or empty, but a member has used the directory`);
  }
  return contents;
}

/** A new directory has no commit index, and its sentinel is `commit-1`; see `CopyDetector`. */
function hasTracesOfCommits(path: string): boolean {
  return existsSync(join(path, COMMIT_INDEX_FILE)) ||
    [...Deno.readDirSync(path)].some(({ name, isFile }) =>
      isFile && Number(/^commit-(\d+)$/.exec(name)?.[1]) > 1 &&
      Deno.readTextFileSync(join(path, name)).startsWith("mpcomm member")
    );
}

function foreignFileError(name: string): Error {
  return new Error(`${name} wasn't created by a member, which needs that name; move it elsewhere`);
}

/** Returns 0 for a missing file. @throws {Error} for a folder, a symbolic link or a device. */
function sizeOfRegularFile(folder: string, name: string): number {
  const info = lstatSync(join(folder, name), { throwIfNoEntry: false });
  if (info?.isFile() === false) throw foreignFileError(name);
  return info?.size ?? 0;
}

/** SQLite would overwrite or delete a file that it doesn't recognize. A crash may leave zeros. */
function verifySignature(folder: string, name: string, signature: string): void {
  const head = new Uint8Array(Math.min(sizeOfRegularFile(folder, name), signature.length / 2));
  if (head.length === 0) return;
  using file = Deno.openSync(join(folder, name));
  readAt(file, 0, head);
  if (signature.startsWith(head.toHex()) || head.every((byte) => byte === 0)) return;
  throw new Damage(`${name} has an altered header, or wasn't created by a member`);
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

/** With another version in its header, SQLite would read the database but refuse to write it. */
function verifyHeader(path: string): void {
  using file = Deno.openSync(path);
  const versions = new Uint8Array(2);
  readAt(file, VERSIONS_OFFSET, versions);
  if (versions.some((version) => version !== WAL_VERSION)) {
    throw new Damage("the database's header is altered");
  }
}

/** @throws {Error} if the disk fails. */
function readToEnd(path: string): void {
  using file = Deno.openSync(path);
  const buffer = new Uint8Array(16 * PAGE_BYTES);
  while (file.readSync(buffer) !== null) {
    // Only an error is of interest.
  }
}

/** SQLite would delete a write-ahead log without commits, when it closes the database. */
export function openDatabaseToRead(path: string): LogDatabase {
  return new LogDatabase(path, hasWalCommits(`${path}-wal`) ? "read-with-wal" : "read-file");
}

function readDatabase(path: string): DirectoryContents & { readonly commitCount: number } {
  const sizeBytes = existsSync(path) ? Deno.statSync(path).size : 0;
  // Only the first page is ever written under a rollback journal, and SQLite will take it back.
  const isUnfinished = sizeBytes <= PAGE_BYTES && existsSync(`${path}-journal`);
  if ((sizeBytes === 0 || isUnfinished) && !existsSync(`${path}-wal`)) {
    return { state: null, firstIndex: 1, lastIndex: 0, logBytes: 0, commitCount: 0 };
  }
  // SQLite deletes the write-ahead log of an empty database, even when it only reads.
  if (sizeBytes < PAGE_BYTES) throw new Damage(`${DATABASE_FILE} is missing or cut short`);
  const database = openDatabaseToRead(path);
  try {
    database.verify();
    verifyHeader(path);
    const { stored, firstIndex, lastIndex, commitCount } = database;
    const logBytes = database.bytesAfter(firstIndex - 1);
    return { state: stored?.state ?? null, firstIndex, lastIndex, logBytes, commitCount };
  } catch (error) {
    // SQLite reports a read past the end of the file like a failure of the disk.
    if (!/^disk I\/O error/.test((error as Error).message)) throw error;
    readToEnd(path);
    throw new Damage(`${DATABASE_FILE} is cut short`);
  } finally {
    database.close();
  }
}
