/**
 * Maps the processes in other programs' logs to numbers from 0, which all other code expects.
 *
 * Logs may number processes from 0 or from 1, or identify them by name, port or anything else.
 */

import type { ProcessId } from "../../base/process.ts";
import type { ProcessKey } from "../../history/process_keys.ts";

/** The numbering of a group's processes. */
export interface GroupNumbers {
  readonly processes: number;
  /** The number of each process that a log mentions. */
  readonly numbers: ReadonlyMap<ProcessKey, ProcessId>;
  /** The logs' names for the processes, by number; null if the logs use the same numbers. */
  readonly names: readonly string[] | null;
}

/** What is known about the group from sources other than the logs. */
export interface KnownGroup {
  readonly processes: number;
  /** Indexed by process number. */
  readonly names: readonly (string | null)[];
}

/** Names with numbers in them sort naturally: p2 before p10. */
const COLLATOR = new Intl.Collator("en", { numeric: true });

/**
 * Numbers up to this multiple of the process count are indexes, and gaps are missing processes.
 * Larger numbers are identifiers, such as ports.
 */
const SPREAD = 2;
const SPREAD_EXTRA = 8;

/**
 * Numbers the processes that the logs mention.
 *
 * @param owners The processes that have a log.
 * @param mentioned All processes, including the owners.
 * @returns null if the logs don't fit `known`.
 */
export function numberProcesses(
  owners: ReadonlySet<ProcessKey>,
  mentioned: ReadonlySet<ProcessKey>,
  known: KnownGroup | null = null,
): GroupNumbers | null {
  const keys = [...mentioned].sort((a, b) => COLLATOR.compare(`${a}`, `${b}`));
  if (keys.every((key) => typeof key === "number")) {
    const byNumber = numberByIndex(owners as ReadonlySet<number>, keys, known?.processes ?? null);
    if (byNumber !== null) return byNumber;
  } else if (known !== null && keys.every((key) => known.names.includes(`${key}`))) {
    const numbers = new Map(keys.map((key) => [key, known.names.indexOf(`${key}`)]));
    const names = known.names.map((name, process) => name ?? `${process}`);
    return { processes: known.processes, numbers, names };
  }
  const processes = known?.processes ?? Math.max(1, keys.length);
  if (keys.length > processes) return null;
  const numbers = new Map(keys.map((key, process) => [key, process]));
  const names = Array.from({ length: processes }, (_, process) => `${keys[process] ?? "?"}`);
  return { processes, numbers, names };
}

/** Interprets the numbers as indexes from 0 or 1, or returns null if they don't fit. */
function numberByIndex(
  owners: ReadonlySet<number>,
  keys: readonly number[],
  known: number | null,
): GroupNumbers | null {
  const highest = keys.at(-1) ?? 0;
  const first = keys.length === 0 || keys[0] === 0 ? 0 : 1;
  if (known === null) {
    if (highest >= SPREAD * keys.length + SPREAD_EXTRA) return null;
    return offsetNumbering(first, highest + 1 - first, keys);
  }
  if (first === 1 && highest === known) return offsetNumbering(1, known, keys);
  // A sender may be outside the group; the integrity check reports its messages.
  return Math.max(-1, ...owners) < known ? offsetNumbering(0, known, keys) : null;
}

function offsetNumbering(first: number, processes: number, keys: readonly number[]): GroupNumbers {
  return {
    processes,
    numbers: new Map(keys.map((key) => [key, key - first])),
    names: first === 0 ? null : Array.from({ length: processes }, (_, i) => `${i + first}`),
  };
}
