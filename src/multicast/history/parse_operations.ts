/**
 * Reads what the clients of a store noted: JSON lines, one operation a line.
 *
 * ```json
 * {"client":"c1","op":"put","key":"x","value":1,"start":12.001,"end":12.004}
 * {"client":"c2","op":"get","key":"x","value":1,"start":12.01,"end":12.012}
 * {"client":"c1","op":"cas","key":"x","old":1,"value":2,"result":true,"start":12.02,"end":12.025}
 * {"client":"c3","op":"add","key":"hits","value":1,"start":12.03}
 * ```
 *
 * A client may write a line when it asks, without `end`, and the whole again when it is answered. So what
 * it asked last is known even if it is killed.
 *
 * @module
 */

import { MAX_PROBLEMS, type Problem, readLines } from "../../core/history/json_lines.ts";
import { findDuplicateKey } from "../../core/history/duplicate_key.ts";
import { isWhole, type JsonObject } from "../../core/history/json_values.ts";
import { parseCutRecord, parseRecord } from "../../core/history/line_fields.ts";
import { type Operation, OPERATION_KINDS, type OperationKind } from "./operation.ts";

/** Sums of millions of numbers up to this are exact. */
const AMOUNT_MAX = 2 ** 31;
/** Values that are nested deeper than this aren't compared. */
const DEPTH_MAX = 100;
/** Valid values for the fields that a line may lack because it is cut off. */
const ANY_OPERATION = { client: "", op: "delete", key: "", value: 0, old: 0, start: 0 };
/** What clients may write in place of `end`. */
const MISNAMED_END =
  /^(?:end|finish|stop|done|complete?|return)(?:ed)?[_ -]?(?:at|time|ts|[mun]s)?$/i;

/** A last line that is the beginning of an operation: its writer was killed, or is still writing. */
export interface CutLine {
  readonly file: string;
  readonly line: number;
  /** Whether the missing part could explain an answer that seems wrong. */
  readonly mayExplain: boolean;
}

/** Reads the files of one history, one after the other. */
export class OperationReader {
  readonly operations: Operation[] = [];
  /** The first lines that could not be read, ... */
  readonly problems: Problem[] = [];
  /** ... and how many there were. */
  unreadable = 0;
  /** At most one for each file. */
  readonly cutLines: CutLine[] = [];
  /** Where operations are that have no answer so far. */
  readonly #open = new Map<string, number>();
  /** Those of them that have a result, by position. It is a placeholder if the answer follows. */
  readonly #contradictory = new Map<number, Problem>();

  /** Reads a file from its bytes in UTF-8; `file` is its name in problems. */
  async read(bytes: AsyncIterable<Uint8Array>, file: string): Promise<void> {
    let line = 0;
    for await (const { lines, isTerminated } of readLines(bytes)) {
      for (const text of lines) {
        line++;
        if (text !== null && text.trim() === "") continue;
        const reason = this.#readLine(text, file, line);
        if (reason === null) continue;
        const isCut = !isTerminated && text !== null && this.#readCut(text, file, line);
        if (!isCut) this.#refuse({ file, line, reason });
      }
    }
    for (const problem of this.#contradictory.values()) this.#refuse(problem);
    this.#contradictory.clear();
  }

  #refuse(problem: Problem): void {
    this.unreadable++;
    if (this.problems.length < MAX_PROBLEMS) this.problems.push(problem);
  }

  /** Reads a line, null if it was too long. Returns why it can't be read, or null. */
  #readLine(text: string | null, file: string, line: number): string | null {
    if (text === null) return "Line too long: put each operation on its own line";
    try {
      const fields = parseRecord(text, "operation");
      const duplicate = findDuplicateKey(text, fields);
      if (duplicate !== null) {
        return `${JSON.stringify(duplicate.slice(0, SHOWN_LENGTH))} comes twice: write it once`;
      }
      const operation = toOperation(fields);
      this.#add(operation);
      const answer = answerWithoutEnd(operation);
      if (answer !== null) {
        const reason =
          `"${answer}" is an answer, but there is no "end": add it, or remove "${answer}"`;
        this.#contradictory.set(this.operations.length - 1, { file, line, reason });
      }
      return null;
    } catch (error) {
      if (!(error instanceof SyntaxError)) throw error;
      return error.message;
    }
  }

  #add(operation: Operation): void {
    const { client, op, key, value, old, start, end, failed } = operation;
    const isOpen = end === Infinity && !failed;
    if (isOpen || this.#open.size > 0) {
      const asked = JSON.stringify([client, op, key, op === "get" ? null : value, old, start]);
      const place = this.#open.get(asked);
      if (place !== undefined && !isOpen) {
        this.operations[place] = operation;
        this.#open.delete(asked);
        this.#contradictory.delete(place);
        return;
      }
      if (isOpen) this.#open.set(asked, this.operations.length);
    }
    this.operations.push(operation);
  }

  /** Reads what there is of a line that is cut off. Returns false if no operation begins like this. */
  #readCut(text: string, file: string, line: number): boolean {
    const fields = parseCutRecord(text);
    if (fields === null) return false;
    const { end: _end, result: _result, ...request } = fields;
    if (tryOperation({ ...ANY_OPERATION, ...request }) === null) return false;
    const answered = isNumber(fields.end) ? tryOperation(fields) : null;
    const asked = tryOperation({ start: 0, ...request });
    const isRead = fields.op === "get"; // Without an answer, it says nothing.
    if (answered !== null) this.#add(answered);
    else if (asked !== null && !isRead) {
      this.#add("start" in request ? asked : { ...asked, start: -Infinity });
    }
    // An answer may be followed by `"failed":true`, and an unknown request may be any write.
    this.cutLines.push({
      file,
      line,
      mayExplain: answered !== null || (asked === null && !isRead),
    });
    return true;
  }
}

