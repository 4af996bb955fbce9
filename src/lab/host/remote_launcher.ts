/**
 * Launchers for processes on hosts reached over ssh.
 *
 * There are three kinds of remote process. Those started by {@linkcode sshLauncher} stop when the
 * connection ends, supervised processes stop when the lab exits, and deployed processes run until
 * the user stops them.
 */

import { RELAY_MARKER } from "../../net/relay_frames.ts";
import { OWN_HOST_VARIABLE } from "../../net/own_addresses.ts";
import { commandLine } from "../../os/shell_quote.ts";
import { closeInput, forwardInterrupt, type Launcher } from "./launcher.ts";
import type { SshHost } from "./ssh/ssh_host.ts";

/** An executable on another machine. */
export interface RemoteExecutable {
  readonly file: string;
  /** The environment variables to run it with. */
  readonly environment: Readonly<Record<string, string>>;
}

/** A launcher for processes on another machine. */
export interface RemoteLauncher extends Launcher, RemoteExecutable {
  /**
   * Prepares the machine after the executable has been installed.
   *
   * @throws {Error} with a one-line message, if that fails.
   */
  prepare?(): Promise<void>;
}

/** Every remote process gets this option, or it would use the host's own secret. */
export const SECRET_OPTION = "--secret-file";

/** Returns a script that execs the executable, with `extraEnvironment` added to its environment. */
export function buildExecScript(
  { file, environment }: RemoteExecutable,
  args: readonly string[],
  extraEnvironment: Readonly<Record<string, string>> = {},
): string {
  const variables = Object.entries({ ...extraEnvironment, ...environment }).map((entry) =>
    entry.join("=")
  );
  return `exec ${commandLine(["env", ...variables, file, ...args])}`;
}

/**
 * Returns a launcher for processes that stop with the connection.
 *
 * @param address The host's advertised address, which the host itself may be unable to reach.
 */
export function sshLauncher(
  ssh: Pick<SshHost, "spawn" | "explainTransportError">,
  { file, environment }: RemoteExecutable,
  address: string,
): RemoteLauncher {
  const executable = { file, environment: { ...environment, [OWN_HOST_VARIABLE]: address } };
  return {
    ...executable,
    // The marker line separates the login shell's output from mpcomm's.
    spawn: (args, extraEnvironment) =>
      ssh.spawn(`echo '${RELAY_MARKER}'; ${buildExecScript(executable, args, extraEnvironment)}`),
    terminate: (child) => void closeInput(child),
    interrupt: forwardInterrupt,
    explainTransportError: (code, stderr) => ssh.explainTransportError(code, stderr),
  };
}
