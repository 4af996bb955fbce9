/**
 * Files that list the programs of a class.
 *
 * ```text
 * # NAME  WORKLOAD   [OPTIONS --] COMMAND
 * ada     echo       python3 ada/echo.py
 * ada     multicast  --order fifo -- python3 ada/multicast.py
 * ben     echo,g-set ben/node
 * ```
 *
 * `typed_files` says in which other ways people may write it. Below a title, there may also be columns
 * for the options, and for the folder in which the command runs.
 *
 * @module
 */

import { dirname, resolve } from "node:path";
import { merge } from "@optique/core/constructs";
import { UsageError } from "../../core/cli/exit_codes.ts";
import { outputOptions } from "../../core/cli/options.ts";
import { parseOptions } from "../../core/cli/parse_options.ts";
import { quote } from "../../core/cli/quote.ts";
import { describeTrailing } from "../../core/cli/typed_files/comments.ts";
import { type Entry, FileKind } from "../../core/cli/typed_files/file_kind.ts";
import { readEntries, type Warn } from "../../core/cli/typed_files/typed_file.ts";
import { parseWord } from "../../core/cli/values/words.ts";
import { inContext, readTextFile } from "../../core/host/files.ts";
import { commandLine, shellWords } from "../../core/host/shell_quote.ts";
import { type WorkloadName, WORKLOADS } from "../protocol/messages.ts";
import {
  type Choices,
  choiceWords,
  claimOptions,
  faultOptions, FOREIGN_OPTIONS,
  isGiven,
  loadOptions,
  runOptions,
  type Test,
} from "./test_options.ts";
import { checkTest, idleChoices } from "./test_settings.ts";

/** One program with one workload: a cell of the table. */
export interface Assignment {
  readonly name: string;
  /** The workload, and the options that the file gives it. */
  readonly column: string;
  /** Where its command runs. */
  readonly folder: string;
  readonly test: Test;
  readonly line: number;
}

const LONGEST_FILE_BYTES = 2 ** 20;
const ASSIGNMENTS_MAX = 10_000;

type Field = "name" | "workload" | "options" | "folder" | "command" | "email";

function classKind(columns: readonly Field[]): FileKind<Field> {
  return new FileKind({
    fields: {
      name: ["student", "team", "group", "author", "who", "id"],
      workload: ["workloads", "test", "task", "exercise"],
      options: ["option"],
      folder: ["directory", "dir"],
      // What lists of students have anyway.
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

/** The options that a line may have. */
const ROW = {
  usage: [],
  description: [],
  examples: {},
  foreignOptions: FOREIGN_OPTIONS,
  parser: merge(loadOptions, claimOptions, faultOptions, runOptions, outputOptions),
  run: () => Promise.resolve(0),
};

/**
 * Reads a class.
 *
 * @param common The options of the command line, to which a line's own are added.
 * @throws {Error} If it can't be read, or is no such file; the message is one line with file and line.
 */
export async function loadClass(
  path: string,
  workload: WorkloadName | undefined,
  common: Choices,
  warn: Warn,
): Promise<Assignment[]> {
  const text = await readTextFile(path, LONGEST_FILE_BYTES);
  return await parseClass(text, path, workload, common, warn);
}

/** The same from text; a SyntaxError says what is wrong. */
export async function parseClass(
  text: string,
  path: string,
  workload: WorkloadName | undefined,
  common: Choices,
  warn: Warn = () => {},
): Promise<Assignment[]> {
  const kind = classKind(workload ? ["name", "command"] : ["name", "workload", "command"]);
  const cells = new Map<string, Assignment>();
  const read = (entry: Entry<Field>) => assignmentsIn(entry, dirname(path), workload, common);
  const firstLines = new Map<string, number>();
  for (const entry of await readEntries(text, path, kind, { check: read, warn })) {
    inContext(`${path}:${entry.line}`, () => {
      const command = entry.find("command") ?? "";
      if (/[^\\][,;]$/.test(command)) warn(describeTrailing(command, entry.line, path));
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
  if (!/[\r\n]/.test(text.trim()) && cells.values().some(mayHoldEntries)) {
    warn(`${path}: the file is one line: if it lists several programs, put each on its own line`);
  }
  for (const { name } of cells.values()) firstLines.delete(name);
  for (const [name, line] of firstLines) {
    warn(`${path}:${line}: ${quote(name)} has no program for ${workload}, and isn't graded`);
  }
  return [...cells.values()];
}

/** Whether a command goes on with a workload and another word, as if lines had been joined. */
function mayHoldEntries({ test: { command } }: Assignment): boolean {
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
  common: Choices,
): Assignment[] {
  const name = nameIn(entry);
  const listed = given === undefined ? entry.get("workload") : entry.find("workload") ?? given;
  const workloads = listed.toLowerCase().split(/[\s,;]+/).filter(Boolean)
    .map((word) => parseWord(word, { noun: "workload", known: WORKLOADS }));
  if (workloads.length === 0) throw new SyntaxError(`expected a workload, found ${quote(listed)}`);
  // An empty cell of a spreadsheet is somebody who has handed in nothing.
  const isEmpty = entry.find("command") === undefined && /[;\t|]|,(?:,|$)/.test(entry.text);
  const words = isEmpty ? [] : wordsOf(entry.get("command"));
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
    throw new SyntaxError("the file names workloads, so leave it out of the command line");
  }
  const own = asSyntax(() =>
    parseOptions(ROW, [...wordsOf(entry.find("options") ?? ""), ...words.slice(0, end ?? 0)])
  );
  const folder = resolve(base, entry.find("folder") ?? ".");
  return workloads.filter((workload) => workload === (given ?? workload)).map((workload) => {
    const idle = idleChoices(common, workload).map((field) => [field, undefined]);
    const test: Test = {
      ...common,
      ...Object.fromEntries(idle),
      ...Object.fromEntries(Object.entries(own).filter(([, value]) => isGiven(value))),
      workload,
      command: [program, ...args],
    };
    asSyntax(() => checkTest(test));
    const column = commandLine([workload, ...choiceWords(own)]);
    return { name, column, folder, test, line: entry.line };
  });
}

/** With quotes and hyphens as they were before a word processor had them. */
function wordsOf(text: string): string[] {
  return shellWords(
    text.replace(/[“”„]/g, '"').replace(/[‘’‚]/g, "'").replace(/(?<!\S)[–—]/g, "--"),
  );
}

/** What is wrong usage on the command line is a wrong line here. */
function asSyntax<T>(read: () => T): T {
  try {
    return read();
  } catch (error) {
    throw error instanceof UsageError ? new SyntaxError(error.message) : error;
  }
}
