/**
 * Arguments for `ssh`: options that override the user's, and scripts that work with any login
 * shell, which reads them first.
 *
 * ```ts
 * import { remoteCommand } from "./ssh_words.ts";
 *
 * console.assert(remoteCommand("a|b") === `exec sh -c 'eval "$(printf %b "a\\0174b")"'`);
 * ```
 *
 * @module
 */

import { programOutput } from "../../../core/host/subprocess.ts";

/** The default values of ssh options that would get in our way if the user had set them. */
const USUAL = ["StdinNull=no", "SessionType=default", "ForkAfterAuthentication=no"];
/** The first version that has these options; older ones refuse them. */
const KNOWN_SINCE = [8, 7] as const;

/**
 * Checks which version of ssh is installed.
 *
 * @returns Arguments that it always needs.
 * @throws {Error} in one line, if there is none.
 */
export async function lookForSsh(): Promise<readonly string[]> {
  try {
    const { stderr } = await programOutput("ssh", { args: ["-V"] });
    return usualOptions(new TextDecoder().decode(stderr));
  } catch (error) {
    if (!(error instanceof Deno.errors.NotFound)) throw error;
    throw new Error("there is no ssh on this machine: install the OpenSSH client");
  }
}

/** The arguments that this version of ssh always needs. */
export function usualOptions(version: string): readonly string[] {
  const [, major = 0, minor = 0] = (/OpenSSH_\D*(\d+)\.(\d+)/.exec(version) ?? []).map(Number);
  const [firstMajor, firstMinor] = KNOWN_SINCE;
  const isKnown = major > firstMajor || major === firstMajor && minor >= firstMinor;
  return isKnown ? USUAL.flatMap((option) => ["-o", option]) : [];
}

/**
 * Returns the name or address at which ssh would look for a host, in lower case.
 *
 * @param name `[user@]host`, or an alias of ssh's configuration.
 * @param words More arguments for ssh.
 * @returns Null if ssh doesn't say; connecting will show why.
 */
export async function lookUpAlias(name: string, words: readonly string[]): Promise<string | null> {
  const args = ["-G", ...words, "--", name];
  const { stdout } = await programOutput("ssh", { args });
  return /^hostname (\S+)$/m.exec(new TextDecoder().decode(stdout))?.[1]?.toLowerCase() ?? null;
}

/** Characters without a special meaning in any shell or in `printf`. */
const PLAIN = /[A-Za-z0-9 _.,:=+/-]/;

/**
 * Returns a command with which any login shell starts a POSIX shell that runs the script, and
 * leaves the input to the script.
 *
 * Shells differ in how they read quoted text: fish interprets `\'`, csh `!` and line breaks. The
 * command contains none of these: all but plain characters are written in octal digits, for
 * `printf`.
 */
export function remoteCommand(script: string): string {
  const coded = Array.from(new TextEncoder().encode(script), (byte) => {
    const character = String.fromCharCode(byte);
    return PLAIN.test(character) ? character : `\\0${byte.toString(8).padStart(3, "0")}`;
  });
  return `exec sh -c 'eval "$(printf %b "${coded.join("")}")"'`;
}

/** A function for scripts: `detach COMMAND...` starts a command that outlives the connection, in a
 * process group of its own. */
export const DETACH = `detach() {
  if command -v setsid >/dev/null; then
    setsid "$@" </dev/null >/dev/null 2>&1 &
  else
    set -m 2>/dev/null # Gives it its own process group. Some shells need a terminal for that.
    nohup "$@" </dev/null >/dev/null 2>&1 &
  fi
}
`;
