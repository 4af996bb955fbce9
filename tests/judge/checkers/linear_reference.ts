/**
 * Linearizability by its definition: tries all orders, with memoization. For a few operations on
 * one key.
 */

import type { Operation } from "../../../src/judge/history/operation.ts";

/** Whether some order of the operations explains all answers. */
export function isLinearizable(operations: readonly Operation[]): boolean {
  const isCounter = !operations.some(({ op }) => ["put", "cas", "delete"].includes(op));
  const tried = new Set<string>();
  const canGoOn = (left: readonly Operation[], value: unknown): boolean => {
    if (left.every(({ end }) => end === Infinity)) return true;
    const state = `${value} ${left.map((each) => operations.indexOf(each))}`;
    if (tried.has(state)) return false;
    tried.add(state);
    return left.some((next) => {
      if (left.some(({ end }) => end < next.start)) return false;
      const after = apply(next, value, isCounter);
      return after !== undefined && canGoOn(left.filter((each) => each !== next), after);
    });
  };
  return canGoOn(operations.filter(({ failed }) => !failed), isCounter ? 0 : null);
}

/** The value after an operation; undefined if it would have been answered differently. */
function apply(operation: Operation, before: unknown, isCounter: boolean): unknown {
  const { op, value = null, old = null, result, end } = operation;
  const isAnswered = end < Infinity;
  if (op === "put") return value;
  if (op === "delete") return null;
  if (op === "get") {
    const found = isCounter ? value ?? 0 : value;
    return isAnswered && found !== before ? undefined : before;
  }
  if (op === "cas") {
    const isSwapped = before === old;
    if (isAnswered && isSwapped !== result) return undefined;
    return isSwapped ? value : before;
  }
  const sum = Number(before ?? 0) + Number(value);
  return isAnswered && result !== undefined && result !== sum ? undefined : sum;
}
