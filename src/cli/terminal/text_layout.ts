/** Wraps text for a terminal: between words for output, or at the last column for input. */

import { displayWidth, graphemes } from "../../text/display_width.ts";

/** On narrower terminals, wrapping would leave about one word per line. */
const MIN_WRAP_COLUMNS = 40;

/** The maximum number of rows shown for a long input line. The rows around the cursor are shown. */
const MAX_INPUT_ROWS = 6;

// deno-lint-ignore no-control-regex
const CONTROL = /[\u0000-\u001f\u007f]/g;

/** Quoted text. An apostrophe within a word is no quote. */
const QUOTED = /(?<!\w)(?:'[^']*'|"(?:[^"\\]|\\.)*"|`[^`]*`)(?!\w)/;
/** A program that messages tell users to run, or any word before a short option, as in `ssh -N`. */
const PROGRAM =
  /(?<![\w-]|of )(?:(?:mpcomm|sudo|kill|taskkill|chmod|ssh-add|cd) |[\w-]+ -[a-zA-Z])/;
/** A command extends to the end of its clause. */
const COMMAND = RegExp(`${PROGRAM.source}(?:${QUOTED.source}|(?![,;:.] ).)*`);
/** An option and the space before its value, or a space in the name of a folder within a path. */
const ARGUMENT = /--[\w-]+ |(?<=[/\\][^/\\,;:]{1,30}) (?=[^/\\,;:]{0,30}[^ ][/\\])/;

/** A longer line is data, on which the patterns above would take quadratic time. */
const MAX_PROSE_LENGTH = 2000;

const WORD = /( *)([^ ]+)/g;
/** A word, or several that a user may copy together. */
const PHRASE = RegExp(`( *)((?:${QUOTED.source}|${COMMAND.source}|${ARGUMENT.source}|[^ ])+)`, "g");

/**
 * Wraps the sentences of a text, but never within a command, a path or quotes. A line with two
 * spaces in a row is already laid out, like a table or an indented command, and stays as it is.
 */
export function wrapSentences(text: string, indent: number, columns: number): string {
  return text.split("\n")
    .map((line) =>
      line.includes("  ") || line.length > MAX_PROSE_LENGTH
        ? line
        : wrapWords(line, indent, columns, PHRASE)
    )
    .join("\n");
}

/**
 * Wraps printable text between words. A word longer than a line stays whole, so that it can still
 * be copied.
 *
 * @param indent The indentation of each line. The caller must indent the first line itself.
 */
export function wrapWords(text: string, indent: number, columns: number, unit = WORD): string {
  if (columns < MIN_WRAP_COLUMNS || indent + displayWidth(text) <= columns) return text;
  let column = indent;
  return text.replace(/ +$/, "").replace(unit, (part, blanks, word, offset) => {
    const width = displayWidth(word);
    const isFirst = offset === 0 && blanks === "";
    if (isFirst || column + blanks.length + width <= columns) {
      column += blanks.length + width;
      return part;
    }
    column = indent + width;
    return `\n${" ".repeat(indent)}${word}`;
  });
}

/** A prompt and its input, laid out in terminal rows. */
export interface InputLayout {
  readonly rows: readonly string[];
  /** Zero-based. */
  readonly cursorRow: number;
  /** Zero-based. */
  readonly cursorColumn: number;
}

/**
 * Lays out an input line. The last column stays free, because terminals differ in whether they wrap
 * after it.
 *
 * @param cursor The cursor's offset in UTF-16 code units.
 */
export function layOutInput(
  prompt: string,
  line: string,
  cursor: number,
  columns: number,
): InputLayout {
  const maxWidth = Math.max(columns - 1, 2);
  const rows = [""];
  let column = 0;
  // A long line is laid out again for each key, so measure each distinct character only once.
  const widths = new Map<string, number>();
  const append = (text: string) => {
    for (const character of graphemes(text)) {
      const width = widths.getOrInsertComputed(character, displayWidth);
      if (column + width > maxWidth) {
        rows.push("");
        column = 0;
      }
      rows[rows.length - 1] += character;
      column += width;
    }
  };
  append(prompt);
  append(showControls(line.slice(0, cursor)));
  const cursorRow = rows.length - 1;
  const cursorColumn = column;
  append(showControls(line.slice(cursor)));
  const firstRow = Math.max(
    0,
    Math.min(cursorRow - MAX_INPUT_ROWS + 2, rows.length - MAX_INPUT_ROWS),
  );
  return {
    rows: rows.slice(firstRow, firstRow + MAX_INPUT_ROWS),
    cursorRow: cursorRow - firstRow,
    cursorColumn,
  };
}

/** Replaces each control character, such as a pasted tab, with a visible one. */
function showControls(text: string): string {
  return text.replace(
    CONTROL,
    (c) => c === "\x7f" ? "\u2421" : String.fromCharCode(0x2400 + c.charCodeAt(0)),
  );
}
