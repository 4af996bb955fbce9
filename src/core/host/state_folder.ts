/**
 * Where mpcomm keeps its state by default.
 *
 * @module
 */

import { join } from "node:path";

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

/** 0 if there is no such folder. */
function ownerOf(path: string): number {
  try {
    return Deno.statSync(path).uid ?? 0;
  } catch {
    return 0;
  }
}
