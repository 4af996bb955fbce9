/**
 * Parses the log of one or more processes, written by mpcomm or by any other program: JSON lines as
 * in `json_lines.ts`, or a table.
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

import { MAX_LOGGED_PROCESSES, type Millis, type ProcessId } from "../base/process.ts";
import { EVENT_KINDS, Journal, MULTICAST } from "./journal.ts";
import { MAX_PROBLEMS, type Problem, readLines } from "./json_lines.ts";
import { isIntegerIn, isTime, type JsonObject } from "./json_values.ts";
import { LineParser, parseTruncatedRecord } from "./line_fields.ts";
import { NUMBER_MAX, type ProcessKeys, tooManyProcesses } from "./process_keys.ts";
import { readView } from "./view_lines.ts";

/** The largest sequence number and size that a journal's columns can hold. */
const MAX_SEQ = 2 ** 32 - 1;
const MAX_SIZE_BYTES = 2 ** 31 - 1;
/**
 * How many unknown event kinds are counted. As many again are allowed for kinds that may concern
 * messages.
 */
const MAX_KINDS = 50;
const ABOUT_MESSAGES = /deliver|cast|^sen[dt]/i;

/** The marker at the start of a run in a log. */
export interface RunMark {
  /**
   * The run's ID, common to the logs of all its processes. Null if an older comparison server ran
   * it.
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
  readonly mark: RunMark | null;
  /** Whether the process finished the run; null if the log has no end marker. */
  readonly isComplete: boolean | null;
  /**
   * One journal for each process with events, in order of appearance. Processes are numbered by
   * {@linkcode ProcessKeys}.
   */
  readonly journals: readonly Journal[];
  /**
   * Whether some lines were unreadable. A truncated event at the end of a marked run doesn't count,
   * since the missing end marker already shows it.
   */
  readonly hasHoles: boolean;
}

export interface ParsedLog {
  /** Empty if the log has no events. */
  readonly parts: readonly LogPart[];
  /** The first unreadable lines. */
  readonly problems: readonly Problem[];
  /** The number of unreadable lines. */
  readonly unreadable: number;
  /** Whether no event names its process, so that the journal belongs to the file's owner. */
  readonly isAnonymous: boolean;
  /** Whether only some events name their process. */
  readonly isMixed: boolean;
  /** The number of events of each ignored kind. */
  readonly others: ReadonlyMap<string, number>;
}

interface Part {
  mark: RunMark | null;
  isComplete: boolean | null;
  journals: Map<ProcessId, Journal>;
  /** Whether an event is truncated. */
  isTorn: boolean;
  /** Whether a line follows the truncated event, or a line is unreadable for another reason. */
  hasHoles: boolean;
}

function newPart(mark: RunMark | null): Part {
  return { mark, isComplete: null, journals: new Map(), isTorn: false, hasHoles: false };
}

/**
 * Parses a log from UTF-8 bytes.
 *
 * @param file The file's name, for reporting problems.
 * @param keys Numbers the processes; shared by all logs of a folder.
 * @param owner The process that the file is named after. It gets the events that name no process.
 * @throws {Error} if the log mentions too many processes.
 */
export async function parseLog(
  bytes: AsyncIterable<Uint8Array>,
  file: string,
  keys: ProcessKeys,
  owner: string,
): Promise<ParsedLog> {
  const reader = new LogParser(keys, owner);
  const problems: Problem[] = [];
  let line = 0;
  let unreadable = 0;
  for await (const { lines } of readLines(bytes)) {
    for (const text of lines) {
      line++;
      if (text !== null && text.trim() === "") continue;
      const reason = reader.read(text);
      if (reason === null) continue;
      unreadable++;
      if (problems.length < MAX_PROBLEMS) problems.push({ file, line, reason });
    }
  }
  const { others, isAnonymous, isMixed } = reader;
  return { parts: reader.parts(), problems, unreadable, isAnonymous, isMixed, others };
}

class LogParser {
  readonly others = new Map<string, number>();
  /** Whether there are events, and none has named a process yet. */
  isAnonymous = false;
  /** Whether any event names its process. */
  #hasNamed = false;
  /** Whether any event's process is neither named nor implied by its sender. */
  #hasUnnamed = false;
  /** Whether a view was read. Until then, an event called "view" may mean something else. */
  #hasViews = false;
  readonly #keys: ProcessKeys;
  readonly #owner: string;
  readonly #fields = new LineParser();
  readonly #parts: Part[] = [newPart(null)];
  /** The process for events that don't name one; null until it is known. */
  #process: ProcessId | null = null;

  constructor(keys: ProcessKeys, owner: string) {
    this.#keys = keys;
    this.#owner = owner;
  }

  get isMixed(): boolean {
    return this.#hasNamed && this.#hasUnnamed;
  }

  parts(): LogPart[] {
    return this.#parts.filter(({ mark, journals }) => mark !== null || journals.size > 0)
      .map(({ mark, isComplete, journals, isTorn, hasHoles }) => ({
        mark,
        isComplete,
        journals: [...journals.values()],
        hasHoles: hasHoles || (isTorn && mark === null),
      }));
  }

  /** Parses one line, which is null if it was too long. Returns why it is unreadable, or null. */
  read(line: string | null): string | null {
    const reason = line === null
      ? "Line too long: put each event on its own line"
      : this.#read(line);
    // After a start marker, this is already the new part.
    const part = this.#parts.at(-1)!;
    if (part.isTorn) part.hasHoles = true;
    else if (reason !== null) {
      part.isTorn = line !== null && parseTruncatedRecord(line) !== null;
      part.hasHoles ||= !part.isTorn;
    }
    return reason;
  }

