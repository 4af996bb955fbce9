/**
 * How mpcomm starts copies of itself.
 *
 * `lab` runs every process of the group as a process of the operating system, and a copy must run
 * the same code as its parent, whether that came from the source tree, from the self-extracting
 * file or from a `deno compile` executable.
 *
 * @module
 */

import { fileURLToPath } from "node:url";
import { copyVariables, type Variables } from "./environment.ts";
import { startChild } from "./subprocess.ts";

/**
 * Flags with which `deno run` starts the bundled program: it uses neither the network nor a stray
 * configuration file. A list of permissions would protect nothing, since mpcomm runs programs, and
 * Deno would refuse files in /dev, /proc and /sys.
 */
export const BUNDLE_FLAGS: readonly string[] = [
  "--quiet",
  "--no-config",
  "--no-lock",
  "--no-remote",
  "--no-npm",
  "--unstable-net",
  // Otherwise Deno reads every module that any import() names at each start.
  "--unstable-lazy-dynamic-imports",
  "--allow-all",
];

/** A command of the operating system. */
export interface SelfCommand {
  /** The path of the executable. */
  readonly command: string;
  /** Its arguments, given ones last. */
  readonly args: string[];
}

/** Describes how mpcomm is running. */
export interface RunningForm {
  /** Whether this is a `deno compile` executable. */
  readonly standalone: boolean;
  /** The path of the running executable. */
  readonly execPath: string;
  /** The URL of the file containing this module's code: this file or a bundle's. */
  readonly moduleUrl: string;
  /** The URL of the module that was started. */
  readonly mainUrl: string;
}

/** This module's path in the source tree. A bundle has another name. */
const SOURCE_PATH = "/src/core/host/self_command.ts";

/**
 * Returns the command that starts mpcomm again with `args`, in the form in which it runs now.
 *
 * The source tree starts its own `main.ts`, not the running program's main module, which differs in
 * a test. `form` is for tests; it defaults to the current form.
 */
export function selfCommand(args: readonly string[], form = runningForm()): SelfCommand {
  const { standalone, execPath, moduleUrl, mainUrl } = form;
  if (standalone) return { command: execPath, args: [...args] };
  if (!moduleUrl.endsWith(SOURCE_PATH)) {
    return { command: execPath, args: ["run", ...BUNDLE_FLAGS, fileURLToPath(mainUrl), ...args] };
  }
  const config = fileURLToPath(new URL("../../../deno.json", moduleUrl));
  const main = fileURLToPath(new URL("../../../main.ts", moduleUrl));
  return {
    command: execPath,
    args: ["run", "--quiet", "--allow-all", "--config", config, main, ...args],
  };
}

/** Options for {@linkcode startCopy}. */
export interface CopyOptions extends Omit<Deno.CommandOptions, "args"> {
  /** Variables that the programs which the copy starts don't get. */
  readonly ownEnv?: Variables;
  /** A command that starts the copy, whose command line is appended. */
  readonly wrapper?: readonly string[];
}

/** Starts a copy of mpcomm. */
export function startCopy(words: readonly string[], options: CopyOptions): Deno.ChildProcess {
  const { ownEnv, wrapper = [], env, ...rest } = options;
  const self = selfCommand(words);
  const [command, ...args] = [...wrapper, self.command, ...self.args];
  return startChild(command!, { ...rest, args, env: { ...copyVariables(ownEnv), ...env } });
}

function runningForm(): RunningForm {
  return {
    standalone: Deno.build.standalone,
    execPath: Deno.execPath(),
    moduleUrl: import.meta.url,
    mainUrl: Deno.mainModule,
  };
}
