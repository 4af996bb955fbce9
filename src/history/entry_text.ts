/** Makes the text of a log's entry safe to show in a terminal or a page. */

const MAX_SHOWN_LENGTH = 160;
/** Control and format characters, line separators, and the escapes of invalid UTF-8. */
const UNPRINTABLE = /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}\p{Cs}]/gu;

/** Escapes unprintable characters, and omits the middle of a long text. */
export function displayEntry(text: string): string {
  return escapeUnprintable(shorten(text));
}

/** Like {@linkcode displayEntry}, but as a JSON string. */
export function quoteEntry(text: string): string {
  return escapeUnprintable(JSON.stringify(shorten(text)));
}

function shorten(text: string): string {
  if (text.length <= MAX_SHOWN_LENGTH) return text;
  return `${text.slice(0, MAX_SHOWN_LENGTH / 2)}…${text.slice(-MAX_SHOWN_LENGTH / 2)}`;
}

function escapeUnprintable(text: string): string {
  return text.replace(UNPRINTABLE, (character) => {
    if (character === "\t") return "\\t";
    return `\\u${character.codePointAt(0)!.toString(16).padStart(4, "0")}`;
  });
}
