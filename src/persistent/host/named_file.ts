/**
 * The names of a participant's files: whether one still leads to an open file, and having it on disk.
 *
 * @module
 */

import * as durable from "../../core/host/durable_file.ts";

/** Whether a path leads to this file. */
export function isNamed({ ino, dev }: Deno.FileInfo, path: string): boolean {
  try {
    const named = Deno.statSync(path);
    return named.ino === ino && named.dev === dev;
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return false;
    throw error;
  }
}

/** The part of a path before the file's name, with its last separator; it may be empty. */
export function folderOf(path: string): string {
  return path.replace(Deno.build.os === "windows" ? /[^/\\]*$/ : /[^/]*$/, "");
}

/** Syncs the folder of a file: only then does its new or removed name survive a crash of the machine.
 *
 * @throws {Error} what Deno throws, if that change may be lost. */
export function syncFolder(path: string): Promise<void> {
  return durable.syncFolder(folderOf(path) || ".");
}
