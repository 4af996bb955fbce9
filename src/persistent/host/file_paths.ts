/**
 * Path helpers for a participant's files: checks that a path still refers to an open file, and
 * syncs directory entries.
 */

import * as durable from "../../os/durable_file.ts";

/** Whether `path` refers to this file. */
export function isFileAtPath({ ino, dev }: Deno.FileInfo, path: string): boolean {
  try {
    const current = Deno.statSync(path);
    return current.ino === ino && current.dev === dev;
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return false;
    throw error;
  }
}

/** Returns the directory part of a path including its last separator, or "" if there is none. */
export function directoryPrefix(path: string): string {
  return path.replace(Deno.build.os === "windows" ? /[^/\\]*$/ : /[^/]*$/, "");
}

/**
 * Syncs the folder that contains `path`, so that creating or removing the file survives a machine
 * crash.
 *
 * @throws {Error} from Deno, if the change may be lost.
 */
export function syncParentFolder(path: string): Promise<void> {
  return durable.syncFolder(directoryPrefix(path) || ".");
}
