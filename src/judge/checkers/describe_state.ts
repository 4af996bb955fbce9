/** Describes the state of a store, for explanations and reports. */

import { formatKey, formatValue } from "./describe_operation.ts";
import type { State } from "./state.ts";
import type { DataType } from "./subhistory.ts";

/** Describes the values of some keys: "x = 1, y = 2", or "lock free". */
export function describeState(type: DataType, state: State, keys: readonly string[]): string {
  return keys.map((key) => {
    const separator = type === "lock" || state(key) === null ? " " : " = ";
    return `${formatKey(key)}${separator}${describeValue(type, state(key))}`;
  }).join(", ");
}

export function describeValue(type: DataType, value: unknown): string {
  if (value !== null) return formatValue(value);
  return type === "lock" ? "free" : "empty";
}
