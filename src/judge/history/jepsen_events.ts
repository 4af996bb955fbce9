/**
 * Reads a Jepsen history: a sequence of events, each the invocation or the completion of a call.
 * Here is an event in EDN, one in JSON, and one in a log:
 *
 * ```text
 * {:process 0, :type :invoke, :f :read, :value nil}
 * {"process":0,"type":"ok","f":"read","value":3}
 * INFO  jepsen.util - 1  :invoke  :cas  [3 4]
 * ```
 *
 * An event's position is its time. As in Knossos and Elle, `:time` and `:index` aren't used.
 */

import { briefJson } from "../../base/json_text.ts";
import { checkDecoded } from "../../base/undecodable.ts";
import { findDuplicateKey } from "../../history/duplicate_key.ts";
import { decodeWithLineFeeds, ProblemList, readLines } from "../../history/json_lines.ts";
import {
  catchSyntaxError,
  isObject,
  type JsonObject,
  parseObject,
} from "../../history/json_values.ts";
import { parseEdn } from "./edn.ts";
import type { JepsenFormat } from "./history_format.ts";
import { type Call, CallMatcher, isTransaction } from "./jepsen_calls.ts";
import { FormScanner, RecordSplitter } from "./record_splitter.ts";

const EVENT_TYPES: readonly unknown[] = ["invoke", "ok", "fail", "info"];

/** An event in a log, with or without the logger's prefix. */
const TEXT_EVENT = /(?:^|\s)(\d+|:nemesis)\s+:(invoke|ok|fail|info)\s+(\S+)\s+(\S.*)$/s;
/** Text that belongs to an event: a process after the logger's name, or a type and a function. */
const EVENT_FRAGMENT = /jepsen\.(?:util|print)[\s:-]+\d+\s|\d\s+:(?:invoke|ok|fail|info)\s+:/;
/** EDN's way to comment out a map or a list, which may have a tag. */
const DISCARDED_FORM = /^#_[\s,]*(?:#[a-z][^\s{[(]*\s*)?[{[(]/i;
const SEVERAL_EVENTS = "Several events on one line: put each on its own line";
/** Logs repeat a few short values, which are parsed only once. */
const MAX_CACHED_VALUES = 10_000;

