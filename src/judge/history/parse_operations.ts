/**
 * Parses the operation logs of a store's clients: one JSON object per line.
 *
 * ```json
 * {"client":"c1","op":"put","key":"x","value":1,"start":12.001,"end":12.004}
 * {"client":"c2","op":"get","key":"x","value":1,"start":12.01,"end":12.012}
 * {"client":"c1","op":"cas","key":"x","old":1,"value":2,"result":true,"start":12.02,"end":12.025}
 * {"client":"c3","op":"add","key":"hits","value":1,"start":12.03}
 * ```
 *
 * A client may log a request without `end`, and log it again in full when the response arrives.
 * Then its last request is known even if it is killed.
 */

import { truncate } from "../../base/json_text.ts";
import { findDuplicateKey } from "../../history/duplicate_key.ts";
import { type Problem, ProblemList, readLines } from "../../history/json_lines.ts";
import { catchSyntaxError, type JsonObject } from "../../history/json_values.ts";
import { isTruncatedRecord, parseCompleteFields, parseRecord } from "../../history/line_fields.ts";
import {
  CONDITIONAL_KINDS,
  type Operation,
  OPERATION_KINDS,
  type OperationKind,
  stepsOf,
} from "./operation.ts";
import { isAmount, isExact, MAX_AMOUNT, toMicroOps } from "./values.ts";

/** Placeholder values for the fields that are missing from a truncated line. */
const PLACEHOLDER_FIELDS = { client: "", op: "delete", key: "", value: 0, old: 0, start: 0 };
/** Field names that clients may use by accident instead of `end`. */
const MISNAMED_END_PATTERN =
  /^(?:end|finish|stop|done|complete?|return)(?:ed)?[_ -]?(?:at|time|ts|[mun]s)?$/i;

/** A truncated last line: its writer was killed, or is still writing. */
export interface TruncatedLine {
  readonly file: string;
  readonly line: number;
  /** Whether the missing part could explain an apparent violation. */
  readonly mayExplainViolation: boolean;
}

/** Reads the files of one history, one after the other. */
export class OperationReader extends ProblemList {
  readonly operations: Operation[] = [];
  /** At most one per file. */
  readonly truncatedLines: TruncatedLine[] = [];
  /** Maps each request that has no response yet to its index in `operations`. */
  readonly #pendingRequests = new Map<string, number>();
  /**
   * The pending requests that already have a result, by index. Each is an error unless its response
   * is logged later.
   */
  readonly #resultsWithoutEnd = new Map<number, Problem>();

  /** Reads a UTF-8 file; `file` is its name in error reports. */
  async read(bytes: AsyncIterable<Uint8Array>, file: string): Promise<void> {
    let line = 0;
    for await (const { lines, isTerminated } of readLines(bytes)) {
      for (const text of lines) {
        line++;
        if (text !== null && text.trim() === "") continue;
        const reason = this.#readLine(text, file, line);
        if (reason === null) continue;
        const isTruncated = !isTerminated && text !== null && this.#readTruncated(text, file, line);
        if (!isTruncated) this.addProblem({ file, line, reason });
      }
    }
    for (const problem of this.#resultsWithoutEnd.values()) this.addProblem(problem);
    this.#resultsWithoutEnd.clear();
  }

  /**
   * Parses a line; `text` is null if the line was too long. Returns the error, or null on success.
   */
  #readLine(text: string | null, file: string, line: number): string | null {
    if (text === null) return "Line too long: put each operation on its own line";
    return catchSyntaxError(() => {
      const fields = parseRecord(text, "operation");
      const key = findDuplicateKey(text, fields)?.slice(0, MAX_QUOTED_LENGTH);
      if (key !== undefined) {
        throw new SyntaxError(`${JSON.stringify(key)} occurs twice: write it once`);
      }
      const operation = toOperation(fields);
      this.#add(operation);
      const resultField = findResultFieldWithoutEnd(operation);
      if (resultField !== null) {
        const reason =
          `"${resultField}" is an answer, but there is no "end": add it, or remove "${resultField}"`;
        this.#resultsWithoutEnd.set(this.operations.length - 1, { file, line, reason });
      }
    });
  }

  #add(operation: Operation): void {
    const { client, op, key, old, start, end, failed } = operation;
    const isPending = end === Infinity && !failed;
    if (isPending || this.#pendingRequests.size > 0) {
      const requestKey = JSON.stringify([
        client,
        op,
        key,
        requestedValue(operation),
        old,
        start,
      ]);
      const index = this.#pendingRequests.get(requestKey);
      if (index !== undefined && !isPending) {
        this.operations[index] = operation;
        this.#pendingRequests.delete(requestKey);
        this.#resultsWithoutEnd.delete(index);
        return;
      }
      if (isPending) this.#pendingRequests.set(requestKey, this.operations.length);
    }
    this.operations.push(operation);
  }

  /**
   * Salvages what it can from a truncated line. Returns false if the line isn't the prefix of an
   * operation.
   */
  #readTruncated(text: string, file: string, line: number): boolean {
    if (!isTruncatedRecord(text)) return false;
    const fields = parseCompleteFields(text);
    const { end: _end, result: _result, ...request } = fields;
    if (toOperationOrNull({ ...PLACEHOLDER_FIELDS, ...request }) === null) return false;
    const answeredOperation = isNumber(fields.end) ? toOperationOrNull(fields) : null;
    const pendingRequest = toOperationOrNull({ start: 0, ...request });
    const isRead = fields.op === "get"; // A read without a response carries no information.
    if (answeredOperation !== null) this.#add(answeredOperation);
    else if (pendingRequest !== null && !isRead) {
      this.#add("start" in request ? pendingRequest : { ...pendingRequest, start: -Infinity });
    }
    // The missing part matters in two cases: a response may have been followed by `"failed":true`,
    // and an incomplete request may have been any write.
    this.truncatedLines.push({
      file,
      line,
      mayExplainViolation: answeredOperation !== null || (pendingRequest === null && !isRead),
    });
    return true;
  }
}

