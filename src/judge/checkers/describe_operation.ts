/** Describes operations in plain English, for the explanations of violations. */

import { formatList } from "../../base/plural.ts";
import { type Operation, stepsOf } from "../history/operation.ts";

const MAX_VALUE_LENGTH = 40;
/** How much of the start of a long string is shown. */
const HEAD_LENGTH = 10;
/** Strings that are unambiguous without quotation marks. */
const UNQUOTED_PATTERN = /^[\p{L}\p{N}_.:/@+-]+$/u;

/** A longer transaction is abbreviated. */
const MAX_LISTED_STEPS = 8;
const STEP_VERBS = { r: "read", w: "wrote", append: "appended" } as const;

/** Formats a name or a value on one line. A long string keeps its end, where appends differ. */
export function formatValue(value: unknown): string {
  const text = typeof value === "string" && UNQUOTED_PATTERN.test(value)
    ? value
    : JSON.stringify(value) ?? "null";
  const head = [...text.slice(0, 2 * MAX_VALUE_LENGTH + 1)];
  if (head.length <= MAX_VALUE_LENGTH) return text;
  if (typeof value !== "string") return `${head.slice(0, MAX_VALUE_LENGTH - 3).join("")}...`;
  const tail = [...text.slice(-2 * MAX_VALUE_LENGTH)].slice(HEAD_LENGTH + 3 - MAX_VALUE_LENGTH);
  return `${head.slice(0, HEAD_LENGTH).join("")}...${tail.join("")}`;
}

export function formatClient(client: string): string {
  return /^\d+$/.test(client) ? `client ${formatValue(client)}` : formatValue(client);
}

export function formatKey(key: string | number): string {
  return /^\d+$/.test(String(key)) ? `key ${formatValue(key)}` : formatValue(key);
}

/** Formats a time as it was recorded, with at most six decimals. */
export function formatTime(time: number): string {
  return String(time).replace(/(\.\d{6})\d+$/, "$1");
}

/** Returns "from 12.01 to 12.012", or "from 12.01 on" for an operation without a response. */
function formatInterval({ op, start, end }: Operation): string {
  if (op === "txn" && start === end) return `at ${formatTime(end)}`; // As without an invocation.
  const from = `from ${formatTime(start)}`;
  return end === Infinity ? `${from} on` : `${from} to ${formatTime(end)}`;
}

/** Describes an operation with its time: "c2 read x = 1 from 5 to 6". */
export function describeTimedOperation(operation: Operation): string {
  return `${describeOperation(operation)} ${formatInterval(operation)}`;
}

/** Describes an operation without its time: "c2 read x = 1". */
export function describeOperation(operation: Operation): string {
  const { client, op, key, value = null, old = null, result, end } = operation;
  const clientName = formatClient(client);
  const keyName = formatKey(key);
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
      if (operation.failed) {
        return `${clientName} tried to swap ${keyName} = ${formatValue(old)} for ${
          formatValue(value)
        }`;
      }
      return hasResponse && result !== true
        ? `${clientName} found that ${keyName} isn't ${formatValue(old)}`
        : old === null
        ? `${clientName} found nothing at ${keyName} and wrote ${formatValue(value)}`
        : `${clientName} swapped ${keyName} = ${formatValue(old)} for ${formatValue(value)}`;
    case "append":
      return `${clientName} appended ${formatValue(value)} to ${keyName}`;
    case "acquire":
      return `${clientName} ${result === false ? "couldn't acquire" : "acquired"} ${keyName}`;
    case "release":
      return `${clientName} ${result === false ? "couldn't release" : "released"} ${keyName}`;
    case "txn":
      return `${clientName} ${describeSteps(operation)}`;
  }
}

/** Describes a transaction's steps: "read x = 1 and wrote y = 2". */
function describeSteps(transaction: Operation): string {
  const steps = stepsOf(transaction);
  const parts = steps.slice(0, MAX_LISTED_STEPS).map(([kind, key, value]) => {
    const verb = STEP_VERBS[kind];
    if (kind === "append") return `${verb} ${formatValue(value)} to ${formatKey(key)}`;
    const isUnknown = kind === "r" && (transaction.end === Infinity || transaction.failed);
    return `${verb} ${formatKey(key)}${isUnknown ? "" : ` = ${formatValue(value)}`}`;
  });
  if (steps.length > parts.length) parts.push(`${steps.length - parts.length} more`);
  return formatList(parts) || "did nothing";
}

/** Describes an earlier operation, without its key: "c1 had written 2". */
export function describeEarlierOperation(operation: Operation): string {
  const { client, op, value = null, old = null, result } = operation;
  const clientName = formatClient(client);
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
    default:
      return describeOperation(operation);
  }
}
