/**
 * Splits a list, as Python's `str()` or JSON writes it, into the texts of its elements. Only
 * brackets, strings and commas are interpreted, so an element may be any value.
 */

export const CLOSING_BRACKETS = new Map([["(", ")"], ["[", "]"], ["{", "}"]]);
/** Matches a quotation mark that opens a string or bytes, unlike the apostrophe in a word. */
const STRING_START = /(?<=[^\p{L}\p{N}]b?)['"]/uy;
const PLAIN_STRING = /^(?:'[^']*'|"[^"]*")$/;
/** Far beyond the nesting that Python can print. */
const MAX_DEPTH = 65_536;
/** Starts a terminal's color code, whose bracket is never closed. */
const ESCAPE = "\x1b";

/** How a text that starts with `[` ends. It isn't a list if text follows the closing bracket. */
export type ListEnd = "closed" | "truncated" | "malformed" | "not-a-list";

/**
 * Passes each complete element to `visit`, with the one-based number of the line where it ends. A
 * string loses its quotation marks. Takes linear time.
 *
 * @param text Has `\n` as its only line break.
 */
export function scanList(text: string, visit: (element: string, line: number) => void): ListEnd {
  if (!text.trimStart().startsWith("[")) return "not-a-list";
  const expectedBrackets: string[] = [];
  let elementStart = text.indexOf("[") + 1;
  let line = 1;
  const endElement = (end: number): void => {
    const element = text.slice(elementStart, end).trim();
    if (element !== "") visit(PLAIN_STRING.test(element) ? element.slice(1, -1) : element, line);
    elementStart = end + 1;
  };
  for (let i = 0; i < text.length; i++) {
    const character = text[i]!;
    if (text[i - 1] === ESCAPE && CLOSING_BRACKETS.has(character)) continue;
    if (character === "\n") line++;
    else if (character === "," && expectedBrackets.length === 1) endElement(i);
    else if (CLOSING_BRACKETS.has(character)) {
      if (expectedBrackets.push(CLOSING_BRACKETS.get(character)!) > MAX_DEPTH) return "malformed";
    } else if (startsString(text, i)) {
      i = findStringEnd(text, i);
      if (text[i] === "\n") return "malformed";
    } else if (")]}".includes(character)) {
      if (character !== expectedBrackets.pop()) return "malformed";
      if (expectedBrackets.length > 0) continue;
      endElement(i);
      return text.slice(i + 1).trim() === "" ? "closed" : "not-a-list";
    }
  }
  return "truncated";
}

function startsString(text: string, offset: number): boolean {
  if (text[offset] !== "'" && text[offset] !== '"') return false;
  STRING_START.lastIndex = offset;
  return STRING_START.test(text);
}

/** Returns the offset of the closing quotation mark, or else of the end of the line or text. */
function findStringEnd(text: string, start: number): number {
  let offset = start + 1;
  while (offset < text.length && text[offset] !== text[start] && text[offset] !== "\n") {
    offset += text[offset] === "\\" ? 2 : 1;
  }
  return offset;
}
