/**
 * Builds arguments for `ssh`: options that override the user's configuration, and remote commands
 * that any login shell can parse.
 *
 * ```ts
 * import { remoteCommand } from "./ssh_args.ts";
 *
 * console.assert(remoteCommand("a|b") === `exec sh -c 'echo; eval "$(printf %b "a\\0174b")"'`);
 * ```
 */

import { programOutput } from "../../../os/subprocess.ts";

/** Resets ssh options that would break our sessions if the user had changed them. */
const DEFAULT_OPTIONS = { StdinNull: "no", SessionType: "default", ForkAfterAuthentication: "no" };
/** The first OpenSSH version that supports `DEFAULT_OPTIONS`; older versions reject them. */
const MIN_VERSION = [8, 7] as const;

/** Keeps ssh from asking questions, and from printing anything but errors. */
export const BATCH_ARGS: readonly string[] = configArgs({ BatchMode: "yes", LogLevel: "ERROR" });

/** Uses only the master connection. If that has ended, ssh must not open a new one. */
export const SESSION_ARGS: readonly string[] = configArgs({
  ControlMaster: "no",
  ProxyCommand: "false",
});

/** Converts options of ssh_config(5) to arguments. */
export function configArgs(options: Readonly<Record<string, string | number>>): string[] {
  return Object.entries(options).flatMap(([name, value]) => ["-o", `${name}=${value}`]);
}

/**
 * Detects the installed version of ssh.
 *
 * @returns The arguments to pass to every invocation of ssh.
 * @throws {Error} with a one-line message, if ssh isn't installed.
 */
export async function detectSsh(): Promise<readonly string[]> {
  try {
    const { stderr } = await programOutput("ssh", { args: ["-V"] });
    return defaultOptions(new TextDecoder().decode(stderr));
  } catch (error) {
    if (!(error instanceof Deno.errors.NotFound)) throw error;
    throw new Error("ssh isn't installed on this machine: install the OpenSSH client");
  }
}

/** Returns the arguments to pass to every invocation of ssh, given the output of `ssh -V`. */
export function defaultOptions(versionOutput: string): readonly string[] {
  const [, major = 0, minor = 0] = (/OpenSSH_\D*(\d+)\.(\d+)/.exec(versionOutput) ?? []).map(
    Number,
  );
  const [minMajor, minMinor] = MIN_VERSION;
  const isSupported = major > minMajor || major === minMajor && minor >= minMinor;
  return isSupported ? configArgs(DEFAULT_OPTIONS) : [];
}

/**
 * Returns the `HostName` that ssh would use for a host, in lower case.
 *
 * @param name `[user@]host`, or an alias from ssh's configuration.
 * @returns Null if ssh reports no `HostName`. The connection attempt will then report the error.
 */
export async function lookUpAlias(
  name: string,
  extraArgs: readonly string[],
): Promise<string | null> {
  const args = ["-G", ...extraArgs, "--", name];
  const { stdout } = await programOutput("ssh", { args });
  return /^hostname (\S+)$/m.exec(new TextDecoder().decode(stdout))?.[1]?.toLowerCase() ?? null;
}

/** Characters without a special meaning in any shell or in `printf`. */
const SAFE_CHARACTER_PATTERN = /[A-Za-z0-9 _.,:=+/-]/;

/**
 * Returns a command that makes any login shell run the script in a POSIX shell. The command doesn't
 * read stdin, so the script can. It first prints a line break, which ends the login's last line.
 *
 * Shells differ in how they parse quoted text: fish interprets `\'`, and csh interprets `!` and
 * line breaks. So all special characters are encoded as octal escapes for `printf`.
 */
export function remoteCommand(script: string): string {
  const escaped = Array.from(new TextEncoder().encode(script), (byte) => {
    const character = String.fromCharCode(byte);
    return SAFE_CHARACTER_PATTERN.test(character)
      ? character
      : `\\0${byte.toString(8).padStart(3, "0")}`;
  });
  return `exec sh -c 'echo; eval "$(printf %b "${escaped.join("")}")"'`;
}

/**
 * A shell function: `detach COMMAND...` starts a command in its own process group, so that it
 * outlives the connection. macOS has no `setsid`, but job control does the same. That takes bash,
 * because dash ignores `set -m` without a terminal.
 */
export const DETACH_FUNCTION = `detach() {
  if command -v setsid >/dev/null; then
    setsid "$@" </dev/null >/dev/null 2>&1 &
  elif command -v bash >/dev/null; then
    bash -c 'set -m; nohup "$@" &' bash "$@" </dev/null >/dev/null 2>&1
  else
    echo "can't start a background process there: install setsid or bash" >&2
    return 1
  fi
}
`;
