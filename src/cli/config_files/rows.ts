/**
 * Splits hand-written text or a spreadsheet export into rows and cells.
 *
 * ```ts
 * import { splitCells, parseRows } from "./rows.ts";
 *
 * const [row] = parseRows('\n"ada; #1" ; 10.0.0.7:5000;;  # in the lab\n');
 * console.assert(row!.line === 2);
 * console.assert(splitCells(row!.text, ";").join("|") === "ada; #1|10.0.0.7:5000||");
 * ```
 *
 * `#` may start a comment at the start of a line, after whitespace or after a separator;
 * `comments.ts` decides whether it does in a table. Quotes may be straight or curly, and quoted
 * text may contain whitespace, separators and `#`.
 */

/** A non-empty line. */
export interface Row {
  /** One-based. */
  readonly line: number;
  /** The content, with quotes but without the comment. */
  readonly text: string;
  /** `text` before trimming. Leading and trailing tabs matter: they delimit empty cells. */
  readonly untrimmed: string;
  /** The rest of the line, or "" if it has no comment. */
  readonly comment: string;
}

/** Cell separators. " " stands for any run of spaces and tabs. */
export const SEPARATORS = ["|", ";", ",", "\t", " "] as const;
export type Separator = (typeof SEPARATORS)[number];

/** Matches a quoted cell of RFC 4180. It may contain line breaks. */
const CSV_QUOTED = '"[^"]*(?:""[^"]*)*"';

/**
 * Matches a quoted value. As in spreadsheets, a doubled quote is an escaped quote. The value must
 * not contain any other quote that could open it, because the regex would try each one as a new
 * opening quote, and backtracking on a long line would take minutes.
 */
const QUOTED_VALUE = "(?<![^\\s,;:=])" +
  `(?:${CSV_QUOTED}|["“”„](?:[^"“”„]|"")*["“”]|['‘’‚][^'‘’‚]*['‘’])` + "(?![^\\s,;:=])";

const QUOTED_OR_HASH = new RegExp(`${QUOTED_VALUE}|#`, "gu");
const FULLY_QUOTED = new RegExp(`^${QUOTED_VALUE}$`, "u");
const SEPARATOR_PATTERNS: Readonly<Record<Separator, RegExp>> = {
  "|": new RegExp(`${QUOTED_VALUE}|(\\|)`, "gu"),
  ";": new RegExp(`${QUOTED_VALUE}|(;)`, "gu"),
  ",": new RegExp(`${QUOTED_VALUE}|(,)`, "gu"),
  "\t": new RegExp(`${QUOTED_VALUE}|(\t)`, "gu"),
  " ": new RegExp(`${QUOTED_VALUE}|(\\s+)`, "gu"),
};

