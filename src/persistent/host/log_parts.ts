/**
 * The earlier parts of a rotated log, and when and how one is made.
 *
 * A part is named after the log, the day of its last write (UTC), and a number within that day:
 * `a.log.2026-11-21.000001`. Names sort as the parts follow each other.
 *
 * The log's name always leads to a file that says where to go on. The full file first gets its
 * second name, and then a new one, which is whole and on disk, takes the first. A crash in between
 * leaves one file with both names, and the next start removes the second.
 *
 * @module
 */

import { folderOf, isNamed, syncFolder } from "./named_file.ts";

/** When a log begins a new file: before it would exceed so many bytes, or on a new day. */
export type Rotation = number | "daily";

const SUFFIX = /^\.(\d{4}-\d\d-\d\d)\.(\d{6})$/;

/** Whether a file that is so long, and was last written then, must not get these further bytes. */
export function isRotationDue(
  rotation: Rotation,
  { length, writtenAt }: { readonly length: number; readonly writtenAt: number },
  moreBytes: number,
  now: number,
): boolean {
  if (length === 0) return false;
  return rotation === "daily" ? dayOf(writtenAt) !== dayOf(now) : length + moreBytes > rotation;
}

/** The paths of a log's earlier parts, oldest first. */
export async function listParts(log: string): Promise<string[]> {
  const path = await behindLink(log);
  const folder = folderOf(path);
  const parts: string[] = [];
  for await (const { name } of Deno.readDir(folder || ".")) {
    const part = folder + name;
    if (part.startsWith(path) && SUFFIX.test(part.slice(path.length))) parts.push(part);
  }
  return parts.sort();
}

/**
 * Makes a log's file its latest part, and puts a new one in its place. Returns that, open and locked.
 *
 * @param bytes What the new file begins with.
 * @throws {Error} what Deno throws, if that fails. Then the bytes are in no file.
 */
export async function rotate(
  log: string,
  { mode, writtenAt }: { readonly mode: number | null; readonly writtenAt: number },
  bytes: Uint8Array,
): Promise<Deno.FsFile> {
  const path = await behindLink(log);
  const part = path + nextSuffix((await listParts(path)).at(-1)?.slice(path.length), writtenAt);
  const draft = draftOf(path);
  await Deno.link(path, part);
  let file: Deno.FsFile | undefined;
  try {
    await syncFolder(path);
    const options = { read: true, append: true, createNew: true, mode: (mode ?? 0o666) & 0o777 };
    file = await Deno.open(draft, options);
    await file.tryLock(true);
    for (let at = 0; at < bytes.length;) at += await file.write(bytes.subarray(at));
    await file.syncData();
    await Deno.rename(draft, path);
  } catch (error) {
    file?.close();
    // Else the next start removes them.
    for (const left of [draft, part]) await Deno.remove(left).catch(() => {});
    throw error;
  }
  try {
    await syncFolder(path);
  } catch (error) {
    // The caller writes the bytes again, and syncs the folder when it opens an empty log.
    await file.truncate(0).finally(() => file.close());
    throw error;
  }
  return file;
}

/** Undoes a rotation that a crash has interrupted. Only the process that has the log may. */
export async function undoRotation(log: string, own: Deno.FileInfo): Promise<void> {
  if (own.nlink === 1) return;
  // In a folder that can't be listed, nothing was rotated.
  for (const part of await listParts(log).catch(() => [])) {
    if (!isNamed(own, part)) continue;
    await Deno.remove(draftOf(await behindLink(log))).catch(() => {}); // It may not have been begun.
    await Deno.remove(part);
  }
}

/** Sorts after the latest one, even if the clock was set back. */
function nextSuffix(latest: string | undefined, writtenAt: number): string {
  const [, latestDay = "", number = "0"] = SUFFIX.exec(latest ?? "") ?? [];
  const day = dayOf(writtenAt);
  if (day > latestDay) return `.${day}.000001`;
  if (number === "999999") return `.${dayOf(Date.parse(latestDay) + DAY_MS)}.000001`;
  return `.${latestDay}.${String(Number(number) + 1).padStart(6, "0")}`;
}

const DAY_MS = 24 * 60 * 60 * 1000;

function dayOf(time: number): string {
  return new Date(time).toISOString().slice(0, 10);
}

function draftOf(path: string): string {
  return `${path}.rotating`;
}

/** If a log's name is a symbolic link, its parts are beside the file itself. */
async function behindLink(path: string): Promise<string> {
  const info = await Deno.lstat(path).catch(() => null);
  return info?.isSymlink ? await Deno.realPath(path) : path;
}
