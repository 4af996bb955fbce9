/**
 * The permissions of the files that mpcomm creates. Each file gets its mode when it is opened,
 * because child processes would inherit a changed umask. Windows ignores modes.
 */

import { statOrNull } from "./best_effort.ts";

/** For files that hold a group's messages or state. */
export const OWNER_ONLY = 0o600;
export const OWNER_ONLY_FOLDER = 0o700;

/** For outputs that are made for sharing. The umask alone restricts them. */
export const SHAREABLE = 0o666;
export const SHAREABLE_FOLDER = 0o777;

export type FilePermissions = Pick<Deno.FileInfo, "uid" | "gid" | "mode">;

/**
 * Creates a database's file if it is missing. SQLite would make it readable for everybody, and gives
 * its side files the same mode.
 */
export function createDatabaseFile(path: string): void {
  try {
    // Closing an existing file would release this process's locks on it.
    if (statOrNull(path) !== null) return;
    Deno.openSync(path, { write: true, create: true, mode: OWNER_ONLY }).close();
  } catch {
    // SQLite fails too, and the caller reports why.
  }
}

/**
 * Gives a new file the mode and group of the file that it will replace. Root also keeps the owner,
 * since it often acts for a service that runs as another user.
 */
export function inheritPermissions(path: string, { uid, gid, mode }: FilePermissions): void {
  if (Deno.build.os === "windows") return;
  const current = Deno.statSync(path);
  // Loading node:fs would slow down short commands.
  if (current.uid === uid && current.gid === gid && current.mode === mode) return;
  const fs = process.getBuiltinModule("node:fs");
  // In another user's folder, the file may have been swapped for a link.
  const fd = fs.openSync(path, fs.constants.O_RDONLY | fs.constants.O_NOFOLLOW);
  try {
    fs.fchownSync(fd, Deno.uid() === 0 ? uid! : Deno.uid()!, gid!);
    fs.fchmodSync(fd, mode! & 0o777);
  } catch {
    // With another group, the same mode would let other users in. Some file systems have no modes.
  } finally {
    fs.closeSync(fd);
  }
}
