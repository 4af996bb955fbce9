/**
 * Whose log a file is, if no event in it says so.
 *
 * @module
 */

import { type ProcessKey, toKey } from "../../core/history/process_keys.ts";
import type { LogFile } from "./log_folder.ts";

/**
 * Returns a function that finds the process that a file is named after: `alice.jsonl`,
 * `log-alice.csv`, `2.jsonl` or `peer2.jsonl`. Some systems don't allow every character in file names,
 * so `10.0.0.1_5000.log` is the log of 10.0.0.1:5000. If the name doesn't tell, the function throws an
 * error that names the file in one line.
 *
 * @param known What the logs call the processes.
 */
export function ownerFinder(known: ReadonlySet<ProcessKey>): (log: LogFile) => ProcessKey {
  const names = new Set([...known].filter((key) => typeof key === "string"));
  const byWords = Map.groupBy(names, wordsOf);
  const nameLengths = new Set(names.values().map(({ length }) => length));
  const wordLengths = new Set(byWords.keys().map(({ length }) => length));
  return (log) => {
    const key = toKey(log.name);
    if (typeof key === "number" || (key !== null && known.has(key))) return key;
    const [within, ...others] = new Set([
      ...substrings(log.name, nameLengths).filter((part) => names.has(part)),
      ...substrings(wordsOf(log.name), wordLengths).flatMap((part) => byWords.get(part) ?? []),
    ]);
    if (within !== undefined && others.length === 0) return within;
    return names.size > 0 && key !== null ? key : numberIn(log);
  };
}

/** The substrings that have one of these lengths. Looking them up doesn't take longer with more names. */
function* substrings(text: string, lengths: ReadonlySet<number>): Generator<string> {
  for (const length of lengths) {
    for (let at = 0; at + length <= text.length; at++) yield text.slice(at, at + length);
  }
}

function numberIn({ file, name }: LogFile): ProcessKey {
  const numbers = name.match(/\d+/g) ?? [];
  const number = numbers.length === 1 ? toKey(numbers[0]) : null;
  if (number !== null) return number;
  throw new Error(
    `Nothing says which process wrote ${file}: add "process" to its events, or name the file ` +
      "after the process",
  );
}

/** Letters in lower case and numbers, with a space around each group of them. */
function wordsOf(name: string): string {
  return ` ${name.toLowerCase()} `.replace(/[^\p{L}\p{N}]+/gu, " ");
}
