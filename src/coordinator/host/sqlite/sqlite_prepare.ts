/**
 * Prepares the files at a store's path before a coordinator opens them with SQLite, and undoes the
 * preparation if the coordinator fails to start.
 *
 * A complete main file that replaces a crashed store counts as a restore, and the leftover WAL is
 * kept under another name.
 */

import { rmSync } from "node:fs";
import { renameFile } from "../../../os/durable_file.ts";
import { requireWritable, toFileError } from "./sqlite_errors.ts";
import {
  inspectStoreFiles,
  isOpenInProcess,
  lockWalLocally,
  type StoreInspection,
} from "./sqlite_inspect.ts";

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
  using _lock = incomplete !== null || !hasStore ? lockWalLocally(path) : null;
  const foreignWalPath = incomplete === "foreign-wal" ? moveWalAside(realPath) : null;
  const warnings = foreignWalPath === null ? [] : [
    `${path} was replaced, and ${path}-wal has changes of the previous file; it is kept as ${foreignWalPath}`,
  ];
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
