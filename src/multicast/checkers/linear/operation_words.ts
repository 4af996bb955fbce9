/**
 * Operations in the words of somebody who explains them.
 *
 * @module
 */

import type { Operation } from "../../history/operation.ts";

const SHOWN_LENGTH = 40;
/** Texts that nobody takes for anything else, even without quotation marks. */
const PLAIN = /^[\p{L}\p{N}_.:/@+-]+$/u;

/** A name or value on one line. */
export function show(value: unknown): string {
  const text = typeof value === "string" && PLAIN.test(value)
    ? value
    : JSON.stringify(value) ?? "null";
  const characters = [...text];
  if (characters.length <= SHOWN_LENGTH) return text;
  return `${characters.slice(0, SHOWN_LENGTH - 3).join("")}...`;
}

/** A time as it was noted, without digits that nobody reads. */
export function showTime(time: number): string {
  return String(time).replace(/(\.\d{6})\d+$/, "$1");
}

/** "from 12.01 to 12.012", or "from 12.01 on" without an answer. */
export function period({ start, end }: Operation): string {
  const from = `from ${showTime(start)}`;
  return end === Infinity ? `${from} on` : `${from} to ${showTime(end)}`;
}

/** What a client did, without the time: "c2 read x = 1". */
export function did(operation: Operation): string {
  const { client, op, key, value = null, old = null, result, end } = operation;
  const who = show(client);
  const where = show(key);
  const isAnswered = end < Infinity;
  switch (op) {
    case "get":
      return value === null
        ? `${who} found nothing at ${where}`
        : `${who} read ${where} = ${show(value)}`;
    case "put":
      return `${who} wrote ${where} = ${show(value)}`;
    case "delete":
      return `${who} deleted ${where}`;
    case "add": {
      const sum = isAnswered && typeof result === "number" ? ` and got ${result}` : "";
      return `${who} added ${show(value)} to ${where}${sum}`;
    }
    case "cas":
      return isAnswered && result !== true
        ? `${who} was told that ${where} isn't ${show(old)}`
        : old === null
        ? `${who} found nothing at ${where} and wrote ${show(value)}`
        : `${who} swapped ${where} = ${show(old)} for ${show(value)}`;
  }
}

/** The same about something earlier, without the key: "c1 had written 2". */
export function hadDone({ client, op, value = null, old = null, result }: Operation): string {
  const who = show(client);
  switch (op) {
    case "get":
      return value === null ? `${who} had found nothing there` : `${who} had read ${show(value)}`;
    case "put":
      return value === null ? `${who} had deleted it` : `${who} had written ${show(value)}`;
    case "delete":
      return `${who} had deleted it`;
    case "add":
      return `${who} had added ${show(value)}`;
    case "cas":
      return result === false
        ? `${who} had been told that it isn't ${show(old)}`
        : old === null
        ? `${who} had written ${show(value)}`
        : `${who} had swapped ${show(old)} for ${show(value)}`;
  }
}
