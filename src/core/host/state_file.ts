/**
 * Small files of state that must survive a crash or a power failure.
 *
 * @module
 */

import { basename, dirname, join } from "node:path";

/** The default folder for mpcomm's state; null if the environment doesn't tell. */
export function stateFolder(): string | null {
  const state = Deno.env.get("XDG_STATE_HOME");
  if (state) return join(state, "mpcomm");
  const home = Deno.env.get("HOME") || Deno.env.get("USERPROFILE");
  if (!home) return null;
  // After `sudo -E`, root would make folders in the user's home that the user can't write to.
  const isOthers = Deno.uid() === 0 && ownerOf(home) !== 0;
  const own = isOthers ? process.getBuiltinModule("node:os").userInfo().homedir : home;
  return join(own, ".local", "state", "mpcomm");
}

/** Replaces the file, which is on disk when this returns. A power failure leaves either the old or
 * the new contents. */
export function replaceDurably(path: string, contents: string): void {
  const folder = dirname(path);
  // Several processes may write one file at the same time.
  const draft = join(folder, `.${basename(path)}.${crypto.randomUUID()}.new`);
  try {
    writeDurably(draft, contents);
    Deno.renameSync(draft, path);
  } catch (error) {
    removeDraft(draft);
    throw error;
  }
  syncFolder(folder);
}

function removeDraft(path: string): void {
  try {
    Deno.removeSync(path);
  } catch {
    // It wasn't created, and the caller reports why.
  }
}

function writeDurably(path: string, contents: string): void {
  using file = Deno.openSync(path, { write: true, create: true, truncate: true });
  const bytes = new TextEncoder().encode(contents);
  for (let at = 0; at < bytes.length;) at += file.writeSync(bytes.subarray(at));
  file.syncSync();
}

/** Makes the new name durable, where folders can be opened. */
function syncFolder(folder: string): void {
  if (Deno.build.os === "windows") return;
  using file = Deno.openSync(folder);
  file.syncSync();
}

/** 0 if there is no such folder. */
function ownerOf(path: string): number {
  try {
    return Deno.statSync(path).uid ?? 0;
  } catch {
    return 0;
  }
}
