/**
 * What a host has room for, and which programs are in the way.
 *
 * @module
 */

import { shellQuote } from "../../../core/host/shell_quote.ts";
import { closeInput } from "../lab_place.ts";
import { collect, findLine } from "../child_output.ts";
import { FOLDER } from "../deploy/deployed_scripts.ts";
import { KEEPER_FOLDER } from "../keeper/keeper.ts";
import type { ProbePort } from "./probe_messages.ts";
import type { SshHost } from "../ssh/ssh_host.ts";

const BYTES_OF_KB = 1024;

/** How many bytes are free for the user in a folder there; null if the host doesn't say. */
export async function freeBytes(ssh: SshHost, folder: string): Promise<number | null> {
  // -P: one line for each file system, however long its name.
  const printed = await ssh.run(`df -Pk ${shellQuote(folder)} | awk 'END { print "free", $4 }'`);
  const [, kilobytes] = /^free (\d+)$/m.exec(printed) ?? [];
  return kilobytes === undefined ? null : Number(kilobytes) * BYTES_OF_KB;
}

/**
 * Opens this many sessions at once on the connection, and closes them.
 *
 * @throws {Error} in one line, if the host doesn't allow that.
 */
export async function trySessions(ssh: SshHost, count: number): Promise<void> {
  const sessions = Array.from({ length: count }, () => ssh.spawn("echo; exec cat >/dev/null"));
  const tries = await Promise.all(sessions.map(async (session) => {
    const complaints = collect(session.stderr);
    if (await findLine(session.stdout, () => true)) return null;
    const { code } = await session.status;
    return await ssh.failure(code, await complaints) ?? "its shell ends at once";
  }));
  await Promise.all(sessions.map(async (session) => {
    await closeInput(session);
    await session.status;
  }));
  const failure = tries.find((each) => each !== null);
  if (failure !== undefined) throw new Error(failure);
}

/** How mpcomm's own processes are started. */
const OWN_WORDS = /^.*\/mpcomm\.js /;
const COMMAND_LENGTH = 60;

/** The process that has a port there, with its number and command; null if the host doesn't say. */
export async function ownerOf(
  ssh: SshHost,
  { transport, port }: Pick<ProbePort, "transport" | "port">,
): Promise<string | null> {
  const listening = transport === "tcp" ? "-sTCP:LISTEN" : "";
  const printed = await ssh.run(`PATH=$PATH:/usr/sbin:/sbin
pid=$({ ss -Hlnp --${transport} "sport = :${port}" | sed -n 's/.*pid=\\([0-9]*\\).*/\\1/p'
  lsof -nP -t -i${transport}:${port} ${listening}; } 2>/dev/null | head -n 1)
[ -z "$pid" ] || echo "owner $pid $(ps -ww -o args= -p "$pid")"
[ -z "$pid" ] || echo "folder $(readlink "/proc/$pid/cwd")"`);
  const [, folder = ""] = /^folder (\S+)$/m.exec(printed) ?? [];
  if (KEEPER_FOLDER.test(folder)) {
    return "another lab: wait for it, or if nobody needs it any more, end it with " +
      `'rm -r ${folder}' on that host`;
  }
  const [, pid, command] = /^owner (\d+) (.*)$/m.exec(printed) ?? [];
  if (pid === undefined || command === undefined) return null;
  if (command.includes(`/${FOLDER}/`)) return '"mpcomm deploy", whose "down" ends it';
  const short = command.replace(OWN_WORDS, "mpcomm ");
  const cut = short.length > COMMAND_LENGTH ? `${short.slice(0, COMMAND_LENGTH - 1)}…` : short;
  return `process ${pid}, ${cut}`;
}
