/**
 * Reads any log as a sequence of opaque entries. If a file is one list, its entries are the
 * elements. Otherwise they are the non-blank lines, without surrounding white space.
 */

import { formatInteger } from "../base/plural.ts";
import type { EntryFields, EntryPattern } from "../base/entry_pattern.ts";
import { decodeWhole, INVALID_BYTES, NOT_UTF_8 } from "../base/undecodable.ts";
import { MAX_LINE_LENGTH, type Problem, ProblemList } from "./json_lines.ts";
import { isTruncatedRecord } from "./line_fields.ts";
import { scanList } from "./list_elements.ts";

/** The limit on the entries of a run, which are all kept in memory. */
export const MAX_ENTRIES = 5_000_000;
const TOO_MANY_ENTRIES = `The log has more than ${formatInteger(MAX_ENTRIES)} entries`;
const ENTRY_TOO_LONG = `An entry has more than ${formatInteger(MAX_LINE_LENGTH)} characters`;
/** Starts a participant's log, and each gap in it. Has the number before the next message's. */
const STORE_REMARK = /^# store \S+ after (\d+)/;

export interface Entry extends EntryFields {
  /** One-based. */
  readonly line: number;
}

export interface EntryLog {
  /** The name of the process that wrote the log. */
  readonly name: string;
  /** Whether the process may have been stopped before it had delivered everything. */
  readonly isPrefix: boolean;
  /** Whether it is a participant's log that skips numbers only where a remark says so. */
  readonly explainsGaps: boolean;
  /** Whether each entry has its message's number, so that equal entries are one message. */
  readonly identifiesMessages: boolean;
  readonly entries: readonly Entry[];
  /** The number of lines or elements that the pattern doesn't match. */
  readonly unmatchedCount: number;
  /** The first unreadable parts. A log that has any is damaged: entries may be missing anywhere. */
  readonly problems: readonly Omit<Problem, "file">[];
  readonly problemCount: number;
}

export interface EntryOptions {
  /** In a program's `output`, each non-blank line is an entry, whatever it looks like. */
  readonly source: "file" | "output";
  readonly pattern?: EntryPattern | undefined;
  /** Whether the process was killed or is still running. An unfinished last entry is dropped. */
  readonly isPrefix?: boolean;
}

/** Reads a log from UTF-8 bytes, in linear time. */
export function readEntryLog(name: string, bytes: Uint8Array, options: EntryOptions): EntryLog {
  const text = decodeWhole(bytes).replace(/\r\n?/g, "\n");
  const log = new EntryCollector(name, options);
  if (options.source === "output") {
    scanLines(text, log.isPrefix, (entry, line) => log.add(entry, line));
  } else if (text.includes("\0")) {
    log.report(text.slice(0, text.indexOf("\0")).split("\n").length, NOT_UTF_8);
  } else if (isParticipantLog(text)) readParticipantLog(text, log);
  else if (scanList(text, () => {}) === "not-a-list") readLineFile(text, log);
  else readList(text, log);
  return log;
}

/** Returns whether a text starts like the log of `mpcomm participant`. */
export function isParticipantLog(text: string): boolean {
  return STORE_REMARK.test(text);
}

/** Skips the remarks, which differ between participants. */
function readParticipantLog(text: string, log: EntryCollector): void {
  let lastNumber = 0;
  log.explainsGaps = true;
  log.identifiesMessages ||= !log.pattern?.fields.size;
  scanLines(text, true, (entry, line) => {
    if (entry.startsWith("#")) lastNumber = Number(STORE_REMARK.exec(entry)?.[1] ?? lastNumber);
    else if (/^\d+\t/.test(entry)) {
      if (parseInt(entry) !== ++lastNumber) log.explainsGaps = false;
      log.add(entry, line);
    } else log.report(line, "Neither a message nor a remark");
  });
  if (!text.endsWith("\n") && !log.isPrefix) log.report(0, "The last line is truncated");
}

function readLineFile(text: string, log: EntryCollector): void {
  scanLines(text, log.isPrefix, (entry, line) => {
    if (log.pattern === undefined && isUnclosedObject(entry)) {
      log.report(line, "A JSON object is truncated, or spans several lines");
    } else log.add(entry, line);
  });
}

function isUnclosedObject(line: string): boolean {
  return line.startsWith("{") && !line.endsWith("}") && isTruncatedRecord(line);
}

function readList(text: string, log: EntryCollector): void {
  const end = scanList(text, (element, line) => log.add(element, line));
  if (end === "malformed") log.report(0, "The list has mismatched brackets or quotation marks");
  if (end === "truncated" && !log.isPrefix) {
    log.report(0, "The log ends before its closing bracket, so it is truncated");
  }
}

function scanLines(
  text: string,
  needsLineBreak: boolean,
  visit: (entry: string, line: number) => void,
): void {
  for (let start = 0, line = 1; start < text.length; line++) {
    const lineBreak = text.indexOf("\n", start);
    if (lineBreak < 0 && needsLineBreak) return;
    const end = lineBreak < 0 ? text.length : lineBreak;
    const entry = text.slice(start, end).trim();
    if (entry !== "") visit(entry, line);
    start = end + 1;
  }
}

/** Applies the pattern and the limits to the entries of one log. */
class EntryCollector extends ProblemList<Omit<Problem, "file">> implements EntryLog {
  readonly name: string;
  readonly isPrefix: boolean;
  readonly pattern: EntryPattern | undefined;
  readonly entries: Entry[] = [];
  explainsGaps = false;
  identifiesMessages: boolean;
  unmatchedCount = 0;

  constructor(name: string, { pattern, isPrefix = false }: EntryOptions) {
    super();
    this.name = name;
    this.isPrefix = isPrefix;
    this.pattern = pattern;
    this.identifiesMessages = pattern?.hasMessageIds ?? false;
  }

  add(text: string, line: number): void {
    if (text.length > MAX_LINE_LENGTH) return this.report(line, ENTRY_TOO_LONG);
    const matches = this.pattern?.match(text) ?? [{ text }];
    if (matches.length === 0) this.unmatchedCount++;
    // A program's output may have NULs, which make no two entries equal.
    else if (INVALID_BYTES.test(text)) return this.report(line, NOT_UTF_8);
    for (const fields of matches) {
      if (typeof fields === "string") this.report(line, fields);
      else if (this.entries.length === MAX_ENTRIES) this.report(line, TOO_MANY_ENTRIES);
      else this.entries.push({ line, ...fields });
    }
  }

  report(line: number, reason: string): void {
    this.addProblem({ line, reason });
  }
}
