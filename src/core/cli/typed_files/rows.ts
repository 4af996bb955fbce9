/**
 * Text as people type it or a spreadsheet saves it, taken apart: lines without comments, and the
 * cells in them.
 *
 * ```ts
 * import { cellsOf, rowsOf } from "./rows.ts";
 *
 * const [row] = rowsOf('\n"ada; #1" ; 10.0.0.7:5000;;  # in the lab\n');
 * console.assert(row!.line === 2);
 * console.assert(cellsOf(row!.text, ";").join("|") === "ada; #1|10.0.0.7:5000||");
 * ```
 *
 * `#` may begin a comment at the start of a line, after a blank and after a separator; `comments.ts`
 * decides whether it does in a table. Quotes may be straight or curly; what is in them may contain
 * blanks, separators and `#`.
 *
 * @module
 */

/** A line with content. */
export interface Row {
  /** Its number in the file, from 1. */
  readonly line: number;
  /** The content without a comment, quotes included. */
  readonly text: string;
  /** The same with the blanks around it: tabs there are empty cells of a spreadsheet. */
  readonly untrimmed: string;
  /** What follows that in the line; empty if it has no comment. */
  readonly comment: string;
}

/** What may separate cells. A blank stands for any number of spaces and tabs. */
export const SEPARATORS = ["|", ";", ",", "\t", " "] as const;
export type Separator = (typeof SEPARATORS)[number];

/** Text in quotes, where a value begins and up to where it ends. In spreadsheets, a doubled quote is
 * one that belongs to the text. No other quote may stand in it: each would be tried as a beginning of
 * its own, and a long line would take minutes. */
const QUOTED = "(?<![^\\s,;:=])" +
  `(?:["“”„](?:[^"“”„]|"")*["“”]|['‘’‚][^'‘’‚]*['‘’])` + "(?![^\\s,;:=])";

const QUOTED_OR_HASH = new RegExp(`${QUOTED}|#`, "gu");
const IS_QUOTED = new RegExp(`^${QUOTED}$`, "u");
const BETWEEN: Readonly<Record<Separator, RegExp>> = {
  "|": new RegExp(`${QUOTED}|(\\|)`, "gu"),
  ";": new RegExp(`${QUOTED}|(;)`, "gu"),
  ",": new RegExp(`${QUOTED}|(,)`, "gu"),
  "\t": new RegExp(`${QUOTED}|(\t)`, "gu"),
  " ": new RegExp(`${QUOTED}|(\\s+)`, "gu"),
};

/** All lines, whatever ends them. */
export function linesOf(text: string): readonly string[] {
  return text.replace(/^\uFEFF/, "").split(/\r\n|\n|\r/);
}

/** The lines with content. */
export function rowsOf(text: string): readonly Row[] {
  return linesOf(text).map((raw, i) => rowOf(raw, i + 1)).filter(({ text }) => text !== "");
}

/** A line up to `end`, by default its first comment. */
export function rowOf(raw: string, line: number, end = hashesIn(raw, " ").next().value): Row {
  const untrimmed = raw.slice(0, end);
  return { line, text: trim(untrimmed), untrimmed, comment: raw.slice(untrimmed.length) };
}

/** The positions of each `#` that may begin a comment. */
export function* hashesIn(raw: string, separator: Separator): Generator<number, undefined> {
  if (!raw.includes("#")) return;
  for (const { 0: found, index } of raw.matchAll(QUOTED_OR_HASH)) {
    const before = raw[index - 1] ?? " ";
    if (found === "#" && (before === separator || /\s/.test(before))) yield index;
  }
}

/** The values in a row. Empty ones count, except between blanks. */
export function cellsOf(row: string, separator: Separator): readonly string[] {
  const text = separator === "|" ? row.replace(/^\||\|$/g, "") : row;
  const cells: string[] = [];
  let start = 0;
  for (const { 1: found, index } of text.matchAll(BETWEEN[separator])) {
    if (found === undefined) continue; // Quoted.
    cells.push(text.slice(start, index));
    start = index + found.length;
  }
  cells.push(text.slice(start));
  return cells.map((cell) => unquoted(trim(cell)));
}

/** The first `count` cells of a row; the last of them has all the rest, as it is written. */
export function cellsUpTo(row: string, separator: Separator, count: number): readonly string[] {
  const text = separator === "|" ? row.replace(/^\||\|$/g, "") : row;
  const between = text.matchAll(BETWEEN[separator]).filter((match) => match[1] !== undefined);
  const last = between.drop(count - 2).next().value;
  if (last === undefined) return cellsOf(row, separator);
  const rest = text.slice(last.index + last[1]!.length);
  // A spreadsheet may add empty cells.
  const [only, ...others] = valuesOf(rest, separator);
  const value = separator !== " " && others.length === 0 ? only ?? "" : trim(rest);
  return [...cellsOf(text.slice(0, last.index), separator), value];
}

/** The values in a row, without empty ones. */
export function valuesOf(text: string, separator: Separator): readonly string[] {
  return cellsOf(text, separator).map(trim).filter((value) => value !== "");
}

/** The text without quotes, if it is in quotes as a whole. */
export function unquoted(text: string): string {
  return IS_QUOTED.test(text) ? text.slice(1, -1).replaceAll('""', '"') : text;
}

/** Blanks of all kinds, and what comes along unseen when text is copied: the marks of byte order, of
 * a possible line break, and of the direction of text. */
const UNSEEN = /[\s\u00ad\u200b\u200e\u200f\u202a-\u202e\u2060\u2066-\u2069]/;

/** Without what can't be seen at both ends. A regular expression for the end would look at each blank
 * of a long gap again and again. */
export function trim(text: string): string {
  let start = 0;
  let end = text.length;
  while (start < end && UNSEEN.test(text[start]!)) start++;
  while (end > start && UNSEEN.test(text[end - 1]!)) end--;
  return text.slice(start, end);
}

const FIRST = new RegExp(`^(${QUOTED}|[^\\s=,;]+)\\s*(=|:(?!:))?\\s*`, "u");

/** The two sides of `ada: 10.0.0.7:5000`, `ada = 10.0.0.7:5000` or `ada:10.0.0.7:5000`; null if the row
 * is anything else. */
export function pairOf(text: string): readonly [left: string, right: string] | null {
  const [whole, first, mark] = FIRST.exec(text) ?? [];
  if (whole === undefined || first === undefined) return null;
  const right = text.slice(whole.length, /[,;]$/.test(text) ? -1 : undefined);
  if (mark !== undefined) return right === "" ? null : [unquoted(first), unquoted(right)];
  if (right !== "") return /[^:]:$/.test(first) ? [first.slice(0, -1), unquoted(right)] : null;
  const colon = first.indexOf(":");
  const isPair = colon > 0 && first.lastIndexOf(":") > colon;
  return isPair ? [first.slice(0, colon), first.slice(colon + 1)] : null;
}
