/**
 * Finds a few operations that explain why a subhistory has no linearization.
 *
 * Most violations have a small conflict in the sense of `conflict.ts`. The search for it widens a
 * window that ends at the first impossible response until the window's results contradict each
 * other, and then drops all results that aren't needed.
 *
 * Some have none. Whether a lock is free depends on every earlier operation, for example. Such a
 * violation is explained by the state that the earlier operations leave, and the last operations.
 */

import { plural } from "../../base/plural.ts";
import { isAnswered, isWrite, keysOf, type Operation } from "../history/operation.ts";
import { type Conflict, contradicts, since, withoutResult } from "./conflict.ts";
import { describeOperation, describeTimedOperation, formatValue } from "./describe_operation.ts";
import { describeState } from "./describe_state.ts";
import { findLongestOrder, type LongestOrder } from "./longest_order.ts";
import type { Budget } from "./search.ts";
import { stateAfter } from "./state.ts";
import { allowsUnknownState, linearize, type Subhistory } from "./subhistory.ts";

export interface Explanation extends Conflict {
  /**
   * Whether the operations' results contradict each other (see `isConflict`).
   * If not, the conflict couldn't be made small, and the operations are only its last part.
   */
  readonly selfContained: boolean;
}

/** Returns an explanation as full sentences. */
export function formatExplanation({ sentence, selfContained }: Explanation): string {
  if (selfContained) return `${sentence}.`;
  return `${sentence}. This conflict couldn't be made small: it also depends on earlier operations.`;
}

/** A larger conflict is harder to follow than the state before the last operations. */
const MAX_CONFLICT_SIZE = 6;
/** The limit on the operations that an explanation lists. */
const MAX_LISTED_OPERATIONS = 12;
/** Windows grow by one operation up to this size, and then by half. */
const LINEAR_WINDOW_SIZE = 8;

/**
 * The subhistory must be known to have no linearization.
 *
 * @param window A part of it that has none either (see `windows.ts`), if one is known.
 */
export function findSmallestConflict(
  subhistory: Subhistory,
  budget: Budget,
  window: Subhistory | null = null,
): Explanation {
  const explainIfSmall = (part: Subhistory, longest: LongestOrder): Explanation | null => {
    // Keep half of the budget, in case there is no small conflict.
    budget.remaining /= 2;
    const operations = findSmallConflict(part, longest, { ...budget });
    if (operations === null) return null;
    const sentence = listResults(operations) + explainSources(subhistory, operations);
    return { sentence, operations, selfContained: true };
  };
  const windowOrder = window && findLongestOrder(window, budget);
  const local = window && explainIfSmall(window, windowOrder!);
  if (local !== null) return local;
  const longest = findLongestOrder(subhistory, budget, windowOrder?.blocked.end);
  return explainIfSmall(subhistory, longest) ?? explainByState(subhistory, longest, budget) ?? {
    sentence: `no order explains all results up to this one: ${
      describeTimedOperation(longest.blocked)
    }`,
    operations: [longest.blocked],
    selfContained: false,
  };
}

/** Returns a minimal conflict, or null if there is no small one or the budget runs out. */
function findSmallConflict(
  subhistory: Subhistory,
  { blocked, answered }: LongestOrder,
  budget: Budget,
): Operation[] | null {
  const byStart = answered.toSorted(byStartTime);
  const blockedIndex = byStart.indexOf(blocked);
  for (let size = 0; budget.remaining > 0; size += size < LINEAR_WINDOW_SIZE ? 1 : size >> 1) {
    const first = Math.max(0, blockedIndex - size);
    const window = first > 0 && allowsUnknownState(subhistory.type)
      ? since(subhistory, byStart[first]!.start)
      : subhistory;
    const candidates = byStart.slice(first);
    if (contradicts(window, candidates, budget)) return minimize(window, candidates, budget);
    if (first === 0) break;
  }
  return null;
}

/** Drops the results that a conflict doesn't need, by halves and the earliest first. */
function minimize(
  window: Subhistory,
  candidates: readonly Operation[],
  budget: Budget,
): Operation[] | null {
  const needed: Operation[] = [];
  let dropCount = Math.ceil(candidates.length / 2);
  for (let next = 0; next < candidates.length;) {
    if (budget.remaining < 0 || needed.length > MAX_CONFLICT_SIZE) return null;
    if (contradicts(window, [...needed, ...candidates.slice(next + dropCount)], budget)) {
      next += dropCount;
    } else if (dropCount > 1) {
      dropCount = Math.ceil(dropCount / 2);
    } else {
      needed.push(candidates[next++]!);
      dropCount = Math.ceil((candidates.length - next) / 2);
    }
  }
  return needed.length > MAX_CONFLICT_SIZE ? null : needed;
}

