/**
 * Divides a history into subhistories that share no key. Linearizability is local (Herlihy and Wing
 * 1990, section 3.1): a history is linearizable if each of them is.
 */

import { keysOf, type Operation } from "../history/operation.ts";
import { toAppendHistory } from "./append_steps.ts";
import { type Budget, findLinearization, type SearchResult } from "./search.ts";
import { type State, UNKNOWN } from "./state.ts";
import { type ScalarType, toKeyHistory } from "./steps.ts";
import { findTransactionLinearization } from "./transaction_search.ts";

export type DataType = ScalarType | "lock" | "string" | "transactions";

/** The operations on one key, or the transactions on keys that transactions connect. */
export interface Subhistory {
  /** For transactions, the first key. */
  readonly key: string;
  readonly operations: readonly Operation[];
  readonly type: DataType;
  readonly initial: State;
}

export interface StoreOptions {
  /** The value of each key before the first operation. @default {null} */
  readonly initial?: unknown;
  /** The type of a key that is only read. @default {"counter"} */
  readonly readOnlyType?: "register" | "counter";
}

/** Transactions and operations on single keys must not share keys. */
export function splitHistory(
  operations: Iterable<Operation>,
  { initial = null, readOnlyType = "counter" }: StoreOptions = {},
): Subhistory[] {
  const groups = new Map<string, Operation[]>();
  const transactions: Operation[] = [];
  for (const operation of operations) {
    if (operation.op === "txn") transactions.push(operation);
    else groups.getOrInsertComputed(operation.key, () => []).push(operation);
  }
  const initialState = () => initial;
  return [...groups, ...groupTransactions(transactions)].map(([key, group]) => ({
    key,
    operations: group,
    type: inferType(group) ?? readOnlyType,
    initial: initialState,
  }));
}

/** Groups transactions by the connected components of their keys, with union-find. */
function groupTransactions(transactions: readonly Operation[]): Map<string, Operation[]> {
  const parents = new Map<string, string>();
  const findRoot = (key: string): string => {
    for (let parent = parents.get(key); parent !== undefined; parent = parents.get(key)) {
      const grandparent = parents.get(parent);
      if (grandparent !== undefined) parents.set(key, grandparent);
      key = parent;
    }
    return key;
  };
  for (const transaction of transactions) {
    const [first, ...others] = keysOf(transaction).map(findRoot);
    for (const root of others) if (root !== first) parents.set(root, first!);
  }
  return Map.groupBy(transactions, (transaction) => findRoot(keysOf(transaction)[0] ?? ""));
}

/** Returns null if the key is only read. */
function inferType(operations: readonly Operation[]): DataType | null {
  let hasAdds = false;
  let hasWrites = false;
  for (const { op } of operations) {
    if (op === "txn") return "transactions";
    if (op === "append") return "string";
    if (op === "acquire" || op === "release") return "lock";
    if (op === "add") hasAdds = true;
    else if (op !== "get") hasWrites = true;
  }
  if (hasAdds) return hasWrites ? "number" : "counter";
  return hasWrites ? "register" : null;
}

/** Whether `linearize` accepts UNKNOWN as the initial value of this type. */
export function allowsUnknownState(type: DataType): boolean {
  return type === "register" || type === "lock" || type === "transactions";
}

/** Searches for a linearization, in the way that suits the subhistory's type. */
export function linearize(subhistory: Subhistory, budget: Budget): SearchResult {
  const { key, operations, type, initial } = subhistory;
  if (type === "transactions") return findTransactionLinearization(operations, initial, budget);
  if (type === "string") {
    return findLinearization(toAppendHistory(operations, initial(key), budget), budget);
  }
  const history = toKeyHistory(operations, type === "lock" ? "register" : type, initial(key));
  if (initial(key) !== UNKNOWN) return findLinearization(history, budget);
  // UNKNOWN itself stands for the values that no step expects. The others matter only if a step
  // may observe them before the first write has ended.
  const firstWriteEnd = history.steps.reduce(
    (first, { newValue, end }) => newValue < 0 ? first : Math.min(first, end),
    Infinity,
  );
  const expectedValues = history.steps
    .filter(({ expectedValue, start }) => expectedValue >= 0 && start <= firstWriteEnd)
    .map(({ expectedValue }) => expectedValue);
  for (const value of new Set([...expectedValues, history.initial])) {
    const result = findLinearization({ ...history, initial: value }, budget);
    if (result !== false) return result;
  }
  return false;
}
