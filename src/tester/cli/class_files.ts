/**
 * Writes the index page and the CSV file of a class into the folder of its reports, or else into
 * that of its histories.
 *
 * The folder may hold a teacher's own `index.html` or `grades.csv`, or even the roster under that
 * name. Such a file stays as it is, and ours gets another name.
 */

import { rm } from "node:fs/promises";
import { basename, join } from "node:path";
import { inputError, UsageError } from "../../cli/exit_codes.ts";
import { escapeControls } from "../../cli/quote.ts";
import type { Terminal } from "../../cli/terminal/terminal.ts";
import { replaceDurably } from "../../os/durable_file.ts";
import { SHAREABLE } from "../../os/file_modes.ts";
import { describeFileError } from "../../os/files.ts";
import { loadReportAssets } from "../../report/cli/report_assets.ts";
import { HTML_PREFIX } from "../../report/html_prefix.ts";
import { CSV_PREFIX, formatClassCsv } from "../report/class_csv.ts";
import { type ClassIndex, renderClassIndex } from "../report/class_index.ts";
import { type ClassResults, countVerdicts } from "../report/class_results.ts";

interface FileKind {
  /** The usual name, and the one that is used if another file has it. No report has these names. */
  readonly names: readonly [string, string];
  /** The start of every such file that mpcomm writes. */
  readonly prefix: string;
}

const INDEX: FileKind = { names: ["index.html", "mpcomm-index.html"], prefix: HTML_PREFIX };
const CSV: FileKind = { names: ["grades.csv", "mpcomm-grades.csv"], prefix: CSV_PREFIX };

export class ClassFiles {
  readonly #folder: string;
  /** The option that named the folder. */
  readonly #option: string;
  readonly #roster: string;
  readonly #terminal: Terminal;

  constructor(folder: string, option: string, roster: string, terminal: Terminal) {
    this.#folder = folder;
    this.#option = option;
    this.#roster = roster;
    this.#terminal = terminal;
  }

  /**
   * Removes the files of an earlier grading. Call it before the first test, so that they can't pass
   * for the new results, however this grading ends.
   *
   * @throws {UsageError} If there is no name left for a file, or an old one can't be removed.
   */
  async clear(): Promise<void> {
    await loadReportAssets(); // If the index can't be built, fail before the class is graded.
    await this.#choosePath(CSV);
    await this.#choosePath(INDEX);
    for (const { names, prefix } of [CSV, INDEX]) {
      for (const path of names.map((name) => join(this.#folder, name))) {
        if (await this.#isForeign(path, prefix)) continue;
        await rm(path, { force: true }).catch((error) => {
          const message = `Cannot remove ${path}: ${describeFileError(error)}`;
          throw inputError(error, this.#option, message);
        });
      }
    }
  }

  /**
   * Writes the index page and, only if all tests were graded, the CSV file.
   *
   * @throws {Error} If writing fails. No CSV file is left in that case.
   */
  async write(results: ClassResults, provenance: ClassIndex["provenance"]): Promise<void> {
    const isComplete = results.students.every((each) => countVerdicts(each, "not graded") === 0);
    const indexPath = await this.#choosePath(INDEX);
    const csvPath = isComplete ? await this.#choosePath(CSV) : null;
    const { style } = await loadReportAssets();
    const page = renderClassIndex({
      columns: results.columns,
      students: results.students.map((each) => ({ ...each, name: escapeControls(each.name) })),
      title: `Grades: ${escapeControls(basename(this.#roster))}`,
      csvFile: csvPath && basename(csvPath),
      provenance,
    }, style);
    if (csvPath !== null) writeFile(csvPath, formatClassCsv(results));
    try {
      writeFile(indexPath, page);
    } catch (error) {
      if (csvPath !== null) await rm(csvPath, { force: true });
      throw error;
    }
    this.#announce("Index", indexPath, INDEX);
    if (csvPath !== null) this.#announce("CSV", csvPath, CSV);
    else this.#terminal.warn("no CSV file was written, because not all tests were graded");
  }

  #announce(label: string, path: string, { names: [usualName] }: FileKind): void {
    if (basename(path) !== usualName) {
      this.#terminal.warn(
        `${join(this.#folder, usualName)} wasn't written by mpcomm, or was edited: it is kept, ` +
          `and the new file is ${basename(path)}`,
      );
    }
    this.#terminal.print(`${label}: ${path}`);
  }

  async #choosePath({ names, prefix }: FileKind): Promise<string> {
    const paths = names.map((name) => join(this.#folder, name));
    for (const path of paths) if (!await this.#isForeign(path, prefix)) return path;
    throw new UsageError(
      `${this.#option}: ${paths.join(" and ")} already exist and aren't mpcomm's, so they won't ` +
        "be overwritten",
    );
  }

  /** Whether something is at this path that mpcomm isn't known to have written. */
  async #isForeign(path: string, prefix: string): Promise<boolean> {
    try {
      if (!(await Deno.lstat(path)).isFile) return true;
      const roster = await Deno.realPath(this.#roster).catch(() => null); // It may be a pipe.
      if (await Deno.realPath(path) === roster) return true;
      const expected = new TextEncoder().encode(prefix);
      const actual = new Uint8Array(expected.length);
      using file = await Deno.open(path);
      await file.read(actual);
      return expected.some((byte, i) => byte !== actual[i]);
    } catch (error) {
      return !(error instanceof Deno.errors.NotFound);
    }
  }
}

/** Writes a file whole or not at all. */
function writeFile(path: string, contents: string): void {
  try {
    replaceDurably(path, contents, { newFileMode: SHAREABLE });
  } catch (error) {
    throw new Error(`Cannot write ${path}: ${describeFileError(error)}`, { cause: error });
  }
}