/** The field that holds an answer although the operation has no end; null if there is none. */
function answerWithoutEnd({ op, value, result, end, failed }: Operation): string | null {
  if (end !== Infinity || failed) return null;
  if (op === "get") return (value ?? null) === null ? null : "value";
  const hasResult = op === "cas" ? result === true : op === "add" && isNumber(result);
  return hasResult ? "result" : null;
}

/** The operation with these fields; null if they aren't those of one. */
function tryOperation(fields: JsonObject): Operation | null {
  try {
    return toOperation(fields);
  } catch (error) {
    if (error instanceof SyntaxError) return null;
    throw error;
  }
}

/**
 * Reads an operation.
 *
 * @throws {SyntaxError} It isn't one; the message names the field.
 */
function toOperation(fields: JsonObject): Operation {
  const { op, value, old, result, start, end = null, failed = false } = fields;
  if (!isKind(op)) refuse("op", fields, `not one of ${OPERATION_KINDS.join(", ")}`);
  const client = toName("client", fields);
  const key = toName("key", fields);
  if (!isNumber(start)) refuse("start", fields, "not a number");
  if (end !== null && !isNumber(end)) refuse("end", fields, "not a number");
  if (end !== null && end < start) refuse("end", fields, `before "start": ${start}`);
  if (typeof failed !== "boolean") refuse("failed", fields, "neither true nor false");
  if (!("end" in fields) && !failed) {
    const name = Object.keys(fields).find((each) =>
      isNumber(fields[each]) && MISNAMED_END.test(each)
    );
    if (name !== undefined) throw new SyntaxError(`"end" is missing: rename "${name}"`);
  }
  const isAnswered = end !== null && !failed;
  if (op === "add") {
    if (!isWhole(value, -AMOUNT_MAX, AMOUNT_MAX)) {
      refuse("value", fields, `not a whole number up to ${AMOUNT_MAX}`);
    }
    if (result !== undefined) checkValue("result", fields);
  } else if (op !== "delete" && (op !== "get" || isAnswered)) checkValue("value", fields);
  if (op === "cas") {
    checkValue("old", fields);
    if (isAnswered && typeof result !== "boolean") {
      refuse("result", fields, "neither true (the value was replaced) nor false");
    }
  }
  return {
    client,
    op,
    key,
    value: kept(value),
    old: kept(old),
    result: kept(result),
    start,
    end: end ?? Infinity,
    failed,
  };
}

/** The value of a field; undefined if it can't be shown: then it has no use here, or it would have been
 * refused. */
function kept(value: unknown): unknown {
  return isExact(value, DEPTH_MAX) ? value : undefined;
}

function isKind(op: unknown): op is OperationKind {
  return (OPERATION_KINDS as readonly unknown[]).includes(op);
}

function isNumber(value: unknown): value is number {
  return typeof value === "number" && Number.isFinite(value);
}

function toName(name: "client" | "key", fields: JsonObject): string {
  const value = fields[name];
  if (typeof value === "string") return value;
  if (isNumber(value)) return String(value);
  refuse(name, fields, "neither a text nor a number");
}

/** Refuses a value that can't be compared with others. */
function checkValue(name: string, fields: JsonObject): void {
  const value = fields[name];
  if (value === undefined) {
    throw new SyntaxError(`"${name}" is missing: write null if there was no value`);
  }
  if (isExact(value, DEPTH_MAX)) return;
  refuse(name, fields, "a number beyond 2^53 or nested too deeply: write it as a text");
}

function isExact(value: unknown, depth: number): boolean {
  if (typeof value === "number") return !Number.isInteger(value) || Number.isSafeInteger(value);
  if (typeof value !== "object" || value === null) return true;
  return depth > 0 && Object.values(value).every((part) => isExact(part, depth - 1));
}

const SHOWN_LENGTH = 40;

/** Says what a field is, and what is wrong with that. */
function refuse(name: string, fields: JsonObject, fault: string): never {
  const value = fields[name];
  if (value === undefined) throw new SyntaxError(`"${name}" is missing`);
  const isComposed = typeof value === "object" && value !== null;
  const text = !isComposed ? JSON.stringify(value) : Array.isArray(value) ? "a list" : "an object";
  const shown = text.length > SHOWN_LENGTH ? `${text.slice(0, SHOWN_LENGTH - 3)}...` : text;
  throw new SyntaxError(`"${name}" is ${shown}, ${fault}`);
}
