/** Writes that survive a crash or a power failure. */

import { basename, dirname, join } from "node:path";

export interface ReplaceOptions {
  /**
   * Set if no other process writes the file. The temporary file then has a fixed name, so crashes
   * leave at most one behind.
   */
  readonly isOnlyWriter?: boolean;
  /** Renames the temporary file. Override it to lock the file first. */
  readonly rename?: ((tempPath: string, path: string) => void) | undefined;
}

/**
 * Errors that mean that a folder can't be synced at all: it is writable but not readable, or its
 * file system doesn't support syncing folders. Any other error, such as EIO or ENOSPC, means that
 * the change may be lost.
 */
const UNSYNCABLE_ERRNOS: ReadonlySet<unknown> = new Set(["EACCES", "EBADF", "EINVAL", "ENOTSUP"]);

/**
 * Atomically replaces or creates a file, which is on disk when this returns. A power failure leaves
 * either the old or the new contents.
 *
 * @throws {Error} from Deno. The file then has the old contents, or the new ones if only the sync
 * of its folder failed.
 */
export function replaceDurably(
  path: string,
  contents: string,
  { isOnlyWriter = false, rename = Deno.renameSync }: ReplaceOptions = {},
): void {
  const folder = dirname(path);
  const uniqueSuffix = isOnlyWriter ? "" : `.${crypto.randomUUID()}`;
  const tempPath = join(folder, `.${basename(path)}${uniqueSuffix}.new`);
  try {
    writeDurably(tempPath, contents);
    rename(tempPath, path);
  } catch (error) {
    removeTempFile(tempPath);
    throw error;
  }
  syncFolderSync(folder);
}

/**
 * Makes the creation, renaming and removal of files in a folder durable, if the system can sync
 * folders.
 *
 * @throws {Error} from Deno, if those changes may be lost.
 */
export async function syncFolder(folder: string): Promise<void> {
  if (Deno.build.os === "windows") return; // Windows can't open folders.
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
  for (let written = 0; written < bytes.length;) written += file.writeSync(bytes.subarray(written));
  file.syncSync();
}

function removeTempFile(path: string): void {
  try {
    Deno.removeSync(path);
  } catch {
    // The file was never created, and the caller reports why.
  }
}
