/**
 * Conflicts, and the check that a set of operations really is one.
 *
 * Removing operations from a history proves nothing: without its write, any read is a violation.
 * But removing *results* keeps a linearizable history linearizable, because a write without a result
 * may have taken effect at any time after its start, or never. So if a history has no linearization
 * even when only some operations keep their results, those results contradict each other.
 */

import { isWrite, type Operation } from "../history/operation.ts";
import type { Budget } from "./search.ts";
import { UNKNOWN } from "./state.ts";
import { allowsUnknownState, linearize, type Subhistory } from "./subhistory.ts";

/** Operations that no linearization explains. */
export interface Conflict {
  /** A human-readable explanation, without a full stop. The name is part of the JSON output. */
  readonly sentence: string;
  /** Sorted by start. */
  readonly operations: readonly Operation[];
}

/** Returns a write as if it had no response. */
export function withoutResult(write: Operation): Operation {
  return write.end === Infinity ? write : { ...write, result: undefined, end: Infinity };
}

/**
 * Whether the results of these operations contradict each other. Of the other operations, it uses
 * only the requests, and which had ended before the first of these began.
 */
export function isConflict(
  subhistory: Subhistory,
  operations: readonly Operation[],
  budget: Budget,
): boolean {
  const start = Math.min(...operations.map(({ start }) => start));
  const recent = allowsUnknownState(subhistory.type) ? since(subhistory, start) : subhistory;
  return contradicts(recent, operations, budget) ||
    (recent !== subhistory && contradicts(subhistory, operations, budget));
}

/**
 * Returns the part of a subhistory from a time on. The writes that had ended by then are replaced
 * by an unknown initial state, which is cheaper to check, and keeps them from taking effect later.
 */
export function since(subhistory: Subhistory, time: number): Subhistory {
  const operations = subhistory.operations.filter(({ end }) => end >= time);
  if (operations.length === subhistory.operations.length) return subhistory;
  return { ...subhistory, operations, initial: () => UNKNOWN };
}

/** Whether a subhistory has no linearization, even if only `answered` keep their results. */
export function contradicts(
  subhistory: Subhistory,
  answered: readonly Operation[],
  budget: Budget,
): boolean {
  const kept = new Set(answered);
  const lastEnd = answered.reduce((last, { end }) => Math.max(last, end), -Infinity);
  const operations: Operation[] = [];
  for (const operation of subhistory.operations) {
    if (kept.has(operation)) operations.push(operation);
    else if (operation.start <= lastEnd && isWrite(operation)) {
      operations.push(withoutResult(operation));
    }
  }
  return linearize({ ...subhistory, operations }, budget) === false;
}
