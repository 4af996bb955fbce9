/** Converts the calls of a Jepsen history into operations. */

import { briefJson, canonicalJson } from "../../base/json_text.ts";
import type { ProblemList } from "../../history/json_lines.ts";
import { catchSyntaxError } from "../../history/json_values.ts";
import type { Call } from "./jepsen_calls.ts";
import { type Operation, type OperationKind, UNKNOWN_CLIENT } from "./operation.ts";
import type { MicroOp } from "./transaction.ts";
import { isAmount, isExact, MAX_AMOUNT, toJepsenSteps, withoutResults } from "./values.ts";

/** The names that Jepsen, Knossos and Porcupine have for each kind of operation. */
const KINDS: ReadonlyMap<string | null, OperationKind> = new Map([
  ["read", "get"],
  ["get", "get"],
  ["write", "put"],
  ["put", "put"],
  ["delete", "delete"],
  ["cas", "cas"],
  ["add", "add"],
  ["append", "append"],
  ["acquire", "acquire"],
  ["release", "release"],
  ["txn", "txn"],
  [null, "txn"],
]);

/** Matches the errors which say that a `cas` found another value, as Maelstrom's do. */
const MISMATCH_ERROR = /precondition-failed|key-does-not-exist/;

export interface JepsenOperations {
  readonly operations: readonly Operation[];
  /** Each failed `cas` that may have failed because it found another value. */
  readonly failedComparisons: ReadonlySet<Operation>;
  /** Whether transactions spell their steps out, as Knossos's `:read` and `:write`. */
  readonly hasKnossosSteps: boolean;
}

export function toOperations(
  calls: readonly Call[],
  file: string,
  problems: ProblemList,
): JepsenOperations {
  const hasTuples = hasKeyTuples(calls);
  const defaultKey = calls.some(({ f }) => f === "acquire" || f === "release") ? "lock" : "x";
  const operations: Operation[] = [];
  const failedComparisons = new Set<Operation>();
  for (const call of calls) {
    const reason = catchSyntaxError(() => {
      const operation = toOperation(hasTuples ? splitTuples(call) : call, defaultKey);
      operations.push(operation);
      const isFailedCas = operation.op === "cas" && operation.failed;
      if (isFailedCas && mayBeMismatch(call)) failedComparisons.add(operation);
    });
    if (reason !== null) problems.addProblem({ file, line: call.line, reason });
  }
  const hasKnossosSteps = calls.some(({ f, argument }) =>
    KINDS.get(f) === "txn" &&
    /"(?:read|write)"/.test(briefJson((argument as unknown[][])?.[0]?.[0]))
  );
  return { operations, failedComparisons, hasKnossosSteps };
}

/** A log may have the error in place of the value, as in `:fail :cas :timed-out`. */
function mayBeMismatch({ error, result }: Call): boolean {
  const cause = error ?? (typeof result === "string" ? result : null);
  return cause === null || MISMATCH_ERROR.test(canonicalJson(cause));
}

function isPair(value: unknown): value is readonly [unknown, unknown] {
  return Array.isArray(value) && value.length === 2;
}

/**
 * Whether each value is a tuple `[key value]`, as with `jepsen.independent` and in Maelstrom. A
 * register of pairs differs in its reads, which are invoked with nil.
 */
function hasKeyTuples(calls: readonly Call[]): boolean {
  const hasTuple = ({ f, key, argument }: Call) =>
    key === undefined && KINDS.get(f) !== "txn" && isPair(argument) &&
    (f !== "cas" || isPair(argument[1]));
  const isKeyedRead = (call: Call) =>
    KINDS.get(call.f) === "get" && hasTuple(call) && (call.argument as unknown[])[1] === null;
  return calls.some(isKeyedRead) || calls.every(hasTuple);
}

function splitTuples(call: Call): Call {
  if (!isPair(call.argument)) throw wrongValue(call.argument, "[KEY VALUE] as in other calls");
  const [key, argument] = call.argument;
  const { outcome, result } = call;
  if (outcome !== "ok") return { ...call, key, argument };
  if (!isPair(result) || canonicalJson(result[0]) !== canonicalJson(key)) {
    throw new SyntaxError(`The value is ${briefJson(result, 40)}, not [${briefJson(key)} VALUE]`);
  }
  return { ...call, key, argument, result: result[1] };
}

/** @throws {SyntaxError} if the call isn't a valid operation. */
function toOperation(call: Call, defaultKey: string): Operation {
  const op = KINDS.get(call.f);
  if (op === undefined) {
    const names = [...KINDS.keys()].filter((name) => name !== null).join(", ");
    throw new SyntaxError(`No model has the function ${briefJson(call.f, 40)}: use ${names}`);
  }
  const { process, key = defaultKey, outcome, start, end } = call;
  const { value, old, result } = toArguments(op, call);
  if (!isExact(key) || !isExact(value) || !isExact(old)) {
    throw new SyntaxError("A number is beyond 2^53: write it as a string");
  }
  return {
    client: process ?? UNKNOWN_CLIENT,
    op,
    key: op === "txn" ? "" : typeof key === "string" ? key : canonicalJson(key),
    value,
    old,
    result,
    start,
    end: outcome === "info" ? Infinity : end,
    failed: outcome === "fail",
  };
}

function toArguments(op: OperationKind, call: Call): Pick<Operation, "value" | "old" | "result"> {
  const isOk = call.outcome === "ok";
  switch (op) {
    case "get":
      if (isOk && call.result === undefined) throw new SyntaxError("The read has no value");
      return { value: isOk ? call.result : undefined };
    case "put":
      return { value: writtenValue(call) };
    case "cas": {
      const pair = writtenValue(call);
      if (!isPair(pair)) throw wrongValue(pair, "[OLD NEW]");
      return { old: pair[0], value: pair[1], result: isOk ? true : undefined };
    }
    case "add": {
      const value = writtenValue(call);
      if (!isAmount(value)) throw wrongValue(value, `an integer up to ${MAX_AMOUNT}`);
      return { value };
    }
    case "append": {
      const value = writtenValue(call);
      if (typeof value !== "string") throw wrongValue(value, "a string");
      return { value };
    }
    case "txn":
      return { value: transactionSteps(call) };
    case "acquire":
    case "release":
      return isOk && call.result === false ? { result: false } : {};
    default:
      return {};
  }
}

function wrongValue(value: unknown, expected: string): SyntaxError {
  return new SyntaxError(`The value is ${briefJson(value, 40)}, not ${expected}`);
}

/** Either event of a write may omit the value, but they must not contradict each other. */
function writtenValue({ outcome, argument, result = null }: Call): unknown {
  if (outcome !== "ok" || result === null || result === argument) return argument;
  if (argument === null || canonicalJson(argument) === canonicalJson(result)) return result;
  throw wrongValue(result, `${briefJson(argument, 40)} as in the invocation`);
}

/** Returns the steps of the completion, or those of the invocation without any results. */
function transactionSteps({ f, outcome, argument, result }: Call): MicroOp[] {
  if (f === null && !Array.isArray(argument)) throw new SyntaxError("The event's f is missing");
  const requested = toJepsenSteps(argument);
  if (outcome !== "ok") return withoutResults(requested);
  const completed = toJepsenSteps(result);
  const isSameStep = ([kind, key, value]: MicroOp, i: number) =>
    kind === completed[i]![0] && key === completed[i]![1] &&
    (kind === "r" || canonicalJson(value) === canonicalJson(completed[i]![2]));
  if (requested.length === completed.length && requested.every(isSameStep)) return completed;
  throw new SyntaxError("The completion has other steps than the invocation");
}
