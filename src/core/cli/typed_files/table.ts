/**
 * Entries in lines: below a title line that names the columns, in a known order of columns, or over
 * several lines.
 *
 * @module
 */

import { quote } from "../quote.ts";
import { describeDoubt, type Layout, uncomment, type Warn } from "./comments.ts";
import type { FileKind, FoundEntry, FoundField } from "./file_kind.ts";
import {
  cellsOf,
  cellsUpTo,
  hashesIn,
  linesOf,
  pairOf,
  type Row,
  rowOf,
  type Separator,
  SEPARATORS,
  trim,
  unquoted,
  valuesOf,
} from "./rows.ts";

/** How many lines may stand above the title line. */
const LINES_ABOVE = 5;

/** A line that names the columns. */
interface Title {
  readonly names: readonly string[];
  readonly separator: Separator;
  /** Its number in the file, from 1. */
  readonly line: number;
}

/** Who reads a list. */
export interface ListReader {
  /** Whether an entry is valid by itself. It decides what is data, where a line can be read in two
   * ways. */
  readonly isValid: (entry: FoundEntry) => boolean;
  readonly warn: Warn;
}

/** The longest row, in UTF-16 units: no entry is nearly as long. */
const ROW_LENGTH_MAX = 10_000;

/**
 * The entries of a text, in its sequence.
 *
 * @throws {SyntaxError} with file and line, if a line is too long to be one, or an entry is above the
 *   title line.
 */
export function* tableEntries<Field extends string>(
  text: string,
  fileName: string,
  kind: FileKind<Field>,
  { isValid, warn }: ListReader,
): Generator<FoundEntry> {
  const lines = linesOf(text).map((raw, i) => withinLimit(raw, i + 1, fileName));
  const title = findTitle(lines, kind);
  const entryIn = (row: Row): FoundEntry => ({
    ...row,
    fields: title === null ? fieldsOf(row, kind) : fieldsBelow(title, row, kind),
  });
  const isEntry = (row: Row) => isValid(entryIn(row));
  const separators = title === null ? separatorsIn(lines, kind) : new Set([title.separator]);
  const rows: Row[] = [];
  for (const [i, raw] of lines.entries()) {
    if (i + 1 === title?.line || !HAS_CONTENT.test(raw)) continue;
    const separator = title?.separator ?? guessSeparator(raw, kind);
    const layout: Layout = {
      separator,
      names: title?.names ?? kind.columns,
      hasTitle: title !== null,
      isSeparatorShared: separators.size === 0 || separators.has(separator),
      isEntry,
    };
    const { row, isDoubtful } = uncomment(raw, i + 1, layout, kind);
    if (isDoubtful) warn(describeDoubt(row, fileName));
    if (!HAS_CONTENT.test(row.text)) continue;
    if (title === null || row.line > title.line) rows.push(row);
    else if (isEntry(row)) {
      // Words with blanks between them may be an entry or a heading.
      const problem = `${fileName}:${row.line}: ${quote(row.text)} is above the title line`;
      if (valuesOf(row.text, title.separator).length > 1) {
        throw new SyntaxError(`${problem}: move it below`);
      }
      warn(`${problem}, and is taken for a heading`);
    }
  }
  if (title !== null) return yield* rows.map(entryIn);
  const hasHeading = rows[0] !== undefined && kind.isList(rows[0].text);
  yield* blocksOf(hasHeading ? rows.slice(1) : rows, kind);
}

/** Lines are drawn around some tables: `|---|---|`. */
const HAS_CONTENT = /[\p{L}\p{N}]/u;

/** Returns a line, without its comment if that makes it too long. */
function withinLimit(raw: string, line: number, fileName: string): string {
  if (raw.length <= ROW_LENGTH_MAX) return raw;
  const { text, untrimmed } = rowOf(raw, line);
  if (!isRowText(text)) return "";
  if (text.length <= ROW_LENGTH_MAX) return untrimmed.length <= ROW_LENGTH_MAX ? untrimmed : text;
  const problem = `a line has at most ${ROW_LENGTH_MAX} characters: is this the right file?`;
  throw new SyntaxError(`${fileName}:${line}: ${problem}`);
}

/** The separator of a line without a title, or of its comment if it has nothing else. */
function guessSeparator<Field extends string>(raw: string, kind: FileKind<Field>): Separator {
  const { text } = rowOf(raw, 0);
  return separatorOf(HAS_CONTENT.test(text) ? text : trim(raw), kind.columns.length);
}

/** The separators of the lines that are certainly no comments, in a file without a title. */
function separatorsIn<Field extends string>(
  lines: readonly string[],
  kind: FileKind<Field>,
): ReadonlySet<Separator> {
  const rows = lines.values().map((raw) => rowOf(raw, 0).text).filter(isRowText);
  return new Set(rows.map((text) => separatorOf(text, kind.columns.length)));
}