/** Matches an empty line, or an empty row of a spreadsheet. */
export const EMPTY_ROW = /^[\s,;"]*$/;

/** Splits text at LF, CRLF or CR. */
export function splitLines(text: string): readonly string[] {
  return text.replace(/^\uFEFF/, "").split(/\r\n|\n|\r/);
}

/** Matches a whole row of RFC 4180, with any separator that spreadsheets write, or else a line. */
const CSV_ROW = new RegExp(
  [",", ";", "\t"].map((separator) => {
    const cell = `(?:${CSV_QUOTED} *|[^"\n${separator}]*)`;
    return `(?<![^\n])${cell}(?:${separator}${cell})*(?![^\n])`;
  }).join("|") + "|(?<![^\n])[^\n]+",
  "g",
);

/**
 * Like `splitLines`, but a row whose quoted cells have line breaks stays in one piece. Empty
 * strings take the place of its further lines, so that an index still gives the line number.
 */
export function splitRows(text: string): readonly string[] {
  return (splitLines(text).join("\n").match(CSV_ROW) ?? [])
    .flatMap((row) => row.split("\n").fill("").with(0, row));
}

/** Replaces each quoted value with a letter, so that only the row's own syntax remains. */
export function maskQuoted(text: string): string {
  return text.replace(QUOTED_OR_HASH, (match) => match === "#" ? match : "x");
}

/** Whether a cell starts with a quote that nothing closes. After a space, it may be a shell's. */
export function hasUnclosedCell(row: string, separator: Separator): boolean {
  const delimiter = separator === "," || separator === ";" ? separator : "\t";
  return new RegExp(`^(?:[^"]*${delimiter})? *"(?:[^"]|"")*$`).test(maskQuoted(row));
}

/** Returns the non-empty lines. */
export function parseRows(text: string): readonly Row[] {
  return splitLines(text).map((rawLine, i) => parseRow(rawLine, i + 1)).filter(({ text }) =>
    !EMPTY_ROW.test(text)
  );
}

/**
 * Creates a row from the part of a line before `end`, which defaults to the start of the first
 * comment.
 */
export function parseRow(
  rawLine: string,
  line: number,
  end = findHashes(rawLine, " ").next().value,
): Row {
  const untrimmed = rawLine.slice(0, end);
  return { line, text: trim(untrimmed), untrimmed, comment: rawLine.slice(untrimmed.length) };
}

/** Yields the position of each `#` that may start a comment. */
export function* findHashes(rawLine: string, separator: Separator): Generator<number, undefined> {
  if (!rawLine.includes("#")) return;
  for (const { 0: matchedText, index } of rawLine.matchAll(QUOTED_OR_HASH)) {
    const previousCharacter = rawLine[index - 1] ?? " ";
    if (matchedText === "#" && (previousCharacter === separator || /\s/.test(previousCharacter))) {
      yield index;
    }
  }
}

/** Splits a row into cells. Empty cells are kept, unless the separator is whitespace. */
export function splitCells(row: string, separator: Separator): readonly string[] {
  const text = separator === "|" ? row.replace(/^\||\|$/g, "") : row;
  const cells: string[] = [];
  let start = 0;
  for (const { 1: matchedText, index } of text.matchAll(SEPARATOR_PATTERNS[separator])) {
    if (matchedText === undefined) continue; // The match is a quoted value, not a separator.
    cells.push(text.slice(start, index));
    start = index + matchedText.length;
  }
  cells.push(text.slice(start));
  return cells.map((cell) => unquote(trim(cell)));
}

/** Splits a row into `count` cells. The last cell holds the rest of the line verbatim. */
export function splitFirstCells(
  row: string,
  separator: Separator,
  count: number,
): readonly string[] {
  const text = separator === "|" ? row.replace(/^\||\|$/g, "") : row;
  const separatorMatches = text.matchAll(SEPARATOR_PATTERNS[separator]).filter((match) =>
    match[1] !== undefined
  );
  const lastSeparator = separatorMatches.drop(count - 2).next().value;
  if (lastSeparator === undefined) return splitCells(row, separator);
  const rest = text.slice(lastSeparator.index + lastSeparator[1]!.length);
  // A spreadsheet may add empty cells.
  const [firstCell, ...extraCells] = nonEmptyCells(rest, separator);
  const value = separator !== " " && extraCells.length === 0 ? firstCell ?? "" : trim(rest);
  return [...splitCells(text.slice(0, lastSeparator.index), separator), value];
}

/** Returns the non-empty cells of a row. */
export function nonEmptyCells(text: string, separator: Separator): readonly string[] {
  return splitCells(text, separator).map(trim).filter((value) => value !== "");
}

/** Removes the quotes if the whole text is quoted, and trims a value of several lines. */
export function unquote(text: string): string {
  if (!FULLY_QUOTED.test(text)) return text;
  const value = text.slice(1, -1).replaceAll('""', '"');
  return value.includes("\n") ? trim(value) : value;
}

/**
 * Matches whitespace, and invisible characters that are often found in pasted text: byte order
 * marks, soft breaks and bidirectional marks.
 */
const BLANK_CHARACTER = /[\s\u00ad\u200b\u200e\u200f\u202a-\u202e\u2060\u2066-\u2069]/;

/**
 * Trims whitespace and invisible characters. Uses loops, because a regular expression anchored at
 * the end would take quadratic time on a long run of spaces.
 */
export function trim(text: string): string {
  let start = 0;
  let end = text.length;
  while (start < end && BLANK_CHARACTER.test(text[start]!)) start++;
  while (end > start && BLANK_CHARACTER.test(text[end - 1]!)) end--;
  return text.slice(start, end);
}

const KEY_AND_DELIMITER = new RegExp(`^(${QUOTED_VALUE}|[^\\s=,;]+)\\s*(=|:(?!:))?\\s*`, "u");

/**
 * Splits `ada: 10.0.0.7:5000`, `ada = 10.0.0.7:5000` or `ada:10.0.0.7:5000` into key and value.
 * Returns null for any other row.
 */
export function splitPair(text: string): readonly [left: string, right: string] | null {
  const [prefix, key, delimiter] = KEY_AND_DELIMITER.exec(text) ?? [];
  if (prefix === undefined || key === undefined) return null;
  const value = text.slice(prefix.length, /[,;]$/.test(text) ? -1 : undefined);
  if (delimiter !== undefined) return value === "" ? null : [unquote(key), unquote(value)];
  if (value !== "") return /[^:]:$/.test(key) ? [key.slice(0, -1), unquote(value)] : null;
  const colonIndex = key.indexOf(":");
  const isPair = colonIndex > 0 && key.lastIndexOf(":") > colonIndex;
  return isPair ? [key.slice(0, colonIndex), key.slice(colonIndex + 1)] : null;
}
