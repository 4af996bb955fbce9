/**
 * What logs call processes: numbers or names. While logs are read, each gets a small number of its
 * own, so that journals stay columns of numbers.
 *
 * @module
 */

import { MAX_LOGGED_PROCESSES } from "../protocol/process.ts";
import { isWhole } from "./json_values.ts";

/** A number or a name, as a log has it. */
export type ProcessKey = number | string;

/** The logs mention more than {@linkcode MAX_LOGGED_PROCESSES} processes. */
export function tooManyProcesses(): Error {
  return new Error(
    `more than ${
      MAX_LOGGED_PROCESSES.toLocaleString("en-US")
    } processes are mentioned, which is the ` +
      'limit: do "process" and "sender" name processes?',
  );
}

/** Limit of numbers that stand for processes, such as ports and process IDs of a system. */
export const NUMBER_MAX = 2 ** 32 - 1;
const NAME_LENGTH_MAX = 128;
// Control characters, and separators that count as line breaks.
const UNPRINTABLE = /[\p{Cc}\u2028\u2029]/u;
/** Spreadsheets and pandas write 3.0 for 3 where a column has gaps. */
const DIGITS = /^(0|[1-9]\d{0,9})(\.0)?$/;

/** The processes that a folder's logs mention, numbered by first mention. */
export class ProcessKeys {
  readonly #numbers = new Map<ProcessKey, number>();
  readonly #keys: ProcessKey[] = [];

  /**
   * The number of a process; -1 if the value is neither a number nor a name.
   *
   * @throws {Error} There are certainly too many.
   */
  add(value: unknown): number {
    const known = this.#numbers.get(value as ProcessKey);
    if (known !== undefined) return known;
    const key = toKey(value);
    if (key === null) return -1;
    let number = this.#numbers.get(key);
    if (number === undefined) {
      // A process may have a second key, the name of its file.
      if (this.#keys.length === 2 * MAX_LOGGED_PROCESSES) throw tooManyProcesses();
      number = this.#keys.push(key) - 1;
      this.#numbers.set(key, number);
    }
    return number;
  }

  /** What the logs call the process with this number. */
  keyOf(number: number): ProcessKey {
    return this.#keys[number]!;
  }
}

/** What a value stands for; null if it is neither a number nor a name. Programs that write text
 * throughout write numbers as text: "3" is 3. */
export function toKey(value: unknown): ProcessKey | null {
  if (isWhole(value, 0, NUMBER_MAX)) return value;
  if (typeof value !== "string") return null;
  // The same letter may be written in several ways.
  const name = value.trim().normalize("NFKC");
  if (DIGITS.test(name)) return toKey(Number(name));
  return name !== "" && name.length <= NAME_LENGTH_MAX && !UNPRINTABLE.test(name) ? name : null;
}
