/**
 * Looks for a violation in short windows of a long subhistory.
 *
 * Most violations are local: a few hundred consecutive operations contradict each other, whatever
 * the state before them. A search that fails at the end of a long history has to revisit all its
 * earlier choices, but a window has few.
 */

import { isWrite, type Operation } from "../history/operation.ts";
import { withoutResult } from "./conflict.ts";
import type { Budget } from "./search.ts";
import { UNKNOWN } from "./state.ts";
import { allowsUnknownState, linearize, type Subhistory } from "./subhistory.ts";

/** The numbers of operations in a window. Windows that are too hard are divided further. */
const WINDOW_SIZES = [512, 32];
const BUDGET_PER_OPERATION = 400;

/**
 * Returns the first window that has no linearization, or null if none is found. Operations that
 * extend beyond the window have no result in it.
 */
export function findViolatedWindow(
  subhistory: Subhistory,
  budget: Budget,
  [size, ...smallerSizes]: readonly number[] = WINDOW_SIZES,
): Subhistory | null {
  if (size === undefined || !allowsUnknownState(subhistory.type)) return null;
  for (const window of slideWindow(subhistory, size)) {
    if (budget.remaining <= 0) break;
    const limit = BUDGET_PER_OPERATION * size;
    const share: Budget = { remaining: limit };
    const result = linearize(window, share);
    budget.remaining -= limit - share.remaining;
    if (result === false) return window;
    const smaller = result === null ? findViolatedWindow(window, budget, smallerSizes) : null;
    if (smaller !== null) return smaller;
  }
  return null;
}

/** Yields the windows in which `size` operations start. Each overlaps the next by half. */
function* slideWindow(subhistory: Subhistory, size: number): Generator<Subhistory> {
  const byStart = subhistory.operations.toSorted((one, other) => one.start - other.start);
  /** The writes that started before the window, and hadn't ended by then. */
  let openWrites: Operation[] = [];
  for (let first = 0; first < byStart.length; first += size / 2) {
    const started = byStart.slice(first, first + size);
    const windowEnd = byStart[first + size]?.start ?? Infinity;
    openWrites = openWrites.filter(({ end }) => end >= started[0]!.start);
    const cutWrites = started.filter((operation) =>
      operation.end >= windowEnd && isWrite(operation)
    );
    yield {
      ...subhistory,
      operations: [
        ...started.filter(({ end }) => end < windowEnd),
        ...[...openWrites, ...cutWrites].map(withoutResult),
      ],
      initial: first === 0 ? subhistory.initial : () => UNKNOWN,
    };
    if (windowEnd === Infinity) return;
    openWrites.push(...started.slice(0, size / 2).filter(isWrite));
  }
}
