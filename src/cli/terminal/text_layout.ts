/**
 * Measures text in terminal columns, and wraps it: between words for output, or at the last column
 * for input.
 *
 * Terminals disagree on rare characters. This approximation is good enough for wrapping: East Asian
 * characters and emoji take two columns, and combining characters take zero.
 */

const ZERO_WIDTH = /^[\p{Mn}\p{Me}\u200b-\u200d\u2060\ufeff]$/u;
const WIDE =
  /^[\u1100-\u115f\u2e80-\u303e\u3041-\ua4cf\ua960-\ua97c\uac00-\ud7a3\uf900-\ufaff\ufe30-\ufe6f\uff01-\uff60\uffe0-\uffe6\u{1f300}-\u{1faff}\u{20000}-\u{3fffd}\p{Emoji_Presentation}]$/u;
const ASCII_END = "\x7f";

/** On narrower terminals, wrapping would leave about one word per line. */
const MIN_WRAP_COLUMNS = 40;

/** The maximum number of rows shown for a long input line. The rows around the cursor are shown. */
const MAX_INPUT_ROWS = 6;

// deno-lint-ignore no-control-regex
const CONTROL = /[\u0000-\u001f\u007f]/g;

/** Returns the width of printable text in columns. */
export function displayWidth(text: string): number {
  let width = 0;
  for (const character of text) width += characterWidth(character);
  return width;
}

/** Returns the width of one printable code point: 0, 1 or 2. */
function characterWidth(character: string): number {
  if (character < ASCII_END) return 1;
  if (ZERO_WIDTH.test(character)) return 0;
  return WIDE.test(character) ? 2 : 1;
}

/**
 * Wraps printable text between words. A word longer than a line stays whole, so that it can still
 * be copied.
 *
 * @param indent The indentation of each line. The caller must indent the first line itself.
 */
export function wrapWords(text: string, indent: number, columns: number): string {
  if (columns < MIN_WRAP_COLUMNS || indent + displayWidth(text) <= columns) return text;
  let column = indent;
  return text.replace(/ +$/, "").replace(/( *)([^ ]+)/g, (part, blanks, word, offset) => {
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
  const append = (text: string) => {
    for (const character of text) {
      const width = characterWidth(character);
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