  #read(line: string): string | null {
    let fields: JsonObject | null;
    try {
      fields = this.#fields.read(line);
    } catch (error) {
      return (error as SyntaxError).message;
    }
    if (fields === null) return null;
    const { event = isDelivery(fields) ? "deliver" : undefined } = fields;
    if (event === undefined) return describeMissingKind(fields);
    if (event === "") return '"event" is empty';
    if (typeof event !== "string") return `"event" is ${formatValue(event)}, not a string`;
    const kind = KIND_NUMBERS.get(event);
    if (kind !== undefined) return this.#append(kind, fields);
    const isRead = event === "view" ? this.#readView(fields) : this.#readMark(event, fields);
    if (isRead) return null;
    if (event === "view" && this.#hasViews) {
      return 'Not a valid view: check "process", "number", "members", "left" and "restored"';
    }
    this.#countOther(event);
    return null;
  }

  #countOther(kind: string): void {
    const count = this.others.get(kind) ?? 0;
    const limit = ABOUT_MESSAGES.test(kind) ? 2 * MAX_KINDS : MAX_KINDS;
    if (count > 0 || this.others.size < limit) this.others.set(kind, count + 1);
  }

  #append(kind: number, fields: JsonObject): string | null {
    if (fields.sender === undefined && kind !== MULTICAST) {
      return describeMissingField("sender", fields);
    }
    if (fields.seq === undefined) return describeMissingField("seq", fields);
    if (fields.process !== undefined) this.#hasNamed = true;
    // A multicast's process is its sender.
    const process = this.#resolveProcess(
      fields.process ?? (kind === MULTICAST ? fields.sender : null),
    );
    if (process < 0) return describeBadProcess("process", fields.process ?? fields.sender);
    const sender = fields.sender === undefined ? process : this.#keys.add(fields.sender);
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
    const process = this.#keys.add(fields.process);
    if (process < 0) return false;
    const after = this.#parts.at(-1)!.journals.get(process)?.length ?? 0;
    const view = readView(fields, after, this.#keys);
    if (view === null) return false;
    this.#getJournal(this.#resolveProcess(fields.process)).view(view);
    this.#hasViews = true;
    return true;
  }

  #getJournal(process: ProcessId): Journal {
    const { journals } = this.#parts.at(-1)!;
    let journal = journals.get(process);
    if (journal === undefined) journals.set(process, journal = new Journal(process));
    return journal;
  }

  #resolveProcess(named: unknown): number {
    if (named === undefined || named === null) {
      this.#hasUnnamed = true;
      if (this.#process === null) {
        this.isAnonymous = true;
        this.#process = this.#keys.add(this.#owner);
      }
      return this.#process;
    }
    const number = this.#keys.add(named);
    if (number < 0) return number;
    if (this.isAnonymous) this.#adopt(number);
    this.#process ??= number;
    return number;
  }

  /** Reassigns the earlier events, which named no process, to the first process that is named. */
  #adopt(process: ProcessId): void {
    const { journals } = this.#parts.at(-1)!;
    const columns = journals.get(this.#process!)?.columns();
    journals.delete(this.#process!);
    if (columns !== undefined) {
      columns.kind.forEach((kind, i) => {
        if (kind === MULTICAST) columns.sender[i] = process;
      });
      journals.set(process, new Journal(process, columns));
    }
    this.#process = process;
    this.isAnonymous = false;
  }

  /** Parses a run's start or end marker. Returns whether the event is one. */
  #readMark(event: string, fields: JsonObject): boolean {
    if (event === "start") {
      const mark = toMark(fields);
      if (mark === null) return false;
      this.#process = this.#keys.add(mark.process);
      const { mark: earlier, journals, hasHoles } = this.#parts.at(-1)!;
      const part = newPart(mark);
      // Unreadable lines before the first run count against that run.
      part.hasHoles = hasHoles && earlier === null && journals.size === 0;
      this.#parts.push(part);
      return true;
    }
    const part = this.#parts.at(-1)!;
    if (event !== "end" || part.mark === null || typeof fields.complete !== "boolean") return false;
    part.isComplete = fields.complete;
    return true;
  }
}

const KIND_NUMBERS = new Map<unknown, number>(EVENT_KINDS.map((kind, number) => [kind, number]));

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

/** Explains why an event without a kind is rejected. */
function describeMissingKind(fields: JsonObject): string {
  const others = Object.keys(fields).filter((name) => !DELIVERY_FIELDS.has(name));
  if (!("sender" in fields && "seq" in fields) || others.length > 3) {
    return describeMissingField("event", fields);
  }
  const names = others.map(formatValue).join(", ");
  return `"event" is missing, and ${names} may mean that this isn't a delivery`;
}

function toMark({ run, order, process, peers, name }: JsonObject): RunMark | null {
  if (typeof order !== "string" || !isIntegerIn(peers, 1, Infinity)) return null;
  if (!isIntegerIn(process, 0, peers - 1)) return null;
  if (peers > MAX_LOGGED_PROCESSES) throw tooManyProcesses();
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
  return `"${name}" is missing; there are only ${names.join(", ")}`;
}

function describeBadProcess(name: string, value: unknown): string {
  return `"${name}" is ${
    formatValue(value)
  }, neither a name nor a whole number from 0 to ${NUMBER_MAX}`;
}

const SHOWN_LENGTH = 40;

/** Formats a value from a file for an error message: truncated, and without control characters. */
function formatValue(value: unknown): string {
  const text = (typeof value === "number" ? String(value) : JSON.stringify(value)).replaceAll(
    /[^\x20-\x7e]/g,
    "?",
  );
  return text.length > SHOWN_LENGTH ? text.slice(0, SHOWN_LENGTH - 3) + "..." : text;
}
