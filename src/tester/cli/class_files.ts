/**
 * Merges a grading into the class's files, in the folder of its reports or else of its histories.
 *
 * A hidden file has the results of all gradings in the folder. The index page is built from them,
 * and they tell the teacher's edits in the CSV file from mpcomm's own text.
 */

import { existsSync } from "node:fs";
import { basename, join, resolve } from "node:path";
import { inputError, UsageError } from "../../cli/exit_codes.ts";
import { escapeControls, quote } from "../../cli/quote.ts";
import type { Terminal } from "../../cli/terminal/terminal.ts";
import { BUILD_DESCRIPTION } from "../../cli/version.ts";
import { replaceDurably } from "../../os/durable_file.ts";
import { tryLockPath } from "../../os/file_lock.ts";
import { SHAREABLE } from "../../os/file_modes.ts";
import { describeFileError, readTextFile, resolvePath, withErrorLocation } from "../../os/files.ts";
import { loadReportAssets } from "../../report/cli/report_assets.ts";
import {
  checkOutputFile,
  chooseIndexFile,
  makeOutputFolder,
} from "../../report/cli/write_report.ts";
import { GradeSheet } from "../report/class_csv.ts";
import { renderClassIndex } from "../report/class_index.ts";
import type { ClassResults } from "../report/class_results.ts";
import { Gradebook } from "./gradebook.ts";

const CSV_FILE = "grades.csv";
const GRADEBOOK_FILE = ".mpcomm-grades.json";
const MAX_FILE_BYTES = 2 ** 26;

export class ClassFiles implements Disposable {
  readonly gradebook: Gradebook;
  readonly #folder: string;
  readonly #lock: Disposable;
  readonly #terminal: Terminal;

  /**
   * Creates and locks the folder, and reads the earlier results.
   *
   * @param option The option that named the folder.
   * @param names The students who will be graded.
   * @throws {UsageError} If the folder is in use, or a file can't be merged or written.
   */
  static async open(
    folder: string,
    option: string,
    roster: string,
    names: readonly string[],
    terminal: Terminal,
  ): Promise<ClassFiles> {
    await makeOutputFolder(folder, option, terminal);
    using cleanup = new DisposableStack();
    const lock = cleanup.use(tryLockPath(folder));
    if (lock === null) throw new UsageError(`${option}: another grading is writing to ${folder}`);
    const csvPath = join(folder, CSV_FILE);
    if (resolvePath(csvPath) === resolvePath(roster)) {
      throw new UsageError(`${option}: ${csvPath} is for the grades, so rename the class file`);
    }
    await checkOutputFile(join(folder, await chooseIndexFile(folder)), option);
    await checkOutputFile(csvPath, option, { prefix: "", name: "a CSV file" });
    const gradebook = await readGradebook(folder, names).catch((error) => {
      const message = `${error.message}. Correct the file or move it away; nobody was graded`;
      throw inputError(error, option, message);
    });
    cleanup.move();
    return new ClassFiles(gradebook, folder, lock, terminal);
  }

  private constructor(gradebook: Gradebook, folder: string, lock: Disposable, terminal: Terminal) {
    this.gradebook = gradebook;
    this.#folder = folder;
    this.#lock = lock;
    this.#terminal = terminal;
  }

  /**
   * Writes the gradebook's results.
   *
   * @throws {Error} If a file can't be written. If it is the CSV file, the next grading catches up.
   */
  async write(): Promise<void> {
    const gradebookPath = join(this.#folder, GRADEBOOK_FILE);
    writeFile(gradebookPath, this.gradebook.format());
    await this.#writeIndex(this.gradebook.results);
    const csvPath = join(this.#folder, CSV_FILE);
    let sheet: GradeSheet;
    try {
      sheet = await readSheet(csvPath, []); // The teacher may have edited it meanwhile.
      this.gradebook.mergeInto(sheet, !existsSync(csvPath));
      writeFile(csvPath, sheet.format());
    } catch (cause) {
      const remedy = "The index has the new results, and the next grading adds them to this file";
      throw new Error(`${(cause as Error).message}. ${remedy}`, { cause });
    }
    writeFile(gradebookPath, this.gradebook.format());
    for (const { name, title, edit, result } of sheet.conflicts) {
      this.#terminal.warn(
        `${escapeControls(`${name}, ${title}`)}: ${CSV_FILE} keeps your ${quote(edit)}, and has ` +
          `the new ${quote(result)} in the column "regrading"`,
      );
    }
    this.#terminal.print(`CSV: ${csvPath}`);
  }

  [Symbol.dispose](): void {
    this.#lock[Symbol.dispose]();
  }

  async #writeIndex({ columns, students }: ClassResults): Promise<void> {
    const path = join(this.#folder, await chooseIndexFile(this.#folder));
    const index = {
      columns,
      students: students.map((each) => ({ ...each, name: escapeControls(each.name) })),
      title: `Grades: ${escapeControls(basename(resolve(this.#folder)))}`,
      hasPage: (page: string) => existsSync(join(this.#folder, page)),
      csvFile: CSV_FILE,
      version: BUILD_DESCRIPTION,
    };
    writeFile(path, renderClassIndex(index, (await loadReportAssets()).style));
    this.#terminal.print(`Index: ${path}`);
  }
}

export async function readGradebook(folder: string, names: readonly string[]): Promise<Gradebook> {
  const sheet = await readSheet(join(folder, CSV_FILE), names);
  const path = join(folder, GRADEBOOK_FILE);
  if (!existsSync(path)) return Gradebook.fromRows(sheet.listRows());
  const text = await readTextFile(path, MAX_FILE_BYTES);
  return withErrorLocation(path, () => Gradebook.parse(text));
}

async function readSheet(path: string, names: readonly string[]): Promise<GradeSheet> {
  const text = existsSync(path) ? await readTextFile(path, MAX_FILE_BYTES) : "";
  const sheet = withErrorLocation(path, () => new GradeSheet(text));
  const name = names.find((each) => sheet.countRows(each) > 1);
  if (name !== undefined) throw new SyntaxError(`${path}: ${quote(name)} has several rows`);
  return sheet;
}

/** Writes a file, or the target of a link, whole or not at all. */
function writeFile(path: string, contents: string): void {
  try {
    replaceDurably(resolvePath(path), contents, { newFileMode: SHAREABLE });
  } catch (error) {
    throw new Error(`Cannot write ${path}: ${describeFileError(error)}`, { cause: error });
  }
}