/** Returns the part of an operation's value that its request has too. */
function requestedValue(operation: Operation): unknown {
  if (operation.op !== "txn") return operation.op === "get" ? null : operation.value;
  return stepsOf(operation).map(([kind, key, value]) => [kind, key, kind === "r" ? null : value]);
}

/** Returns the field that holds a result although the operation has no `end`, or null. */
function findResultFieldWithoutEnd(operation: Operation): string | null {
  const { op, value, result, end, failed } = operation;
  if (end !== Infinity || failed) return null;
  if (op === "txn") {
    return stepsOf(operation).some(([kind, , read]) => kind === "r" && read !== null)
      ? "value"
      : null;
  }
  if (op === "get") return (value ?? null) === null ? null : "value";
  const hasResult = op === "add"
    ? isNumber(result)
    : CONDITIONAL_KINDS.includes(op) && result === true;
  return hasResult ? "result" : null;
}

/** Like `toOperation`, but returns null for invalid fields. */
function toOperationOrNull(fields: JsonObject): Operation | null {
  try {
    return toOperation(fields);
  } catch (error) {
    if (error instanceof SyntaxError) return null;
    throw error;
  }
}

/** @throws {SyntaxError} naming the field, if the fields aren't a valid operation. */
function toOperation(fields: JsonObject): Operation {
  const { op, value, old, result, start, end = null, failed = false } = fields;
  if (!isOperationKind(op)) {
    throwFieldError("op", fields, `not one of ${OPERATION_KINDS.join(", ")}`);
  }
  const client = toName("client", fields);
  const key = op === "txn" ? "" : toName("key", fields);
  if (!isNumber(start)) throwFieldError("start", fields, "not a number");
  if (end !== null && !isNumber(end)) throwFieldError("end", fields, "not a number");
  if (end !== null && end < start) throwFieldError("end", fields, `before "start": ${start}`);
  if (typeof failed !== "boolean") throwFieldError("failed", fields, "neither true nor false");
  if (!("end" in fields) && !failed) {
    const name = Object.keys(fields).find((field) =>
      isNumber(fields[field]) && MISNAMED_END_PATTERN.test(field)
    );
    if (name !== undefined) throw new SyntaxError(`"end" is missing: rename "${name}"`);
  }
  const isAnswered = end !== null && !failed;
  if (op === "add") {
    if (!isAmount(value)) {
      throwFieldError("value", fields, `not an integer up to ${MAX_AMOUNT}`);
    }
    if (result !== undefined) checkValue("result", fields);
  } else if (op === "append") {
    if (typeof value !== "string") throwFieldError("value", fields, "not a string");
  } else if (op === "acquire" || op === "release") {
    if (result !== undefined && typeof result !== "boolean") {
      throwFieldError("result", fields, "neither true nor false");
    }
  } else if (op !== "delete" && (op !== "get" || isAnswered)) checkValue("value", fields);
  if (op === "cas") {
    checkValue("old", fields);
    if (isAnswered && typeof result !== "boolean") {
      throwFieldError("result", fields, "neither true (the value was replaced) nor false");
    }
  }
  return {
    client,
    op,
    key,
    value: op === "txn" ? toMicroOps(value) : exactOrUndefined(value),
    old: exactOrUndefined(old),
    result: exactOrUndefined(result),
    start,
    end: end ?? Infinity,
    failed,
  };
}

/**
 * Drops a value that can't be represented exactly. Any field that matters has already been
 * validated.
 */
function exactOrUndefined(value: unknown): unknown {
  return isExact(value) ? value : undefined;
}

function isOperationKind(op: unknown): op is OperationKind {
  return (OPERATION_KINDS as readonly unknown[]).includes(op);
}

function isNumber(value: unknown): value is number {
  return typeof value === "number" && Number.isFinite(value);
}

function toName(name: "client" | "key", fields: JsonObject): string {
  const value = fields[name];
  if (typeof value === "string") return value;
  if (isNumber(value)) return String(value);
  throwFieldError(name, fields, "neither a string nor a number");
}

/** Throws if a value is missing or can't be compared exactly. */
function checkValue(name: string, fields: JsonObject): void {
  const value = fields[name];
  if (value === undefined) {
    throw new SyntaxError(`"${name}" is missing: write null if there was no value`);
  }
  if (isExact(value)) return;
  throwFieldError(name, fields, "a number beyond 2^53 or nested too deeply: write it as a string");
}

const MAX_QUOTED_LENGTH = 40;

/** Throws an error that shows a field's value and what is wrong with it. */
function throwFieldError(name: string, fields: JsonObject, problem: string): never {
  const value = fields[name];
  if (value === undefined) throw new SyntaxError(`"${name}" is missing`);
  const isObject = typeof value === "object" && value !== null;
  const text = !isObject ? JSON.stringify(value) : Array.isArray(value) ? "a list" : "an object";
  throw new SyntaxError(`"${name}" is ${truncate(text, MAX_QUOTED_LENGTH)}, ${problem}`);
}
