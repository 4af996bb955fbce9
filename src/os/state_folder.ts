/** Where mpcomm keeps its state and the user's secret by default. */

import { isAbsolute, join } from "node:path";
import { statOrNull } from "./best_effort.ts";

/** What to do if the default folder can't be used. */
export const STATE_FOLDER_REMEDY = "Fix that, or set XDG_STATE_HOME to a writable folder";

/** Returns the default folder for mpcomm's state, or null if the environment doesn't define one. */
export function stateFolder(): string | null {
  return userFolder(Deno.env.get("XDG_STATE_HOME"), ".local/state");
}

/** Like {@linkcode stateFolder}, for the user's settings. */
export function configFolder(): string | null {
  // A relative path would mean another secret in each folder. The XDG specification ignores it too.
  const base = Deno.env.get("XDG_CONFIG_HOME") ?? "";
  return userFolder(isAbsolute(base) ? base : undefined, ".config");
}

function userFolder(base: string | undefined, defaultInHome: string): string | null {
  if (base) return join(base, "mpcomm");
  const home = Deno.env.get("HOME") || Deno.env.get("USERPROFILE");
  if (!home) return null;
  // After `sudo -E`, root would create folders in the user's home that the user can't write to.
  const isOtherUsersHome = Deno.uid() === 0 && (statOrNull(home)?.uid ?? 0) !== 0;
  const ownHome = isOtherUsersHome ? process.getBuiltinModule("node:os").userInfo().homedir : home;
  return join(ownHome, defaultInHome, "mpcomm");
}
