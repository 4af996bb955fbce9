/**
 * Parses the log of one or more processes, written by mpcomm or by any other program: JSON lines as
 * in `json_lines.ts`, a table, or a Python list as in `pair_list.ts`.
 *
 * An event belongs to the process that it names. The fallbacks are the first process named in the
 * file, and then the process that the file is named after. An event without a kind is a delivery.
 * Blank lines are skipped. Unreadable lines are reported and skipped, after which the log may have
 * holes.
 *
 * A file may hold several consecutive runs, each between a start and an end marker:
 *
 * ```json
 * {"event":"start","run":"6f1c","order":"lamport","process":0,"peers":3,"name":"a"}
 * {"event":"end","run":"6f1c","process":0,"complete":true}
 * ```
 */

import { truncate } from "../base/json_text.ts";
import { MAX_LOGGED_PROCESSES, type Millis, type ProcessId } from "../base/process.ts";
import { DELIVER, EVENT_KINDS, Journal, MULTICAST } from "./journal.ts";
import { type Problem, ProblemList, readLines } from "./json_lines.ts";
import { isIntegerIn, isTime, type JsonObject } from "./json_values.ts";
import { isTruncatedRecord, LineParser } from "./line_fields.ts";
import { detectPairLayout, type PairList, parsePairList } from "./pair_list.ts";
import { peek } from "./peek.ts";
import {
  MAX_NUMERIC_KEY,
  type ProcessNumbering,
  tooManyProcessesError,
} from "./process_numbering.ts";
import { readView } from "./view_lines.ts";

/** How much of a log is used to detect its format. */
export const HEAD_BYTES = 65_536;
/** The largest sequence number and size that a journal's columns can hold. */
const MAX_SEQ = 2 ** 32 - 1;
const MAX_SIZE_BYTES = 2 ** 31 - 1;
/**
 * The maximum number of distinct unknown event kinds to count. The limit is doubled for kinds that
 * look like sends or deliveries.
 */
const MAX_UNKNOWN_KINDS = 50;
const MESSAGE_EVENT_PATTERN = /deliver|cast|^sen[dt]/i;

/** The marker at the start of a run in a log. */
export interface RunStartMarker {
  /**
   * The run's ID, common to the logs of all its processes. Null if the run was started by an older
   * `mpcomm compare`.
   */
  readonly run: string | null;
  readonly order: string;
  readonly process: ProcessId;
  /** The size of the group. */
  readonly peers: number;
  readonly name: string | null;
}

/** One run in a log. */
export interface LogPart {
  /** Null if the log doesn't mark its runs. */
  readonly marker: RunStartMarker | null;
  /** Whether the process finished the run; null if the log has no end marker. */
  readonly isComplete: boolean | null;
  /**
   * One journal for each process with events, in order of appearance. Processes are numbered by
   * {@linkcode ProcessNumbering}.
   */
  readonly journals: readonly Journal[];
  /**
   * Whether some lines were unreadable. A truncated event at the end of a marked run doesn't count,
   * since the missing end marker already shows that the log is incomplete.
   */
  readonly hasGaps: boolean;
}

export interface ParsedLog {
  /** Empty if the log has no events. */
  readonly parts: readonly LogPart[];
  /** The first unreadable lines. */
  readonly problems: readonly Problem[];
  /** The number of unreadable lines. */
  readonly unreadableCount: number;
  /**
   * Whether no event names its process. The events then belong to the process that the file is
   * named after.
   */
  readonly isAnonymous: boolean;
  /** Whether only some events name their process. */
  readonly isMixed: boolean;
  /** The number of events of each ignored kind. */
  readonly ignoredKindCounts: ReadonlyMap<string, number>;
}

interface PartState {
  marker: RunStartMarker | null;
  isComplete: boolean | null;
  journals: Map<ProcessId, Journal>;
  hasTruncatedEvent: boolean;
  /** Whether a line follows the truncated event, or a line is unreadable for another reason. */
  hasUnreadableLines: boolean;
}

function newPart(marker: RunStartMarker | null): PartState {
  return {
    marker,
    isComplete: null,
    journals: new Map(),
    hasTruncatedEvent: false,
    hasUnreadableLines: false,
  };
}

/**
 * Parses a log from UTF-8 bytes.
 *
 * @param file The file's name, for reporting problems.
 * @param numbering Assigns process numbers; shared by all logs of a folder.
 * @param owner The process that the file is named after. Events that name no process are attributed
 * to it.
 * @throws {Error} if the log mentions too many processes.
 */
