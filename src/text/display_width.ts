/** Measures text in terminal columns. */

import loadStringWidth from "./string_width.cts";

// deno-lint-ignore no-control-regex
const ANSI_STYLE = /\x1b\[[\d;]*m/g;
const PRINTABLE_ASCII = /^[ -~]*$/;

let stringWidth: ((text: string) => number) | undefined;
let segmenter: Intl.Segmenter | undefined;

/**
 * Returns the width of one line. East Asian characters and emoji take two columns, and combining
 * marks and ANSI styles take none.
 */
export function displayWidth(text: string): number {
  const unstyled = text.replace(ANSI_STYLE, "");
  if (PRINTABLE_ASCII.test(unstyled)) return unstyled.length;
  stringWidth ??= loadStringWidth();
  return stringWidth(unstyled);
}

/** Splits text into what a terminal draws as single characters, such as a letter with its accent. */
export function graphemes(text: string): string[] {
  if (PRINTABLE_ASCII.test(text)) return [...text];
  segmenter ??= new Intl.Segmenter();
  return Array.from(segmenter.segment(text), ({ segment }) => segment);
}

/** Shortens unstyled text to at most `maxWidth` columns, and marks the cut with an ellipsis. */
export function truncateToWidth(text: string, maxWidth: number): string {
  if (displayWidth(text) <= maxWidth) return text;
  let kept = "";
  let width = 0;
  for (const character of graphemes(text)) {
    width += displayWidth(character);
    if (width >= maxWidth) break;
    kept += character;
  }
  return `${kept}…`;
}