/**
 * Explains a violation by the end of the longest order, and the state before that end. Returns null
 * if the budget runs out.
 */
function explainByState(
  subhistory: Subhistory,
  { blocked, answered, order }: LongestOrder,
  budget: Budget,
): Explanation | null {
  if (order === null) return null;
  const cut = findCut(subhistory, order, blocked, budget);
  const earlier = new Set(order.slice(0, cut));
  const state = stateAfter(subhistory.initial, order.slice(0, cut));
  const rest: Subhistory = {
    ...subhistory,
    operations: subhistory.operations.filter((operation) => !earlier.has(operation)),
    initial: state,
  };
  let last = answered.filter((operation) => !earlier.has(operation));
  if (!contradicts(rest, last, budget)) return null;
  for (const read of last.filter((operation) => !isWrite(operation))) {
    const others = last.filter((operation) => operation !== read);
    if (budget.remaining > 0 && contradicts(rest, others, budget)) last = others;
  }
  // An unanswered write in the order belongs to the explanation, although it has no result.
  const operations = [...new Set([...last, ...order.slice(cut).filter(isWrite)])].sort(byStartTime);
  if (cut === 0) {
    const selfContained = operations.length <= MAX_LISTED_OPERATIONS;
    return { sentence: listResults(operations), operations, selfContained };
  }
  const stateText = describeState(subhistory.type, state, keysOf(blocked));
  return {
    sentence: `after ${plural(cut, "earlier operation")}, which can leave ${stateText}, ` +
      listResults(operations),
    operations,
    selfContained: false,
  };
}

/**
 * Returns how many operations of the order to summarize as a state. The others include the writes
 * that overlap the blocked operation, and the write before those. If a few more make them a
 * violation even as a history of their own, those are included too.
 */
function findCut(
  subhistory: Subhistory,
  order: readonly Operation[],
  blocked: Operation,
  budget: Budget,
): number {
  const writeIndices = order.flatMap((operation, i) => isWrite(operation) ? [i] : []);
  const firstOverlap = writeIndices.findIndex((i) =>
    isAnswered(order[i]!) && order[i]!.end >= blocked.start
  );
  const earlierWrites = firstOverlap < 0 ? writeIndices : writeIndices.slice(0, firstOverlap);
  const cuts = earlierWrites.slice(-MAX_CONFLICT_SIZE).reverse();
  const isViolatedAlone = (cut: number) => {
    const last = order.slice(cut).map((operation) =>
      operation.end > blocked.end ? withoutResult(operation) : operation
    );
    return linearize({ ...subhistory, operations: [...last, blocked] }, budget) === false;
  };
  return cuts.find(isViolatedAlone) ?? cuts[0] ?? 0;
}

/**
 * For each observed value that only one `cas` wrote, describes that `cas`. It is part of the
 * explanation even if it was unanswered.
 */
function explainSources({ operations }: Subhistory, conflict: readonly Operation[]): string {
  const observedValues = conflict.flatMap(({ op, value, old, result }) =>
    op === "get" ? [value] : op === "cas" && result === true ? [old] : []
  );
  return [...new Set(observedValues)].flatMap((value) => {
    const [writer, other] = operations.filter((write) => isWrite(write) && write.value === value);
    if (writer?.op !== "cas" || other !== undefined || conflict.includes(writer)) return [];
    return [`; ${formatValue(value)} was only written when ${describeOperation(writer)}`];
  }).join("");
}

function listResults(operations: readonly Operation[]): string {
  const parts = operations.slice(-MAX_LISTED_OPERATIONS).map(describeTimedOperation);
  if (parts.length === 1) return `no order of the writes explains that ${parts[0]}`;
  const omittedCount = operations.length - parts.length;
  if (omittedCount > 0) parts.unshift(plural(omittedCount, "other operation"));
  return `no order explains all of these results: ${parts.join("; ")}`;
}

function byStartTime(one: Operation, other: Operation): number {
  return one.start - other.start;
}
