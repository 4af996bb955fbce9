/** Parses a program's settings, one per line: either named, or as bare values in a fixed order. */

import {
  describeAmbiguousComment,
  describeTrailingSeparator,
  hasNoSpaceAfterHash,
  type Warn,
} from "./comments.ts";
import type { FileSchema, RawEntry, RawField } from "./file_schema.ts";
import {
  EMPTY_ROW,
  findHashes,
  nonEmptyCells,
  parseRow,
  type Row,
  splitLines,
  unquote,
} from "./rows.ts";
import { NAMED_LINE, parseHeaderlessRow, parseNamedField } from "./table.ts";

/** Matches the comments of INI and properties files that don't start with `#`. */
const INI_COMMENT = /^(?:;|!|\/\/)\s/;
const YAML_DOCUMENT_MARKER = /^(?:---|\.\.\.)$/;
const INI_SECTION = /^\[([^\]]*)\]$/;
const YAML_SECTION = /^([\w-]+):$/;

/**
 * Parses settings into one entry. The entry's `line` is the number of the line after the last
 * setting.
 *
 * @throws {SyntaxError} with file and line, if there are too many bare values.
 */
export function parseSettings<Field extends string>(
  text: string,
  fileName: string,
  schema: FileSchema<Field>,
  warn: Warn,
): RawEntry {
  const allRows = splitLines(text).map((raw, i) => parseRow(raw, i + 1));
  const rows = separateWithSpaces(
    allRows.filter(({ text }) =>
      ![EMPTY_ROW, INI_COMMENT, YAML_DOCUMENT_MARKER].some((pattern) => pattern.test(text))
    ),
  );
  const line = (rows.at(-1)?.line ?? 0) + 1;
  const namedFields = parseNamedSettings(rows, schema);
  const fields = namedFields ?? parsePositionalSettings(rows, fileName, schema);
  const freeTextLines = new Set(
    fields.filter(({ name }) => schema.isFreeText(name)).map(({ line }) => line),
  );
  const truncatedRows = rows.filter(({ line, comment }) =>
    freeTextLines.has(line) && hasNoSpaceAfterHash(comment)
  );
  // Among bare values, `#42` may be meant as a value. Skipping it would shift all later values to
  // the wrong settings.
  const commentedOutValues = namedFields !== null || schema.freeTextFields.length === 0
    ? []
    : allRows.filter(({ text, comment }) => text === "" && /^#\d\S*\s*$/.test(comment));
  for (const row of [...commentedOutValues, ...truncatedRows]) {
    warn(describeAmbiguousComment(row, fileName));
  }
  for (const { line, text } of rows) {
    if (freeTextLines.has(line) && /[,;]$/.test(text)) {
      warn(describeTrailingSeparator(text, line, fileName));
    }
  }
  return { line, text: "", fields };
}

/** Parses named settings. Returns null if the rows are bare values. */
function parseNamedSettings<Field extends string>(
  allRows: readonly Row[],
  schema: FileSchema<Field>,
): readonly RawField[] | null {
  const rows = assignSections(allRows);
  const settings = rows.map((row) => parseSetting(row, schema));
  // A bare value can look like a named setting, for example the ID `member:1`.
  const isNamed = !settings.includes(null) || rows.every(({ text }) => /=|:(?:\s|$)/.test(text));
  if (rows.length === 0 || !isNamed) return null;
  return rows.map(({ text, line, sections }, i) => ({
    ...settings[i] ?? { name: /^[^\s=:]*/.exec(text)![0], value: text, line },
    sections,
  }));
}

interface RowInSections extends Row {
  readonly sections: readonly string[];
}

/** Removes the titles of INI and YAML sections, and adds them to the rows that they apply to. */
function assignSections(rows: readonly Row[]): readonly RowInSections[] {
  const indentOf = (row: Row | undefined) => row?.untrimmed.search(/\S/) ?? 0;
  let openSections: readonly { readonly title: string; readonly indent: number }[] = [];
  return rows.flatMap((row, i) => {
    const indent = indentOf(row);
    const iniTitle = INI_SECTION.exec(row.text)?.[1];
    const yamlTitle = indentOf(rows[i + 1]) > indent ? YAML_SECTION.exec(row.text)?.[1] : undefined;
    openSections = openSections.filter((section) => section.indent < indent);
    if (iniTitle !== undefined) openSections = [{ title: iniTitle, indent: -1 }];
    else if (yamlTitle !== undefined) {
      openSections = [...openSections, { title: yamlTitle, indent }];
    } else return [{ ...row, sections: openSections.map(({ title }) => title) }];
    return [];
  });
}

/** Parses bare values, either one per line or all on one line. */
function parsePositionalSettings<Field extends string>(
  rows: readonly Row[],
  fileName: string,
  schema: FileSchema<Field>,
): readonly RawField[] {
  if (rows.length === 1) {
    return parseHeaderlessRow(rows[0]!, schema).filter(({ value }) => value !== "");
  }
  const extraRow = rows[schema.columns.length];
  if (extraRow !== undefined) {
    throw new SyntaxError(`${fileName}:${extraRow.line}: expected the end of the file`);
  }
  return rows.map(({ text, line }, i) => ({
    name: schema.columns[i]!,
    value: unquote(text),
    line,
  }));
}

/** Parses a named setting. Returns null if the line doesn't start with a known name. */
function parseSetting<Field extends string>(
  { text, line }: Row,
  schema: FileSchema<Field>,
): RawField | null {
  for (const pattern of [NAMED_LINE, /^(\S+\s+\S+)\s+(\S[^]*)$/, /^(\S+)\s+(\S[^]*)$/]) {
    const field = parseNamedField(text, line, schema, pattern);
    if (field !== null) return { ...field, value: unescapeProperty(field.value) };
  }
  return null;
}

/** Removes the escapes of a Java properties file, where `C:\logs` is written as `C\:\\logs`. */
function unescapeProperty(value: string): string {
  return value.includes("\\:") ? value.replace(/\\(.)/g, "$1") : value;
}

/**
 * If every row contains the same separator, as in a spreadsheet export, replaces that separator
 * with spaces.
 */
function separateWithSpaces(rows: readonly Row[]): readonly Row[] {
  const separator = ([";", ","] as const)
    .find((separator) => rows.every(({ text }) => text.includes(separator)));
  if (separator === undefined) return rows;
  return rows.map(({ untrimmed, comment, line }) => {
    const rawLine = untrimmed + comment;
    const row = parseRow(rawLine, line, findHashes(rawLine, separator).next().value);
    return { ...row, text: nonEmptyCells(row.text, separator).join(" ") };
  }).filter(({ text }) => text !== "");
}
