/** Describes operations in plain English, for the explanations of violations. */

import type { Operation } from "../../history/operation.ts";

const MAX_SHOWN_LENGTH = 40;
/** Strings that are unambiguous without quotation marks. */
const PLAIN = /^[\p{L}\p{N}_.:/@+-]+$/u;

/** Formats a name or a value on one line. */
export function show(value: unknown): string {
  const text = typeof value === "string" && PLAIN.test(value)
    ? value
    : JSON.stringify(value) ?? "null";
  const characters = [...text];
  if (characters.length <= MAX_SHOWN_LENGTH) return text;
  return `${characters.slice(0, MAX_SHOWN_LENGTH - 3).join("")}...`;
}

/** Formats a time as it was recorded, with at most six decimals. */
export function showTime(time: number): string {
  return String(time).replace(/(\.\d{6})\d+$/, "$1");
}

/** Returns "from 12.01 to 12.012", or "from 12.01 on" for an unanswered operation. */
export function period({ start, end }: Operation): string {
  const from = `from ${showTime(start)}`;
  return end === Infinity ? `${from} on` : `${from} to ${showTime(end)}`;
}

/** Describes an operation without its time: "c2 read x = 1". */
export function did(operation: Operation): string {
  const { client, op, key, value = null, old = null, result, end } = operation;
  const clientName = show(client);
  const keyName = show(key);
  const isAnswered = end < Infinity;
  switch (op) {
    case "get":
      return value === null
        ? `${clientName} found nothing at ${keyName}`
        : `${clientName} read ${keyName} = ${show(value)}`;
    case "put":
      return `${clientName} wrote ${keyName} = ${show(value)}`;
    case "delete":
      return `${clientName} deleted ${keyName}`;
    case "add": {
      const sum = isAnswered && typeof result === "number" ? ` and got ${result}` : "";
      return `${clientName} added ${show(value)} to ${keyName}${sum}`;
    }
    case "cas":
      return isAnswered && result !== true
        ? `${clientName} was told that ${keyName} isn't ${show(old)}`
        : old === null
        ? `${clientName} found nothing at ${keyName} and wrote ${show(value)}`
        : `${clientName} swapped ${keyName} = ${show(old)} for ${show(value)}`;
  }
}

/** Describes an earlier operation, without its key: "c1 had written 2". */
export function hadDone({ client, op, value = null, old = null, result }: Operation): string {
  const clientName = show(client);
  switch (op) {
    case "get":
      return value === null
        ? `${clientName} had found nothing there`
        : `${clientName} had read ${show(value)}`;
    case "put":
      return value === null
        ? `${clientName} had deleted it`
        : `${clientName} had written ${show(value)}`;
    case "delete":
      return `${clientName} had deleted it`;
    case "add":
      return `${clientName} had added ${show(value)}`;
    case "cas":
      return result === false
        ? `${clientName} had been told that it isn't ${show(old)}`
        : old === null
        ? `${clientName} had written ${show(value)}`
        : `${clientName} had swapped ${show(old)} for ${show(value)}`;
  }
}
