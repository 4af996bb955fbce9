/**
 * Which mpcomm a driver measures. Drivers default to `selfCommand`, which runs this source tree.
 */

import type { SelfCommand } from "../../src/os/self_command.ts";

/** Returns the command that starts mpcomm with these arguments. */
export type Launcher = (args: readonly string[]) => SelfCommand;

/** Starts the executable at this path. */
export function launcherOf(executable: string): Launcher {
  return (args) => ({ command: executable, args: [...args] });
}