export async function parseLog(
  bytes: AsyncIterable<Uint8Array>,
  file: string,
  numbering: ProcessNumbering,
  owner: string,
): Promise<ParsedLog> {
  const parser = new LogParser(numbering, owner);
  const list = new ProblemList();
  const report: ReportProblem = (line, reason) => list.addProblem({ file, line, reason });
  const { head, chunks } = await peek(bytes, HEAD_BYTES);
  const pairLayout = detectPairLayout(new TextDecoder().decode(head));
  if (pairLayout === null) await parseLines(chunks, parser, report);
  else parser.readPairs(await parsePairList(chunks, pairLayout), report);
  const { ignoredKindCounts, isAnonymous, isMixed } = parser;
  return {
    parts: parser.parts(),
    problems: list.problems,
    unreadableCount: list.problemCount,
    isAnonymous,
    isMixed,
    ignoredKindCounts,
  };
}

type ReportProblem = (line: number, reason: string) => void;

async function parseLines(
  bytes: AsyncIterable<Uint8Array>,
  parser: LogParser,
  report: ReportProblem,
): Promise<void> {
  let lineNumber = 0;
  for await (const { lines } of readLines(bytes)) {
    for (const text of lines) {
      lineNumber++;
      if (text !== null && text.trim() === "") continue;
      const reason = parser.read(text);
      if (reason !== null) report(lineNumber, reason);
    }
  }
}

class LogParser {
  readonly ignoredKindCounts = new Map<string, number>();
  /** Whether there are events, and none has named a process yet. */
  isAnonymous = false;
  /** Whether any event names its process. */
  #hasNamedEvent = false;
  /** Whether any event's process is neither named nor implied by its sender. */
  #hasUnnamedEvent = false;
  /**
   * Whether a valid view was read. Until then, an event called "view" may be unrelated to
   * membership.
   */
  #hasViews = false;
  readonly #numbering: ProcessNumbering;
  readonly #owner: string;
  readonly #lineParser = new LineParser();
  readonly #parts: PartState[] = [newPart(null)];
  /** The process for events that don't name one; null until it is known. */
  #defaultProcess: ProcessId | null = null;

  constructor(numbering: ProcessNumbering, owner: string) {
    this.#numbering = numbering;
    this.#owner = owner;
  }

  get isMixed(): boolean {
    return this.#hasNamedEvent && this.#hasUnnamedEvent;
  }

  parts(): LogPart[] {
    return this.#parts.filter(({ marker, journals }) => marker !== null || journals.size > 0)
      .map(({ marker, isComplete, journals, hasTruncatedEvent, hasUnreadableLines }) => ({
        marker,
        isComplete,
        journals: [...journals.values()],
        hasGaps: hasUnreadableLines || (hasTruncatedEvent && marker === null),
      }));
  }

  /**
   * Parses one line; `line` is null if it was too long. Returns the reason why the line is
   * unreadable, or null on success.
   */
  read(line: string | null): string | null {
    const reason = line === null
      ? "Line too long: put each event on its own line"
      : this.#parseLine(line);
    // If the line was a start marker, this is the part that the marker has just opened.
    const part = this.#parts.at(-1)!;
    if (part.hasTruncatedEvent) part.hasUnreadableLines = true;
    else if (reason !== null) {
      part.hasTruncatedEvent = line !== null && isTruncatedRecord(line);
      part.hasUnreadableLines ||= !part.hasTruncatedEvent;
    }
    return reason;
  }

  /** Reads a list of pairs as the deliveries of the process that the file is named after. */
  readPairs({ pairs, error }: PairList, report: ReportProblem): void {
    const part = this.#parts.at(-1)!;
    const reportGap: ReportProblem = (line, reason) => {
      part.hasUnreadableLines = true;
      report(line, reason);
    };
    for (const { sender, seq, line } of pairs) {
      const reason = this.#appendEvent(DELIVER, { sender, seq });
      if (reason !== null) reportGap(line, reason);
    }
    if (error !== null) reportGap(error.line, error.reason);
    // An empty list still shows that the process took part.
    else if (pairs.length === 0) this.#getJournal(this.#resolveProcess(null));
  }

