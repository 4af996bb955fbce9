/** Describes operations in plain English, for the explanations of violations. */

import type { Operation } from "../history/operation.ts";

const MAX_VALUE_LENGTH = 40;
/** Strings that are unambiguous without quotation marks. */
const UNQUOTED_PATTERN = /^[\p{L}\p{N}_.:/@+-]+$/u;

/** Formats a name or a value on one line. */
export function formatValue(value: unknown): string {
  const text = typeof value === "string" && UNQUOTED_PATTERN.test(value)
    ? value
    : JSON.stringify(value) ?? "null";
  const characters = [...text];
  if (characters.length <= MAX_VALUE_LENGTH) return text;
  return `${characters.slice(0, MAX_VALUE_LENGTH - 3).join("")}...`;
}

/** Formats a time as it was recorded, with at most six decimals. */
export function formatTime(time: number): string {
  return String(time).replace(/(\.\d{6})\d+$/, "$1");
}

/** Returns "from 12.01 to 12.012", or "from 12.01 on" for an operation without a response. */
export function formatInterval({ start, end }: Operation): string {
  const from = `from ${formatTime(start)}`;
  return end === Infinity ? `${from} on` : `${from} to ${formatTime(end)}`;
}

/** Describes an operation without its time: "c2 read x = 1". */
export function describeOperation(operation: Operation): string {
  const { client, op, key, value = null, old = null, result, end } = operation;
  const clientName = formatValue(client);
  const keyName = formatValue(key);
  const hasResponse = end < Infinity;
  switch (op) {
    case "get":
      return value === null
        ? `${clientName} found nothing at ${keyName}`
        : `${clientName} read ${keyName} = ${formatValue(value)}`;
    case "put":
      return `${clientName} wrote ${keyName} = ${formatValue(value)}`;
    case "delete":
      return `${clientName} deleted ${keyName}`;
    case "add": {
      const resultSuffix = hasResponse && typeof result === "number" ? ` and got ${result}` : "";
      return `${clientName} added ${formatValue(value)} to ${keyName}${resultSuffix}`;
    }
    case "cas":
      return hasResponse && result !== true
        ? `${clientName} found that ${keyName} isn't ${formatValue(old)}`
        : old === null
        ? `${clientName} found nothing at ${keyName} and wrote ${formatValue(value)}`
        : `${clientName} swapped ${keyName} = ${formatValue(old)} for ${formatValue(value)}`;
  }
}

/** Describes an earlier operation, without its key: "c1 had written 2". */
export function describeEarlierOperation(
  { client, op, value = null, old = null, result }: Operation,
): string {
  const clientName = formatValue(client);
  switch (op) {
    case "get":
      return value === null
        ? `${clientName} had found nothing there`
        : `${clientName} had read ${formatValue(value)}`;
    case "put":
      return value === null
        ? `${clientName} had deleted it`
        : `${clientName} had written ${formatValue(value)}`;
    case "delete":
      return `${clientName} had deleted it`;
    case "add":
      return `${clientName} had added ${formatValue(value)}`;
    case "cas":
      return result === false
        ? `${clientName} had found that it isn't ${formatValue(old)}`
        : old === null
        ? `${clientName} had written ${formatValue(value)}`
        : `${clientName} had swapped ${formatValue(old)} for ${formatValue(value)}`;
  }
}
