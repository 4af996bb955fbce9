/**
 * Prepares the files at a store's path before a coordinator opens them with SQLite, and undoes the
 * preparation if the coordinator fails to start.
 *
 * A complete main file that replaces a crashed store counts as a restore, and the leftover WAL is
 * kept under another name. An empty file only causes a warning, because a failed copy looks like
 * `--store $(mktemp)`, which releases accept.
 */

import { existsSync, rmSync } from "node:fs";
import { renameFile } from "../../../os/durable_file.ts";
import { requireWritable, toFileError } from "./sqlite_errors.ts";
import {
  inspectStoreFiles,
  isOpenInProcess,
  lockWal,
  type StoreInspection,
} from "./sqlite_inspect.ts";
import { walSizeBytes } from "./sqlite_stamp.ts";

/** Files that are ready to be opened. */
export interface PreparedFiles extends StoreInspection {
  /**
   * The path to which a write-ahead log (WAL) that doesn't belong to the store was moved, or null
   * if there was no such WAL.
   */
  readonly foreignWalPath: string | null;
  /** Warnings for the operator. */
  readonly warnings: readonly string[];
}

/**
 * Refuses an incomplete copy, and moves aside files that don't belong to the store.
 *
 * @param fresh Whether the store's contents will be discarded, so that it needn't be complete.
 * @throws {Error} with a one-line message that names the file. In that case, no file has changed.
 */
export function prepareFiles(path: string, fresh: boolean): PreparedFiles {
  // SQLite would open a read-only file for reading, and leave behind a WAL that the store's owner
  // can't write to.
  if (!isOpenInProcess(path)) requireWritable(path);
  const inspection = inspectStoreFiles(path, fresh ? ["missing-wal", "foreign-wal", "empty"] : []);
  const { realPath, hasStore, incomplete } = inspection;
  // A coordinator may still be running on a file that was deleted or overwritten.
  using _lock = incomplete !== null || !hasStore ? lockWal(path) : null;
  const warnings: string[] = [];
  // An interrupted copy leaves an empty file, but so does `mktemp`.
  if (!hasStore && !fresh && existsSync(path)) {
    warnings.push(
      `${path} was an empty file, so this is a new store. If it should have been a copy of a store, that ` +
        "copy failed: stop the coordinator, and copy or restore it again",
    );
  }
  // SQLite would discard a WAL whose main file is missing, although that file may only have been
  // moved.
  const isOrphan = !hasStore && !fresh && (walSizeBytes(realPath) ?? 0) > 0;
  const foreignWalPath = incomplete === "foreign-wal" || isOrphan ? moveWalAside(realPath) : null;
  if (foreignWalPath !== null) {
    const reason = isOrphan
      ? `${path} was missing, so this is a new store, but ${path}-wal has changes of an earlier one`
      : `${path} was replaced, and ${path}-wal has changes of the previous file`;
    warnings.push(`${reason}; it is kept as ${foreignWalPath}`);
  }
  // Remove any old marker. Otherwise a crash during creation would leave an empty file with a
  // marker, which looks like a lost store.
  if (!hasStore) removeFiles(realPath, ["-marker"]);
  return { ...inspection, foreignWalPath, warnings };
}

/** Renames the WAL to an unused name, and returns that name. */
function moveWalAside(path: string): string {
  let newPath = `${path}-wal.foreign`;
  for (let number = 2; pathExists(newPath); number++) newPath = `${path}-wal.foreign.${number}`;
  try {
    renameFile(`${path}-wal`, newPath);
  } catch (error) {
    throw toFileError(error, `${path}-wal`);
  }
  // Remove the WAL's index, which a program that still has the earlier store open would keep in
  // use.
  removeFiles(path, ["-shm"]);
  return newPath;
}

/** Restores a WAL that was moved aside, after a failed start. */
export function restoreWal({ realPath, foreignWalPath }: PreparedFiles): void {
  try {
    if (foreignWalPath !== null && !pathExists(`${realPath}-wal`)) {
      renameFile(foreignWalPath, `${realPath}-wal`);
    }
  } catch {
    // The WAL is kept under its new name, and the original error matters more.
  }
}

/** Removes the files with these suffixes, ignoring errors. */
export function removeFiles(path: string, suffixes: readonly string[]): void {
  for (const suffix of suffixes) {
    try {
      rmSync(path + suffix, { force: true });
    } catch {
      // The next start detects any file that couldn't be removed.
    }
  }
}

/** Whether anything exists at `path`, including a dangling link. */
export function pathExists(path: string): boolean {
  try {
    Deno.lstatSync(path);
    return true;
  } catch (error) {
    return !(error instanceof Deno.errors.NotFound);
  }
}
