/**
 * Restores a backup into a data directory.
 *
 * The directory may be a mount point, so it can't be replaced by a rename. See `BackupRestore`.
 */

import { existsSync, lchownSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { resolvePath } from "../../../os/files.ts";
import type { BackupHeader } from "../../protocol/durable/backup.ts";
import { BackupRestore } from "../../protocol/durable/backup_restore.ts";
import { UNFINISHED_RESTORE_DAMAGE } from "../../protocol/durable/disaster_recovery.ts";
import { positionAt } from "../../protocol/durable/roster.ts";
import { DataDirectory } from "../storage/data_directory.ts";
import { inspectDirectory, isMemberFile } from "../storage/offline_directory.ts";
import {
  BackupFileError,
  type BackupSummary,
  type CopyOptions,
  readBackup,
  summarizeBackup,
} from "./backup_file.ts";

export interface RestoreOptions extends CopyOptions {
  /** Whether to replace a group's data. */
  readonly mayReplace: boolean;
  /** Called if the directory is unusable from now until a restore succeeds. */
  readonly onIncomplete: () => void;
}

export interface RestoreResult extends BackupSummary {
  readonly nextPosition: number;
}

/** @throws {Error} with a one-line message that names the file or the directory. */
export async function restoreBackup(
  file: string,
  path: string,
  options: RestoreOptions,
): Promise<RestoreResult> {
  const { mayReplace, signal, onProgress } = options;
  if (existsSync(path)) checkDestination(file, path, mayReplace);
  for await (const _part of readBackup(file, (sizeBytes) => onProgress("checked", sizeBytes))) {
    signal.throwIfAborted();
  }
  const directory = DataDirectory.open(path);
  try {
    const groupId = directory.state?.groupId ?? null;
    requireReplaceable(path, groupId, mayReplace); // A member may have run in the meantime.
    const restore = new BackupRestore(directory, Date.now());
    if (groupId === null) options.onIncomplete();
    const header = await replaceContents(restore, file, options);
    const nextPosition = positionAt(header.lastIndex + 1, directory.state!.view!.recoveries);
    return { ...summarizeBackup(header), nextPosition };
  } finally {
    await directory.close();
    inheritOwner(path);
  }
}

function checkDestination(file: string, path: string, mayReplace: boolean): void {
  const realFile = resolvePath(file);
  if (dirname(realFile) === resolvePath(path) && isMemberFile(basename(realFile))) {
    throw new BackupFileError(file, "a member uses that name in its data directory");
  }
  const inspection = inspectDirectory(path);
  if (inspection.condition === "damaged" && inspection.damage !== UNFINISHED_RESTORE_DAMAGE) {
    throw new Error(`${path} is damaged: ${inspection.damage}; move it aside first`);
  }
  if (inspection.condition === "intact") {
    requireReplaceable(path, inspection.member.groupId, mayReplace);
  }
}

function requireReplaceable(path: string, groupId: string | null, mayReplace: boolean): void {
  if (groupId === null || mayReplace) return;
  throw new Error(`${path} already holds a group's data; --fresh replaces it`);
}

async function replaceContents(
  restore: BackupRestore,
  file: string,
  { signal, onProgress }: CopyOptions,
): Promise<BackupHeader> {
  let header!: BackupHeader;
  try {
    for await (const part of readBackup(file, (sizeBytes) => onProgress("copied", sizeBytes))) {
      signal.throwIfAborted();
      if (part.type === "header") header = part.header;
      restore.write(part);
    }
  } catch (error) {
    restore.discardDownload(); // It may have filled the disk.
    throw error;
  }
  if (restore.finish()) return header;
  throw new BackupFileError(file, new SyntaxError("its snapshot has a wrong checksum"));
}

/** Root often restores for a member that runs as the directory's owner. */
function inheritOwner(path: string): void {
  if (Deno.uid() !== 0) return;
  const { uid, gid } = Deno.statSync(path);
  if (uid === 0) return;
  for (const { name } of Deno.readDirSync(path)) {
    if (isMemberFile(name)) lchownSync(join(path, name), uid!, gid!);
  }
}
