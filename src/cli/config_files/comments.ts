/**
 * Distinguishes comments from data in a table. Users type `#` to start a comment, but a spreadsheet
 * saves `#42` and `Team #3` without quotes.
 *
 * With a separator other than whitespace, `#` is data
 *
 * - before a digit, in a free-text column, or
 * - if treating it as a comment would make the row invalid.
 *
 * At the start of a line, `#` is data only in a row that looks like a spreadsheet's: see
 * `hashStartsEntry`.
 *
 * Everywhere else it starts a comment. A comment that looks like data causes a warning.
 */

import { quote } from "../quote.ts";
import type { FileSchema } from "./file_schema.ts";
import {
  findHashes,
  nonEmptyCells,
  parseRow,
  type Row,
  type Separator,
  splitCells,
  trim,
} from "./rows.ts";

/**
 * Reports a warning about ignored input. The message is one line, and starts with the file name and
 * line number.
 */
export type Warn = (message: string) => void;

export interface TableLayout {
  readonly separator: Separator;
  readonly columnNames: readonly string[];
  /**
   * Whether a header line determines the separator and the column names. Otherwise they are
   * guessed.
   */
  readonly hasHeader: boolean;
  /** Whether the file's other rows, if any, use this separator too. */
  readonly isSeparatorShared: boolean;
  readonly isEntry: (row: Row) => boolean;
}

export interface StrippedLine {
  readonly row: Row;
  /** Whether the comment may have been meant as data. */
  readonly isAmbiguous: boolean;
}

/**
 * The maximum number of `#` characters in a line that are tried as data. Each one costs another
 * parse of the line.
 */
const MAX_HASHES = 8;

/**
 * Matches a line with only separators or table borders before `#`, or one that starts with `//`.
 */
