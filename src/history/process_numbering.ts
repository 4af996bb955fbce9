/**
 * Interns process identifiers. Logs use numbers or names; each gets a small index, so that journals
 * stay columns of numbers.
 */

import { formatInteger } from "../base/plural.ts";
import { MAX_LOGGED_PROCESSES } from "../base/process.ts";
import { isIntegerIn } from "./json_values.ts";

/** A process's number or name, as written in a log. */
export type ProcessKey = number | string;

/** Returns the error for logs that mention more than {@linkcode MAX_LOGGED_PROCESSES} processes. */
export function tooManyProcessesError(): Error {
  return new Error(
    `more than ${formatInteger(MAX_LOGGED_PROCESSES)} processes are mentioned, which is the ` +
      'limit: do "process" and "sender" name processes?',
  );
}

/** The largest numeric identifier, enough for ports and operating system process IDs. */
export const MAX_NUMERIC_KEY = 2 ** 32 - 1;
const MAX_NAME_LENGTH = 128;
// Control characters, and separators that count as line breaks.
const UNPRINTABLE = /[\p{Cc}\u2028\u2029]/u;
/**
 * Allows a trailing ".0", because spreadsheets and pandas write 3.0 for 3 if a column has empty
 * cells.
 */
const INTEGER_PATTERN = /^(0|[1-9]\d{0,9})(\.0)?$/;

/** The processes that a folder's logs mention, indexed in order of first mention. */
export class ProcessNumbering {
  readonly #indexByKey = new Map<ProcessKey, number>();
  readonly #keys: ProcessKey[] = [];

  /**
   * Returns a process's index, or -1 if the value is neither a number nor a name.
   *
   * @throws {Error} if there are too many processes.
   */
  add(value: unknown): number {
    const existingIndex = this.#indexByKey.get(value as ProcessKey);
    if (existingIndex !== undefined) return existingIndex;
    const key = toKey(value);
    if (key === null) return -1;
    let index = this.#indexByKey.get(key);
    if (index === undefined) {
      // The limit is doubled because a process may have a second key: the name of its file.
      if (this.#keys.length === 2 * MAX_LOGGED_PROCESSES) throw tooManyProcessesError();
      index = this.#keys.push(key) - 1;
      this.#indexByKey.set(key, index);
    }
    return index;
  }

  /** Returns the key of the process with this index. */
  keyOf(index: number): ProcessKey {
    return this.#keys[index]!;
  }
}

/**
 * Normalizes a value to a key, or returns null if it is neither a number nor a name. Some programs
 * write numbers as strings, so "3" is 3.
 */
export function toKey(value: unknown): ProcessKey | null {
  if (isIntegerIn(value, 0, MAX_NUMERIC_KEY)) return value;
  if (typeof value !== "string") return null;
  // Unicode can encode the same letter in several ways.
  const name = value.trim().normalize("NFKC");
  if (INTEGER_PATTERN.test(name)) return toKey(Number(name));
  return name !== "" && name.length <= MAX_NAME_LENGTH && !UNPRINTABLE.test(name) ? name : null;
}
