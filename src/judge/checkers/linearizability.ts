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
 * Each key is checked separately (see `subhistory.ts`).
 * That can take very long in theory, but almost never does (see `search.ts`). The search has a
 * budget that counts steps rather than time, so the same history always gets the same verdict.
 */

import type { Outcome } from "../../multicast/checkers/verdict.ts";
import type { Operation } from "../history/operation.ts";
import { type Conflict, isConflict } from "./conflict.ts";
import { findCounterConflict } from "./counter_conflict.ts";
import { findRegisterConflict } from "./register_conflict.ts";
import type { Budget } from "./search.ts";
import { type Explanation, findSmallestConflict } from "./smallest_conflict.ts";
import { toKeyHistory } from "./steps.ts";
import { linearize, splitHistory, type StoreOptions, type Subhistory } from "./subhistory.ts";
import { findViolatedWindow } from "./windows.ts";

/** Why the operations on a key aren't linearizable. */
export interface Violation extends Explanation {
  readonly key: string;
}

export interface CheckOptions extends StoreOptions {
  /** The search budget. */
  readonly effort?: number;
  /** Whether to explain violations. @default {true} */
  readonly explains?: boolean;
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
/** With more operations, it is cheaper to look for a conflict in windows first. */
const LONG_SUBHISTORY = 1000;

/** A subhistory without a linearization, and its simple conflict if it has one. */
interface Violated {
  readonly subhistory: Subhistory;
  readonly conflict: Conflict | null;
  /** A part without a linearization, if that is how the violation was found. */
  readonly window?: Subhistory;
}

/** Checks a history, whose operations may be in any order. */
export function checkLinearizability(
  operations: Iterable<Operation>,
  options: CheckOptions = {},
): LinearizabilityVerdict {
  const { effort = DEFAULT_BUDGET, explains = true } = options;
  const totalBudget: Budget = { remaining: effort };
  const violated: Violated[] = [];
  let undecided: Subhistory[] = [];
  const check = (subhistory: Subhistory, limit: number, isFirstPass: boolean): void => {
    const budget: Budget = { remaining: limit };
    const result = linearize(subhistory, budget);
    totalBudget.remaining -= limit - budget.remaining;
    if (result) return;
    const conflict = findSimpleConflict(subhistory);
    if (result === false || conflict !== null) {
      violated.push({ subhistory, conflict });
      return;
    }
    const window = isFirstPass ? findViolatedWindow(subhistory, { remaining: 2 * limit }) : null;
    if (window !== null) violated.push({ subhistory, conflict, window });
    else undecided.push(subhistory);
  };
  for (const subhistory of splitHistory(operations, options)) {
    check(subhistory, FIRST_PASS_BUDGET + budgetForSize(subhistory), true);
  }
  const hardOnes = undecided;
  undecided = [];
  hardOnes.forEach((subhistory, i) => {
    // A key's unused budget goes to the remaining keys.
    const budgetShare = totalBudget.remaining / (hardOnes.length - i);
    if (budgetShare > FIRST_PASS_BUDGET) check(subhistory, budgetShare, false);
    else undecided.push(subhistory);
  });
  return {
    outcome: violated.length > 0 ? "violated" : undecided.length > 0 ? "inconclusive" : "holds",
    violations: explains ? explainViolations(violated) : [],
    violatedKeys: violated.map(({ subhistory }) => subhistory.key),
    undecidedKeys: undecided.map(({ key }) => key),
  };
}

function budgetForSize({ operations }: Subhistory): number {
  return FIRST_PASS_BUDGET_PER_OPERATION * operations.length;
}

/** Returns a budget for explaining one violation. */
export function explanationBudget(subhistory: Subhistory): Budget {
  return { remaining: DEFAULT_BUDGET / MAX_EXPLAINED_VIOLATIONS + budgetForSize(subhistory) };
}

function findSimpleConflict({ key, operations, type, initial }: Subhistory): Conflict | null {
  if (type === "lock" || type === "string" || type === "transactions") return null;
  const history = toKeyHistory(operations, type, initial(key));
  return history.hasAdds ? findCounterConflict(history) : findRegisterConflict(history);
}

function explainViolations(violated: readonly Violated[]): Violation[] {
  const simpleOnes = violated.filter(({ conflict }) => conflict !== null)
    .sort((one, other) => latestStart(one.conflict!) - latestStart(other.conflict!))
    .slice(0, MAX_EXPLAINED_VIOLATIONS);
  const others = violated.filter(({ conflict }) => conflict === null)
    .slice(0, Math.max(1, MAX_EXPLAINED_VIOLATIONS - simpleOnes.length));
  return [...simpleOnes, ...others]
    .map((one) => ({ key: one.subhistory.key, ...explain(one) }))
    .sort((one, other) => latestStart(one) - latestStart(other))
    .slice(0, MAX_EXPLAINED_VIOLATIONS);
}

function latestStart({ operations }: Conflict): number {
  return operations.reduce((latest, { start }) => Math.max(latest, start), -Infinity);
}

/** Prefers a simple conflict, whose sentence is the clearest, if its operations prove it. */
function explain({ subhistory, conflict, window }: Violated): Explanation {
  const budget = () => explanationBudget(subhistory);
  const findSmallest = () => {
    const isLong = subhistory.operations.length > LONG_SUBHISTORY;
    const part = window ?? (isLong ? findViolatedWindow(subhistory, budget()) : null);
    return findSmallestConflict(subhistory, budget(), part);
  };
  if (conflict === null) return findSmallest();
  if (isConflict(subhistory, conflict.operations, budget())) {
    return { ...conflict, selfContained: true };
  }
  // A wrong sum involves all additions, and its bounds explain it best.
  const smallest = subhistory.type === "counter" ? null : findSmallest();
  return smallest?.selfContained ? smallest : { ...conflict, selfContained: false };
}
