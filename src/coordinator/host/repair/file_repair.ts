/**
 * Replaces a damaged store's file with a new one that has all recoverable data. The damaged files
 * are kept under other names, and a failed repair changes nothing.
 */

import { constants, copyFileSync, lstatSync, rmSync, statSync } from "node:fs";
import { writeStoreFile } from "../copy/file_target.ts";
import type { CopyOptions } from "../copy/store_copy.ts";
import { requireWritable, StoreInUseError, toFileError } from "../sqlite/sqlite_errors.ts";
import { fileIdentity, lockWal } from "../sqlite/sqlite_inspect.ts";
import { checkFile } from "./file_check.ts";
import { type CheckOutcome, toCheckOutcome, toRepairedState } from "./findings.ts";

const DATA_FILE_SUFFIXES = ["", "-wal"];

/**
 * Checks a store, and repairs it if it is damaged and anything is recoverable.
 *
 * @throws {Error} with a one-line message that names the file.
 */
export async function repairFile(path: string, options: CopyOptions): Promise<CheckOutcome> {
  const realPath = Deno.realPathSync(path);
  lockWal(path)[Symbol.dispose](); // Refuse a running store before reading it.
  const versionBeforeCheck = fileVersion(realPath);
  const { findings, salvage } = await checkFile(path, options);
  const outcome = toCheckOutcome(findings);
  if (outcome.result === "whole" || findings.state === null) return outcome;

  requireWritable(path);
  using _lock = lockWal(path);
  const original = findUnusedName(realPath);
  const originalIdentity = fileIdentity(realPath);
  const { isBackup } = findings;
  let salvaged = findings;
  await writeStoreFile(path, async (sink) => {
    salvaged = await salvage(sink);
    if (salvaged.state === null) throw new StoreInUseError(path);
    return toRepairedState(salvaged.state, salvaged.lost);
  }, {
    ...options,
    isBackup,
    beforeChange(): void {
      // A coordinator may have started before the lock was taken, or there was no WAL to lock.
      if (fileVersion(realPath) !== versionBeforeCheck) throw new StoreInUseError(path);
      keepOriginal(realPath, original);
    },
  }).catch((error) => {
    if (fileIdentity(realPath) === originalIdentity) restoreOriginal(realPath, original);
    throw error;
  });
  // The history now records the loss that the marker file showed.
  if (!isBackup) rmSync(`${realPath}-marker`, { force: true });
  return { result: "repaired", findings: salvaged, original };
}

/** Returns a string that changes whenever the data does. */
function fileVersion(path: string): string {
  return DATA_FILE_SUFFIXES.map((suffix) => {
    const originalIdentity = statSync(path + suffix, { throwIfNoEntry: false });
    return originalIdentity?.size
      ? `${originalIdentity.ino} ${originalIdentity.size} ${originalIdentity.mtimeMs}`
      : "";
  }).join();
}

function findUnusedName(path: string): string {
  for (let number = 1;; number++) {
    const name = `${path}.damaged${number === 1 ? "" : `.${number}`}`;
    if (
      DATA_FILE_SUFFIXES.every((suffix) => !lstatSync(name + suffix, { throwIfNoEntry: false }))
    ) {
      return name;
    }
  }
}

/**
 * Links or copies the files to `name` instead of renaming them, so that the store's path always
 * exists.
 */
function keepOriginal(path: string, name: string): void {
  try {
    for (const suffix of DATA_FILE_SUFFIXES) {
      if (!statSync(path + suffix, { throwIfNoEntry: false })) continue;
      try {
        Deno.linkSync(path + suffix, name + suffix);
      } catch {
        // Not every file system has hard links.
        copyFileSync(path + suffix, name + suffix, constants.COPYFILE_EXCL);
        using copy = Deno.openSync(name + suffix, { write: true });
        copy.syncSync();
      }
    }
  } catch (error) {
    throw toFileError(error, name);
  }
}

/** Undoes `keepOriginal`, and the removal of the WAL that precedes the rename of the new file. */
function restoreOriginal(path: string, name: string): void {
  if (fileIdentity(`${path}-wal`) === null && fileIdentity(`${name}-wal`) !== null) {
    Deno.renameSync(`${name}-wal`, `${path}-wal`);
  }
  for (const suffix of DATA_FILE_SUFFIXES) rmSync(name + suffix, { force: true });
}
