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
 * That can take very long in theory, but almost never does (`linear/search.ts`). The search has a
 * budget that counts steps rather than time, so the same history always gets the same verdict.
 */

import type { Outcome } from "../../multicast/checkers/verdict.ts";
import type { Operation } from "../history/operation.ts";
import { findCounterConflict } from "./counter_conflict.ts";
import { type Conflict, findRegisterConflict } from "./register_conflict.ts";
import { type Budget, hasOrder } from "./search.ts";
import { findSmallestConflict } from "./smallest_conflict.ts";
import { type Steps, toSteps } from "./steps.ts";

/** Why the operations on a key aren't linearizable. */
export interface Violation extends Conflict {
  readonly key: string;
}

export interface LinearizabilityVerdict {
  /** `inconclusive`: no violation was found, but not all keys could be checked. */
  readonly outcome: Outcome;
  /** The violations that are explained, earliest first. */
  readonly violations: readonly Violation[];
  /** The keys that aren't linearizable, and those for which the budget ran out. */
  readonly violatedKeys: readonly string[];
  readonly undecidedKeys: readonly string[];
}

/** The total budget, beyond the steps that every history needs: a second or two. */
const DEFAULT_BUDGET = 20_000_000;
/** The first pass's budget per key, plus an amount per operation. Few keys need more. */
const FIRST_PASS_BUDGET = 100_000;
const FIRST_PASS_BUDGET_PER_OPERATION = 100;
/** Explaining a violation costs more than finding it, and a few are enough. */
const MAX_EXPLAINED = 5;

/** Checks a history, whose operations may be in any order. */
export function checkLinearizability(
  operations: Iterable<Operation>,
  { effort = DEFAULT_BUDGET }: { readonly effort?: number } = {},
): LinearizabilityVerdict {
  const total: Budget = { left: effort };
  const violated: { key: string; conflict: Conflict | null }[] = [];
  let undecided: string[] = [];
  const keys = groupByKey(operations);
  const checkKey = (key: string, limit: number): void => {
    const steps = toSteps(keys.get(key)!);
    const own: Budget = { left: limit };
    const isOrdered = hasOrder(steps, own);
    total.left -= limit - own.left;
    if (isOrdered === true) return;
    const conflict = findSimpleConflict(steps);
    if (isOrdered === false || conflict !== null) violated.push({ key, conflict });
    else undecided.push(key);
  };
  for (const [key, { length }] of keys) {
    checkKey(key, FIRST_PASS_BUDGET + FIRST_PASS_BUDGET_PER_OPERATION * length);
  }
  const secondPass = undecided;
  undecided = [];
  secondPass.forEach((key, i) => {
    // A key's unused budget goes to the remaining keys.
    const share = total.left / (secondPass.length - i);
    if (share > FIRST_PASS_BUDGET) checkKey(key, share);
    else undecided.push(key);
  });
  return {
    outcome: violated.length > 0 ? "violated" : undecided.length > 0 ? "inconclusive" : "holds",
    violations: explain(violated, keys),
    violatedKeys: violated.map(({ key }) => key),
    undecidedKeys: undecided,
  };
}

function groupByKey(operations: Iterable<Operation>): Map<string, Operation[]> {
  const keys = new Map<string, Operation[]>();
  for (const operation of operations) {
    const own = keys.get(operation.key);
    if (own === undefined) keys.set(operation.key, [operation]);
    else own.push(operation);
  }
  return keys;
}

function findSimpleConflict(steps: Steps): Conflict | null {
  return steps.hasAdds ? findCounterConflict(steps) : findRegisterConflict(steps);
}

function explain(
  violated: readonly { readonly key: string; readonly conflict: Conflict | null }[],
  keys: ReadonlyMap<string, readonly Operation[]>,
): Violation[] {
  const plain = violated.flatMap(({ key, conflict }) =>
    conflict === null ? [] : [{ key, ...conflict }]
  );
  const others = violated.filter(({ conflict }) => conflict === null)
    .slice(0, Math.max(1, MAX_EXPLAINED - plain.length));
  const found = others.map(({ key }) => ({
    key,
    ...findSmallestConflict(toSteps(keys.get(key)!), { left: DEFAULT_BUDGET / MAX_EXPLAINED }),
  }));
  const latestStart = ({ operations }: Violation) =>
    Math.max(...operations.map(({ start }) => start));
  return [...plain, ...found].sort((one, other) => latestStart(one) - latestStart(other)).slice(
    0,
    MAX_EXPLAINED,
  );
}
