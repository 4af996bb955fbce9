/**
 * Checks linearizability: each operation on a replicated store appears to take effect at one
 * instant between its invocation and its response. So every read returns the latest write, as if
 * there were a single copy.
 *
 * ```ts
 * import { checkLinearizability } from "./linearizability.ts";
 *
 * const { outcome, violations } = checkLinearizability([
 *   { client: "c1", op: "put", key: "x", value: 1, start: 1, end: 2 },
 *   { client: "c1", op: "put", key: "x", value: 2, start: 3, end: 4 },
 *   { client: "c2", op: "get", key: "x", value: 1, start: 5, end: 6 },
 * ]);
 * console.assert(outcome === "violated");
 * console.assert(
 *   violations[0]?.sentence ===
 *     "c2 read x = 1 from 5 to 6, but c1 had written 2 by 4, and nobody wrote 1 after that",
 * );
 * ```
 *
 * A history is linearizable if the operations on each key are, so each key is checked separately.
 * That can take very long in theory, but almost never does (see `search.ts`). The search has a
 * budget that counts steps rather than time, so the same history always gets the same verdict.
 */

import type { Outcome } from "../../multicast/checkers/verdict.ts";
import type { Operation } from "../history/operation.ts";
import { findCounterConflict } from "./counter_conflict.ts";
import { type Conflict, findRegisterConflict } from "./register_conflict.ts";
import { type Budget, hasLinearization } from "./search.ts";
import { findSmallestConflict } from "./smallest_conflict.ts";
import { type KeyHistory, toKeyHistory } from "./steps.ts";

/** Why the operations on a key aren't linearizable. */
export interface Violation extends Conflict {
  readonly key: string;
}

export interface LinearizabilityVerdict {
  /** `inconclusive`: no violation was found, but not all keys could be checked. */
  readonly outcome: Outcome;
  /** The first few violations, with explanations, earliest first. */
  readonly violations: readonly Violation[];
  /** The keys that aren't linearizable, and those for which the budget ran out. */
  readonly violatedKeys: readonly string[];
  readonly undecidedKeys: readonly string[];
}

/**
 * The default search budget, about one or two seconds. What the first pass leaves is spent on a
 * second pass over the undecided keys.
 */
const DEFAULT_BUDGET = 20_000_000;
/**
 * The first pass's budget for each key: a fixed amount, plus an amount per operation. Few keys need
 * more.
 */
const FIRST_PASS_BUDGET = 100_000;
const FIRST_PASS_BUDGET_PER_OPERATION = 100;
/** Explaining a violation costs more than finding it, and a few are enough. */
const MAX_EXPLAINED_VIOLATIONS = 5;

/** Checks a history, whose operations may be in any order. */
export function checkLinearizability(
  operations: Iterable<Operation>,
  { effort = DEFAULT_BUDGET }: { readonly effort?: number } = {},
): LinearizabilityVerdict {
  const totalBudget: Budget = { remaining: effort };
  const violated: { key: string; conflict: Conflict | null }[] = [];
  let undecided: string[] = [];
  const operationsByKey = groupByKey(operations);
  const checkKey = (key: string, limit: number): void => {
    const history = toKeyHistory(operationsByKey.get(key)!);
    const keyBudget: Budget = { remaining: limit };
    const isKeyLinearizable = hasLinearization(history, keyBudget);
    totalBudget.remaining -= limit - keyBudget.remaining;
    if (isKeyLinearizable === true) return;
    const conflict = findSimpleConflict(history);
    if (isKeyLinearizable === false || conflict !== null) violated.push({ key, conflict });
    else undecided.push(key);
  };
  for (const [key, keyOperations] of operationsByKey) {
    checkKey(key, FIRST_PASS_BUDGET + FIRST_PASS_BUDGET_PER_OPERATION * keyOperations.length);
  }
  const hardKeys = undecided;
  undecided = [];
  hardKeys.forEach((key, i) => {
    // A key's unused budget goes to the remaining keys.
    const budgetShare = totalBudget.remaining / (hardKeys.length - i);
    if (budgetShare > FIRST_PASS_BUDGET) checkKey(key, budgetShare);
    else undecided.push(key);
  });
  return {
    outcome: violated.length > 0 ? "violated" : undecided.length > 0 ? "inconclusive" : "holds",
    violations: explainViolations(violated, operationsByKey),
    violatedKeys: violated.map(({ key }) => key),
    undecidedKeys: undecided,
  };
}

function groupByKey(operations: Iterable<Operation>): Map<string, Operation[]> {
  const operationsByKey = new Map<string, Operation[]>();
  for (const operation of operations) {
    const keyOperations = operationsByKey.get(operation.key);
    if (keyOperations === undefined) operationsByKey.set(operation.key, [operation]);
    else keyOperations.push(operation);
  }
  return operationsByKey;
}

function findSimpleConflict(history: KeyHistory): Conflict | null {
  return history.hasAdds ? findCounterConflict(history) : findRegisterConflict(history);
}

function explainViolations(
  violated: readonly { readonly key: string; readonly conflict: Conflict | null }[],
  operationsByKey: ReadonlyMap<string, readonly Operation[]>,
): Violation[] {
  const simpleViolations = violated.flatMap(({ key, conflict }) =>
    conflict === null ? [] : [{ key, ...conflict }]
  );
  const unexplained = violated.filter(({ conflict }) => conflict === null)
    .slice(0, Math.max(1, MAX_EXPLAINED_VIOLATIONS - simpleViolations.length));
  const searchedViolations = unexplained.map(({ key }) => ({
    key,
    ...findSmallestConflict(toKeyHistory(operationsByKey.get(key)!), {
      remaining: DEFAULT_BUDGET / MAX_EXPLAINED_VIOLATIONS,
    }),
  }));
  const latestStart = ({ operations }: Violation) =>
    Math.max(...operations.map(({ start }) => start));
  return [...simpleViolations, ...searchedViolations].sort((one, other) =>
    latestStart(one) - latestStart(other)
  ).slice(
    0,
    MAX_EXPLAINED_VIOLATIONS,
  );
}