  #parseLine(line: string): string | null {
    let fields: JsonObject | null;
    try {
      fields = this.#lineParser.read(line);
    } catch (error) {
      return (error as SyntaxError).message;
    }
    if (fields === null) return null;
    const { event = isDelivery(fields) ? "deliver" : undefined } = fields;
    if (event === undefined) return describeMissingKind(fields);
    if (event === "") return '"event" is empty';
    if (typeof event !== "string") return `"event" is ${formatValue(event)}, not a string`;
    const kind = KIND_CODES.get(event);
    if (kind !== undefined) return this.#appendEvent(kind, fields);
    const isRecognized = event === "view"
      ? this.#readView(fields)
      : this.#readMarker(event, fields);
    if (isRecognized) return null;
    if (event === "view" && this.#hasViews) {
      return 'Not a valid view: check "process", "number", "members", "left" and "restored"';
    }
    this.#countIgnoredKind(event);
    return null;
  }

  #countIgnoredKind(kind: string): void {
    const count = this.ignoredKindCounts.get(kind) ?? 0;
    const limit = MESSAGE_EVENT_PATTERN.test(kind) ? 2 * MAX_UNKNOWN_KINDS : MAX_UNKNOWN_KINDS;
    if (count > 0 || this.ignoredKindCounts.size < limit) {
      this.ignoredKindCounts.set(kind, count + 1);
    }
  }

  #appendEvent(kind: number, fields: JsonObject): string | null {
    if (fields.sender === undefined && kind !== MULTICAST) {
      return describeMissingField("sender", fields);
    }
    if (fields.seq === undefined) return describeMissingField("seq", fields);
    if (fields.process !== undefined) this.#hasNamedEvent = true;
    // A multicast's process is its sender.
    const process = this.#resolveProcess(
      fields.process ?? (kind === MULTICAST ? fields.sender : null),
    );
    if (process < 0) return describeBadProcess("process", fields.process ?? fields.sender);
    const sender = fields.sender === undefined ? process : this.#numbering.add(fields.sender);
    if (sender < 0) return describeBadProcess("sender", fields.sender);
    if (kind === MULTICAST && sender !== process) {
      return `"process" is ${
        formatValue(fields.process)
      }, but only the sender multicasts a message: ${formatValue(fields.sender)}`;
    }
    const seq = toNumber(fields.seq);
    if (!isIntegerIn(seq, 0, MAX_SEQ)) {
      return `"seq" is ${formatValue(fields.seq)}, not a whole number from 0 to ${MAX_SEQ}`;
    }
    const time = toNumber(fields.time);
    const size = toNumber(fields.size);
    this.#getJournal(process).append(
      kind,
      sender,
      seq,
      isIntegerIn(time, 0, Number.MAX_SAFE_INTEGER) ? time : NaN,
      toTime(toNumber(fields.at)),
      isIntegerIn(size, 0, MAX_SIZE_BYTES) ? size : -1,
    );
    return null;
  }

  /** Parses a view event. Returns whether the event is a valid view. */
  #readView(fields: JsonObject): boolean {
    const process = this.#numbering.add(fields.process);
    if (process < 0) return false;
    const eventCount = this.#parts.at(-1)!.journals.get(process)?.length ?? 0;
    const view = readView(fields, eventCount, this.#numbering);
    if (view === null) return false;
    this.#getJournal(this.#resolveProcess(fields.process)).recordView(view);
    this.#hasViews = true;
    return true;
  }

  #getJournal(process: ProcessId): Journal {
    const { journals } = this.#parts.at(-1)!;
    let journal = journals.get(process);
    if (journal === undefined) journals.set(process, journal = new Journal(process));
    return journal;
  }

  #resolveProcess(processKey: unknown): number {
    if (processKey === undefined || processKey === null) {
      this.#hasUnnamedEvent = true;
      if (this.#defaultProcess === null) {
        this.isAnonymous = true;
        this.#defaultProcess = this.#numbering.add(this.#owner);
      }
      return this.#defaultProcess;
    }
    const process = this.#numbering.add(processKey);
    if (process < 0) return process;
    if (this.isAnonymous) this.#reassignAnonymousEvents(process);
    this.#defaultProcess ??= process;
    return process;
  }

  /** Reassigns the earlier events, which named no process, to the first process that is named. */
  #reassignAnonymousEvents(process: ProcessId): void {
    const { journals } = this.#parts.at(-1)!;
    const columns = journals.get(this.#defaultProcess!)?.columns();
    journals.delete(this.#defaultProcess!);
    if (columns !== undefined) {
      columns.kind.forEach((kind, i) => {
        if (kind === MULTICAST) columns.sender[i] = process;
      });
      journals.set(process, new Journal(process, columns));
    }
    this.#defaultProcess = process;
    this.isAnonymous = false;
  }

  /** Parses a run's start or end marker. Returns whether the event is one. */
  #readMarker(event: string, fields: JsonObject): boolean {
    if (event === "start") {
      const marker = parseMarker(fields);
      if (marker === null) return false;
      this.#defaultProcess = this.#numbering.add(marker.process);
      const { marker: previousMarker, journals, hasUnreadableLines } = this.#parts.at(-1)!;
      const part = newPart(marker);
      // Unreadable lines before the first run are attributed to that run.
      part.hasUnreadableLines = hasUnreadableLines && previousMarker === null &&
        journals.size === 0;
      this.#parts.push(part);
      return true;
    }
    const part = this.#parts.at(-1)!;
    if (event !== "end" || part.marker === null || typeof fields.complete !== "boolean") {
      return false;
    }
    part.isComplete = fields.complete;
    return true;
  }
}

