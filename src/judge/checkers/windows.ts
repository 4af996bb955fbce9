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

/** The number of operations that start in a window. Each overlaps the next by half. */
const WINDOW_SIZE = 512;
const BUDGET_PER_WINDOW = 200_000;

/**
 * Returns the first window that has no linearization, or null if none is found. Operations that
 * extend beyond the window have no result in it.
 */
export function findViolatedWindow(subhistory: Subhistory, budget: Budget): Subhistory | null {
  if (!allowsUnknownState(subhistory.type) || subhistory.operations.length <= WINDOW_SIZE) {
    return null;
  }
  const byStart = subhistory.operations.toSorted((one, other) => one.start - other.start);
  /** The writes that started before the window, and hadn't ended by then. */
  let openWrites: Operation[] = [];
  for (let first = 0; first < byStart.length && budget.remaining > 0; first += WINDOW_SIZE / 2) {
    const started = byStart.slice(first, first + WINDOW_SIZE);
    const windowEnd = byStart[first + WINDOW_SIZE]?.start ?? Infinity;
    openWrites = openWrites.filter(({ end }) => end >= started[0]!.start);
    const cutWrites = started.filter((operation) => operation.end >= windowEnd && isWrite(operation));
    const window: Subhistory = {
      ...subhistory,
      operations: [
        ...started.filter(({ end }) => end < windowEnd),
        ...[...openWrites, ...cutWrites].map(withoutResult),
      ],
      initial: first === 0 ? subhistory.initial : () => UNKNOWN,
    };
    const share: Budget = { remaining: BUDGET_PER_WINDOW };
    const result = linearize(window, share);
    budget.remaining -= BUDGET_PER_WINDOW - share.remaining;
    if (result === false) return window;
    openWrites.push(...started.slice(0, WINDOW_SIZE / 2).filter(isWrite));
  }
  return null;
}