const COMMENT_LINE_PATTERN = /^(?:([\s,;|+-]*)#|\s*\/\/)/;

export function stripComment<Field extends string>(
  rawLine: string,
  lineNumber: number,
  layout: TableLayout,
  schema: FileSchema<Field>,
): StrippedLine {
  const match = COMMENT_LINE_PATTERN.exec(rawLine);
  const isData = match === null || hashStartsEntry(rawLine, lineNumber, match, layout, schema);
  if (!isData) {
    const isAmbiguous = mayBeEntry(rawLine, lineNumber, match, layout, schema);
    return { row: parseRow(rawLine, lineNumber, match[1]?.length ?? 0), isAmbiguous };
  }
  const hashPositions = findHashes(rawLine, layout.separator)
    .filter((at) => at >= (match?.[0].length ?? 0)).take(MAX_HASHES + 1).toArray();
  if (hashPositions.length === 0) {
    return { row: parseRow(rawLine, lineNumber, rawLine.length), isAmbiguous: false };
  }
  const candidateEnds = hashPositions.length > MAX_HASHES
    ? hashPositions
    : [...hashPositions, rawLine.length];
  const rows = (layout.separator === " " ? [candidateEnds[0]!] : candidateEnds)
    .filter((end) =>
      end === candidateEnds.at(-1) || !isHashPartOfValue(rawLine, end, layout, schema)
    )
    .map((end) => parseRow(rawLine, lineNumber, end));
  const row = rows.length === 1 ? rows[0]! : rows.find(layout.isEntry) ?? rows[0]!;
  return { row, isAmbiguous: commentMayBeData(row, layout, schema) };
}

/** Returns the warning for a comment that may have been meant as data. */
export function describeAmbiguousComment({ line, comment }: Row, fileName: string): string {
  return `${fileName}:${line}: ${
    quote(trim(comment))
  } is treated as a comment: if it isn't one, put ` +
    "the whole value in quotes";
}

/**
 * Returns the warning for free text that ends in a separator, which may or may not be part of the
 * value.
 */
export function describeTrailingSeparator(text: string, line: number, fileName: string): string {
  return `${fileName}:${line}: the "${text.at(-1)}" at the end is treated as part of the value: ` +
    "remove it, or put the value in quotes";
}

/** Whether a comment has no space after its `#`, as in `#3`. */
export function hasNoSpaceAfterHash(comment: string): boolean {
  return /^#[^\s#]/.test(comment);
}

/**
 * Matches a line that starts with `#` and an integer, such as `#42,echo`. It doesn't match if the
 * next comma or semicolon is followed by a space, because that suggests prose.
 */
const NUMBERED_ROW = /^#\d+\b(?![^,;|\t]*[,;] )/;

/**
 * Whether a leading `#` is part of the first value, as in `#42,echo,./node`. It isn't enough that
 * the line is a valid entry: `#2026, winter term` is a valid name and command too.
 */
function hashStartsEntry<Field extends string>(
  rawLine: string,
  lineNumber: number,
  { 1: leadingText }: RegExpExecArray,
  layout: TableLayout,
  schema: FileSchema<Field>,
): boolean {
  if (leadingText === undefined || !schema.allowsLeadingHash) return false;
  if (!layout.isSeparatorShared || !NUMBERED_ROW.test(rawLine.slice(leadingText.length))) {
    return false;
  }
  if (!isHashPartOfValue(rawLine, leadingText.length, layout, schema)) return false;
  const laterHashes = findHashes(rawLine, layout.separator).filter((at) => at > leadingText.length)
    .take(
      MAX_HASHES,
    );
  return [...laterHashes, rawLine.length].some((end) =>
    layout.isEntry(parseRow(rawLine, lineNumber, end))
  );
}

/**
 * Whether a whole-line comment may really be an entry whose first value starts with the comment
 * marker.
 */
function mayBeEntry<Field extends string>(
  rawLine: string,
  lineNumber: number,
  { 0: commentPrefix, 1: leadingText = "" }: RegExpExecArray,
  { separator, hasHeader, isEntry }: TableLayout,
  schema: FileSchema<Field>,
): boolean {
  const rest = rawLine.slice(commentPrefix.length);
  const isDelimited = separator !== " ";
  const { allowsLeadingHash } = schema;
  // A row with a typo isn't a valid entry, but a leading number still suggests data.
  if (allowsLeadingHash && /^[\s#]*\d/.test(rest)) return true;
  const isEntryWithoutMarker = () =>
    isEntry(parseRow(leadingText + rest.replace(/^#+/, ""), lineNumber));
  if (!/^[^\s#]/.test(rest)) {
    return allowsLeadingHash && hasHeader && isDelimited && isEntryWithoutMarker();
  }
  if (
    hasHeader && isDelimited && nonEmptyCells(rawLine, separator).length >= schema.columns.length
  ) {
    return true;
  }
  return (allowsLeadingHash || isDelimited || /^\d/.test(rest)) && isEntryWithoutMarker();
}

/**
 * Whether the text that was parsed as a row's comment may really be the end of a value, or the
 * row's last cells.
 */
function commentMayBeData<Field extends string>(
  { untrimmed, comment }: Row,
  layout: TableLayout,
  schema: FileSchema<Field>,
): boolean {
  const { separator, columnNames, hasHeader } = layout;
  if (hasNoSpaceAfterHash(comment) && schema.isLastColumnVerbatim) return true;
  if (!hasHeader || separator === " ") return false;
  if (/^#\d/.test(comment)) return true;
  if (comment !== "" && schema.isFreeText(columnAt(untrimmed, untrimmed.length, layout))) {
    return true;
  }
  return nonEmptyCells(comment, separator).length > 1 &&
    splitCells(untrimmed + comment, separator).length === columnNames.length;
}

/** Whether a `#` is a number sign: it precedes a digit, in a free-text or ignored column. */
function isHashPartOfValue<Field extends string>(
  rawLine: string,
  position: number,
  layout: TableLayout,
  schema: FileSchema<Field>,
): boolean {
  if (layout.separator === " " || !/\d/.test(rawLine[position + 1] ?? "")) return false;
  const name = columnAt(rawLine, position, layout);
  return schema.isFreeText(name) || (name !== "" && schema.findField(name) === undefined);
}

/** Returns the name of the column at a position, or "" if it is unnamed. */
function columnAt(
  rawLine: string,
  position: number,
  { separator, columnNames }: TableLayout,
): string {
  const textUpToPosition = rawLine.slice(0, position + 1);
  return columnNames[
    splitCells(separator === "\t" ? textUpToPosition : trim(textUpToPosition), separator).length - 1
  ] ?? "";
}
