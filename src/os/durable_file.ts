/** Writes that survive a crash or a power failure. */

import { basename, dirname, join } from "node:path";
import { removeQuietly, statOrNull } from "./best_effort.ts";
import { type FilePermissions, inheritPermissions, OWNER_ONLY } from "./file_modes.ts";
import { syncFile, syncFileSync } from "./file_sync.ts";
import { blockThread } from "./pause.ts";

export interface ReplaceOptions {
  /**
   * Set if no other process writes the file. The temporary file then has a fixed name, so crashes
   * leave at most one behind.
   */
  readonly isOnlyWriter?: boolean;
  /** Renames the temporary file. Override it to lock the file first. */
  readonly rename?: ((tempPath: string, path: string) => void) | undefined;
  /** The file's mode, before the umask applies. By default, an existing file keeps its own. */
  readonly mode?: number;
  /** Like `mode`, but only if the file doesn't exist. By default, for the owner alone. */
  readonly newFileMode?: number;
}

/**
 * Errors that mean that a folder can't be synced at all: it is writable but not readable, or its
 * file system doesn't support syncing folders. Any other error, such as EIO or ENOSPC, means that
 * the change may be lost.
 */
const UNSYNCABLE_ERRNOS: ReadonlySet<unknown> = new Set(["EACCES", "EBADF", "EINVAL", "ENOTSUP"]);

/** How long a rename on Windows waits for another process to close the file: a second in all. */
const RENAME_RETRIES = 50;
const RENAME_RETRY_MS = 20;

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
  { isOnlyWriter = false, rename = renameFile, mode, newFileMode = OWNER_ONLY }: ReplaceOptions =
    {},
): void {
  const folder = dirname(path);
  const uniqueSuffix = isOnlyWriter ? "" : `.${crypto.randomUUID()}`;
  const tempPath = join(folder, `.${basename(path)}${uniqueSuffix}.new`);
  const original = mode === undefined ? statOrNull(path) : null;
  // A user who opens the file before it has inherited the original's mode could keep reading it.
  const tempMode = mode ?? (newFileMode & (original?.mode ?? newFileMode));
  // A crash may have left the file behind, with another mode or owner.
  if (isOnlyWriter) removeQuietly(tempPath);
  try {
    writeDurably(tempPath, contents, tempMode, original);
    rename(tempPath, path);
  } catch (error) {
    removeQuietly(tempPath);
    throw error;
  }
  syncFolderSync(folder);
}

/**
 * Like {@linkcode replaceDurably}, but leaves an existing file alone, even one that another process
 * creates at the same time. Returns whether it has created the file.
 */
export function createDurably(path: string, contents: string, mode: number): boolean {
  // Unlike a rename, a link fails if its name is taken.
  const rename = (tempPath: string): void => {
    Deno.linkSync(tempPath, path);
    removeQuietly(tempPath);
  };
  try {
    replaceDurably(path, contents, { rename, mode });
    return true;
  } catch (error) {
    if (error instanceof Deno.errors.AlreadyExists) return false;
    throw error;
  }
}

/**
 * Renames a file. Windows may refuse that while another process has either file open, as readers and
 * virus scanners briefly do, so there it is retried.
 *
 * @throws {Error} from Deno.
 */
export function renameFile(oldPath: string, newPath: string): void {
  for (let retries = 0;; retries++) {
    try {
      return Deno.renameSync(oldPath, newPath);
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException;
      const mayBeOpen = Deno.build.os === "windows" && (code === "EPERM" || code === "EBUSY");
      if (!mayBeOpen || retries === RENAME_RETRIES) throw error;
      blockThread(RENAME_RETRY_MS);
    }
  }
}

/**
 * Makes the creation, renaming and removal of files in a folder durable, if the system can sync
 * folders.
 *
 * @throws {Error} from Deno, if those changes may be lost.
 */
export async function syncFolder(folder: string): Promise<void> {
  try {
    using file = await Deno.open(folder, syncOptions());
    await syncFile(file, folder, "all");
  } catch (error) {
    if (!isUnsyncable(error)) throw error;
  }
}

/** Like {@linkcode syncFolder}, but blocks. */
export function syncFolderSync(folder: string): void {
  try {
    using file = Deno.openSync(folder, syncOptions());
    syncFileSync(file, folder, "all");
  } catch (error) {
    if (!isUnsyncable(error)) throw error;
  }
}

/** The options that open a file or folder for reading and syncing. Windows needs write access. */
export function syncOptions(): Deno.OpenOptions {
  return { read: true, write: Deno.build.os === "windows" };
}

function isUnsyncable(error: unknown): boolean {
  const { code } = error as NodeJS.ErrnoException;
  // Windows doesn't document syncing a folder, or how a file system refuses it.
  if (Deno.build.os === "windows") return code !== "EIO" && code !== "ENOSPC";
  return UNSYNCABLE_ERRNOS.has(code);
}

/** Writes a file in place, and syncs it, but not its folder. It gets `original`'s permissions. */
export function writeDurably(
  path: string,
  contents: string,
  mode = OWNER_ONLY,
  original: FilePermissions | null = null,
): void {
  using file = Deno.openSync(path, { write: true, create: true, truncate: true, mode });
  if (original !== null) inheritPermissions(path, original);
  const bytes = new TextEncoder().encode(contents);
  for (let written = 0; written < bytes.length;) written += file.writeSync(bytes.subarray(written));
  syncFileSync(file, path, "all");
}
