/**
 * Replaces a damaged store's file with a new one that has all recoverable data. The damaged files
 * are kept under other names, and a failed repair changes nothing.
 */

import { constants, copyFileSync, lstatSync, rmSync, statSync } from "node:fs";
import { dirname } from "node:path";
import { renameFile, syncFolderSync } from "../../../os/durable_file.ts";
import { syncFileSync } from "../../../os/file_sync.ts";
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
  lockWal(path)[Symbol.dispose](); // Fail before reading the store if a coordinator is using it.
  const versionBeforeCheck = fileVersion(realPath);
  const { findings, salvage } = await checkFile(path, options);
  const outcome = toCheckOutcome(findings);
  if (outcome.result === "whole" || findings.state === null) return outcome;

  requireWritable(path);
  using _lock = lockWal(path);
  const damagedCopyPath = findUnusedDamagedPath(realPath);
  const originalIdentity = fileIdentity(realPath);
  const { isBackup } = findings;
  let salvagedFindings = findings;
  await writeStoreFile(path, async (sink) => {
    salvagedFindings = await salvage(sink);
    if (salvagedFindings.state === null) throw new StoreInUseError(path);
    return toRepairedState(salvagedFindings.state, salvagedFindings.lost);
  }, {
    ...options,
    isBackup,
    beforeChange(): void {
      // A coordinator may have started before the lock was taken, or there may have been no WAL to
      // lock.
      if (fileVersion(realPath) !== versionBeforeCheck) throw new StoreInUseError(path);
      keepOriginal(realPath, damagedCopyPath);
    },
  }).catch((error) => {
    if (fileIdentity(realPath) === originalIdentity) restoreOriginal(realPath, damagedCopyPath);
    throw error;
  });
  // The history now records the loss that the marker file showed.
  if (!isBackup) rmSync(`${realPath}-marker`, { force: true });
  return { result: "repaired", findings: salvagedFindings, original: damagedCopyPath };
}

/** Returns a string that changes whenever the store's data changes. */
function fileVersion(path: string): string {
  return DATA_FILE_SUFFIXES.map((suffix) => {
    const stats = statSync(path + suffix, { throwIfNoEntry: false });
    return stats?.size ? `${stats.ino} ${stats.size} ${stats.mtimeMs}` : "";
  }).join();
}

function findUnusedDamagedPath(path: string): string {
  for (let number = 1;; number++) {
    const candidatePath = `${path}.damaged${number === 1 ? "" : `.${number}`}`;
    if (
      DATA_FILE_SUFFIXES.every((suffix) =>
        !lstatSync(candidatePath + suffix, { throwIfNoEntry: false })
      )
    ) {
      return candidatePath;
    }
  }
}

/**
 * Preserves the store's files under `keptPath`. They are linked or copied rather than renamed, so
 * that the store's path always exists.
 */
function keepOriginal(path: string, keptPath: string): void {
  try {
    for (const suffix of DATA_FILE_SUFFIXES) {
      if (!statSync(path + suffix, { throwIfNoEntry: false })) continue;
      try {
        Deno.linkSync(path + suffix, keptPath + suffix);
      } catch {
        // Not every file system has hard links.
        copyFileSync(path + suffix, keptPath + suffix, constants.COPYFILE_EXCL);
        using copy = Deno.openSync(keptPath + suffix, { write: true });
        syncFileSync(copy, keptPath + suffix, "all");
      }
    }
    syncFolderSync(dirname(keptPath));
  } catch (error) {
    throw toFileError(error, keptPath);
  }
}

/**
 * Undoes `keepOriginal`. Also puts the WAL back if it was removed in preparation for renaming the
 * new file.
 */
function restoreOriginal(path: string, keptPath: string): void {
  if (fileIdentity(`${path}-wal`) === null && fileIdentity(`${keptPath}-wal`) !== null) {
    renameFile(`${keptPath}-wal`, `${path}-wal`);
  }
  for (const suffix of DATA_FILE_SUFFIXES) rmSync(keptPath + suffix, { force: true });
}