/** Whether the part of a line before any `#` is a row. */
function isRowText(text: string): boolean {
  return HAS_CONTENT.test(text) && !text.startsWith("//");
}

/** What begins an entry over several lines. */
const HYPHEN = /^-\s+/;
const HEAD = /^(?:\[([^[\]]+)\]|([^\s:]+)\s*:)$/;

/** Entries on a line each, or with a field a line below `[ada]`, `ada:` or behind a hyphen, as INI files
 * and YAML have them. */
function* blocksOf<Field extends string>(
  rows: Iterable<Row>,
  kind: FileKind<Field>,
): Generator<FoundEntry> {
  let open: Row & { readonly key: string; readonly fields: FoundField[] } | null = null;
  for (const row of rows) {
    const text = row.text.replace(HYPHEN, "");
    const isNew = text !== row.text;
    const head = HEAD.exec(text);
    const key = head?.[1] ?? head?.[2];
    const field = key === undefined ? fieldIn(text, row.line, kind, NAMED) : null;
    if (open !== null && field !== null && !isNew) {
      open.fields.push(field);
      continue;
    }
    if (open !== null) yield withKey(open, kind);
    open = null;
    if (key !== undefined) {
      if (!kind.isList(key)) open = { ...row, key: unquoted(key), fields: [] };
    } else if (field !== null && isNew) {
      open = { ...row, key: "", fields: [field] };
    } else {
      yield { ...row, fields: fieldsOf({ ...row, text }, kind) };
    }
  }
  if (open !== null) yield withKey(open, kind);
}

/** An entry with its key as its name, unless it has a `name` as well: `{"ada": {"id": 3}}` is called
 * ada. */
export function withKey<Field extends string>(
  { key, line, text, fields }: FoundEntry & { readonly key: string },
  kind: FileKind<Field>,
): FoundEntry {
  const name = kind.columns[0]!;
  if (key === "" || fields.some((field) => field.name.toLowerCase() === name)) {
    return { line, text, fields };
  }
  const others = fields.filter((field) => kind.fieldCalled(field.name) !== name);
  return { line, text, fields: [{ name, value: key, line }, ...others] };
}

/** `port=5000`, and on a line of its own also `port: 5000`. */
const NAMED_CELL = /^([^=]+)=(?!""$)(.+)$/;
export const NAMED = /^([^=:]+)[=:](.*)$/;

/** The field in a text that names it so; null if there is no such field. */
export function fieldIn<Field extends string>(
  text: string,
  line: number,
  kind: FileKind<Field>,
  pattern: RegExp,
): FoundField | null {
  const [, name, value] = pattern.exec(text) ?? [];
  if (name === undefined || value === undefined || !kind.fieldCalled(name)) return null;
  return { name: trim(name), value: unquoted(trim(value)), line };
}

/** The title line, if there is one. */
function findTitle<Field extends string>(
  lines: readonly string[],
  kind: FileKind<Field>,
): Title | null {
  let above = 0;
  for (const [i, raw] of lines.entries()) {
    const { text } = rowOf(raw, i + 1);
    const isRow = isRowText(text);
    const title = isRow || isAboveRowNumbers(lines, i) ? readTitle(raw, i + 1, kind) : null;
    if (title !== null && (above === 0 || title.separator !== " ")) return title;
    if (!isRow) continue;
    // A spreadsheet may have a heading above its columns, but no entry may get lost there.
    const hasValues = (separator: Separator) =>
      valuesOf(text.slice(0, hashesIn(text, separator).next().value), separator).length > 1;
    if (hasValues(";") || hasValues(",")) break;
    if (/[:=]\s*\d|\d\.\d/.test(text) || ++above > LINES_ABOVE) break;
  }
  return null;
}

/** Whether a line begins with `#` as the title of a column of numbers, as in `#,name,address`. */
function isAboveRowNumbers(lines: readonly string[], i: number): boolean {
  const [, separator] = /^[ |]*# *([,;|\t])/.exec(lines[i]!) ?? [];
  if (separator === undefined) return false;
  const next = lines.slice(i + 1, i + 1 + LINES_ABOVE).find((raw) => HAS_CONTENT.test(raw)) ?? "";
  const title = cellsOf(trim(lines[i]!), separator as Separator);
  const cells = cellsOf(trim(next), separator as Separator);
  return /^\d+$/.test(cells[0]!) && cells.length >= title.length;
}

