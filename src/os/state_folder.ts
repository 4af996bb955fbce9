/** Where mpcomm keeps its state by default. */

import { join } from "node:path";

/** What to do if the default folder can't be used. */
export const STATE_FOLDER_REMEDY = "Fix that, or set XDG_STATE_HOME to a writable folder";

/** Returns the default folder for mpcomm's state, or null if the environment doesn't define one. */
export function stateFolder(): string | null {
  const stateHome = Deno.env.get("XDG_STATE_HOME");
  if (stateHome) return join(stateHome, "mpcomm");
  const home = Deno.env.get("HOME") || Deno.env.get("USERPROFILE");
  if (!home) return null;
  // After `sudo -E`, root would create folders in the user's home that the user can't write to.
  const isOtherUsersHome = Deno.uid() === 0 && ownerUid(home) !== 0;
  const ownHome = isOtherUsersHome ? process.getBuiltinModule("node:os").userInfo().homedir : home;
  return join(ownHome, ".local", "state", "mpcomm");
}

/** Returns 0 if the folder doesn't exist. */
function ownerUid(path: string): number {
  try {
    return Deno.statSync(path).uid ?? 0;
  } catch {
    return 0;
  }
}
