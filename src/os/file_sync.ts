/**
 * Syncs a file. On macOS each of Deno's syncs is an F_FULLFSYNC, which SMB shares and some other file
 * systems refuse. Like Go, libuv and SQLite, this module then falls back to fsync(2).
 */

import { systemCall, SystemCallError } from "./system_call.ts";
import { findErrno } from "./transient_error.ts";

/** Other errors are final: after a failed write, a second sync may succeed without the data. */
const UNSUPPORTED_ERRNOS: ReadonlySet<unknown> = new Set([
  "EINVAL",
  "ENOTSUP",
  "os error 25", // ENOTTY
  // ENOSYS; and EOPNOTSUPP, where it differs from ENOTSUP.
  ...Deno.build.os === "darwin" ? ["os error 78", "os error 102"] : ["os error 38"],
]);

/** `data` omits the metadata that reading doesn't need, like fdatasync(2). */
type SyncScope = "all" | "data";

let warnOnce: ((reason: string) => void) | undefined;

/** Sets the function that reports the first fallback. */
export function onSyncFallback(warn: (reason: string) => void): void {
  warnOnce = warn;
}

/** @throws {Error} if the file's contents may be lost. */
export async function syncFile(file: Deno.FsFile, path: string, scope: SyncScope): Promise<void> {
  await (scope === "data" ? file.syncData() : file.sync()).catch((error) => fallBack(error, path));
}

/** Like {@linkcode syncFile}, but blocks. */
export function syncFileSync(file: Deno.FsFile, path: string, scope: SyncScope): void {
  try {
    if (scope === "data") file.syncDataSync();
    else file.syncSync();
  } catch (error) {
    fallBack(error as Error, path);
  }
}

/** Opens the file again, because Deno hides its descriptor. Blocks, because errno is per thread. */
function fallBack(error: Error, path: string): void {
  if (Deno.build.os === "windows" || !UNSUPPORTED_ERRNOS.has(findErrno(error))) throw error;
  const { closeSync, openSync } = process.getBuiltinModule("node:fs");
  using cleanup = new DisposableStack();
  try {
    systemCall("fsync", cleanup.adopt(openSync(path, "r"), closeSync));
  } catch (failure) {
    // Like a full sync, leave it to the caller to notice that its file was removed.
    if (findErrno(failure as Error) === "ENOENT") return;
    if (!(failure instanceof SystemCallError)) throw failure;
    const name = process.getBuiltinModule("node:util").getSystemErrorName(-failure.errno);
    throw Object.assign(failure, { code: name?.startsWith("E") ? name : "EIO" }); // EDQUOT has none.
  }
  warnOnce?.(
    `${path}: its file system doesn't support a full sync, so a plain one is used. A power cut ` +
      "may lose the latest writes; a local disk is safer",
  );
  warnOnce = undefined;
}
