/**
 * Restores a backup into a data directory.
 *
 * The directory may be a mount point, so it can't be replaced by a rename. Instead one transaction
 * replaces what it holds. An empty directory is marked first, so that no member takes it for empty
 * after an interruption.
 */

import { existsSync, lchownSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { resolvePath } from "../../../os/files.ts";
import type { BackupHeader } from "../../protocol/durable/backup.ts";
import { restoredState, UNFINISHED_RESTORE } from "../../protocol/durable/disaster_recovery.ts";
import { positionAt } from "../../protocol/durable/roster.ts";
import type { MemberState, SnapshotInfo } from "../../protocol/durable/store.ts";
import { DataDirectory } from "../storage/data_directory.ts";
import {
  inspectDirectory,
  isMemberFile,
  UNFINISHED_RESTORE_DAMAGE,
} from "../storage/offline_directory.ts";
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
    if (groupId === null) {
      directory.saveState(UNFINISHED_RESTORE);
      directory.sync();
      options.onIncomplete();
    }
    return await replaceContents(directory, file, options);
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
  directory: DataDirectory,
  file: string,
  { signal, onProgress }: CopyOptions,
): Promise<RestoreResult> {
  const oldState = directory.state!;
  let state = oldState;
  let header!: BackupHeader;
  const discardDownload = () => directory.keepSnapshots(snapshotsOf(oldState, state));
  try {
    for await (const part of readBackup(file, (sizeBytes) => onProgress("copied", sizeBytes))) {
      signal.throwIfAborted();
      if (part.type === "header") {
        header = part.header;
        state = restoredState(header, Date.now());
        directory.reset(state.snapshot?.index ?? 0);
        discardDownload(); // A killed restore may have left one.
        if (state.snapshot !== null) directory.resumeDownload(state.snapshot);
      } else if (part.type === "log") {
        // The directory keeps an entry for a while, and the reader reuses its buffer.
        for (const entry of part.entries) directory.append(new Uint8Array(entry));
      } else directory.appendDownload(part.bytes);
    }
  } catch (error) {
    discardDownload(); // It may have filled the disk.
    throw error;
  }
  if (state.snapshot !== null) {
    if (!directory.finishDownload()) {
      throw new BackupFileError(file, new SyntaxError("its snapshot has a wrong checksum"));
    }
    directory.publishSnapshot(state.snapshot, "download");
    directory.syncFolder();
  }
  directory.saveState(state);
  directory.sync();
  directory.keepSnapshots(snapshotsOf(state));
  const nextPosition = positionAt(header.lastIndex + 1, state.view!.recoveries);
  return { ...summarizeBackup(header), nextPosition };
}

function snapshotsOf(...states: MemberState[]): SnapshotInfo[] {
  return states.flatMap(({ snapshot }) => snapshot ?? []);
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
