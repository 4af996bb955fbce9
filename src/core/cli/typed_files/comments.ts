/**
 * Tells comments from data in the lines of a list. People type `#` to begin a comment, but a
 * spreadsheet saves `#42` and `Team #3` without quotes.
 *
 * Between separators other than blanks, `#` is data
 *
 * - before a digit, in a column with free text, or
 * - if the row is a valid entry only with what follows.
 *
 * At the start of a line, it is data only in a row as a spreadsheet saves it: see `beginsEntry`.
 *
 * Everywhere else it begins a comment. If that comment looks like data, there is a warning.
 *
 * @module
 */

import { quote } from "../quote.ts";
import type { FileKind } from "./file_kind.ts";
import { cellsOf, hashesIn, type Row, rowOf, type Separator, trim, valuesOf } from "./rows.ts";

/** Reports something that was left out, in one line that begins with file and line. */
export type Warn = (message: string) => void;

/** How the cells of a line are laid out. */
export interface Layout {
  readonly separator: Separator;
  /** The names of the columns. */
  readonly names: readonly string[];
  /** Whether a title line gives the separator and the names. Otherwise they are guessed. */
  readonly hasTitle: boolean;
  /** Whether the rest of the file has this separator, too, or has no rows. */
  readonly isSeparatorShared: boolean;
  /** Whether a row is a valid entry. */
  readonly isEntry: (row: Row) => boolean;
}

/** A line without its comment. */
export interface Uncommented {
  readonly row: Row;
  /** Whether the comment may have been meant as data. */
  readonly isDoubtful: boolean;
}

/** The most `#` of a line that are considered for data: each costs one attempt to read the line. */
const HASHES_MAX = 8;

/** A line that has nothing but separators or a table's rule before `#`, or that begins with `//`. */
const COMMENT_LINE = /^(?:([\s,;|+-]*)#|\s*\/\/)/;

/** Removes the comment of a line. */
export function uncomment<Field extends string>(
  raw: string,
  line: number,
  layout: Layout,
  kind: FileKind<Field>,
): Uncommented {
  const match = COMMENT_LINE.exec(raw);
  const isData = match === null || beginsEntry(raw, line, match, layout, kind);
  if (!isData) {
    const isDoubtful = hidesEntry(raw, line, match, layout, kind);
    return { row: rowOf(raw, line, match[1]?.length ?? 0), isDoubtful };
  }
  const hashes = hashesIn(raw, layout.separator)
    .filter((at) => at >= (match?.[0].length ?? 0)).take(HASHES_MAX + 1).toArray();
  if (hashes.length === 0) return { row: rowOf(raw, line, raw.length), isDoubtful: false };
  const ends = hashes.length > HASHES_MAX ? hashes : [...hashes, raw.length];
  const rows = (layout.separator === " " ? [ends[0]!] : ends)
    .filter((end) => end === ends.at(-1) || !isNumberInText(raw, end, layout, kind))
    .map((end) => rowOf(raw, line, end));
  const row = rows.length === 1 ? rows[0]! : rows.find(layout.isEntry) ?? rows[0]!;
  return { row, isDoubtful: cutsData(row, layout, kind) };
}

/** The warning for a comment that may have been meant as data. */
export function describeDoubt({ line, comment }: Row, fileName: string): string {
  return `${fileName}:${line}: ${quote(trim(comment))} is taken for a comment: ` +
    "if it isn't one, put its value in quotes";
}

/** The warning for a free text that ends in a separator, which may or may not belong to it. */
export function describeTrailing(text: string, line: number, fileName: string): string {
  return `${fileName}:${line}: the "${text.at(-1)}" at the end is taken for part of the value: ` +
    "remove it, or put the value in quotes";
}

/** Whether a comment has no blank after its `#`, as in `#3`. */
export function isTight(comment: string): boolean {
  return /^#[^\s#]/.test(comment);
}

/** `#` with a whole number and, unlike in a sentence, no blank after the next comma or semicolon. */
const NUMBERED_ROW = /^#\d+\b(?![^,;|\t]*[,;] )/;

/**
 * Whether the `#` that begins a line is part of its first value, as in `#42,echo,./node`. That the
 * line is a valid entry isn't enough: `#2026, winter term` is a valid name and command.
 */
function beginsEntry<Field extends string>(
  raw: string,
  line: number,
  { 1: before }: RegExpExecArray,
  layout: Layout,
  kind: FileKind<Field>,
): boolean {
  if (before === undefined || !kind.allowsLeadingHash) return false;
  if (!layout.isSeparatorShared || !NUMBERED_ROW.test(raw.slice(before.length))) return false;
  if (!isNumberInText(raw, before.length, layout, kind)) return false;
  const later = hashesIn(raw, layout.separator).filter((at) => at > before.length).take(HASHES_MAX);
  return [...later, raw.length].some((end) => layout.isEntry(rowOf(raw, line, end)));
}

/** Whether a line that is all comment may be an entry whose first value begins with the marker. */
function hidesEntry<Field extends string>(
  raw: string,
  line: number,
  { 0: start, 1: before = "" }: RegExpExecArray,
  { separator, hasTitle, isEntry }: Layout,
  kind: FileKind<Field>,
): boolean {
  const rest = raw.slice(start.length);
  const isDelimited = separator !== " ";
  const { allowsLeadingHash } = kind;
  // A row with a typo is no valid entry, but its number still shows what it is.
  if (allowsLeadingHash && /^[\s#]*\d/.test(rest)) return true;
  const isEntryWithoutMarker = () => isEntry(rowOf(before + rest.replace(/^#+/, ""), line));
  if (!/^[^\s#]/.test(rest)) {
    return allowsLeadingHash && hasTitle && isDelimited && isEntryWithoutMarker();
  }
  if (hasTitle && isDelimited && valuesOf(raw, separator).length >= kind.columns.length) {
    return true;
  }
  return (allowsLeadingHash || isDelimited || /^\d/.test(rest)) && isEntryWithoutMarker();
}

/** Whether the comment of a row may be the end of a value, or may hold the row's last cells. */
function cutsData<Field extends string>(
  { untrimmed, comment }: Row,
  layout: Layout,
  kind: FileKind<Field>,
): boolean {
  const { separator, names, hasTitle } = layout;
  if (isTight(comment) && kind.isRestVerbatim) return true;
  if (!hasTitle || separator === " ") return false;
  if (/^#\d/.test(comment)) return true;
  if (comment !== "" && kind.isText(columnAt(untrimmed, untrimmed.length, layout))) return true;
  return valuesOf(comment, separator).length > 1 &&
    cellsOf(untrimmed + comment, separator).length === names.length;
}

/** Whether a `#` comes before a digit, in a cell with free text or one that isn't read. */
function isNumberInText<Field extends string>(
  raw: string,
  at: number,
  layout: Layout,
  kind: FileKind<Field>,
): boolean {
  if (layout.separator === " " || !/\d/.test(raw[at + 1] ?? "")) return false;
  const name = columnAt(raw, at, layout);
  return kind.isText(name) || (name !== "" && kind.fieldCalled(name) === undefined);
}

/** The name of the column at a position; empty if it has none. */
function columnAt(raw: string, at: number, { separator, names }: Layout): string {
  const before = raw.slice(0, at + 1);
  return names[cellsOf(separator === "\t" ? before : trim(before), separator).length - 1] ?? "";
}
