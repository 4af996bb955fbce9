/**
 * Finds a minimal set of operations whose results contradict each other, for violations that the
 * register and counter checks can't explain.
 *
 * The method drops results. A read without a result constrains nothing, and a write without a
 * result may have taken effect at any time after its start, or never. So dropping results keeps a
 * linearizable history linearizable. First keep only the results up to the first one that breaks
 * linearizability. Then search backwards for further necessary results, until the ones found are a
 * violation on their own.
 */

import type { Operation } from "../history/operation.ts";
import { findFirstTrue } from "./binary_search.ts";
import { describeOperation, formatInterval, formatValue } from "./describe_operation.ts";
import type { Conflict } from "./register_conflict.ts";
import { type Budget, hasLinearization } from "./search.ts";
import { ADD, ANY, type KeyHistory, MISS, READ, type Step, SWAP } from "./steps.ts";

/**
 * Limits the size of a conflict, because a longer list of operations is useless as an explanation.
 */
const MAX_CONFLICT_OPERATIONS = 12;

/**
 * Explains why a history isn't linearizable. If the budget runs out, the explanation may not be
 * minimal.
 */
export function findSmallestConflict(history: KeyHistory, budget: Budget): Conflict {
  const answered = history.steps.filter(({ end }) => end < Infinity)
    .sort((one, other) => one.end - other.end);
  const isViolated = (answeredSteps: readonly Step[]) =>
    hasLinearization(keepOnlyResultsOf(history, answeredSteps), budget) === false;
  const violatingPrefixLength = findFirstTrue(
    answered.length,
    (length) => isViolated(answered.slice(0, length)),
  );
  const necessarySteps = [answered[violatingPrefixLength - 1]!];
  let candidates = answered.slice(0, violatingPrefixLength - 1).reverse();
  while (
    necessarySteps.length < MAX_CONFLICT_OPERATIONS && budget.remaining > 0 &&
    !isViolated(necessarySteps)
  ) {
    const length = findFirstTrue(
      candidates.length,
      (length) => isViolated([...necessarySteps, ...candidates.slice(0, length)]),
    );
    if (length === 0) break;
    necessarySteps.push(candidates[length - 1]!);
    candidates = candidates.slice(0, length - 1);
  }
  const operations = necessarySteps.map(({ operation }) => operation)
    .sort((one, other) => one.start - other.start);
  return {
    sentence: explainOperations(operations) + explainSources(history, necessarySteps),
    operations,
  };
}

/**
 * For each observed value that only one `cas` wrote, describes that `cas`. It is part of the
 * explanation even if it was unanswered.
 */
function explainSources({ steps }: KeyHistory, necessarySteps: readonly Step[]): string {
  const isObserved = (value: number) =>
    necessarySteps.some(({ kind, expectedValue }) => kind !== MISS && expectedValue === value);
  return steps.filter((step) =>
    step.kind === SWAP && isObserved(step.newValue) && !necessarySteps.includes(step) &&
    steps.every((other) => other === step || other.newValue !== step.newValue)
  ).map(({ operation }) =>
    `; ${formatValue(operation.value)} was only written when ${describeOperation(operation)}`
  )
    .join("");
}

function explainOperations(operations: readonly Operation[]): string {
  const parts = operations.map((operation) =>
    `${describeOperation(operation)} ${formatInterval(operation)}`
  );
  if (parts.length === 1) return `${parts[0]}, which matches no write`;
  return `no order explains all of these results: ${parts.join("; ")}`;
}

/** Returns the history as if only these steps had been answered. */
function keepOnlyResultsOf(history: KeyHistory, answeredSteps: readonly Step[]): KeyHistory {
  const answeredSet = new Set(answeredSteps);
  const steps = history.steps.flatMap((step) => {
    if (answeredSet.has(step) || step.end === Infinity) return [step];
    if (step.kind === READ || step.kind === MISS) return [];
    return [{ ...step, end: Infinity, newValue: step.kind === ADD ? ANY : step.newValue }];
  });
  return { ...history, steps };
}
