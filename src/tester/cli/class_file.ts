/**
 * Parses the files that list the programs of a class, for `--grade`.
 *
 * ```text
 * # NAME  WORKLOAD   [OPTIONS --] COMMAND
 * ada     echo       python3 ada/echo.py
 * ada     multicast  --order fifo -- python3 ada/multicast.py
 * ben     echo,g-set ben/node
 * ```
 *
 * `typed_files` describes the other accepted formats. With a header row, there may also be columns
 * for the options and for the command's working folder.
 */

import { dirname, resolve } from "node:path";
import { merge } from "@optique/core/constructs";
import { describeTrailingSeparator } from "../../cli/config_files/comments.ts";
import { readEntries, type Warn } from "../../cli/config_files/config_file.ts";
import { type Entry, FileSchema } from "../../cli/config_files/file_schema.ts";
import { UsageError } from "../../cli/exit_codes.ts";
import { outputOptions } from "../../cli/options.ts";
import { parseOptions } from "../../cli/parse_options.ts";
import { quote } from "../../cli/quote.ts";
import { parseKeyword } from "../../cli/values/keywords.ts";
import { inContext, readTextFile } from "../../os/files.ts";
import { commandLine, shellSplit } from "../../os/shell_quote.ts";
import { type WorkloadName, WORKLOADS } from "../protocol/messages.ts";
import {
  claimOptions,
  faultOptions,
  FOREIGN_OPTIONS,
  formatFlags,
  isGiven,
  loadOptions,
  runOptions,
  type TestFlags,
  type TestSpec,
} from "./test_options.ts";
import { checkTest, inapplicableFlags } from "./test_settings.ts";

/** One program with one workload: a cell of the results table. */
export interface Assignment {
  readonly name: string;
  /** The workload, and the options that the file gives it. */
  readonly column: string;
  /** The command's working folder. */
  readonly folder: string;
  readonly test: TestSpec;
  readonly line: number;
}

const LONGEST_FILE_BYTES = 2 ** 20;
const ASSIGNMENTS_MAX = 10_000;

type Field = "name" | "workload" | "options" | "folder" | "command" | "email";

function classKind(columns: readonly Field[]): FileSchema<Field> {
  return new FileSchema({
    fields: {
      name: ["student", "team", "group", "author", "who", "id"],
      workload: ["workloads", "test", "task", "exercise"],
      options: ["option"],
      folder: ["directory", "dir"],
      // Ignored columns that student lists often have.
      email: ["mail", "login", "student id", "student number", "matriculation number"],
      command: ["program", "cmd", "run", "bin"],
    },
    columns,
    isRestVerbatim: true,
    texts: ["name", "folder", "email"],
    allowsLeadingHash: true,
    lists: ["class", "students", "programs", "tests", "submissions"],
    expected: columns.join(" ").toUpperCase(),
  });
}

/** Parses the options that a line may have. */
const ROW_COMMAND = {
  usage: [],
  description: [],
  examples: {},
  foreignOptions: FOREIGN_OPTIONS,
  parser: merge(loadOptions, claimOptions, faultOptions, runOptions, outputOptions),
  run: () => Promise.resolve(0),
};

/**
 * Loads a class file.
 *
 * @param common The command line's options, to which each line's options are added.
 * @throws {Error} If the file is unreadable or invalid. The message is one line, with the file name
 * and line number.
 */
export async function loadClass(
  path: string,
  workload: WorkloadName | undefined,
  common: TestFlags,
  warn: Warn,
): Promise<Assignment[]> {
  const text = await readTextFile(path, LONGEST_FILE_BYTES);
  return await parseClass(text, path, workload, common, warn);
}

