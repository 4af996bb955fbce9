/** Path helpers for the files of a participant or a coordinator. */

import * as durable from "../../os/durable_file.ts";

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
