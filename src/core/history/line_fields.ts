/**
 * Lines of a log as fields: JSON objects, or rows of a table whose first line names its columns.
 *
 * ```csv
 * process,sender,seq
 * 0,1,1
 * ```
 *
 * Spreadsheets separate columns by commas, semicolons or tabs, depending on the country.
 *
 * @module
 */

import { readObjectPrefix } from "./json_prefix.ts";
import { type JsonObject, parseObject } from "./json_values.ts";

const SEPARATORS = [",", ";", "\t"];
/** The columns that a log must have. */
const NEEDED = ["sender", "seq"];
/** The columns whose values are read. */
const READ = ["event", "process", "sender", "seq", "time", "at", "size"];
const CELL = /^[\p{L}\p{N} ._:+-]*$/u;
/** A column may have no name, like the index that pandas writes. */
const COLUMN = /^(\p{L}[\p{L}\p{N} _.-]*)?$/u;
/** What loggers write before a message, such as its time. (The rest of a torn event would have a
 * brace or a quotation mark.) */
const LOGGER_PREFIX = /^[^{}"]+(?=\{)/;
/** Where one object ends and another begins. */
const SEVERAL = /\}[\s,]*\{/;
const COMMENTED_OUT = /^\s*(?:#|\/\/)\s*\{/;

/**
 * Reads the JSON object on a line, which may follow a logger's prefix and may end in a comma.
 *
 * @param noun What the message calls a record.
 * @throws {SyntaxError} The line isn't one object; the message names the cause.
 */
export function parseRecord(line: string, noun: "event" | "operation"): JsonObject {
  if (!line.startsWith("{") && COMMENTED_OUT.test(line)) {
    throw new SyntaxError(`JSON has no comments: remove the line, or what is before the ${noun}`);
  }
  const text = withoutLoggerPrefix(line).trimEnd();
  try {
    return parseObject(text.endsWith(",") ? text.slice(0, -1) : text);
  } catch (error) {
    if (SEVERAL.test(text)) {
      throw new SyntaxError(`Several ${noun}s on one line: put each on its own line`);
    }
    if (text === "{") {
      throw new SyntaxError(`An ${noun} spans several lines: put each on one line, as jq -c does`);
    }
    if (/,\s*[}\]]/.test(text)) throw new SyntaxError("Not JSON: remove the comma before } or ]");
    throw error;
  }
}

/** The complete fields of a record that is cut off; null if the line isn't the beginning of one. */
export function parseCutRecord(line: string): JsonObject | null {
  return readObjectPrefix(withoutLoggerPrefix(line));
}

function withoutLoggerPrefix(line: string): string {
  return line.startsWith("{") ? line : line.replace(LOGGER_PREFIX, "");
}

interface Table {
  readonly separator: string;
  readonly columns: readonly string[];
}

/** Reads the lines of one file, one after the other. */
export class LineFields {
  #table: Table | null = null;
  /** What is wrong with the first line, if it looks like a table's. */
  #refusal: string | null = null;
  #isFirst = true;

  /** The fields of a line; null if it names the columns, or is an empty row.
   *
   * @throws {SyntaxError} It has no fields. */
  read(line: string): JsonObject | null {
    if (this.#isFirst) {
      if (/^sep=.$/.test(line)) return null; // Tells Excel the separator.
      this.#isFirst = false;
      if (this.#readColumns(line)) return null;
    }
    if (this.#table !== null) return readRow(line, this.#table);
    if (this.#refusal !== null && !withoutLoggerPrefix(line).startsWith("{")) {
      throw new SyntaxError(this.#refusal);
    }
    return parseRecord(line, "event");
  }

  /** Whether a line names columns. */
  #readColumns(line: string): boolean {
    const separator = SEPARATORS.find((each) => line.includes(each));
    if (separator === undefined || line.startsWith("{")) return false;
    const cells = cellsOf(line, separator);
    const columns = cells.map((cell) => cell.toLowerCase());
    const missing = NEEDED.filter((column) => !columns.includes(column));
    const twice = READ.find((column) => columns.indexOf(column) !== columns.lastIndexOf(column));
    if (twice !== undefined) this.#refusal = `The table has two columns called ${twice}`;
    else if (missing.length === 0) this.#table = { separator, columns };
    else if (/[,;] /.test(line)) return false; // A sentence.
    else if (cells.every((cell) => COLUMN.test(cell))) {
      const names = cells.filter((cell) => cell !== "").join(", ");
      this.#refusal = `The table has the columns ${names}, but not ${missing.join(" and ")}`;
    } else if (cells.every((cell) => CELL.test(cell))) {
      this.#refusal = "The first line doesn't name the columns, such as process,sender,seq";
    }
    return this.#table !== null;
  }
}

function readRow(line: string, { separator, columns }: Table): JsonObject | null {
  const cells = cellsOf(line, separator);
  if (cells.every((cell) => cell === "")) return null;
  if (cells.length < columns.length) {
    throw new SyntaxError(`The row has only ${cells.length} of ${columns.length} columns`);
  }
  // Only a text in the last column may have separators of its own.
  const isLonger = cells.findLastIndex((cell) => cell !== "") >= columns.length;
  if (isLonger && READ.includes(columns.at(-1)!)) {
    throw new SyntaxError(`The row has more values than the ${columns.length} columns`);
  }
  return Object.fromEntries(
    columns.flatMap((column, i) => isUnknown(column, cells[i]!) ? [] : [[column, cells[i]]]),
  );
}

/** Whether to ignore a cell. An empty `event` matters: the row may be anything. */
function isUnknown(column: string, cell: string): boolean {
  return column === "" || (cell === "" && column !== "event");
}

/** The cells of a row, without quotation marks. */
function cellsOf(line: string, separator: string): string[] {
  if (!line.includes('"')) return line.split(separator).map((cell) => cell.trim());
  const cells: string[] = [];
  let cell = "";
  let isQuoted = false;
  for (const character of line) {
    if (character === '"') isQuoted = !isQuoted;
    else if (character === separator && !isQuoted) {
      cells.push(cell.trim());
      cell = "";
    } else cell += character;
  }
  return [...cells, cell.trim()];
}
