/** Linearizability by its definition: tries all orders, with memoization. For a few operations. */

import type { Operation } from "../../../src/judge/history/operation.ts";

/** What a key's operations say that it holds, at first. */
export function emptyValue(operations: readonly Operation[]): unknown {
  if (operations.some(({ op }) => op === "txn")) return {};
  if (operations.some(({ op }) => op === "append")) return "";
  return operations.every(({ op }) => op === "get" || op === "add") ? 0 : null;
}

/** Whether some order of the operations explains all answers. */
export function isLinearizable(
  operations: readonly Operation[],
  empty = emptyValue(operations),
  initial = empty,
): boolean {
  const tried = new Set<string>();
  const search = (left: readonly Operation[], value: unknown): boolean => {
    if (left.every(({ end }) => end === Infinity)) return true;
    // Otherwise each order of n appends would be a state of its own.
    const key = empty === "" && !mayBeRead(String(value), left) ? "unread" : JSON.stringify(value);
    const state = `${key} ${left.map((each) => operations.indexOf(each))}`;
    if (tried.has(state)) return false;
    tried.add(state);
    return left.some((next) => {
      if (left.some(({ end }) => end < next.start)) return false;
      const after = apply(next, value, empty);
      return after !== undefined && search(left.filter((each) => each !== next), after);
    });
  };
  return search(operations.filter(({ failed }) => !failed), initial);
}

/** Whether one of these operations expects a text, or one that further appends can make of it. */
function mayBeRead(text: string, operations: readonly Operation[]): boolean {
  return operations.some(({ value, old }) =>
    [value, old].some((expected) => String(expected ?? "").startsWith(text))
  );
}

/** Whether an order respects real time and explains the answers in it. */
export function isValidOrder(order: readonly Operation[], empty: unknown): boolean {
  let value = empty;
  return order.every((next, i) => {
    value = apply(next, value, empty);
    return value !== undefined && order.slice(i + 1).every(({ end }) => end >= next.start);
  });
}

/** The value after an operation; undefined if it would have been answered differently. */
function apply(operation: Operation, before: unknown, empty: unknown): unknown {
  const { op, result, end } = operation;
  const value = operation.value ?? empty;
  const isAnswered = end < Infinity;
  const swap = (old: unknown, next: unknown, hasSwapped: unknown) => {
    if (isAnswered && (before === old) !== hasSwapped) return undefined;
    return before === old ? next : before;
  };
  if (op === "put") return value;
  if (op === "delete") return empty;
  if (op === "append") return `${before}${value}`;
  if (op === "get") return isAnswered && value !== before ? undefined : before;
  if (op === "cas") return swap(operation.old ?? empty, value, result);
  if (op === "acquire") return swap(null, "held", result ?? true);
  if (op === "release") return swap("held", null, result ?? true);
  if (op === "txn") {
    const after = { ...before as Record<string, unknown> };
    for (const [kind, key, stepValue] of value as [string, string, unknown][]) {
      if (kind === "w") after[key] = stepValue;
      else if (isAnswered && (after[key] ?? null) !== stepValue) return undefined;
    }
    return after;
  }
  const sum = Number(before ?? 0) + Number(value);
  return isAnswered && result !== undefined && result !== sum ? undefined : sum;
}
