/**
 * Starts child processes that run mpcomm itself.
 *
 * `lab` runs every member of the group as an operating system process. Each must run the same code
 * as its parent, whether that came from the source tree, the self-extracting file or a `deno
 * compile` executable.
 */

import { fileURLToPath } from "node:url";
import { childVariables, type Variables } from "./environment.ts";
import { startChild } from "./subprocess.ts";

/**
 * The flags with which `deno run` starts the bundle. They keep Deno from downloading modules or
 * using a stray configuration file. Restricting permissions would protect nothing, since mpcomm
 * runs other programs, and it would make Deno deny access to files in /dev, /proc and /sys.
 */
export const BUNDLE_FLAGS: readonly string[] = [
  "--quiet",
  "--no-config",
  "--no-lock",
  "--no-remote",
  "--no-npm",
  "--unstable-net",
  // Otherwise Deno would read every dynamically imported module at each start.
  "--unstable-lazy-dynamic-imports",
  "--allow-all",
];

/**
 * The further flags for `mpcomm peer`; `scripts/start.sh` has the same. By default, V8's TurboFan
 * recompiles a function after 3,000 calls. In a run of a few seconds that costs more CPU time than it
 * saves, and delays messages. The cheaper compilers start sooner instead, because a member of a large
 * group may get only a few hundred turns. Long-running commands are faster with the default. The code
 * cache only fits the default flags.
 */
export const PEER_FLAGS: readonly string[] = [
  "--no-code-cache",
  "--v8-flags=--invocation-count-for-turbofan=300000,--invocation-count-for-maglev=100," +
  "--minimum-invocations-after-ic-update=30,--no-baseline-batch-compilation",
];

export interface SelfCommand {
  /** The path of the executable. */
  readonly command: string;
  /** The caller's arguments come last. */
  readonly args: string[];
}

/** Describes how mpcomm is running. */
export interface RuntimeInfo {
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
const SOURCE_PATH = "/src/os/self_command.ts";

/**
 * Returns the command that starts mpcomm with `args`, in the same way as the running process was
 * started.
 *
 * When running from the source tree, the command starts `main.ts` rather than the current main
 * module, which is a different file in a test. Tests may also override `runtime`.
 */
export function selfCommand(args: readonly string[], runtime = currentRuntimeInfo()): SelfCommand {
  const { standalone, execPath, moduleUrl, mainUrl } = runtime;
  if (standalone) return { command: execPath, args: [...args] };
  if (!moduleUrl.endsWith(SOURCE_PATH)) {
    const flags = args[0] === "peer" ? [...BUNDLE_FLAGS, ...PEER_FLAGS] : BUNDLE_FLAGS;
    return { command: execPath, args: ["run", ...flags, fileURLToPath(mainUrl), ...args] };
  }
  const config = fileURLToPath(new URL("../../deno.json", moduleUrl));
  const main = fileURLToPath(new URL("../../main.ts", moduleUrl));
  return {
    command: execPath,
    args: ["run", "--quiet", "--allow-all", "--config", config, main, ...args],
  };
}

export interface SpawnSelfOptions extends Omit<Deno.CommandOptions, "args"> {
  /**
   * Environment variables for the child only. Programs that the child starts don't inherit them.
   */
  readonly ownEnv?: Variables;
  /** A command that launches the child. The child's command line is appended to it. */
  readonly wrapper?: readonly string[];
}

/** Starts a child mpcomm process. */
export function spawnSelf(
  mpcommArgs: readonly string[],
  options: SpawnSelfOptions,
): Deno.ChildProcess {
  const { ownEnv, wrapper = [], env, ...commandOptions } = options;
  const self = selfCommand(mpcommArgs);
  const [command, ...args] = [...wrapper, self.command, ...self.args];
  return startChild(command!, {
    ...commandOptions,
    args,
    env: { ...childVariables(ownEnv), ...env },
  });
}

function currentRuntimeInfo(): RuntimeInfo {
  return {
    standalone: Deno.build.standalone,
    execPath: Deno.execPath(),
    moduleUrl: import.meta.url,
    mainUrl: Deno.mainModule,
  };
}
