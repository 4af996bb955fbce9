/** Chooses the operations that a report draws, and finds their order. */

import { describeTimedOperation, formatValue } from "./describe_operation.ts";
import { describeState, describeValue } from "./describe_state.ts";
import { type Judgement, storeOptions } from "./judgement.ts";
import { explanationBudget, type Violation } from "./linearizability.ts";
import { findLongestOrder } from "./longest_order.ts";
import { stateAfter, StateTracker } from "./state.ts";
import { linearize, splitHistory, type Subhistory } from "./subhistory.ts";
import { isAnswered, keysOf, type Operation, stepsOf } from "../history/operation.ts";
import type { OrderedOperation, Timeline, TimelineOperation } from "../history/timeline.ts";
import { formatExplanation } from "./smallest_conflict.ts";

/** An excerpt has this many operations up to the violation, and this many after it. */
const OPERATIONS_BEFORE = 200;
const OPERATIONS_AFTER = 20;
/** With more keys, a state shows only those of the operation at hand. */
const MAX_STATE_KEYS = 4;
const MAX_LABEL_STEPS = 4;

export function buildTimelines(judgement: Judgement): Timeline[] {
  const { model, operations, violations } = judgement;
  if (model === null || operations.length === 0) return [];
  if (model.isolationOf !== undefined) return [drawTransactions(operations, violations[0] ?? null)];
  const subhistories = splitHistory(operations, storeOptions(model));
  if (violations.length > 0) {
    return violations.map((violation) =>
      drawSubhistory(subhistories.find(({ key }) => key === violation.key)!, violation)
    );
  }
  const busiest = subhistories.reduce((one, other) =>
    other.operations.length > one.operations.length ? other : one
  );
  return [drawSubhistory(busiest, null)];
}

function drawTransactions(all: readonly Operation[], violation: Violation | null): Timeline {
  const witness = violation?.operations ?? [];
  const excerpt = chooseExcerpt(all, witness);
  return {
    key: null,
    explanation: violation && formatExplanation(violation),
    operations: excerpt.map((operation) => {
      const drawn = toTimelineOperation(operation);
      const number = witness.indexOf(operation) + 1;
      return number === 0 ? drawn : { ...drawn, label: `T${number}: ${drawn.label}` };
    }),
    omittedCount: all.length - excerpt.length,
    order: [],
    initialState: null,
    blocked: null,
    witness: witness.map((operation) => excerpt.indexOf(operation)),
  };
}

function drawSubhistory(subhistory: Subhistory, violation: Violation | null): Timeline {
  const budget = explanationBudget(subhistory);
  const { blocked, order } = violation === null
    ? { blocked: null, order: linearize(subhistory, budget) || null }
    : findLongestOrder(subhistory, budget, violatedBy(violation));
  const witness = violation?.operations ?? [];
  // The part of the order that is drawn has no gaps, so that each state follows from the one before.
  const first = blocked === null ? 0 : Math.max(0, (order?.length ?? 0) - OPERATIONS_BEFORE);
  const drawnOrder = order?.slice(first, first + OPERATIONS_BEFORE) ?? [];
  const focus = blocked === null ? [] : [...witness, blocked];
  const excerpt = chooseExcerpt(subhistory.operations, focus, drawnOrder);
  const remark = blocked === null || witness.includes(blocked)
    ? ""
    : " Another result, marked in the drawing, is the first that no order explains.";
  const indices = new Map(excerpt.map((operation, index) => [operation, index]));
  return {
    key: subhistory.type === "transactions" ? null : subhistory.key,
    explanation: violation && formatExplanation(violation) + remark,
    operations: excerpt.map(toTimelineOperation),
    omittedCount: subhistory.operations.length - excerpt.length,
    ...order === null ? { order: [], initialState: null } : followOrder(
      { ...subhistory, initial: stateAfter(subhistory.initial, order.slice(0, first)) },
      drawnOrder,
      indices,
      blocked,
    ),
    blocked: blocked && indices.get(blocked)!,
    witness: witness.map((operation) => indices.get(operation)!),
  };
}

/** Returns the time of the last response that a violation names. */
function violatedBy({ operations }: Violation): number {
  return operations.filter(isAnswered).reduce((last, { end }) => Math.max(last, end), -Infinity);
}

/** Returns the focus and the operations around its end, or else the first ones, sorted by start. */
function chooseExcerpt(
  all: readonly Operation[],
  focus: readonly Operation[],
  required: readonly Operation[] = [],
): Operation[] {
  const byStart = all.toSorted((one, other) => one.start - other.start);
  const focusEnd = focus.reduce(
    (last, { start, end }) => Math.max(last, end < Infinity ? end : start),
    -Infinity,
  );
  const endIndex = byStart.findLastIndex(({ start }) => start <= focusEnd) + 1;
  const first = Math.max(0, endIndex - OPERATIONS_BEFORE);
  const end = focus.length === 0 ? OPERATIONS_BEFORE : endIndex + OPERATIONS_AFTER;
  const chosen = new Set([...byStart.slice(first, end), ...focus, ...required]);
  return byStart.filter((operation) => chosen.has(operation));
}

/** Returns an order in terms of the excerpt's indices, with the states along it. */
function followOrder(
  { key, type, initial, operations }: Subhistory,
  order: readonly Operation[],
  indices: ReadonlyMap<Operation, number>,
  blocked: Operation | null,
): Pick<Timeline, "order" | "initialState"> {
  const tracker = new StateTracker(initial);
  const allKeys = [...new Set(operations.flatMap(keysOf))].sort();
  const formatState = (...relevant: (Operation | null)[]) => {
    if (type !== "transactions") return describeValue(type, tracker.state(key));
    const keys = allKeys.length <= MAX_STATE_KEYS
      ? allKeys
      : [...new Set(relevant.flatMap((operation) => operation ? keysOf(operation) : []))];
    return describeState(type, tracker.state, keys);
  };
  const initialState = formatState(order[0] ?? blocked);
  const entries = order.map((operation, i): OrderedOperation => {
    tracker.apply(operation);
    const next = i === order.length - 1 ? blocked : null;
    return { operation: indices.get(operation)!, state: formatState(operation, next) };
  });
  return { order: entries, initialState };
}

function toTimelineOperation(operation: Operation): TimelineOperation {
  const { client, start, end, failed = false } = operation;
  return {
    client,
    label: formatLabel(operation),
    description: describeTimedOperation(operation),
    // The start of an operation on a truncated line may be unknown.
    start: Math.max(start, -Number.MAX_VALUE),
    end: end < Infinity ? end : null,
    failed,
  };
}

function formatLabel(operation: Operation): string {
  const { op, value = null, old = null, result, end, failed } = operation;
  const hasResult = end < Infinity && !failed;
  const failure = result === false ? " (refused)" : "";
  switch (op) {
    case "get":
      return hasResult ? `read ${formatValue(value)}` : "read";
    case "put":
      return `write ${formatValue(value)}`;
    case "cas":
      return `cas ${formatValue(old)} → ${formatValue(value)}${failure}`;
    case "add":
      return `add ${value}${hasResult && typeof result === "number" ? ` = ${result}` : ""}`;
    case "append":
      return `append ${formatValue(value)}`;
    case "txn":
      return stepsOf(operation).slice(0, MAX_LABEL_STEPS).map(([kind, key, stepValue]) =>
        `${kind} ${formatValue(key)}${
          kind === "r" && !hasResult ? "" : ` ${formatValue(stepValue)}`
        }`
      ).join(", ") + (stepsOf(operation).length > MAX_LABEL_STEPS ? ", ..." : "");
    default:
      return op + failure;
  }
}
