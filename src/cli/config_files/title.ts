/**
 * Distinguishes a title above a list from a mistyped first entry.
 *
 * ```ts
 * import { FileSchema } from "./file_schema.ts";
 * import { isTitle } from "./title.ts";
 *
 * const schema = new FileSchema({
 *   fields: { name: [], address: [] },
 *   columns: ["name", "address"],
 *   expected: "NAME HOST:PORT",
 * });
 * console.assert(isTitle("Token ring, fall term", ["ben lab2:7002"], schema));
 * console.assert(!isTitle("ada lab1 port 7001", ["ben lab2:7002"], schema));
 * ```
 *
 * Dropping an entry is worse than rejecting a title, so a doubtful line isn't a title.
 */

import type { FileSchema } from "./file_schema.ts";

/** Matches what only a value has: a port, a dotted name, an assignment, or a mistyped number. */
const VALUE_PATTERN =
  /:\S|:\s*\d+$|[=@[\]]|\w\.\w|localhost|(?<![\p{L}\d])\d{3,}\p{L}|\d\p{L}\d|(?:\s\d+){3}/iu;

const MAX_TITLE_LENGTH = 200;

/** Two ports that differ by less than this probably belong to one list. */
const PORT_DISTANCE = 100;
const MIN_PORT = 1000;
/** The highest number that counts an assignment or a group. No service uses such a port. */
const MAX_ORDINAL = 20;
const YEAR_PATTERN = /^20[2-9]\d$/;

/**
 * Whether a line is a title of several words.
 *
 * @param entries The text of the entries below the line.
 */
export function isTitle<Field extends string>(
  text: string,
  entries: readonly string[],
  schema: FileSchema<Field>,
): boolean {
  if (text.length > MAX_TITLE_LENGTH) return false;
  const words = splitWords(text);
  if (entries.length === 0 || words.length < 2 || !isProse(text)) return false;
  // A header with an unknown column must not be dropped, because it may reorder the columns.
  const fieldCount = words.filter((word) => schema.findField(word) !== undefined).length;
  if (fieldCount > 1 && 2 * fieldCount >= words.length) return false;
  const entryWords = entries.flatMap(splitWords);
  if (words.some((word) => isNearPort(word, entryWords))) return false;
  const namesTheList = mentionsList(text, schema);
  if (namesTheList && words.length > 2) return true;
  const entryShapes = new Set(entryWords.filter((word) => !isNumber(word)).map(shapeOf));
  if (words.some((word) => entryShapes.has(shapeOf(word)))) return false;
  const lastWord = words.at(-1)!;
  if (Number(lastWord) >= MIN_PORT && !YEAR_PATTERN.test(lastWord)) return false;
  if (namesTheList || words.length > 3) return true;
  return isCapitalized(text) && (words.length > 2 || !entries.some(isCapitalized));
}

/** Whether a line starts with a letter, and has nothing that only a value has. */
export function isProse(text: string): boolean {
  return /^["“]?\p{L}/u.test(text) && !VALUE_PATTERN.test(text);
}

/**
 * Whether a valid entry is almost certainly a title: its port is an ordinal, or it is a year
 * after a host that is capitalized or a word such as "machines".
 */
export function isImplausibleEntry<Field extends string>(
  text: string,
  schema: FileSchema<Field>,
): boolean {
  const [, host = "", port = ""] = splitWords(text);
  if (Number(port) <= MAX_ORDINAL) return true;
  return YEAR_PATTERN.test(port) && (isCapitalized(host) || schema.isListName(host));
}

/** Whether a line has a word such as "machines". */
function mentionsList<Field extends string>(
  text: string,
  schema: FileSchema<Field>,
): boolean {
  return splitWords(text).some((word) => schema.isListName(word));
}

function splitWords(text: string): readonly string[] {
  return text.split(/[\s,;|:="“”]+/).filter((word) => /[\p{L}\p{N}]/u.test(word));
}

function isNumber(word: string): boolean {
  return /^\d+$/.test(word);
}

function isNearPort(word: string, entryWords: readonly string[]): boolean {
  return Number(word) >= MIN_PORT &&
    entryWords.some((other) => Math.abs(Number(other) - Number(word)) < PORT_DISTANCE);
}

/** Returns a word without its numbers, so that `lab1` and `lab12` have the same shape. */
function shapeOf(word: string): string {
  return word.replace(/\d+/g, "0");
}

function isCapitalized(text: string): boolean {
  return /^["“]?\p{Lu}/u.test(text);
}