/** Like `loadClass`, but from text. Throws a SyntaxError if the text is invalid. */
export async function parseClass(
  text: string,
  path: string,
  workload: WorkloadName | undefined,
  common: TestFlags,
  warn: Warn = () => {},
): Promise<Assignment[]> {
  const kind = classKind(workload ? ["name", "command"] : ["name", "workload", "command"]);
  const cells = new Map<string, Assignment>();
  const read = (entry: Entry<Field>) => assignmentsIn(entry, dirname(path), workload, common);
  const firstLines = new Map<string, number>();
  for (const entry of await readEntries(text, path, kind, { check: read, warn })) {
    inContext(`${path}:${entry.line}`, () => {
      const command = entry.find("command") ?? "";
      if (/[^\\][,;]$/.test(command)) warn(describeTrailingSeparator(command, entry.line, path));
      firstLines.getOrInsert(nameIn(entry), entry.line);
      for (const cell of read(entry)) {
        const earlier = cells.getOrInsert(`${cell.name}\n${cell.column}`, cell);
        if (earlier !== cell) {
          throw new SyntaxError(
            `${quote(cell.name)} has ${cell.column} on line ${earlier.line}, too`,
          );
        }
      }
      if (cells.size > ASSIGNMENTS_MAX) {
        throw new RangeError(`a class has at most ${ASSIGNMENTS_MAX} tests`);
      }
    });
  }
  if (cells.size === 0) throw new SyntaxError(`${path}: lists no programs`);
  if (!/[\r\n]/.test(text.trim()) && cells.values().some(looksLikeJoinedLines)) {
    warn(`${path}: the file is one line: if it lists several programs, put each on its own line`);
  }
  for (const { name } of cells.values()) firstLines.delete(name);
  for (const [name, line] of firstLines) {
    warn(`${path}:${line}: ${quote(name)} has no program for ${workload}, and isn't graded`);
  }
  return [...cells.values()];
}

/**
 * Whether a command contains a workload name followed by another word, which suggests that lines
 * were joined.
 */
function looksLikeJoinedLines({ test: { command } }: Assignment): boolean {
  const words = command.join(" ").split(/[\s,;|]+/).slice(1, -1);
  return WORKLOADS.some((workload) => words.includes(workload));
}

function nameIn(entry: Entry<Field>): string {
  return entry.get("name").replace(/:$/, "").normalize();
}

function assignmentsIn(
  entry: Entry<Field>,
  base: string,
  given: WorkloadName | undefined,
  common: TestFlags,
): Assignment[] {
  const name = nameIn(entry);
  const listed = given === undefined ? entry.get("workload") : entry.find("workload") ?? given;
  const workloads = listed.toLowerCase().split(/[\s,;]+/).filter(Boolean)
    .map((word) => parseKeyword(word, { noun: "workload", known: WORKLOADS }));
  if (workloads.length === 0) throw new SyntaxError(`expected a workload, found ${quote(listed)}`);
  // An empty spreadsheet cell means that the student has submitted nothing.
  const isEmpty = entry.find("command") === undefined && /[;\t|]|,(?:,|$)/.test(entry.text);
  const words = isEmpty ? [] : splitCommand(entry.get("command"));
  const end = words[0]?.startsWith("-") ? words.indexOf("--") : undefined;
  const [program = "", ...args] = words.slice(end === undefined ? 0 : end + 1);
  if (end === -1 || !program && !isEmpty) {
    throw new SyntaxError("expected OPTIONS -- COMMAND, or a COMMAND");
  }
  const operator = args.find((word) => /^(?:&&|\|\|?|;|2?>|<)$/.test(word));
  if (operator !== undefined) {
    throw new SyntaxError(`${operator} is for a shell: write sh -c 'COMMAND'`);
  }
  if (given !== undefined && WORKLOADS.some((workload) => workload === program)) {
    throw new SyntaxError(
      "the file names the workloads, so omit the workload from the command line",
    );
  }
  const lineOptions = asSyntaxError(() =>
    parseOptions(ROW_COMMAND, [
      ...splitCommand(entry.find("options") ?? ""),
      ...words.slice(0, end ?? 0),
    ])
  );
  const folder = resolve(base, entry.find("folder") ?? ".");
  return workloads.filter((workload) => workload === (given ?? workload)).map((workload) => {
    const inapplicable = inapplicableFlags(common, workload).map((field) => [field, undefined]);
    const test: TestSpec = {
      ...common,
      ...Object.fromEntries(inapplicable),
      ...Object.fromEntries(Object.entries(lineOptions).filter(([, value]) => isGiven(value))),
      workload,
      command: [program, ...args],
    };
    asSyntaxError(() => checkTest(test));
    const column = commandLine([workload, ...formatFlags(lineOptions)]);
    return { name, column, folder, test, line: entry.line };
  });
}

/** Splits a command, first undoing the smart quotes and dashes of word processors. */
function splitCommand(text: string): string[] {
  return shellSplit(
    text.replace(/[“”„]/g, '"').replace(/[‘’‚]/g, "'").replace(/(?<!\S)[–—]/g, "--"),
  );
}

/** Converts a usage error to a syntax error in the current line. */
function asSyntaxError<T>(read: () => T): T {
  try {
    return read();
  } catch (error) {
    throw error instanceof UsageError ? new SyntaxError(error.message) : error;
  }
}
