/**
 * Maps the processes in other programs' logs to zero-based numbers, as the rest of the code
 * expects.
 *
 * Logs may number processes from 0 or from 1, or identify them by name, port or anything else.
 */

import type { ProcessId } from "../../base/process.ts";
import type { ProcessKey } from "../../history/process_numbering.ts";

/** The numbering of a group's processes. */
export interface GroupNumbering {
  readonly processes: number;
  /** The number of each process that a log mentions. */
  readonly numbers: ReadonlyMap<ProcessKey, ProcessId>;
  /**
   * The names that the logs use for the processes, indexed by process number; null if the logs use
   * the process numbers.
   */
  readonly names: readonly string[] | null;
}

/** What is known about the group from sources other than the logs. */
export interface KnownGroup {
  readonly processes: number;
  /** Indexed by process number. */
  readonly names: readonly (string | null)[];
}

/** Names with numbers in them sort naturally: p2 before p10. */
export const COLLATOR = new Intl.Collator("en", { numeric: true });

/**
 * If all numbers are below `MAX_INDEX_FACTOR * processCount + MAX_INDEX_SLACK`, they are treated as
 * indexes, and gaps as missing processes. Larger numbers are identifiers, such as ports.
 */
const MAX_INDEX_FACTOR = 2;
const MAX_INDEX_SLACK = 8;

/**
 * Numbers the processes that the logs mention.
 *
 * @param owners The processes that have a log.
 * @param mentioned All processes, including the owners.
 * @returns null if the logs don't fit `knownGroup`.
 */
export function numberProcesses(
  owners: ReadonlySet<ProcessKey>,
  mentioned: ReadonlySet<ProcessKey>,
  knownGroup: KnownGroup | null = null,
): GroupNumbering | null {
  const keys = [...mentioned].sort((a, b) => COLLATOR.compare(`${a}`, `${b}`));
  if (keys.every((key) => typeof key === "number")) {
    const indexNumbering = numberByIndex(
      owners as ReadonlySet<number>,
      keys,
      knownGroup?.processes ?? null,
    );
    if (indexNumbering !== null) return indexNumbering;
  } else if (knownGroup !== null && keys.every((key) => knownGroup.names.includes(`${key}`))) {
    const numbers = new Map(keys.map((key) => [key, knownGroup.names.indexOf(`${key}`)]));
    const names = knownGroup.names.map((name, process) => name ?? `${process}`);
    return { processes: knownGroup.processes, numbers, names };
  }
  const processCount = knownGroup?.processes ?? Math.max(1, keys.length);
  if (keys.length > processCount) return null;
  const numbers = new Map(keys.map((key, process) => [key, process]));
  const names = Array.from({ length: processCount }, (_, process) => `${keys[process] ?? "?"}`);
  return { processes: processCount, numbers, names };
}

/** Interprets the numbers as indexes from 0 or 1, or returns null if they don't fit. */
function numberByIndex(
  owners: ReadonlySet<number>,
  keys: readonly number[],
  knownCount: number | null,
): GroupNumbering | null {
  const highestKey = keys.at(-1) ?? 0;
  const firstIndex = keys.length === 0 || keys[0] === 0 ? 0 : 1;
  if (knownCount === null) {
    if (highestKey >= MAX_INDEX_FACTOR * keys.length + MAX_INDEX_SLACK) return null;
    return offsetNumbering(firstIndex, highestKey + 1 - firstIndex, keys);
  }
  if (firstIndex === 1 && highestKey === knownCount) return offsetNumbering(1, knownCount, keys);
  // A sender may be outside the group; the integrity check reports its messages.
  return Math.max(-1, ...owners) < knownCount ? offsetNumbering(0, knownCount, keys) : null;
}

function offsetNumbering(
  firstIndex: number,
  processCount: number,
  keys: readonly number[],
): GroupNumbering {
  return {
    processes: processCount,
    numbers: new Map(keys.map((key) => [key, key - firstIndex])),
    names: firstIndex === 0
      ? null
      : Array.from({ length: processCount }, (_, i) => `${i + firstIndex}`),
  };
}
