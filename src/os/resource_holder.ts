/** Tells the user how to end the process that holds a port or a file, or how to find it. */

import { findFileHolders, findPortHolders, tryToRead } from "./open_files.ts";
import { isSuspended, processName, processTitle } from "./process_table.ts";
import { shellQuote } from "./shell_quote.ts";
import { programOutput } from "./subprocess.ts";

/** Matches the command line of an mpcomm process. The rest of it may contain a password. */
const OWN_COMMAND_PATTERN = /\/mpcomm\.js ([a-z]+)/;

/** Returns a sentence to append to a message about a port in use. It ends with a command. */
export async function portHolderHint(port: number): Promise<string> {
  const { os } = Deno.build;
  if (os === "windows") return `. To find the process, run: netstat -ano | findstr :${port}`;
  if (os === "linux") {
    return await holderHint(findPortHolders(port), `sudo ss -tulpn sport = :${port}`);
  }
  const pids = [...await lsof(`-iTCP:${port}`, "-sTCP:LISTEN"), ...await lsof(`-iUDP:${port}`)];
  return await holderHint([...new Set(pids)], `sudo lsof -nP -i :${port}`);
}

/** Like {@linkcode portHolderHint}, for a file that another process has locked. */
export async function fileHolderHint(path: string): Promise<string> {
  const realPath = tryToRead(() => Deno.realPathSync(path));
  if (realPath === null || Deno.build.os === "windows") return "";
  const pids = Deno.build.os === "linux" ? findFileHolders(realPath) : await lsof(realPath);
  return await holderHint(pids.filter((pid) => pid !== Deno.pid), `lsof ${shellQuote(realPath)}`);
}

/** Names a process only if it is the sole candidate, since the user may end it without looking. */
async function holderHint(pids: readonly number[], findCommand: string): Promise<string> {
  const [pid, ...others] = pids.filter((pid) => pid !== Deno.pid);
  if (pids.length === 0 || others.length > 0) return `. To find the process, run: ${findCommand}`;
  if (pid === undefined) return ". This process has it: give each of its ports another number";
  const [, subcommand] = OWN_COMMAND_PATTERN.exec(await processTitle(pid)) ?? [];
  const name = subcommand === undefined ? await processName(pid) : `mpcomm ${subcommand}`;
  // After Ctrl-Z, a process handles no signal.
  const killCommand = await isSuspended(pid) ? "kill -9" : "kill";
  return `. Process ${pid} (${name}) has it. To end that, run: ${killCommand} ${pid}`;
}

/** Returns the PIDs that `lsof` selects; none if it isn't installed. */
async function lsof(...args: string[]): Promise<number[]> {
  const output = await programOutput("lsof", { args: ["-nPt", ...args] }).catch(() => null);
  return new TextDecoder().decode(output?.stdout).match(/\d+/g)?.map(Number) ?? [];
}
