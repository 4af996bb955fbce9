/**
 * Entries in lines: below a title line that names the columns, in a known order of columns, or over
 * several lines.
 *
 * @module
 */

import type { FileKind, FoundEntry, FoundField } from "./file_kind.ts";
import {
  cellsOf,
  cellsUpTo,
  pairOf,
  type Row,
  rowsOf,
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
}

/** The longest row, in UTF-16 units: no entry is nearly as long. */
const ROW_LENGTH_MAX = 10_000;

/**
 * The entries of a text, in its sequence.
 *
 * @throws {SyntaxError} with file and line, if a line is too long to be one.
 */
export function* tableEntries<Field extends string>(
  text: string,
  fileName: string,
  kind: FileKind<Field>,
): Generator<FoundEntry> {
  // Lines are drawn around some tables: `|---|---|`.
  const rows = rowsOf(text)
    .filter(({ text }) => !text.startsWith("//") && /[\p{L}\p{N}]/u.test(text));
  const long = rows.find(({ text }) => text.length > ROW_LENGTH_MAX);
  if (long !== undefined) {
    const problem = `a line has at most ${ROW_LENGTH_MAX} characters: is this the right file?`;
    throw new SyntaxError(`${fileName}:${long.line}: ${problem}`);
  }
  const { title, first } = findTitle(rows, kind);
  const entries = rows.slice(first);
  if (title === null) return yield* blocksOf(entries, kind);
  for (const row of entries) yield { ...row, fields: fieldsBelow(title, row, kind) };
}

/** What begins an entry over several lines. */
const HYPHEN = /^-\s+/;
const HEAD = /^(?:\[([^[\]]+)\]|([^\s:]+)\s*:)$/;

/** Entries on a line each, or with a field a line below `[ada]`, `ada:` or behind a hyphen, as INI files
 * and YAML have them. */
function* blocksOf<Field extends string>(
  rows: readonly Row[],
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

/** The title line, if there is one, and the place of the row behind it. */
function findTitle<Field extends string>(
  rows: readonly Row[],
  kind: FileKind<Field>,
): { readonly title: Title | null; readonly first: number } {
  for (const [i, row] of rows.slice(0, LINES_ABOVE + 1).entries()) {
    const { text } = row;
    const title = readTitle(row, kind);
    if (title !== null && (i === 0 || title.separator !== " ")) return { title, first: i + 1 };
    // A spreadsheet may have a heading above its columns, but no entry may get lost there.
    if (Math.max(valuesOf(text, ";").length, valuesOf(text, ",").length) > 1) break;
    if (/[:=]\s*\d|\d\.\d/.test(text)) break;
  }
  const isHeading = rows[0] !== undefined && kind.isList(rows[0].text);
  return { title: null, first: isHeading ? 1 : 0 };
}

function readTitle<Field extends string>(row: Row, kind: FileKind<Field>): Title | null {
  for (const separator of SEPARATORS) {
    const cells = cellsIn(row, separator);
    const end = cells.findIndex((cell) => cell.includes("=")); // "HOST REGION ROLES KEY=VALUE"
    const names = end < 0 ? cells : cells.slice(0, end);
    const known = new Set(names.map((name) => kind.fieldCalled(name)));
    known.delete(undefined);
    // "peer host 5000" and "name: ada, host: lab1" are entries.
    const isEntry = names.some((name) => /^\d|:$/.test(name));
    if (known.size >= kind.columns.length && !isEntry) return { names, separator };
  }
  return null;
}

function fieldsBelow<Field extends string>(
  { names, separator }: Title,
  row: Row,
  kind: FileKind<Field>,
): readonly FoundField[] {
  const cells = cellsIn(row, separator);
  const [titles, values] = [names, cells].map((each) => each.filter((cell) => cell !== ""));
  if ((kind.isRestVerbatim ? cells : values!).length < 2) return fieldsOf(row, kind);
  // Several tabs may be there to align the columns.
  const isAligned = separator === "\t" && cells.length !== names.length &&
    values!.length === titles!.length;
  const [columns, found] = isAligned ? [titles!, values!] : [names, cells];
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
    return verbatimFields(columns, cellsUpTo(text, separator, columns.length), line);
  }
  const cells = valuesOf(text, separator);
  const [named, plain] = [true, false].map((isNamed) =>
    cells.filter((cell) => (fieldIn(cell, line, kind, NAMED_CELL) !== null) === isNamed)
  ) as [string[], string[]];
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
