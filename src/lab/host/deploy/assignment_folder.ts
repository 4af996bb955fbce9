/**
 * The folder that `deploy install` leaves on a host. Its subfolder `.generated` has a copy of each
 * file as it was written, which shows whether the user has edited the file since.
 *
 * The group's secret is the user's own, outside the folder. The folder has its digest, which tells
 * it from a secret that mpcomm has created by itself. A folder of format 1 has the secret in
 * `group.key`, and a wrapper script in place of the link `mpcomm`.
 */

import { createHash } from "node:crypto";
import { formatSecret, parseSecret } from "../../../codec/encryption/secret.ts";
import { commandLine, shellQuote } from "../../../os/shell_quote.ts";
import { rethrowWithHint } from "../remote_executable.ts";
import type { SshHost } from "../ssh/ssh_host.ts";

export const ASSIGNMENT_FOLDER = "mpcomm-assignments";

/** What {@linkcode claimFolder} has found on a host. */
export interface ClaimedFolder {
  /** The user's own secret there. */
  readonly ownSecret: string | undefined;
  /** The secret of an earlier installation, if the host still has it. */
  readonly installedSecret: string | undefined;
  /** Whether the host's home folder is also this machine's. */
  readonly isLocal: boolean;
}

const ENTER_FOLDER_SCRIPT = `set -e
umask 077
cd ~/${ASSIGNMENT_FOLDER}
mkdir -p .generated`;

/** A shell word for the file of the user's own secret. */
const OWN_SECRET_PATH = '"${XDG_CONFIG_HOME:-$HOME/.config}/mpcomm/secret"';

/**
 * `update FILE TEXT` replaces a file atomically, or removes it if the text is empty. It reports a
 * copy as `mpcomm secret set --json` does.
 */
const UPDATE_FUNCTION = `update() {
  if [ -e "$1" ]; then
    old=$(cat "$1")
    if [ "$old" != "$2" ] && [ "$old" != "$(cat ".generated/$1" 2>/dev/null)" ]; then
      n=1
      while [ -e "$1.saved-$n" ]; do n=$((n + 1)); done
      cp -p "$1" "$1.saved-$n"
      printf '{"saved":"%s"}\\n' "$1.saved-$n"
    fi
  fi
  [ -n "$2" ] || { rm -f "$1" ".generated/$1"; return; }
  printf '%s\\n' "$2" >.generated/new
  mv -f .generated/new "$1"
  cp "$1" .generated
}`;

/** Marks the folder as this host's, and looks for secrets. */
export async function claimFolder(ssh: SshHost): Promise<ClaimedFolder> {
  await readOutput(ssh, `echo ${shellQuote(ssh.name)} >.generated/host`);
  const localFolder = `${Deno.env.get("HOME")}/${ASSIGNMENT_FOLDER}`;
  const localMark = await Deno.readTextFile(`${localFolder}/.generated/host`).catch(() => null);
  const ownSecret = await readSecret(ssh, OWN_SECRET_PATH);
  const installedDigest = (await readFile(ssh, ".generated/secret-digest")).trim();
  const isInstalled = ownSecret !== undefined && digest(ownSecret) === installedDigest;
  return {
    ownSecret,
    installedSecret: await readSecret(ssh, "group.key") ?? (isInstalled ? ownSecret : undefined),
    isLocal: localMark === `${ssh.name}\n`,
  };
}

/**
 * Stores the secret and writes the files, after all hosts have claimed their folders. The files of
 * format 1 go last, so that an interruption never leaves the host without the secret.
 *
 * @param files The lines of each file; none if the host doesn't need it.
 * @returns The copies that were made of edited files and of other secrets.
 */
export async function updateFiles(
  ssh: SshHost,
  secret: string,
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
bin/mpcomm secret set --json <<END
${secret}
END
echo ${digest(secret)} >.generated/secret-digest
${UPDATE_FUNCTION}
${updates.join("\n")}
[ -L mpcomm ] || update mpcomm ''
ln -sf bin/mpcomm mpcomm
case $(cat group.key 2>/dev/null) in ${secret}) rm group.key ;; *) update group.key '' ;; esac
}`;
  // Other users can read command lines, so the secret goes through stdin.
  const output = await ssh.run("exec sh", { bytes: new TextEncoder().encode(script) })
    .catch(rethrowWithHint);
  return Array.from(output.matchAll(/"saved":(".+?")[,}]/g), ([, path]) => JSON.parse(path!));
}

/** Returns the secret in a file on the host, if the file exists and is valid. */
async function readSecret(ssh: SshHost, path: string): Promise<string | undefined> {
  const secret = parseSecret(await readFile(ssh, path));
  return typeof secret === "string" ? undefined : formatSecret(secret);
}

/** Returns an empty string if the file doesn't exist. `path` is a shell word. */
async function readFile(ssh: SshHost, path: string): Promise<string> {
  return await readOutput(ssh, `[ ! -e ${path} ] || cat ${path}`);
}

async function readOutput(ssh: SshHost, commands: string): Promise<string> {
  const output = ssh.read(`${ENTER_FOLDER_SCRIPT}\n${commands}`);
  return await new Response(ReadableStream.from(output)).text().catch(rethrowWithHint);
}

function digest(secret: string): string {
  return createHash("sha256").update(secret).digest("hex");
}
