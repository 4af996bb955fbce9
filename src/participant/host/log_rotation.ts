/**
 * Rotates a participant's log, and lists its rotated parts.
 *
 * A part's name consists of the log's name, the day of the part's last write (UTC), and a counter
 * within that day: `a.log.2026-11-21.000001`. The names sort chronologically.
 *
 * The log's path always refers to a file that records where to resume. Rotation first hard-links
 * the old file under the part's name, and then renames a new file, complete and synced, over the
 * log's path. A crash between these steps leaves one file with both names, and the next start
 * removes the part's name.
 *
 * With two renames, the log would be missing in between, so a crash or a second process would lose
 * the membership.
 */

import { appendOptions } from "../../os/append_file.ts";
import type { FileLock } from "../../os/file_lock.ts";
import { inheritPermissions, OWNER_ONLY } from "../../os/file_modes.ts";
import { syncFile } from "../../os/file_sync.ts";
import { isFileAtPath } from "../../os/files.ts";
import { directoryPrefix, syncParentFolder } from "../../persistent/host/file_paths.ts";

/** When to start a new file: before the log would exceed this many bytes, or on a new day. */
export type Rotation = number | "daily";

const PART_SUFFIX_PATTERN = /^\.(\d{4}-\d\d-\d\d)\.(\d{6})$/;

/** Whether a file must be rotated before `appendedBytes` more are written. */
export function isRotationDue(
  rotation: Rotation,
  { length, writtenAt }: { readonly length: number; readonly writtenAt: number },
  appendedBytes: number,
  now: number,
): boolean {
  if (length === 0) return false;
  return rotation === "daily"
    ? utcDay(writtenAt) !== utcDay(now)
    : length + appendedBytes > rotation;
}

/** Returns the paths of a log's rotated parts, oldest first. */
export async function listParts(logPath: string): Promise<string[]> {
  const path = await resolveLink(logPath);
  const folder = directoryPrefix(path);
  const parts: string[] = [];
  for await (const { name } of Deno.readDir(folder || ".")) {
    const part = folder + name;
    if (part.startsWith(path) && PART_SUFFIX_PATTERN.test(part.slice(path.length))) {
      parts.push(part);
    }
  }
  return parts.sort();
}

/**
 * Turns the current log file into the latest part, and creates a new log file, to which the lock
 * moves.
 *
 * @param bytes The initial contents of the new file.
 * @throws {Error} from Deno. In that case `bytes` haven't been written to any file.
 */
export async function rotateLog(
  logPath: string,
  lock: FileLock,
  { info, writtenAt }: { readonly info: Deno.FileInfo; readonly writtenAt: number },
  bytes: Uint8Array,
): Promise<void> {
  const path = await resolveLink(logPath);
  const part = path + nextSuffix((await listParts(path)).at(-1)?.slice(path.length), writtenAt);
  const tempPath = tempPathFor(path);
  await Deno.link(path, part);
  let file: Deno.FsFile | undefined;
  try {
    await syncParentFolder(path);
    file = await Deno.open(tempPath, { ...appendOptions(), createNew: true, mode: OWNER_ONLY });
    inheritPermissions(tempPath, info);
    for (let offset = 0; offset < bytes.length;) offset += await file.write(bytes.subarray(offset));
    await syncFile(file, tempPath, "data");
    lock.replace(file, tempPath, path);
  } catch (error) {
    file?.close();
    // If removing these files fails, the next start removes them.
    for (const leftover of [tempPath, part]) await Deno.remove(leftover).catch(() => {});
    throw error;
  }
  try {
    await syncParentFolder(path);
  } catch (error) {
    // The caller writes the bytes again, and syncs the folder when it reopens the log.
    await file.truncate(0).finally(() => lock.release());
    throw error;
  }
}

/** Undoes a rotation that a crash interrupted. The caller must hold the log's lock. */
export async function undoRotation(logPath: string, logInfo: Deno.FileInfo): Promise<void> {
  if (logInfo.nlink === 1) return;
  // Nothing can have been rotated in a folder that can't be listed.
  for (const part of await listParts(logPath).catch(() => [])) {
    if (!isFileAtPath(logInfo, part)) continue;
    await Deno.remove(tempPathFor(await resolveLink(logPath))).catch(() => {}); // It may not have been created yet.
    await Deno.remove(part);
  }
}

/** Returns a suffix that sorts after the latest one, even if the clock was set back. */
function nextSuffix(latestSuffix: string | undefined, writtenAt: number): string {
  const [, latestDay = "", counter = "0"] = PART_SUFFIX_PATTERN.exec(latestSuffix ?? "") ?? [];
  const day = utcDay(writtenAt);
  if (day > latestDay) return `.${day}.000001`;
  if (counter === "999999") return `.${utcDay(Date.parse(latestDay) + DAY_MS)}.000001`;
  return `.${latestDay}.${String(Number(counter) + 1).padStart(6, "0")}`;
}

const DAY_MS = 24 * 60 * 60 * 1000;

function utcDay(time: number): string {
  return new Date(time).toISOString().slice(0, 10);
}

function tempPathFor(path: string): string {
  return `${path}.rotating`;
}

/** Follows a symbolic link, because the parts are stored next to the link's target. */
async function resolveLink(path: string): Promise<string> {
  const info = await Deno.lstat(path).catch(() => null);
  return info?.isSymlink ? await Deno.realPath(path) : path;
}
