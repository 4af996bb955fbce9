/**
 * Writes a report, and says where it is.
 *
 * @module
 */

import { inputError, UsageError } from "../../core/cli/exit_codes.ts";
import { handOverReport, isRelayed } from "../../core/cli/lab_relay.ts";
import { undoOnFailure } from "../../core/cli/rollback.ts";
import type { Terminal } from "../../core/cli/terminal/terminal.ts";
import { fileReason, overwrite } from "../../core/host/files.ts";
import { checkWritable, makeFolders } from "../../core/host/new_paths.ts";
import { HTML_BEGINNING } from "../html_beginning.ts";
import type { ReportData } from "../report_data.ts";

/** What a file of a kind is like, so that no other one is written over. */
export interface FileKind {
  /** Each such file begins so. */
  readonly beginning: string;
  /** What it is called, with its article. */
  readonly name: string;
}

const REPORT: FileKind = { beginning: HTML_BEGINNING, name: "an mpcomm report" };

/**
 * Opens the file that an option names for writing, for a moment. What is in it stays, and a file
 * that wasn't there is not there afterwards.
 *
 * @throws {UsageError} naming the file, if that isn't possible, or if it is there and is something
 * else than what is to be written.
 */
export async function refuseUnwritableFile(
  file: string,
  option = "--report",
  kind = REPORT,
): Promise<void> {
  const isThere = await refuseForeignFile(file, option, kind);
  try {
    (await Deno.open(file, { write: true, create: true })).close();
    // If the path is a symbolic link, it is the target that is new.
    if (!isThere) await Deno.remove(await Deno.realPath(file));
  } catch (error) {
    throw inputError(error, option, `Cannot write ${file}: ${fileReason(error)}`);
  }
}

/** A file with something in it that we haven't written would be lost. Returns whether it is there. */
async function refuseForeignFile(
  file: string,
  option: string,
  { beginning, name }: FileKind,
): Promise<boolean> {
  const info = await Deno.stat(file).catch(() => null); // What is the matter shows soon.
  if (info === null || !info.isFile || info.size === 0) return info !== null;
  if (await beginningOf(file, option, beginning.length) === beginning) return true;
  throw new UsageError(
    `${option}: ${file} already exists and is not ${name}, so it won't be overwritten`,
  );
}

/** The first characters of a file, of those that take a byte each. */
async function beginningOf(file: string, option: string, length: number): Promise<string> {
  try {
    using handle = await Deno.open(file);
    const bytes = new Uint8Array(length);
    let filled = 0;
    while (filled < length) {
      const count = await handle.read(bytes.subarray(filled));
      if (count === null) break;
      filled += count;
    }
    return new TextDecoder().decode(bytes.subarray(0, filled));
  } catch (error) {
    throw inputError(error, option, `Cannot read ${file}: ${fileReason(error)}`);
  }
}

/**
 * Writes a report as one file of HTML: here, or on the machine of the lab that wants it.
 *
 * @throws {Error} naming the file, if that isn't possible.
 */
export async function writeReport(
  file: string,
  data: ReportData,
  terminal: Terminal,
): Promise<void> {
  const { htmlReport } = await import("../html_report.ts");
  try {
    // The lab says so when it has it.
    if (isRelayed()) return handOverReport(htmlReport(data));
    const page = htmlReport(data);
    await overwrite(file, () => Deno.writeTextFile(file, page));
  } catch (error) {
    throw new Error(`Cannot write ${file}: ${fileReason(error)}`, { cause: error });
  }
  tellOfReport(file, terminal);
}

/** Says that a report is there. */
export function tellOfReport(file: string, terminal: Terminal): void {
  terminal.event({ event: "report", file });
  terminal.say(`Report: ${file}`);
}

/**
 * Creates the folder that an option names if necessary, and briefly a file in it. If the command fails
 * and leaves a new folder empty, that is removed.
 *
 * @throws {UsageError} naming the folder, if that isn't possible.
 */
export async function makeOutputFolder(
  folder: string,
  option: string,
  terminal: Terminal,
): Promise<void> {
  try {
    undoOnFailure(terminal, makeFolders(folder));
    await checkWritable(folder);
  } catch (error) {
    throw inputError(error, option, `Cannot write to ${folder}: ${fileReason(error)}`);
  }
}
