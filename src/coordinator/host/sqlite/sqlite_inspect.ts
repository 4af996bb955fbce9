/**
 * Inspects a store's files before SQLite opens them, for both readers and writers, without
 * disturbing the locks that this process holds.
 */

import { realpathSync, statSync } from "node:fs";
import { statOrNull } from "../../../os/best_effort.ts";
import { FileLock } from "../../../os/file_lock.ts";
import { resolvePath } from "../../../os/files.ts";
import { OwnedError, Ownership, revalidate } from "../../../os/ownership.ts";
import {
  type Incompleteness,
  IncompleteStoreError,
  probeWritable,
  StoreInUseError,
  toFileError,
  toStoreError,
} from "./sqlite_errors.ts";
import { hasRollbackJournal, isStoreFile } from "./sqlite_schema.ts";
import {
  findIncompleteness,
  isCompleteWithoutWal,
  WAL_LAYOUT,
  walSizeBytes,
} from "./sqlite_stamp.ts";
import { readMarker } from "./store_marker.ts";

/**
 * How many times to inspect a main file and WAL that don't seem to belong together. A running
 * coordinator may have checkpointed between the reads of the two files.
 */
const INSPECTION_ATTEMPTS = 5;

/** How many connections this process has to each file. */
const openConnectionCounts = new Map<string, number>();

/** Returns the device and inode of the file at `path`, or null if there is none. */
export function fileIdentity(path: string): string | null {
  const info = statOrNull(path);
  return info && `${info.dev} ${info.ino}`;
}

/** Records that SQLite has a file open, until the result is disposed of. */
export function trackOpen(path: string): Disposable {
  const fileKey = fileIdentity(path) ?? path;
  openConnectionCounts.set(fileKey, (openConnectionCounts.get(fileKey) ?? 0) + 1);
  return {
    [Symbol.dispose]: () =>
      openConnectionCounts.set(fileKey, openConnectionCounts.get(fileKey)! - 1),
  };
}

export function isOpenInProcess(path: string): boolean {
  return (openConnectionCounts.get(fileIdentity(path) ?? path) ?? 0) > 0;
}

/** Returns the ownership of a store, unclaimed. */
export function ownershipOf(path: string): Ownership {
  const realPath = resolvePath(path);
  return new Ownership(`${realPath}-owner`, realPath);
}

/**
 * Keeps other machines out of a store until the result is disposed of.
 *
 * @throws {Error} with a one-line message that names the file, if the store is in use.
 */
export function claimStore(path: string): Ownership {
  using cleanup = new DisposableStack();
  try {
    using _lock = lockWalLocally(path);
    const ownership = cleanup.use(ownershipOf(path));
    ownership.claim();
    cleanup.move();
    return ownership;
  } catch (error) {
    throw error instanceof OwnedError ? toStoreError(error, path) : toFileError(error, path);
  }
}

/** Like {@linkcode lockWalLocally}, but also locks out the coordinators of other machines. */
export function lockWal(path: string): Disposable {
  using resources = new DisposableStack();
  resources.use(claimStore(path));
  resources.use(lockWalLocally(path)); // The claim may have replaced the WAL.
  return resources.move();
}

/**
 * Locks coordinators out of a store until the result is disposed of. Without a WAL there is nothing
 * to lock; SQLite creates one when it opens a store that a coordinator has used.
 *
 * @throws {Error} with a one-line message that names the file, if another process has the lock.
 */
export function lockWalLocally(path: string): Disposable {
  using resources = new DisposableStack();
  const realPath = fileIdentity(path) === null ? path : realpathSync(path);
  revalidate(`${realPath}-wal`); // Another machine may just have removed it.
  if (walSizeBytes(realPath) !== null) {
    const lock = resources.use(new FileLock(realPath));
    // NFS grants an exclusive lock only on a file that is open for writing.
    const write = probeWritable(`${realPath}-wal`) === null;
    const wal = Deno.openSync(`${realPath}-wal`, { read: true, write });
    if (!lock.tryAcquire(wal)) throw new StoreInUseError(path);
  }
  return resources.move();
}

export interface StoreInspection {
  /** The path without symbolic links. SQLite keeps the WAL next to it. */
  readonly realPath: string;
  /** False if the file is missing or empty. */
  readonly hasStore: boolean;
  readonly incomplete: Incompleteness | null;
}

/**
 * Inspects the files of a store.
 *
 * @param acceptedKinds The kinds of incompleteness that the caller handles.
 * @throws {Error} if the file isn't a store, or is an incomplete copy.
 */
export function inspectStoreFiles(
  path: string,
  acceptedKinds: readonly Incompleteness[],
): StoreInspection {
  const hasStore = isOpenInProcess(path) || isStoreFile(path);
  const exists = statSync(path, { throwIfNoEntry: false }) !== undefined;
  const realPath = exists ? realpathSync(path) : path;
  let incomplete: Incompleteness | null = null;
  const hasWal = (walSizeBytes(realPath) ?? 0) >= WAL_LAYOUT.headerBytes;
  const needsNoWal = hasStore && !isOpenInProcess(path) && hasRollbackJournal(path);
  if (needsNoWal && hasWal) {
    incomplete = "foreign-wal";
  } else if (hasStore) {
    for (let attempt = 0; attempt < INSPECTION_ATTEMPTS; attempt++) {
      incomplete = findIncompleteness(realPath);
      if (incomplete === null) break;
    }
  } else if (hasWal || readMarker(realPath) !== null) {
    incomplete = "empty";
  }
  // A foreign WAL remains when a complete copy is written over a store that had crashed.
  const isRestore = incomplete === "foreign-wal" && isCompleteWithoutWal(realPath, needsNoWal);
  if (incomplete !== null && !acceptedKinds.includes(incomplete) && !isRestore) {
    throw new IncompleteStoreError(path, incomplete);
  }
  return { realPath, hasStore, incomplete };
}
