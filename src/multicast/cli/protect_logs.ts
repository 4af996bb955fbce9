/** Prevents commands from overwriting their own input logs, or logs that mpcomm didn't write. */

import { basename, dirname } from "node:path";
import type { Order } from "../../base/process.ts";
import { inputError, UsageError } from "../../cli/exit_codes.ts";
import type { Terminal } from "../../cli/terminal/terminal.ts";
import { resolvePath } from "../../os/files.ts";
import { makeOutputFolder } from "../../report/cli/write_report.ts";
import { isRunFile } from "../host/log_directory.ts";
import { checkRunFolder } from "../host/run_folder.ts";

/**
 * Rejects an output file that is one of a run's input logs, or would be read as one.
 *
 * @param folders The folders of the runs.
 * @throws {UsageError} naming the file.
 */
export async function checkNotInputLog(
  file: string,
  option: string,
  folders: readonly string[],
): Promise<void> {
  const path = resolvePath(file);
  if (!isRunFile(basename(path))) return;
  for (const inputFolder of folders) {
    if (await Deno.realPath(inputFolder) !== dirname(path)) continue;
    throw new UsageError(`${option}: ${file} is part of the logs that are read`);
  }
}

/**
 * Creates the folder, and checks that runs of these orders can be saved in it.
 *
 * @throws {UsageError} naming the file, if the folder isn't writable, or contains other programs'
 * logs that would be checked together with the new ones.
 */
export async function prepareLogFolder(
  folder: string,
  orders: readonly Order[],
  terminal: Terminal,
  option = "--out",
): Promise<void> {
  await makeOutputFolder(folder, option, terminal);
  try {
    await checkRunFolder(folder, orders);
  } catch (error) {
    throw inputError(error, option);
  }
}
