/**
 * Finds, installs and verifies the executable on hosts reached over ssh.
 *
 * The executable's folder is named after the executable's hash, so each version has its own file.
 * The file is renamed into place only after it has been verified, so a partial copy is never used.
 */

import { CHECK_FOLDER_SCRIPT } from "../../os/secure_folder.ts";
import { commandLine, shellQuote } from "../../os/shell_quote.ts";
import type { SshHost } from "./ssh/ssh_host.ts";

/** An executable on this machine. */
export interface Executable {
  readonly bytes: Uint8Array<ArrayBuffer>;
  /** The SHA-256 of the bytes, in hex. */
  readonly sha256: string;
}

/** An executable on another machine. */
export interface RemoteExecutable {
  readonly file: string;
  /** The environment variables to run it with. */
  readonly environment: Readonly<Record<string, string>>;
}

/** A host with mpcomm installed. */
export interface InstalledHost {
  readonly ssh: SshHost;
  readonly executable: RemoteExecutable;
}

/** Enough hex digits to distinguish all builds. */
const SHORT_HASH_DIGITS = 16;

const NOEXEC_ERROR =
  "programs can't be run from its home folder (is it mounted with noexec?): use " +
  "an account whose home allows it";

/** Patterns of installation errors, each with a hint for fixing it. */
const ERROR_HINTS: readonly (readonly [RegExp, string])[] = [
  [
    /^error: /,
    "its unpacked files may be damaged; 'rm -r ~/.cache/mpcomm' on that host fixes this",
  ],
  [/No space left|quota exceeded/i, "mpcomm needs 150 MB in the home folder there"],
  [/Permission denied|Read-only/, "mpcomm needs a home folder there that it can write to"],
];

/** A shell function: `sum FILE` prints the file's SHA-256, using whichever tool is installed. */
const SHA256_SHELL_FUNCTION = `sum() {
  { sha256sum "$1" || shasum -a 256 "$1" || openssl dgst -sha256 -r "$1"; } 2>/dev/null |
    cut -c 1-64
}`;

/**
 * Reads and hashes an executable.
 *
 * @throws Deno's error, if the file can't be read.
 */
export async function readExecutable(path: string): Promise<Executable> {
  const bytes = await Deno.readFile(path);
  const sha256 = new Uint8Array(await crypto.subtle.digest("SHA-256", bytes)).toHex();
  return { bytes, sha256 };
}

/** Returns where a host caches the executable. */
export function cachedExecutable(host: SshHost, { sha256 }: Executable): RemoteExecutable {
  const file = `${host.home}/.cache/mpcomm/remote/${sha256.slice(0, SHORT_HASH_DIGITS)}/mpcomm`;
  return { file, environment: {} };
}

/** Returns a script that execs the executable. */
export function buildExecScript(
  { file, environment }: RemoteExecutable,
  args: readonly string[],
): string {
  const variables = Object.entries(environment).map((entry) => entry.join("="));
  return `exec ${commandLine(["env", ...variables, file, ...args])}`;
}

/**
 * Returns a script that fails if another user could replace the file after it has been verified and
 * before it is run.
 */
function buildPermissionCheck(file: string): string {
  const lastSlash = file.lastIndexOf("/");
  return `${CHECK_FOLDER_SCRIPT}
why=$(mpcomm_secure ${commandLine([file.slice(0, lastSlash), file.slice(lastSlash + 1)])})
[ $? -ne 1 ] || { echo "can't keep mpcomm there safely: $why" >&2; exit 1; }`;
}

/**
 * Returns whether the executable is installed intact, in a folder that no other user can modify.
 */
export async function isInstalled(
  host: SshHost,
  { sha256 }: Executable,
  target: RemoteExecutable,
): Promise<boolean> {
  const file = shellQuote(target.file);
  try {
    const integrityCheck = `[ -x ${file} ] && [ "$(sum ${file})" = ${sha256} ]`;
    await host.run(
      `${buildPermissionCheck(target.file)}\n${SHA256_SHELL_FUNCTION}\n${integrityCheck}`,
    );
    return true;
  } catch (error) {
    if (host.closeReason !== null) throw error;
    return false;
  }
}

/** Copies the executable from the host's cache, and returns whether it was cached. */
export async function installFromCache(
  host: SshHost,
  executable: Executable,
  target: RemoteExecutable,
): Promise<boolean> {
  const cached = cachedExecutable(host, executable);
  if (cached.file === target.file || !await isInstalled(host, executable, cached)) return false;
  const from = shellQuote(cached.file);
  const to = shellQuote(target.file);
  const folder = shellQuote(target.file.slice(0, target.file.lastIndexOf("/")));
  await host.run(`${buildPermissionCheck(target.file)}
umask 077
mkdir -p ${folder} && cp ${from} ${to}.new && mv -f ${to}.new ${to}`);
  return true;
}

/**
 * Uploads the executable.
 *
 * @param onSent Called with the size of each chunk sent.
 * @throws {Error} with a one-line message, if the upload fails.
 */
export async function uploadExecutable(
  host: SshHost,
  { bytes, sha256 }: Executable,
  { file }: RemoteExecutable,
  onSent: (byteCount: number) => void,
): Promise<void> {
  const folder = file.slice(0, file.lastIndexOf("/"));
  await host.run(
    `${buildPermissionCheck(file)}
${SHA256_SHELL_FUNCTION}
umask 077
folder=${shellQuote(folder)}
new=$folder/new.${crypto.randomUUID()}
trap 'rm -f "$new"; rmdir "$folder" 2>/dev/null' EXIT
trap 'exit 1' HUP INT PIPE TERM
mkdir -p "$folder" && echo '#!/bin/sh' | cat >"$new" && chmod 700 "$new" || exit 1
"$new" 2>/dev/null || { echo "${NOEXEC_ERROR}" >&2; exit 1; }
cat >"$new" || exit 1
found=$(sum "$new")
[ -n "$found" ] || { echo "sha256sum, shasum and openssl are missing: one is needed" >&2; exit 1; }
[ "$found" = ${sha256} ] || { echo 'the copy of mpcomm is not what was sent' >&2; exit 1; }
mv -f "$new" "$folder/mpcomm"`,
    { bytes, onSent },
  ).catch(rethrowWithHint);
}

/**
 * Checks that the remote executable runs.
 *
 * @throws {Error} with a one-line message, if it can't be run or isn't mpcomm.
 */
export async function verifyExecutable(host: SshHost, executable: RemoteExecutable): Promise<void> {
  const script = `${buildExecScript(executable, ["--version"])} </dev/null`;
  const output = await host.run(script).catch(rethrowWithHint);
  if (!/^mpcomm \d.*$/m.test(output)) throw new Error("the copied file is not mpcomm");
}

/** Rethrows a host's error with a hint for fixing it. */
export function rethrowWithHint({ message }: Error): never {
  const [, hint] = ERROR_HINTS.find(([pattern]) => pattern.test(message)) ?? [];
  throw new Error(hint === undefined ? message : `${message}: ${hint}`);
}
