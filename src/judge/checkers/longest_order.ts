/** Finds the first response that makes a subhistory non-linearizable, and the order before it. */

import { findFirstTrue } from "../../base/binary_search.ts";
import { isAnswered, isWrite, type Operation } from "../history/operation.ts";
import { withoutResult } from "./conflict.ts";
import type { Budget } from "./search.ts";
import { linearize, type Subhistory } from "./subhistory.ts";

export interface LongestOrder {
  /** The operation whose response completes the violation. */
  readonly blocked: Operation;
  /** The operations that were answered up to that response, sorted by end. `blocked` is last. */
  readonly answered: readonly Operation[];
  /** A linearization of what happened before that response; null if the budget ran out. */
  readonly order: readonly Operation[] | null;
}

/** Each step of the binary search may spend this share of the remaining budget. */
const BUDGET_SHARE = 1 / 4;

/**
 * The subhistory must be known to have no linearization.
 *
 * @param violatedBy A time by which the responses are known to contradict each other.
 */
export function findLongestOrder(
  subhistory: Subhistory,
  budget: Budget,
  violatedBy = Infinity,
): LongestOrder {
  const byEnd = subhistory.operations
    .filter((operation) => isAnswered(operation) && operation.end <= violatedBy)
    .sort((one, other) => one.end - other.end);
  const writes = subhistory.operations.filter(isWrite);
  const unansweredWrites = writes.map(withoutResult);
  let longest = null as readonly Operation[] | null;
  const isViolated = (count: number): boolean => {
    const answered = byEnd.slice(0, count);
    const isKept = new Set(answered);
    const lastEnd = answered.at(-1)?.end ?? -Infinity;
    const pending = unansweredWrites.filter(({ start }, i) =>
      start <= lastEnd && !isKept.has(writes[i]!)
    );
    const limit = budget.remaining * BUDGET_SHARE;
    const share: Budget = { remaining: limit };
    const order = linearize({ ...subhistory, operations: [...answered, ...pending] }, share);
    budget.remaining -= limit - share.remaining;
    if (order !== false) longest = order;
    return order === false;
  };
  // The last response is often the first impossible one. Either way, the last prefix that isn't
  // violated is the longest one tried.
  const count = violatedBy < Infinity && !isViolated(byEnd.length - 1)
    ? byEnd.length
    : findFirstTrue(byEnd.length, isViolated);
  const answered = byEnd.slice(0, count);
  const blocked = answered.at(-1)!;
  if (longest === null) return { blocked, answered, order: null };
  const originals = new Map(unansweredWrites.map((write, i) => [write, writes[i]!]));
  const order = longest.map((operation) => originals.get(operation) ?? operation);
  // The blocked operation itself may be in the order, as a write whose result wasn't known yet.
  const position = order.indexOf(blocked);
  return { blocked, answered, order: position < 0 ? order : order.slice(0, position) };
}
