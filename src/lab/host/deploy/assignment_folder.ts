/**
 * The folder that `deploy install` leaves on a host. Its subfolder `.generated` has a copy of each
 * file as it was written, which shows whether the user has edited the file since.
 */

import { formatSecret, parseSecret } from "../../../codec/encryption/secret.ts";
import { commandLine, shellQuote } from "../../../os/shell_quote.ts";
import { rethrowWithHint } from "../remote_executable.ts";
import type { SshHost } from "../ssh/ssh_host.ts";

export const ASSIGNMENT_FOLDER = "mpcomm-assignments";
export const SECRET_FILE = "group.key";

const ENTER_FOLDER_SCRIPT = `set -e
umask 077
cd ~/${ASSIGNMENT_FOLDER}
mkdir -p .generated`;

/** `update FILE TEXT` replaces a file atomically, or removes it if the text is empty. */
const UPDATE_FUNCTION = `update() {
  if [ -e "$1" ]; then
    old=$(cat "$1")
    if [ "$old" != "$2" ] && [ "$old" != "$(cat ".generated/$1" 2>/dev/null)" ]; then
      n=1
      while [ -e "$1.saved-$n" ]; do n=$((n + 1)); done
      cp -p "$1" "$1.saved-$n"
      echo "mpcomm-saved $1.saved-$n"
    fi
  fi
  [ -n "$2" ] || { rm -f "$1" ".generated/$1"; return; }
  printf '%s\\n' "$2" >.generated/new
  mv -f .generated/new "$1"
  # Without a copy, a secret is always saved before it is replaced.
  [ "$1" = ${SECRET_FILE} ] || cp "$1" .generated
}`;

/** Marks the folder as this host's, and returns the valid secret in it, if there is one. */
export async function claimFolder(ssh: SshHost): Promise<string | null> {
  const script = `${ENTER_FOLDER_SCRIPT}
echo ${shellQuote(ssh.name)} >.generated/host
[ ! -e ${SECRET_FILE} ] || cat ${SECRET_FILE}`;
  const output = new Response(ReadableStream.from(ssh.read(script)));
  const secret = parseSecret(await output.text().catch(rethrowWithHint));
  return typeof secret === "string" ? null : formatSecret(secret);
}

/**
 * Writes the files, after all hosts have claimed their folders.
 *
 * @param files The lines of each file; none if the host doesn't need it.
 * @returns The names of the copies that were made of edited files.
 */
export async function updateFiles(
  ssh: SshHost,
  files: Readonly<Record<string, readonly string[]>>,
): Promise<string[]> {
  const updates = Object.entries(files).map(([name, lines]) =>
    commandLine(["update", name, lines.join("\n")])
  );
  // The braces keep the shell from running a truncated script.
  const script = `{
${ENTER_FOLDER_SCRIPT}
owner=$(cat .generated/host)
if [ "$owner" != ${shellQuote(ssh.name)} ]; then
  echo "it is the same machine as $owner, or shares its home folder" >&2
  exit 1
fi
${UPDATE_FUNCTION}
${updates.join("\n")}
chmod 700 mpcomm
}`;
  // Other users can read command lines, so the secret goes through stdin.
  const output = await ssh.run("exec sh", { bytes: new TextEncoder().encode(script) })
    .catch(rethrowWithHint);
  return Array.from(output.matchAll(/^mpcomm-saved (.+)$/gm), ([, name]) => name!);
}
