/**
 * Writes that survive a crash or a power failure.
 *
 * @module
 */

import { basename, dirname, join } from "node:path";

/** How {@linkcode replaceDurably} replaces a file. */
export interface ReplaceOptions {
  /** Whether no other process writes the file. Then the temporary file has a fixed name, so crashes
   * leave at most one behind. */
  readonly isOnlyWriter?: boolean;
  /** Gives the temporary file its final name; for callers that must lock it first. */
  readonly rename?: ((draft: string, path: string) => void) | undefined;
}

/**
 * What opening or syncing a folder fails with if it can't be done at all: the folder may be written but
 * not read, or its file system doesn't sync folders. Any other error, such as EIO or ENOSPC, means
 * that the change may be lost.
 */
const UNSYNCABLE_ERRNOS: ReadonlySet<unknown> = new Set(["EACCES", "EBADF", "EINVAL", "ENOTSUP"]);

/**
 * Replaces or creates a file, which is on disk when this returns. A power failure leaves either the old
 * or the new contents.
 *
 * @throws {Error} what Deno throws. The file then has the old contents, or the new ones if only the sync
 * of its folder failed.
 */
export function replaceDurably(
  path: string,
  contents: string,
  { isOnlyWriter = false, rename = Deno.renameSync }: ReplaceOptions = {},
): void {
  const folder = dirname(path);
  const unique = isOnlyWriter ? "" : `.${crypto.randomUUID()}`;
  const draft = join(folder, `.${basename(path)}${unique}.new`);
  try {
    writeDurably(draft, contents);
    rename(draft, path);
  } catch (error) {
    removeDraft(draft);
    throw error;
  }
  syncFolderSync(folder);
}

/**
 * Makes the creation, renaming and removal of files in a folder durable, where the system can.
 *
 * @throws {Error} what Deno throws, if those changes may be lost.
 */
export async function syncFolder(folder: string): Promise<void> {
  if (Deno.build.os === "windows") return; // It can't open folders.
  try {
    using file = await Deno.open(folder);
    await file.sync();
  } catch (error) {
    if (!isUnsyncable(error)) throw error;
  }
}

/** Like {@linkcode syncFolder}, but blocks. */
export function syncFolderSync(folder: string): void {
  if (Deno.build.os === "windows") return;
  try {
    using file = Deno.openSync(folder);
    file.syncSync();
  } catch (error) {
    if (!isUnsyncable(error)) throw error;
  }
}

function isUnsyncable(error: unknown): boolean {
  return UNSYNCABLE_ERRNOS.has((error as NodeJS.ErrnoException).code);
}

function writeDurably(path: string, contents: string): void {
  using file = Deno.openSync(path, { write: true, create: true, truncate: true });
  const bytes = new TextEncoder().encode(contents);
  for (let at = 0; at < bytes.length;) at += file.writeSync(bytes.subarray(at));
  file.syncSync();
}

function removeDraft(path: string): void {
  try {
    Deno.removeSync(path);
  } catch {
    // It wasn't created, and the caller reports why.
  }
}