const KIND_CODES = new Map<unknown, number>(EVENT_KINDS.map((kind, code) => [kind, code]));

/**
 * The fields allowed in a delivery without an `event`. Any other field suggests a different kind of
 * event.
 */
const DELIVERY_FIELDS = new Set([
  "process",
  "sender",
  "seq",
  "time",
  "at",
  "size",
  "clock",
  "timestamp",
  "text",
  "message",
  "payload",
  "content",
  "data",
]);

function isDelivery(fields: JsonObject): boolean {
  return "sender" in fields && Object.keys(fields).every((name) => DELIVERY_FIELDS.has(name));
}

/** Returns whether a record has the fields of an event or a start marker, valid or not. */
export function isEvent(fields: JsonObject): boolean {
  const { event } = fields;
  if (event === "start") return "order" in fields && "peers" in fields;
  if (!("seq" in fields)) return false;
  if (event === undefined) return isDelivery(fields);
  return event === "multicast" || "process" in fields ||
    ("sender" in fields && KIND_CODES.has(event));
}

/** Explains why an event without a kind is rejected. */
function describeMissingKind(fields: JsonObject): string {
  const unknownFields = Object.keys(fields).filter((name) => !DELIVERY_FIELDS.has(name));
  if (!("sender" in fields && "seq" in fields) || unknownFields.length > 3) {
    return describeMissingField("event", fields);
  }
  const names = unknownFields.map(formatValue).join(", ");
  return `"event" is missing, and ${names} suggests that this may not be a delivery`;
}

function parseMarker({ run, order, process, peers, name }: JsonObject): RunStartMarker | null {
  if (typeof order !== "string" || !isIntegerIn(peers, 1, Infinity)) return null;
  if (!isIntegerIn(process, 0, peers - 1)) return null;
  if (peers > MAX_LOGGED_PROCESSES) throw tooManyProcessesError();
  return {
    run: typeof run === "string" ? run : null,
    order,
    process,
    peers,
    name: typeof name === "string" ? name : null,
  };
}

/** In tables, numbers are strings. */
function toNumber(value: unknown): unknown {
  return typeof value === "string" && /^\s*-?\d+(\.\d+)?\s*$/.test(value) ? Number(value) : value;
}

/** Converts milliseconds or an ISO 8601 timestamp. Returns NaN for any other form. */
function toTime(value: unknown): Millis {
  if (isTime(value)) return value;
  const isDate = typeof value === "string" && /^\d{4}-\d\d-\d\dT\d\d:\d\d/.test(value);
  const at = isDate ? Date.parse(value) : NaN;
  return isTime(at) ? at : NaN;
}

function describeMissingField(name: string, fields: JsonObject): string {
  const names = Object.keys(fields).slice(0, 8).map((field) => formatValue(field));
  if (names.length === 0) return `"${name}" is missing`;
  return `"${name}" is missing (fields found: ${names.join(", ")})`;
}

function describeBadProcess(name: string, value: unknown): string {
  return `"${name}" is ${
    formatValue(value)
  }, neither a name nor a whole number from 0 to ${MAX_NUMERIC_KEY}`;
}

const MAX_QUOTED_LENGTH = 40;

/** Formats a value from a file for an error message: truncated, and without control characters. */
function formatValue(value: unknown): string {
  const text = typeof value === "number" ? String(value) : JSON.stringify(value);
  return truncate(text.replaceAll(/[^\x20-\x7e]/g, "?"), MAX_QUOTED_LENGTH);
}
