/**
 * Makes outside text safe for one line of a message and the terminal.
 *
 * @module
 */

const QUOTED_LENGTH_MAX = 80;
// Control characters, including C1, and the two separators that count as line breaks.
// deno-lint-ignore no-control-regex
const UNPRINTABLE = /[\u0000-\u001f\u007f-\u009f\u2028\u2029]/g;
/** What can't be seen, but is often why a name is refused: soft hyphens, spaces of no width, and marks
 * for the direction of text. */
const UNSEEN = /[\u00ad\u061c\u200b\u200e\u200f\u202a-\u202e\u2060\u2066-\u2069\ufeff]/g;

/** A group's secret, in a file that was taken for another one. */
const SECRET = /(mpcomm-secret-)[\w-]+/g;

/** The login of a NATS URL that was mistyped or misplaced, and so taken for a file or an option. */
const LOGIN_IN_WORD = /\b((?:nats|tls)[:/]{2,}).*@/gis;
const LOGIN_IN_SENTENCE = /\b((?:nats|tls)[:/]{2,})\S*@/gi;

/** Leaves the logins of NATS URLs out of a message. */
export function withoutLogins(message: string): string {
  return message.replace(LOGIN_IN_SENTENCE, "$1…@");
}

/** Quotes text on one line, truncated if long; escapes unprintable characters, and leaves out secrets. */
export function quote(text: string): string {
  const shown = text.replace(SECRET, "$1…").replace(LOGIN_IN_WORD, "$1…@");
  const characters = [...shown];
  const cut = characters.length <= QUOTED_LENGTH_MAX
    ? shown
    : `${characters.slice(0, QUOTED_LENGTH_MAX - 1).join("")}…`;
  return JSON.stringify(cut).replace(UNPRINTABLE, escapeCharacter)
    .replace(UNSEEN, escapeCharacter);
}

/**
 * Refuses a name with U+FFFD in it. That is what Deno makes of every byte of an argument that isn't
 * valid UTF-8, so two different names could be taken for the same.
 *
 * @throws {SyntaxError} quoting the name.
 */
export function refuseDamaged(name: string): void {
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

const SHORT: Readonly<Record<string, string>> = { "\n": "\\n", "\r": "\\r", "\t": "\\t" };

/** Control sequences in mpcomm's own text: colors, erasing the rest of a line, and returning to its
 * beginning. */
// deno-lint-ignore no-control-regex
const OWN_OR_UNSAFE = /(\x1b\[[0-9;]*[mK]|[\n\r\t])|[^\x20-\x7e]/g;
/** A possible beginning of that. */
// deno-lint-ignore no-control-regex
const BEGUN = /\x1b(\[[0-9;]{0,16})?$/;

/**
 * The text on one line, with anything that moves the cursor, changes colors or rings written out,
 * as `\n` or `\u001b`.
 */
export function printable(text: string): string {
  return text.replace(UNSAFE, (character) => SHORT[character] ?? escapeCharacter(character));
}

function escapeCharacter(character: string): string {
  return `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`;
}

/** Relays text that mpcomm prints on another machine to the terminal here. Escape sequences that
 * mpcomm itself never uses are written out. */
export class HarmlessText {
  readonly #decoder = new TextDecoder("utf-8", { ignoreBOM: true });
  readonly #encoder = new TextEncoder();
  #rest = "";

  /** Takes the next bytes; returns what can be printed. */
  push(bytes: Uint8Array): Uint8Array {
    const text = this.#rest + this.#decoder.decode(bytes, { stream: true });
    const end = BEGUN.exec(text)?.index ?? text.length;
    this.#rest = text.slice(end);
    const harmless = text.slice(0, end)
      .replace(OWN_OR_UNSAFE, (match, own?: string) => own ?? printable(match));
    return this.#encoder.encode(harmless);
  }
}

/** `alice`, `alice and bob`, `alice, bob and carol`; over `max` names `alice, ... and 12 others`. */
export function nameList(names: readonly string[], max = 8): string {
  const shown = names.slice(0, max).map(printable);
  const rest = names.length - shown.length;
  if (rest > 0) return `${shown.join(", ")} and ${rest} ${rest === 1 ? "other" : "others"}`;
  const last = shown.pop() ?? "nobody";
  return shown.length === 0 ? last : `${shown.join(", ")} and ${last}`;
}
