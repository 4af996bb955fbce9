/** Type guards for JSON values from untrusted files. */

import type { Millis } from "../base/process.ts";

export type JsonObject = Readonly<Record<string, unknown>>;

/** @throws {SyntaxError} if the text is not JSON, or not an object. */
export function parseObject(text: string): JsonObject {
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch {
    throw new SyntaxError("Not JSON");
  }
  if (!isObject(value)) throw new SyntaxError("Not a JSON object");
  return value;
}

/** Returns the message of the action's SyntaxError, or null if it succeeds. */
export function catchSyntaxError(action: () => void): string | null {
  try {
    action();
    return null;
  } catch (error) {
    if (error instanceof SyntaxError) return error.message;
    throw error;
  }
}

export function isObject(value: unknown): value is JsonObject {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

/** Whether the value is an integer from `min` to `max`. */
export function isIntegerIn(value: unknown, min: number, max: number): value is number {
  return Number.isInteger(value) && (value as number) >= min && (value as number) <= max;
}

/** Whether the value is a finite, non-negative time or duration. */
export function isTime(value: unknown): value is Millis {
  return typeof value === "number" && value >= 0 && value < Infinity;
}
