/** Validates the values of operations, in any format of history. */

import { briefJson, canonicalJson } from "../../base/json_text.ts";
import { isIntegerIn } from "../../history/json_values.ts";
import type { MicroOp } from "./transaction.ts";

/** The limit for `add`, which keeps sums of millions of amounts exact. */
export const MAX_AMOUNT = 2 ** 31;
/** Values nested more deeply than this aren't compared. */
const MAX_DEPTH = 100;

const STEP_KINDS: ReadonlyMap<unknown, MicroOp[0]> = new Map([
  ["r", "r"],
  ["read", "r"],
  ["w", "w"],
  ["write", "w"],
  ["append", "append"],
]);

export function isAmount(value: unknown): value is number {
  return isIntegerIn(value, -MAX_AMOUNT, MAX_AMOUNT);
}

/** Whether a value can be compared exactly. */
export function isExact(value: unknown, remainingDepth = MAX_DEPTH): boolean {
  if (typeof value === "number") return !Number.isInteger(value) || Number.isSafeInteger(value);
  if (typeof value !== "object" || value === null) return true;
  return remainingDepth > 0 &&
    Object.values(value).every((part) => isExact(part, remainingDepth - 1));
}

/** @throws {SyntaxError} if the value isn't a list of steps such as `["r", "x", 1]`. */
export function toMicroOps(value: unknown): MicroOp[] {
  if (!Array.isArray(value)) {
    throw new SyntaxError(`A transaction's value is ${briefJson(value, 40)}, not a list of steps`);
  }
  return value.map((step: unknown): MicroOp => {
    const [name, key, stepValue] = Array.isArray(step) && step.length === 3 ? step : [];
    const kind = toStepKind(name);
    if (kind !== undefined && (typeof key === "string" || typeof key === "number")) {
      return [kind, key, stepValue];
    }
    throw new SyntaxError(`The step ${briefJson(step, 40)} isn't [r|w|append KEY VALUE]`);
  });
}

function toStepKind(name: unknown): MicroOp[0] | undefined {
  return STEP_KINDS.get(typeof name === "string" ? name.replace(/^:/, "") : name);
}

/** Like `toMicroOps`, but as in Elle, a read may omit its nil, and a key may be a vector. */
export function toJepsenSteps(value: unknown): MicroOp[] {
  return toMicroOps(Array.isArray(value) ? value.map(normalizeStep) : value);
}

function normalizeStep(step: unknown): unknown {
  if (!Array.isArray(step)) return step;
  const [name, key] = step;
  const full = step.length === 2 && toStepKind(name) === "r" ? [name, key, null] : step;
  return Array.isArray(key) && isExact(key) ? full.with(1, canonicalJson(key)) : full;
}

export function withoutResults(steps: readonly MicroOp[]): MicroOp[] {
  return steps.map((step) => step[0] === "r" ? ["r", step[1], null] : step);
}
