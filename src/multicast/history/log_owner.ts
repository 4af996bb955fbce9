/** Infers from a file's name which process wrote it, for logs whose events don't say. */

import { type ProcessKey, toKey } from "../../history/process_keys.ts";
import type { LogFile } from "./log_folder.ts";

/**
 * Returns a function that finds the process that a file is named after: `alice.jsonl`,
 * `log-alice.csv`, `2.jsonl` or `peer2.jsonl`. Some systems restrict the characters in file names,
 * so `10.0.0.1_5000.log` is the log of 10.0.0.1:5000. If the name identifies no process, the
 * function throws a one-line error that names the file.
 *
 * @param known The process names that occur in the logs.
 */
export function createOwnerFinder(known: ReadonlySet<ProcessKey>): (log: LogFile) => ProcessKey {
  const names = new Set([...known].filter((key) => typeof key === "string"));
  const byNormalized = Map.groupBy(names, normalize);
  const nameLengths = new Set(names.values().map(({ length }) => length));
  const normalizedLengths = new Set(byNormalized.keys().map(({ length }) => length));
  return (log) => {
    const key = toKey(log.name);
    if (typeof key === "number" || (key !== null && known.has(key))) return key;
    const [within, ...others] = new Set([
      ...substrings(log.name, nameLengths).filter((part) => names.has(part)),
      ...substrings(normalize(log.name), normalizedLengths).flatMap((part) =>
        byNormalized.get(part) ?? []
      ),
    ]);
    if (within !== undefined && others.length === 0) return within;
    return names.size > 0 && key !== null ? key : numberInFileName(log);
  };
}

/**
 * Yields the substrings of the given lengths. Looking these up takes the same time for any number
 * of names.
 */
function* substrings(text: string, lengths: ReadonlySet<number>): Generator<string> {
  for (const length of lengths) {
    for (let at = 0; at + length <= text.length; at++) yield text.slice(at, at + length);
  }
}

function numberInFileName({ file, name }: LogFile): ProcessKey {
  const numbers = name.match(/\d+/g) ?? [];
  const number = numbers.length === 1 ? toKey(numbers[0]) : null;
  if (number !== null) return number;
  throw new Error(
    `Nothing says which process wrote ${file}: add "process" to its events, or name the file ` +
      "after the process",
  );
}

/** Lowercases a name, and surrounds each run of letters and digits with single spaces. */
function normalize(name: string): string {
  return ` ${name.toLowerCase()} `.replace(/[^\p{L}\p{N}]+/gu, " ");
}
