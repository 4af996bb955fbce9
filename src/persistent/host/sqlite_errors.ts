/**
 * Describes what went wrong with a store's file, in one line that names it.
 *
 * @module
 */

import { statSync } from "node:fs";
import { fileReason } from "../../core/host/files.ts";
import { TransientError } from "../../core/host/transient_error.ts";
import { folderOf } from "./named_file.ts";

/** Reasons that are found in more than one way. */
export const DAMAGED =
  "the store is damaged; `mpcomm coordinator check --repair` saves what is left";
export const IN_USE = "another process is using this store";
export const DISK_FULL = "the disk is full";
const IO_ERROR = "the disk can't be read or written";

/** How to report one of SQLite's errors. Deno passes on its message, but not its number. */
interface Failure {
  readonly pattern: RegExp;
  readonly reason: string;
  /** Whether a retry may succeed. */
  readonly isTransient: boolean;
}

/** SQLite doesn't say why it can't open a file, or only for reading: see {@linkcode accessError}. */
const NO_ACCESS = /^(unable to open database file|attempt to write a readonly database)/;

const FAILURES: readonly Failure[] = [
  {
    pattern: /^(database is locked|locking protocol)/,
    reason: IN_USE,
    isTransient: true,
  },
  { pattern: /^database or disk is full/, reason: DISK_FULL, isTransient: true },
  { pattern: /^disk I\/O error/, reason: IO_ERROR, isTransient: true },
  { pattern: /^out of memory/, reason: "out of memory", isTransient: true },
  { pattern: NO_ACCESS, reason: "the file can't be opened for writing", isTransient: true },
  {
    pattern: /^(database disk image is malformed|file is not a database)/,
    reason: DAMAGED,
    isTransient: false,
  },
  {
    pattern: /^(malformed database schema|no such (column|table))/,
    reason: DAMAGED,
    isTransient: false,
  },
];

/** A failure that is already described. */
export class StoreError extends Error {}

/** How a copy of a store is incomplete. */
export type Incompleteness = "missing-wal" | "foreign-wal" | "empty";

/** The files at a path aren't one whole store. */
export class IncompleteStoreError extends StoreError {
  readonly kind: Incompleteness;

  constructor(path: string, kind: Incompleteness) {
    const repair = "`mpcomm coordinator check --repair`";
    const reasons = {
      "missing-wal":
        `an incomplete copy: its latest changes are in ${path}-wal, which is missing ` +
        `or empty. Put that file beside it, or accept the loss with ${repair}`,
      "foreign-wal":
        `${path}-wal belongs to another store, or to another state of this one. If you ` +
        `have restored a backup, delete ${path}-wal or run ${repair}`,
      "empty": "the file is empty, but a store was here. Restore a backup, or start a new group " +
        "with --fresh",
    };
    super(`${path}: ${reasons[kind]}`);
    this.kind = kind;
  }
}

/** A failure that may pass by itself. */
export function transientError(path: string, reason: string): StoreError {
  return new StoreError(`${path}: ${reason}`, { cause: new TransientError(reason) });
}

/** What went wrong with the store at `path`, in one line. */
export function storeError(error: unknown, path: string): Error {
  if (error instanceof StoreError) return error;
  const [said] = (error as Error).message.split("\n");
  const isUnreadable = error instanceof SyntaxError || error instanceof TypeError;
  if (isUnreadable) return new StoreError(`${path}: ${DAMAGED}`, { cause: error });
  const failure = FAILURES.find(({ pattern }) => pattern.test(said!));
  const cause = failure?.isTransient ? new TransientError(said, { cause: error }) : error;
  return new StoreError(`${path}: ${failure?.reason ?? said}`, { cause });
}

/** The same for an error of the file system. */
export function fileError(error: unknown, path: string): Error {
  if (error instanceof StoreError) return error;
  return new StoreError(`${path}: ${fileReason(error)}`, { cause: error });
}

/** The same for a store that couldn't be opened for writing, and that this process has closed. */
export function openingError(error: unknown, path: string): Error {
  const isNoAccess = NO_ACCESS.test((error as Error).message);
  return (isNoAccess ? accessError(path) : null) ?? storeError(error, path);
}

/** Whether SQLite may have failed for lack of space. It reports a quota or a file size limit as an I/O
 * error. */
export function mayBeFull(error: unknown): boolean {
  const failure = FAILURES.find(({ pattern }) => pattern.test((error as Error).message));
  return failure?.reason === DISK_FULL || failure?.reason === IO_ERROR;
}

/** Why SQLite can't write to the store or create its journal beside it: a missing permission, a
 * read-only file system, too many open files. Null if nothing is in the way now. The store must be
 * closed, because closing any descriptor of a file releases the process's locks on it. */
function accessError(path: string): Error | null {
  try {
    Deno.openSync(path, { write: true, create: true }).close();
    for (const journal of [`${path}-wal`, `${path}-shm`, `${path}-journal`]) {
      if (statSync(journal, { throwIfNoEntry: false })) {
        Deno.openSync(journal, { write: true }).close();
      }
    }
    Deno.removeSync(Deno.makeTempFileSync({ dir: folderOf(path) || "." }));
    return null;
  } catch (error) {
    const isForbidden = error instanceof Deno.errors.PermissionDenied;
    const reason = isForbidden ? "no permission to write" : fileReason(error);
    return new StoreError(`${path}: ${reason}`, { cause: error });
  }
}
