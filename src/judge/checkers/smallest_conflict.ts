/**
 * Finds a minimal set of operations whose results contradict each other, for violations that the
 * register and counter checks can't explain.
 *
 * The method drops results. A read without its result constrains nothing, and a write without it
 * may have taken effect at any time after its start, or never. So dropping results keeps a
 * linearizable history linearizable. First keep only the results up to the first that breaks
 * linearizability. Then find the next necessary one, from the latest to the earliest, until those
 * found break it on their own. Each of them is then necessary.
 */

import type { Operation } from "../history/operation.ts";
import { describeOperation, formatInterval, formatValue } from "./describe_operation.ts";
import { findFirstTrue } from "./lower_bound.ts";
import type { Conflict } from "./register_conflict.ts";
import { type Budget, hasOrder } from "./search.ts";
import { ADD, ANY, MISS, READ, type Step, type Steps, SWAP } from "./steps.ts";

/** A longer list of operations wouldn't explain anything. */
const MAX_OPERATIONS = 12;

/**
 * Explains why a history isn't linearizable. If the budget runs out, the explanation may not be
 * minimal.
 */
export function findSmallestConflict(history: Steps, budget: Budget): Conflict {
  const answered = history.steps.filter(({ end }) => end < Infinity)
    .sort((one, other) => one.end - other.end);
  const isBroken = (kept: readonly Step[]) =>
    hasOrder(keepAnswers(history, kept), budget) === false;
  const count = findFirstTrue(answered.length, (length) => isBroken(answered.slice(0, length)));
  const needed = [answered[count - 1]!];
  let others = answered.slice(0, count - 1).reverse();
  while (needed.length < MAX_OPERATIONS && budget.left > 0 && !isBroken(needed)) {
    const length = findFirstTrue(
      others.length,
      (length) => isBroken([...needed, ...others.slice(0, length)]),
    );
    if (length === 0) break;
    needed.push(others[length - 1]!);
    others = others.slice(0, length - 1);
  }
  const operations = needed.map(({ operation }) => operation)
    .sort((one, other) => one.start - other.start);
  return { sentence: explain(operations) + explainSources(history, needed), operations };
}

/**
 * Names the origin of observed values that only one `cas` wrote, which matters even if that `cas`
 * was unanswered.
 */
function explainSources({ steps }: Steps, needed: readonly Step[]): string {
  const isFound = (value: number) => needed.some(({ kind, a }) => kind !== MISS && a === value);
  return steps.filter((step) =>
    step.kind === SWAP && isFound(step.b) && !needed.includes(step) &&
    steps.every((other) => other === step || other.b !== step.b)
  ).map(({ operation }) =>
    `; ${formatValue(operation.value)} only came about when ${describeOperation(operation)}`
  )
    .join("");
}

function explain(operations: readonly Operation[]): string {
  const parts = operations.map((operation) =>
    `${describeOperation(operation)} ${formatInterval(operation)}`
  );
  if (parts.length === 1) return `${parts[0]}, which fits nothing that was written`;
  return `in no order could all of this be answered: ${parts.join("; ")}`;
}

/** Returns the history as if only these steps had been answered. */
function keepAnswers(history: Steps, kept: readonly Step[]): Steps {
  const isKept = new Set(kept);
  const steps = history.steps.flatMap((step) => {
    if (isKept.has(step) || step.end === Infinity) return [step];
    if (step.kind === READ || step.kind === MISS) return [];
    return [{ ...step, end: Infinity, b: step.kind === ADD ? ANY : step.b }];
  });
  return { ...history, steps };
}
