/**
 * Settings of one program, a line each: with their names, or alone in a known order.
 *
 * @module
 */

import { describeDoubt, describeTrailing, isTight, type Warn } from "./comments.ts";
import type { FileKind, FoundEntry, FoundField } from "./file_kind.ts";
import { hashesIn, linesOf, type Row, rowOf, unquoted, valuesOf } from "./rows.ts";
import { fieldIn, fieldsOf, NAMED } from "./table.ts";

/** Comments of INI and properties files, beside those that begin with `#`. */
const COMMENT = /^(?:;|!|\/\/)\s/;
const SECTION = /^\[[^\]]*\]$/;

/**
 * The settings in a text. The entry's line is the one behind the last.
 *
 * @throws {SyntaxError} with file and line, if there are too many values without names.
 */
export function settingsIn<Field extends string>(
  text: string,
  fileName: string,
  kind: FileKind<Field>,
  warn: Warn,
): FoundEntry {
  const all = linesOf(text).map((raw, i) => rowOf(raw, i + 1));
  const rows = withoutColumns(all.filter(({ text }) => text !== "" && !COMMENT.test(text)));
  const line = (rows.at(-1)?.line ?? 0) + 1;
  const named = namedSettings(rows, kind);
  const fields = named ?? settingsInOrder(rows, fileName, kind);
  const textLines = new Set(fields.filter(({ name }) => kind.isText(name)).map(({ line }) => line));
  const cutTexts = rows.filter(({ line, comment }) => textLines.has(line) && isTight(comment));
  // Among values without names, `#42` may be one, and then all later ones are shifted.
  const hiddenValues = named !== null || kind.texts.length === 0
    ? []
    : all.filter(({ text, comment }) => text === "" && /^#\d\S*\s*$/.test(comment));
  for (const row of [...hiddenValues, ...cutTexts]) warn(describeDoubt(row, fileName));
  for (const { line, text } of rows) {
    if (textLines.has(line) && /[,;]$/.test(text)) warn(describeTrailing(text, line, fileName));
  }
  return { line, text: "", fields };
}

/** Settings with their names; null if they have none. */
function namedSettings<Field extends string>(
  all: readonly Row[],
  kind: FileKind<Field>,
): readonly FoundField[] | null {
  const rows = all.filter(({ text }) => !SECTION.test(text));
  const settings = rows.map((row) => settingIn(row, kind));
  // Values alone may look like a setting, too: `member:1` is an ID.
  const isNamed = !settings.includes(null) || rows.every(({ text }) => /=|:(?:\s|$)/.test(text));
  if (rows.length === 0 || !isNamed) return null;
  return rows.map(({ text, line }, i) =>
    settings[i] ?? { name: /^[^\s=:]*/.exec(text)![0], value: text, line }
  );
}

/** Values alone, on a line each or all on one. */
function settingsInOrder<Field extends string>(
  rows: readonly Row[],
  fileName: string,
  kind: FileKind<Field>,
): readonly FoundField[] {
  if (rows.length === 1) return fieldsOf(rows[0]!, kind).filter(({ value }) => value !== "");
  const more = rows[kind.columns.length];
  if (more !== undefined) {
    throw new SyntaxError(`${fileName}:${more.line}: expected the end of the file`);
  }
  return rows.map(({ text, line }, i) => ({ name: kind.columns[i]!, value: unquoted(text), line }));
}

/** The setting in a line; null if it begins with no name of one. */
function settingIn<Field extends string>(
  { text, line }: Row,
  kind: FileKind<Field>,
): FoundField | null {
  for (const pattern of [NAMED, /^(\S+\s+\S+)\s+(\S[^]*)$/, /^(\S+)\s+(\S[^]*)$/]) {
    const field = fieldIn(text, line, kind, pattern);
    if (field !== null) return { ...field, value: unescaped(field.value) };
  }
  return null;
}

/** Java writes `C:\logs` into a properties file as `C\:\\logs`. */
function unescaped(value: string): string {
  return value.includes("\\:") ? value.replace(/\\(.)/g, "$1") : value;
}

/** Rows of a spreadsheet, which has separators in all of them. */
function withoutColumns(rows: readonly Row[]): readonly Row[] {
  const separator = ([";", ","] as const)
    .find((separator) => rows.every(({ text }) => text.includes(separator)));
  if (separator === undefined) return rows;
  return rows.map(({ untrimmed, comment, line }) => {
    const raw = untrimmed + comment;
    const row = rowOf(raw, line, hashesIn(raw, separator).next().value);
    return { ...row, text: valuesOf(row.text, separator).join(" ") };
  }).filter(({ text }) => text !== "");
}