/** Reads one file. */
export class JepsenReader {
  readonly matcher = new CallMatcher((line, reason) => this.#addProblem(line, reason));
  readonly problems = new ProblemList();
  eventCount = 0;
  /** The events of the nemesis, the process that injects faults. They aren't operations. */
  nemesisEventCount = 0;
  /** The lines of a log that aren't events. */
  otherLineCount = 0;
  /** Whether a call is marked `:final?`, as the reads that end a test of eventual consistency. */
  hasFinalReads = false;
  /** The line at which the file ends prematurely, or null. */
  truncatedLine: number | null = null;
  readonly #file: string;
  /** Whether the next line of a log can only be an event, as in a file without a logger's prefix. */
  #expectsEvent = false;
  readonly #cachedValues = new Map<string, unknown>();

  /** `file` is the name in error reports. */
  constructor(file: string) {
    this.#file = file;
  }

  async read(bytes: AsyncIterable<Uint8Array>, format: JepsenFormat): Promise<void> {
    if (format === "text") return await this.#readLog(bytes);
    const splitter = new RecordSplitter((text) => {
      if (DISCARDED_FORM.test(text)) return;
      const parse = format === "edn" ? parseEdnEvent : parseJsonEvent;
      const reason = catchSyntaxError(() => {
        checkDecoded(text);
        this.#addEvent(parse(text), splitter.line);
      });
      if (reason !== null) this.#addProblem(splitter.line, reason);
    });
    for await (const text of decodeWithLineFeeds(bytes)) {
      const reason = catchSyntaxError(() => splitter.push(text));
      if (reason === null) continue;
      return this.#addProblem(splitter.line, `${reason}. The rest of the file can't be read`);
    }
    if (splitter.isIncomplete) this.truncatedLine = splitter.line;
  }

  async #readLog(bytes: AsyncIterable<Uint8Array>): Promise<void> {
    let line = 0;
    let lastEventLine = -1;
    for await (const { lines, isTerminated } of readLines(bytes)) {
      for (const text of lines) {
        line++;
        const { eventCount } = this;
        const reason = text === null
          ? "Line too long"
          : catchSyntaxError(() => this.#readLogLine(text, line));
        if (this.eventCount > eventCount) lastEventLine = line;
        // The start of an event's line may look like another line, or like a shorter event.
        const mayBePartial = reason !== null || lastEventLine === line - 1 ||
          this.matcher.hasOpenCalls;
        if (!isTerminated && text?.trim() && mayBePartial) this.truncatedLine = line;
        else if (reason !== null) this.#addProblem(line, reason);
      }
    }
  }

  #readLogLine(text: string, line: number): void {
    checkDecoded(text);
    if (/^[\s,;]*$/.test(text)) return; // Blank, or an empty row of a spreadsheet.
    const match = TEXT_EVENT.exec(text);
    if (match === null) {
      if (this.#expectsEvent || EVENT_FRAGMENT.test(text)) {
        throw new SyntaxError("An event needs a process, a type, a function and a value");
      }
      this.otherLineCount++;
      return;
    }
    const [, process, type, f, rest = ""] = match;
    if (EVENT_FRAGMENT.test(text.slice(0, match.index))) throw new SyntaxError(SEVERAL_EVENTS);
    // The value may be followed by an error, which is free text and may have more lines. So may a
    // nemesis event's value.
    this.#expectsEvent = false;
    if (process === ":nemesis") {
      if (EVENT_FRAGMENT.test(rest)) throw new SyntaxError(SEVERAL_EVENTS);
      return this.#addEvent({ process, type }, line);
    }
    const end = /^[[({"#]/.test(rest) ? new FormScanner().scan(rest) : rest.search(/\s|$/);
    if (end < 0) throw new SyntaxError("The value's brackets or quotes aren't closed");
    if (EVENT_FRAGMENT.test(rest.slice(end - 1))) throw new SyntaxError(SEVERAL_EVENTS);
    const value = this.#parseLogValue(rest.slice(0, end));
    const error = rest.slice(end).trim() || undefined;
    this.#expectsEvent = error === undefined && text.slice(0, match.index).trim() === "";
    this.#addEvent({ process, type, f: f === "nil" ? null : f, value, error }, line);
  }

  #parseLogValue(text: string): unknown {
    if (this.#cachedValues.has(text)) return this.#cachedValues.get(text);
    if (!/^[[({"#]/.test(text)) new FormScanner().scan(text); // Rejects stray brackets.
    const value = parseEdn(text);
    if (this.#cachedValues.size < MAX_CACHED_VALUES) this.#cachedValues.set(text, value);
    return value;
  }

  #addProblem(line: number, reason: string): void {
    this.problems.addProblem({ file: this.#file, line, reason });
  }

  /** @throws {SyntaxError} if the event is invalid, or doesn't fit the events before it. */
  #addEvent(event: JsonObject, line: number): void {
    const position = this.eventCount++;
    const process = toOptionalName(event.process, "process");
    if (process === "nemesis") {
      this.nemesisEventCount++;
      return;
    }
    const type = toName(event.type, "type");
    if (!EVENT_TYPES.includes(type)) {
      throw new SyntaxError(`The type ${briefJson(type)} isn't invoke, ok, fail or info`);
    }
    const f = toOptionalName(event.f, "f");
    if (process === null && !isTransaction(f)) {
      throw new SyntaxError("The event's process is missing");
    }
    if (event["final?"] === true) this.hasFinalReads = true;
    const { key, value } = event;
    const error = event.error ?? event.exception;
    const callEvent = { process, f, key, value, error, position, line };
    if (type === "invoke") this.matcher.invoke(callEvent);
    else this.matcher.complete(callEvent, type as Call["outcome"]);
  }
}

function parseEdnEvent(text: string): JsonObject {
  if (text.startsWith("#_")) throw new SyntaxError("#_ must stand directly before an event");
  const event = parseEdn(text);
  if (!isObject(event)) throw new SyntaxError("An event must be a map");
  return event;
}

function parseJsonEvent(text: string): JsonObject {
  const event = parseObject(text);
  const key = findDuplicateKey(text, event);
  if (key !== null) throw new SyntaxError(`${briefJson(key)} occurs twice: write it once`);
  return event;
}

function toOptionalName(value: unknown, field: string): string | null {
  return value === undefined || value === null ? null : toName(value, field);
}

/** Some converters to JSON keep the colon of a keyword. */
function toName(value: unknown, field: string): string {
  if (typeof value === "number") return String(value);
  if (typeof value === "string") return value.startsWith(":") ? value.slice(1) : value;
  const problem = value === undefined ? "is missing" : `is ${briefJson(value, 40)}, not a name`;
  throw new SyntaxError(`The event's ${field} ${problem}`);
}
