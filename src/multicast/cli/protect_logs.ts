/**
 * Keeps commands from overwriting logs: those that they read, and those of others.
 *
 * @module
 */

import { isRunFile } from "../host/log_directory.ts";
import { inputError, UsageError } from "../../core/cli/exit_codes.ts";
import type { Terminal } from "../../core/cli/terminal/terminal.ts";
import type { Order } from "../../core/protocol/process.ts";
import { makeOutputFolder } from "../../report/cli/write_report.ts";
import { checkRoom } from "../host/run_folder.ts";

/**
 * Refuses a file that is part of a run, or would be taken for one.
 *
 * @param folders Where the runs are.
 * @throws {UsageError} naming it.
 */
export async function protectLogs(
  file: string,
  option: string,
  folders: readonly string[],
): Promise<void> {
  const [folder, name] = splitPath(await placeOf(file));
  if (!isRunFile(name)) return;
  for (const input of folders) {
    if (await Deno.realPath(input) !== folder) continue;
    throw new UsageError(`${option}: ${file} is part of the logs that are read`);
  }
}

/**
 * Makes sure that runs of these orders can be kept in the folder that an option names.
 *
 * @throws {UsageError} if it can't be written to, or has logs that mpcomm hasn't written and that
 * would be judged with the new ones; it names the file.
 */
export async function prepareFolder(
  folder: string,
  orders: readonly Order[],
  terminal: Terminal,
  option = "--out",
): Promise<void> {
  await makeOutputFolder(folder, option, terminal);
  try {
    await checkRoom(folder, orders);
  } catch (error) {
    throw inputError(error, option);
  }
}

/** A file's path without symbolic links, even if the file doesn't exist yet. */
export async function placeOf(file: string): Promise<string> {
  try {
    return await Deno.realPath(file);
  } catch {
    const [folder, name] = splitPath(file);
    // If the folder doesn't exist, writing fails later, with a message of its own.
    return `${await Deno.realPath(folder).catch(() => folder)}/${name}`;
  }
}

function splitPath(path: string): [folder: string, name: string] {
  const at = path.lastIndexOf("/");
  return at < 0 ? [".", path] : [path.slice(0, at) || "/", path.slice(at + 1)];
}
