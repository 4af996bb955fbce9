/** Sanitizes untrusted text for one-line messages and for the terminal. */

import { formatList } from "../base/plural.ts";

const MAX_QUOTED_LENGTH = 80;
// Control characters, including C1, and the two separators that count as line breaks.
// deno-lint-ignore no-control-regex
const UNPRINTABLE = /[\u0000-\u001f\u007f-\u009f\u2028\u2029]/g;
/**
 * Invisible characters, which often explain why a name is rejected: soft hyphens, zero-width spaces
 * and bidirectional marks.
 */
const INVISIBLE = /[\u00ad\u061c\u200b\u200e\u200f\u202a-\u202e\u2060\u2066-\u2069\ufeff]/g;

/**
 * Matches a group's secret, which can end up in an error message if it, or its file, is given in the
 * wrong place.
 */
const SECRET_PATTERN = /(mpcomm-secret-)\d+-[\w-]+/g;

/**
 * Matches the credentials in a NATS URL, which can end up in an error message if a mistyped or
 * misplaced URL is parsed as a file name or an option.
 */
const CREDENTIALS_IN_ARGUMENT = /\b((?:nats|tls)[:/]{2,}).*@/gis;
const CREDENTIALS_IN_MESSAGE = /\b((?:nats|tls)[:/]{2,})\S*@/gi;

export function redactSecrets(text: string): string {
  return text.replace(SECRET_PATTERN, "$1…");
}

/** Redacts secrets, and the credentials of NATS URLs, in a message. */
export function redactCredentials(message: string): string {
  return redactSecrets(message).replace(CREDENTIALS_IN_MESSAGE, "$1…@");
}

/**
 * Quotes text on one line. Truncates long text, escapes unprintable characters and redacts secrets.
 */
export function quote(text: string): string {
  const redacted = redactSecrets(text).replace(CREDENTIALS_IN_ARGUMENT, "$1…@");
  const characters = [...redacted];
  const truncated = characters.length <= MAX_QUOTED_LENGTH
    ? redacted
    : `${characters.slice(0, MAX_QUOTED_LENGTH - 1).join("")}…`;
  return JSON.stringify(truncated).replace(UNPRINTABLE, escapeCharacter)
    .replace(INVISIBLE, escapeCharacter);
}

/**
 * Rejects a name that contains U+FFFD. Deno substitutes that character for every invalid UTF-8 byte
 * of an argument, so two different names could become equal.
 *
 * @throws {SyntaxError} quoting the name.
 */
export function checkValidUtf8(name: string): void {
  if (!name.includes("\uFFFD") && name.isWellFormed()) return;
  throw new SyntaxError(`${quote(name)} has a character that isn't valid UTF-8`);
}

/** Puts text on one line: line breaks and other unprintables become single spaces. */
export function oneLine(text: string): string {
  return text.replace(UNPRINTABLE, " ").replace(/ {2,}/g, " ").trim();
}

// Control characters, including C1; the separators that count as line breaks; and characters that
// change the text direction, which can make one line look like another.
// deno-lint-ignore no-control-regex
const UNSAFE = /[\u0000-\u001f\u007f-\u009f\u061c\u2028-\u202e\u200e\u200f\u2066-\u2069]/g;

const SHORT_ESCAPES: Readonly<Record<string, string>> = { "\n": "\\n", "\r": "\\r", "\t": "\\t" };

/**
 * Matches the control sequences that mpcomm itself prints (colors, erase to end of line, carriage
 * return), or any other character outside printable ASCII.
 */
// deno-lint-ignore no-control-regex
const ALLOWED_OR_UNSAFE = /(\x1b\[[0-9;]*[mK]|[\n\r\t])|[^\x20-\x7e]/g;
/** Matches an incomplete escape sequence at the end of a chunk. */
// deno-lint-ignore no-control-regex
const PARTIAL_ESCAPE = /\x1b(\[[0-9;]{0,16})?$/;

/**
 * Escapes line breaks and all other control characters, as `\n` or `\u001b`, so that text can't
 * manipulate the terminal.
 */
export function escapeControls(text: string): string {
  return text.replace(
    UNSAFE,
    (character) => SHORT_ESCAPES[character] ?? escapeCharacter(character),
  );
}

function escapeCharacter(character: string): string {
  return `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`;
}

/**
 * Sanitizes the output of a remote mpcomm process for the local terminal. It escapes all control
 * sequences that mpcomm itself never prints.
 */
export class TerminalSanitizer {
  readonly #decoder = new TextDecoder("utf-8", { ignoreBOM: true });
  readonly #encoder = new TextEncoder();
  #partialEscape = "";

  /** Consumes a chunk and returns the bytes that can be printed so far. */
  push(bytes: Uint8Array): Uint8Array {
    const text = this.#partialEscape + this.#decoder.decode(bytes, { stream: true });
    const end = PARTIAL_ESCAPE.exec(text)?.index ?? text.length;
    this.#partialEscape = text.slice(end);
    const sanitized = text.slice(0, end)
      .replace(ALLOWED_OR_UNSAFE, (match, allowed?: string) => allowed ?? escapeControls(match));
    return this.#encoder.encode(sanitized);
  }
}

/**
 * Formats names as `alice`, `alice and bob` or `alice, bob and carol`. Beyond `maxNames`, the list
 * ends with `and 12 others`.
 */
export function nameList(names: readonly string[], maxNames = 8): string {
  const listedNames = names.slice(0, maxNames).map(escapeControls);
  const omittedCount = names.length - listedNames.length;
  if (omittedCount > 0) listedNames.push(`${omittedCount} other${omittedCount === 1 ? "" : "s"}`);
  return listedNames.length === 0 ? "nobody" : formatList(listedNames);
}
