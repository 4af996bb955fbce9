/** Finds the models that a history may have, and interprets its operations by one of them. */

import { briefJson } from "../../base/json_text.ts";
import type { History } from "../history/history.ts";
import type { Model, ModelName } from "./models.ts";
import { HELD, type Operation, type OperationKind, stepsOf } from "../history/operation.ts";
import type { MicroOp } from "../history/transaction.ts";

/**
 * Returns the models that a history may have been recorded for, the strictest first. If there are
 * several, the history's verdict is certain only if they agree.
 */
export function inferModels(
  { format, operations, hasKnossosSteps }: History,
  hasInitialValue: boolean,
): ModelName[] {
  const kinds = new Set(operations.map(({ op }) => op));
  if (kinds.has("txn")) {
    const steps = operations.flatMap((operation) =>
      operation.op === "txn" ? stepsOf(operation) : []
    );
    if (steps.some(([kind]) => kind === "append")) return ["list-append"];
    if (hasKnossosSteps) return ["multi-register"];
    return !hasInitialValue && onlyReadsLists(steps) ? ["list-append"] : ["rw-register"];
  }
  if (format === "operations") return ["store"];
  if (kinds.size === 0) return [];
  if (kinds.has("acquire") || kinds.has("release")) return ["mutex"];
  if (kinds.has("add")) return ["counter"];
  const isText = ({ op, value }: Operation) => op === "get" && value === "";
  if (kinds.has("append") || operations.some(isText)) return ["kv"];
  // Knossos's register can't be empty, so it doesn't fit a history that relies on that.
  const expectsEmpty = ({ op, old }: Operation) =>
    op === "delete" || (op === "cas" && old === null);
  return ["etcd", operations.some(expectsEmpty) ? "register" : "cas-register"];
}

function onlyReadsLists(steps: readonly MicroOp[]): boolean {
  return steps.every(([kind, , value]) => kind === "r" && Array.isArray(value ?? [])) &&
    steps.some(([, , value]) => value !== null);
}

/** Returns why a model can't judge these operations, or null if it can. */
export function findMisfit(operations: readonly Operation[], model: Model): string | null {
  const foreign = operations.find(({ op }) => !model.kinds.includes(op));
  if (foreign !== undefined) return `the model ${model.name} has no ${foreign.op} operation`;
  if (model.kinds.includes("txn")) return findMisfitStep(operations, model);
  if (model.name === "counter") {
    const read = operations.find(({ value = null }) => typeof value === "object" && value !== null);
    if (read !== undefined) return `a counter can't be read as ${briefJson(read.value, 40)}`;
  }
  if (model.name === "store" && model.initial !== null) {
    const { op } = operations.find(({ op }) => !fitsInitial(op, model.initial)) ?? {};
    if (op !== undefined) {
      return `${op} doesn't apply to the initial value ${briefJson(model.initial, 40)}`;
    }
  }
  return findMixedKey(operations, ["append"], isTextOperation, "appended to") ??
    findMixedKey(operations, ["acquire", "release"], isLockOperation, "used as a lock");
}

function fitsInitial(op: OperationKind, initial: unknown): boolean {
  if (op === "acquire" || op === "release") return initial === HELD;
  if (op === "add") return Number.isSafeInteger(initial);
  return op !== "append" || typeof initial === "string";
}

function findMisfitStep(transactions: readonly Operation[], model: Model): string | null {
  const hasLists = model.isolationOf === "lists";
  for (const transaction of transactions) {
    for (const step of stepsOf(transaction)) {
      const [kind, , value] = step;
      const fits = kind === "r"
        ? !hasLists || value === null || Array.isArray(value)
        : (kind === "append") === hasLists;
      if (!fits) return `the model ${model.name} has no step ${briefJson(step, 40)}`;
    }
  }
  return null;
}

function isTextOperation({ op, value = null, old = null }: Operation): boolean {
  const isText = (part: unknown) => part === null || typeof part === "string";
  return op !== "add" && isText(value) && isText(old);
}

function isLockOperation({ op }: Operation): boolean {
  return op === "acquire" || op === "release";
}

/** Finds a key that has operations of the given kinds, and others that don't go with them. */
function findMixedKey(
  operations: readonly Operation[],
  kinds: readonly OperationKind[],
  isAllowed: (operation: Operation) => boolean,
  use: string,
): string | null {
  const keys = new Set(operations.filter(({ op }) => kinds.includes(op)).map(({ key }) => key));
  const odd = operations.find((operation) => keys.has(operation.key) && !isAllowed(operation));
  if (odd === undefined) return null;
  return `${briefJson(odd.key, 40)} is ${use}, which doesn't go with ${odd.op} ${
    briefJson(odd.value ?? null, 40)
  }`;
}

/** Returns the operations with the meaning that a model gives them. */
export function interpret(history: History, model: Model): readonly Operation[] {
  let { operations } = history;
  if (model.trustsFailedCas) {
    operations = operations.map((operation) =>
      history.failedComparisons.has(operation)
        ? { ...operation, result: false, failed: false }
        : operation
    );
  }
  if (model.ignoresNilReads) operations = operations.flatMap(withoutNilReads);
  return model.name === "kv" ? operations.map(withEmptyStrings) : operations;
}

function withoutNilReads(operation: Operation): Operation | [] {
  if (operation.op !== "txn") {
    return operation.op === "get" && operation.value === null ? [] : operation;
  }
  const steps = stepsOf(operation).filter(([kind, , value]) => kind !== "r" || value !== null);
  return steps.length === 0 ? [] : { ...operation, value: steps };
}

/** In the model `kv`, a key without a value holds the empty string. */
function withEmptyStrings(operation: Operation): Operation {
  const { op, value, old } = operation;
  if (op === "delete") return { ...operation, op: "put", value: "" };
  if (value !== null && old !== null) return operation;
  return { ...operation, value: value ?? "", old: op === "cas" ? old ?? "" : undefined };
}
