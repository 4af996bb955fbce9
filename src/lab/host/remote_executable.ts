/**
 * The executable on hosts behind ssh: finds it there, copies it if necessary, and tries it.
 *
 * Its folder is named after its contents, and the file gets its own name only when it is complete
 * and has been checked. So a partial copy is never used, and each version has its own file.
 *
 * @module
 */

import { commandLine, shellQuote } from "../../core/host/shell_quote.ts";
import { execScript, type RemoteFile, type RemotePlace } from "./remote_place.ts";
import type { SshHost } from "./ssh/ssh_host.ts";
import { SECURE_FOLDER } from "../../core/host/secure_folder.ts";

/** An executable on this machine. */
export interface Executable {
  readonly bytes: Uint8Array<ArrayBuffer>;
  /** SHA-256 of the bytes, in hexadecimal digits. */
  readonly sha256: string;
}

/** Enough digits to tell all builds apart. */
const SHORT_DIGITS = 16;

const NOT_ALLOWED =
  "programs can't be run from its home folder (is it mounted with noexec?): use " +
  "an account whose home allows it";

/** Complaints about the files of mpcomm, and what helps. */
const HELP: readonly (readonly [RegExp, string])[] = [
  [
    /^error: /,
    "its unpacked files may be damaged; 'rm -r ~/.cache/mpcomm' on that host fixes this",
  ],
  [/No space left|quota exceeded/i, "mpcomm needs 150 MB in the home folder there"],
  [/Permission denied|Read-only/, "mpcomm needs a home folder there that it can write to"],
];

/** For all scripts: `sum FILE` prints the SHA-256 of a file, with whichever tool there is. */
const SUM = `sum() {
  { sha256sum "$1" || shasum -a 256 "$1" || openssl dgst -sha256 -r "$1"; } 2>/dev/null |
    cut -c 1-64
}`;

/** Reads an executable.
 *
 * @throws What Deno throws, if it can't be read. */
export async function readExecutable(path: string): Promise<Executable> {
  const bytes = await Deno.readFile(path);
  const sha256 = new Uint8Array(await crypto.subtle.digest("SHA-256", bytes)).toHex();
  return { bytes, sha256 };
}

/** Returns where a host keeps the executable for later labs. */
export function remotePath(host: SshHost, { sha256 }: Executable): string {
  return `${host.home}/.cache/mpcomm/remote/${sha256.slice(0, SHORT_DIGITS)}/mpcomm`;
}

/** A script that fails if another user could replace the file between its checksum and its start. */
function refuseInsecure(file: string): string {
  const slash = file.lastIndexOf("/");
  return `${SECURE_FOLDER}
why=$(mpcomm_secure ${commandLine([file.slice(0, slash), file.slice(slash + 1)])})
[ $? -ne 1 ] || { echo "can't keep mpcomm there safely: $why" >&2; exit 1; }`;
}

/** Whether the complete executable is there, where no other user can change it. */
export async function isThere(
  host: SshHost,
  { sha256 }: Executable,
  place: RemoteFile,
): Promise<boolean> {
  const file = shellQuote(place.file);
  try {
    const isWhole = `[ -x ${file} ] && [ "$(sum ${file})" = ${sha256} ]`;
    await host.run(`${refuseInsecure(place.file)}\n${SUM}\n${isWhole}`);
    return true;
  } catch (error) {
    if (host.trouble !== null) throw error;
    return false;
  }
}

/** Takes the executable from where a lab has left it on that host; returns whether it was there. */
export async function reuseThere(
  host: SshHost,
  executable: Executable,
  place: RemotePlace,
): Promise<boolean> {
  const left = { ...place, file: remotePath(host, executable) };
  if (left.file === place.file || !await isThere(host, executable, left)) return false;
  const from = shellQuote(left.file);
  const to = shellQuote(place.file);
  const folder = shellQuote(place.file.slice(0, place.file.lastIndexOf("/")));
  await host.run(`${refuseInsecure(place.file)}
umask 077
mkdir -p ${folder} && cp ${from} ${to}.new && mv -f ${to}.new ${to}`);
  return true;
}

/**
 * Copies the executable.
 *
 * @param onSent Called with the number of bytes that were sent, of each part of them.
 * @throws {Error} in one line, if that isn't possible.
 */
export async function copyThere(
  host: SshHost,
  { bytes, sha256 }: Executable,
  { file }: RemoteFile,
  onSent: (count: number) => void,
): Promise<void> {
  const folder = file.slice(0, file.lastIndexOf("/"));
  await host.run(
    `${refuseInsecure(file)}
${SUM}
umask 077
folder=${shellQuote(folder)}
new=$folder/new.${crypto.randomUUID()}
trap 'rm -f "$new"; rmdir "$folder" 2>/dev/null' EXIT
trap 'exit 1' HUP INT PIPE TERM
mkdir -p "$folder" && echo '#!/bin/sh' | cat >"$new" && chmod 700 "$new" || exit 1
"$new" 2>/dev/null || { echo "${NOT_ALLOWED}" >&2; exit 1; }
cat >"$new" || exit 1
found=$(sum "$new")
[ -n "$found" ] || { echo "sha256sum, shasum and openssl are missing: one is needed" >&2; exit 1; }
[ "$found" = ${sha256} ] || { echo 'the copy of mpcomm is not what was sent' >&2; exit 1; }
mv -f "$new" "$folder/mpcomm"`,
    { bytes, onSent },
  ).catch(helpWith);
}

/**
 * Checks that the executable runs.
 *
 * @throws {Error} in one line, if it can't be run, or isn't mpcomm.
 */
export async function tryThere(host: SshHost, executable: RemoteFile): Promise<void> {
  const script = `${execScript(executable, ["--version"])} </dev/null`;
  const printed = await host.run(script).catch(helpWith);
  if (!/^mpcomm \d.*$/m.test(printed)) throw new Error("the copied file is not mpcomm");
}

/** Throws the error of a host again, with what helps. */
export function helpWith({ message }: Error): never {
  const [, help] = HELP.find(([complaint]) => complaint.test(message)) ?? [];
  throw new Error(help === undefined ? message : `${message}: ${help}`);
}