function readTitle<Field extends string>(
  raw: string,
  line: number,
  kind: FileKind<Field>,
): Title | null {
  for (const separator of SEPARATORS) {
    // At the end of a cell, `#` means "number": `Student #`.
    const comment = hashesIn(raw, separator).find((at) =>
      separator === " " || !raw.slice(at + 1).replace(/^ +/, "").startsWith(separator)
    );
    const all = cellsIn(rowOf(raw, line, comment ?? raw.length), separator);
    // A comment that fills a cell is no column.
    const cells = comment !== undefined && all.at(-1) === "" ? all.slice(0, -1) : all;
    const end = cells.findIndex((cell) => cell.includes("=")); // "HOST REGION ROLES KEY=VALUE"
    const names = end < 0 ? cells : cells.slice(0, end);
    const known = new Set(names.map((name) => kind.fieldCalled(name)));
    known.delete(undefined);
    // "peer host 5000", "name: ada, host: lab1" and "team ./run" are entries.
    const isEntry = names.some((name) => /^\d|:$|^\.{0,2}\/|^--?\w/.test(name));
    if (known.size >= kind.columns.length && !isEntry) return { names, separator, line };
  }
  return null;
}

function fieldsBelow<Field extends string>(
  { names, separator }: Title,
  row: Row,
  kind: FileKind<Field>,
): readonly FoundField[] {
  const cells = cellsIn(row, separator);
  const titles = names.filter((name) => name !== "");
  const values = cells.filter((cell) => cell !== "");
  if ((kind.isRestVerbatim ? cells : values).length < 2) return fieldsOf(row, kind);
  // Several tabs may be there to align the columns.
  const isAligned = separator === "\t" && cells.length !== names.length &&
    values.length === titles.length;
  const [columns, found] = isAligned ? [titles, values] : [names, cells];
  if (kind.isRestVerbatim && !isAligned) {
    const text = separator === "\t" ? row.untrimmed : row.text;
    return verbatimFields(names, cellsUpTo(text, separator, names.length), row.line);
  }
  const fields = columns.map((name, i) => ({ name, value: found[i] ?? "", line: row.line }));
  return withRest(fields, found.slice(columns.length), kind);
}

function cellsIn({ text, untrimmed }: Row, separator: Separator): readonly string[] {
  return cellsOf(separator === "\t" ? untrimmed : text, separator);
}

/** The fields of a row without a title: `ada 10.0.0.7:5000`, `ada: 10.0.0.7:5000`, `ada;10.0.0.7;5000`
 * or `name=ada port=5000 host=10.0.0.7`. */
export function fieldsOf<Field extends string>(
  { line, text }: Pick<Row, "line" | "text">,
  kind: FileKind<Field>,
): readonly FoundField[] {
  const { columns } = kind;
  const separator = separatorOf(text, columns.length);
  if (kind.isRestVerbatim) {
    // If all cells are in quotes, those of the last one are a spreadsheet's, too.
    const between = /^"[^\t]*"(?:\t"[^\t]*")+$/.test(text) ? "\t" : separator;
    return verbatimFields(columns, cellsUpTo(text, between, columns.length), line);
  }
  const cells = valuesOf(text, separator);
  const isNamed = (cell: string) => fieldIn(cell, line, kind, NAMED_CELL) !== null;
  const named = cells.filter(isNamed);
  const plain = cells.filter((cell) => !isNamed(cell));
  const pair = columns.length === 2 && named.length < 2 ? pairOf(text) : null;
  if (pair !== null) return columns.map((name, i) => ({ name, value: pair[i]!, line }));
  const fields = columns.map((name, i) => ({ name, value: plain[i] ?? "", line }));
  return withRest(fields, [...plain.slice(columns.length), ...named], kind);
}

function verbatimFields(
  names: readonly string[],
  cells: readonly string[],
  line: number,
): readonly FoundField[] {
  return names.map((name, i) => ({ name, value: cells[i] ?? "", line }));
}

/** Adds cells to the last field, or to the one that they name. */
function withRest<Field extends string>(
  fields: readonly FoundField[],
  cells: readonly string[],
  kind: FileKind<Field>,
): readonly FoundField[] {
  const { name, value, line } = fields.at(-1)!;
  const named: FoundField[] = [];
  const rest = [value];
  for (const cell of cells.flatMap((each) => valuesOf(each, " "))) {
    const field = fieldIn(cell, line, kind, NAMED_CELL);
    if (field !== null) named.push(field);
    else rest.push(cell);
  }
  return [...fields.slice(0, -1), { name, value: rest.join(" "), line }, ...named];
}

/** What is between the values: a bar, comma or semicolon, unless it stands within a value of a row that
 * has blanks. */
function separatorOf(text: string, columns: number): Separator {
  const isBetween = (separator: Separator) => {
    const values = valuesOf(text, separator);
    return values.length >= columns &&
      values.slice(0, columns - 1).every((value) => !/\s/.test(value));
  };
  return (["|", ";", ","] as const).find(isBetween) ?? " ";
}
