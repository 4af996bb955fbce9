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
  /** The user's config folders: that of a terminal's shell, and that of scripts if it differs. */
  readonly configHomes: readonly string[];
  /** Whether the login shell has said which config folder a terminal uses. */
  readonly hasShellReplied: boolean;
  /** The user's own secrets in these folders. */
  readonly ownSecrets: readonly string[];
  /** The secret of an earlier installation, if the host still has it. */
  readonly installedSecret: string | undefined;
  /** Whether the host's home folder is also this machine's. */
  readonly isLocal: boolean;
}

const ENTER_FOLDER_SCRIPT = `set -e
umask 077
cd ~/${ASSIGNMENT_FOLDER}
mkdir -p .generated`;

/**
 * Prints the config folder of scripts, and then that of an interactive login shell, which reads more
 * startup files. Those files may print anything, or block, so the shell replies in a file and gets
 * ten seconds.
 */
const CONFIG_HOMES_SCRIPT = `printf '%s\\n' "\${XDG_CONFIG_HOME:-$HOME/.config}"
reply=${ASSIGNMENT_FOLDER}/.generated/reply.$$
"\${SHELL:-sh}" -l -i -c "printenv XDG_CONFIG_HOME >~/$reply" </dev/null >/dev/null 2>&1 &
polls=0
while kill -0 $! 2>/dev/null; do
  [ $((polls += 1)) -le 100 ] || { kill -s KILL $! || :; break; }
  sleep 0.1 2>/dev/null || sleep 1
done
[ -e ~/"$reply" ] || exit 0
grep . ~/"$reply" || printf '%s\\n' "$HOME/.config"
rm ~/"$reply"`;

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
  const replies = (await readOutput(ssh, CONFIG_HOMES_SCRIPT)).trimEnd().split("\n");
  const configHomes = [...new Set(replies)];
  const ownSecrets: string[] = [];
  for (const configHome of configHomes) {
    const secret = await readSecret(ssh, `${configHome}/mpcomm/secret`);
    if (secret !== undefined) ownSecrets.push(secret);
  }
  const installedDigest = (await readFile(ssh, ".generated/secret-digest")).trim();
  return {
    configHomes,
    hasShellReplied: replies.length > 1,
    ownSecrets,
    installedSecret: await readSecret(ssh, "group.key") ??
      ownSecrets.find((secret) => digest(secret) === installedDigest),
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
  { configHomes }: ClaimedFolder,
  secret: string,
  files: Readonly<Record<string, readonly string[]>>,
): Promise<string[]> {
  const secretUpdates = configHomes.map((configHome) =>
    `XDG_CONFIG_HOME=${shellQuote(configHome)} bin/mpcomm secret set --json <<END\n${secret}\nEND`
  );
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
${secretUpdates.join("\n")}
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

/** Returns an empty string if the file doesn't exist. */
async function readFile(ssh: SshHost, path: string): Promise<string> {
  return await readOutput(ssh, `[ ! -e ${shellQuote(path)} ] || cat ${shellQuote(path)}`);
}

async function readOutput(ssh: SshHost, commands: string): Promise<string> {
  const output = ssh.read(`${ENTER_FOLDER_SCRIPT}\n${commands}`);
  return await new Response(ReadableStream.from(output)).text().catch(rethrowWithHint);
}

function digest(secret: string): string {
  return createHash("sha256").update(secret).digest("hex");
}
