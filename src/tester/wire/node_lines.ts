/**
 * Parses a node's output, one message per line. Errors come with advice on what to change in the
 * program.
 *
 * ```ts
 * import { parseLine } from "./node_lines.ts";
 *
 * console.assert("body" in parseLine('{"src": "n0", "dest": "c0", "body": {}}')!);
 * console.assert("advice" in parseLine("got a message!")!);
 * ```
 */

import { briefJson, truncate } from "../../base/json_text.ts";
import { type Body, MAX_LINE_LENGTH, type Message } from "../protocol/messages.ts";
import type { Diagnostic } from "../protocol/replies.ts";

/** A number with this many digits may not fit in a double. */
const LONG_NUMBER = /\d{16}/;

/**
 * The maximum nesting depth: far more than any message needs, and far below the depth that would
 * overflow the stack.
 */
const MAX_DEPTH = 500;

const MAX_QUOTED_LENGTH = 120;

const MESSAGE_FORMAT_HINT = `A message is {"src": ..., "dest": ..., "body": {...}}`;

/** Splits a stream of text into lines. */
export class LineSplitter {
  /** The number of complete lines so far. */
  lines = 0;
  /** The text after the last newline. */
  partialLine = "";

  /** Appends text and passes each completed line to `onLine`. Stops when `onLine` returns false. */
  push(text: string, onLine: (line: string) => boolean): void {
    let start = 0;
    for (let end; (end = text.indexOf("\n", start)) >= 0; start = end + 1) {
      const line = this.partialLine + text.slice(start, end);
      this.partialLine = "";
      this.lines++;
      if (!onLine(line)) return;
    }
    this.partialLine += text.slice(start);
  }

  /** A diagnostic if the unterminated line is already too long; otherwise null. */
  get overflow(): Diagnostic | null {
    if (this.partialLine.length <= MAX_LINE_LENGTH) return null;
    return {
      sentence: `printed more than ${MAX_LINE_LENGTH / 2 ** 20} MiB without a line break: ${
        truncateLine(this.partialLine)
      }`,
      advice: "End each message with a newline",
    };
  }
}

/** Parses a line. Returns null if it is blank. */
export function parseLine(text: string): Message | Diagnostic | null {
  // This also removes a carriage return and a byte order mark.
  const line = text.trim();
  if (line === "") return null;
  if (line.length > 2 * MAX_DEPTH && isTooDeep(line)) {
    const sentence = `printed a line that is nested more than ${MAX_DEPTH} deep: ${
      truncateLine(line)
    }`;
    return { sentence, advice: "Does a message contain the previous one?" };
  }
  let value: unknown;
  try {
    value = LONG_NUMBER.test(line) ? JSON.parse(line, preserveLongIntegers) : JSON.parse(line);
  } catch {
    return {
      sentence: `printed a line that isn't JSON: ${truncateLine(line)}`,
      advice: adviseOnSyntax(line),
    };
  }
  const { src, dest, body, id } = isObject(value) ? value : {} as Body;
  if (typeof src === "string" && typeof dest === "string" && isObject(body)) {
    return { src, dest, body, line, hasId: id !== undefined };
  }
  return {
    sentence: `printed a line that isn't a message: ${truncateLine(line)}`,
    advice: adviseOnShape(value),
  };
}

/** Truncates a line for an error message. */
export function truncateLine(line: string): string {
  return truncate(line, MAX_QUOTED_LENGTH);
}

/**
 * Keeps integers beyond 2^53 as they were written, because 64-bit ids may differ only in the last
 * digits, which a double would lose.
 */
function preserveLongIntegers(
  _key: string,
  value: unknown,
  context?: { readonly source?: string },
): unknown {
  if (typeof value !== "number" || Number.isSafeInteger(value)) return value;
  const { rawJSON } = JSON as unknown as { rawJSON(text: string): unknown };
  return /^-?\d+$/.test(context!.source!) ? rawJSON(context!.source!) : value;
}

function isObject(value: unknown): value is Body {
  return value instanceof Object && !Array.isArray(value);
}

function isTooDeep(line: string): boolean {
  let depth = 0;
  let inString = false;
  for (let i = 0; i < line.length && depth <= MAX_DEPTH; i++) {
    const character = line[i];
    if (character === "\\") i++;
    else if (character === '"') inString = !inString;
    else if (inString) continue;
    else if (character === "[" || character === "{") depth++;
    else if (character === "]" || character === "}") depth--;
  }
  return depth > MAX_DEPTH;
}

/** Guesses why a line isn't JSON. */
function adviseOnSyntax(line: string): string {
  if (/^\{.*\}\s*(?:\\n)?\{"/.test(line.slice(0, 10_000))) {
    return "It has several messages: end each with a newline, and let only one thread print at a time";
  }
  if (/^\{\s*(?:'|:\w)/.test(line)) {
    return "That is how the language prints an object: write it as JSON, in Python with json.dumps";
  }
  if (/^b['"]/.test(line)) return "That is how Python prints bytes: print text";
  if (line === "{") return "A message has to be on one line: don't indent it";
  if (/^\{.*\b(?:NaN|Infinity)\b/.test(line)) return "JSON has neither NaN nor Infinity";
  if (line.startsWith('{"')) {
    return "Write messages with a library for JSON, and let only one thread print at a time";
  }
  return "Stdout is only for messages: print everything else to stderr";
}

function adviseOnShape(value: unknown): string {
  if (typeof value === "string") {
    return `${MESSAGE_FORMAT_HINT}, not a string: was it encoded twice?`;
  }
  if (!isObject(value)) return `${MESSAGE_FORMAT_HINT}: print everything else to stderr`;
  const name = ["src", "dest"].find((name) => typeof value[name] !== "string") ?? "body";
  if (name === "src" && value.src === null) return `"src" is null: keep the "node_id" of init`;
  if (value[name] === undefined) return `${MESSAGE_FORMAT_HINT}, and this one has no "${name}"`;
  return `${MESSAGE_FORMAT_HINT}, with names as strings, and this one has "${name}": ${
    briefJson(value[name], 40)
  }`;
}
