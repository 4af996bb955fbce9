/**
 * Journals as JSON lines, one event per line.
 *
 * ```json
 * {"event":"multicast","process":0,"seq":1,"time":12,"at":1732100000123.4,"size":100}
 * {"event":"receive","process":1,"sender":0,"seq":1,"time":13,"at":1732100000163.9}
 * {"event":"deliver","process":1,"sender":0,"seq":1,"time":17,"at":1732100000184}
 * ```
 *
 * Unknown values are omitted: `time` without a clock, `at`, `size`.
 *
 * Logs are streamed and line length is limited, so that neither a huge log nor a file without line
 * breaks can exhaust the memory.
 */

import { ValidatingDecoder } from "../base/undecodable.ts";
import type { ViewRecord } from "../base/view_record.ts";
import type { Journal } from "./journal.ts";
import { formatView } from "./view_lines.ts";

/** The limit on process numbers, so that a corrupt digit can't create a group of four billion. */
export const MAX_PROCESSES = 65_536;
/** The maximum number of unreadable lines that are reported per file. The rest are only counted. */
export const MAX_PROBLEMS = 100;

const OUTPUT_CHUNK_LENGTH = 65_536;

/** An unreadable part of a file. */
export interface Problem {
  readonly file: string;
  /** One-based; 0 if the problem concerns the whole file. */
  readonly line: number;
  /** In sentence case, without a full stop. */
  readonly reason: string;
}

/** Keeps the first problems, and counts all. */
export class ProblemList<Item = Problem> {
  readonly problems: Item[] = [];
  problemCount = 0;

  addProblem(problem: Item): void {
    if (this.problemCount++ < MAX_PROBLEMS) this.problems.push(problem);
  }
}

/**
 * Formats the events from `start` up to but excluding `end`, in chunks of many lines. `views` are
 * interleaved with the events; each view must have been installed after the first event and no
 * later than the last.
 */
export function* formatJournal(
  journal: Journal,
  start = 0,
  end = journal.length,
  views: readonly ViewRecord[] = [],
): Generator<string> {
  let chunk = "";
  let viewIndex = 0;
  for (let i = start; i <= end; i++) {
    while (views[viewIndex]?.after === i) chunk += formatView(journal.process, views[viewIndex++]!);
    if (i < end) chunk += formatEvent(journal, i);
    if (chunk.length < OUTPUT_CHUNK_LENGTH) continue;
    yield chunk;
    chunk = "";
  }
  if (chunk !== "") yield chunk;
}

function formatEvent(journal: Journal, i: number): string {
  const kind = journal.kindAt(i);
  const sender = kind === "multicast" ? "" : `,"sender":${journal.senderAt(i)}`;
  const time = formatOptional("time", journal.logicalTimeAt(i));
  const at = formatOptional("at", journal.wallTimeAt(i));
  const size = journal.sizeAt(i) < 0 ? "" : `,"size":${journal.sizeAt(i)}`;
  return `{"event":"${kind}","process":${journal.process}${sender},"seq":${journal.seqAt(i)}` +
    `${time}${at}${size}}\n`;
}

/** JSON has no NaN or infinity, so unknown values are omitted. */
function formatOptional(name: string, value: number): string {
  return Number.isFinite(value) ? `,"${name}":${value}` : "";
}

/**
 * The maximum length of a line, in UTF-16 code units. Longer lines are skipped, since real events
 * are far shorter.
 */
export const MAX_LINE_LENGTH = 65_536;

/** Lines without their line breaks. Null replaces a line that is too long. */
export interface LineBatch {
  readonly lines: readonly (string | null)[];
  /** False only for a final line without a line break, which gets its own batch. */
  readonly isTerminated: boolean;
}

/**
 * Yields the lines of each chunk, split at LF, CRLF or CR. A non-empty final line needs no line
 * break. A leading byte order mark is dropped.
 */
export async function* readLines(bytes: AsyncIterable<Uint8Array>): AsyncGenerator<LineBatch> {
  let partialLine = "";
  let isOverlong = false;
  for await (const text of decodeWithLineFeeds(bytes)) {
    const lines: (string | null)[] = (partialLine + text).split("\n");
    partialLine = lines.pop()!;
    for (let i = 0; i < lines.length; i++) {
      if (isOverlong || lines[i]!.length > MAX_LINE_LENGTH) lines[i] = null;
      isOverlong = false;
    }
    if (partialLine.length > MAX_LINE_LENGTH) {
      isOverlong = true;
      partialLine = "";
    }
    if (lines.length > 0) yield { lines, isTerminated: true };
  }
  if (isOverlong || partialLine !== "") {
    yield { lines: [isOverlong ? null : partialLine], isTerminated: false };
  }
}

/** Decodes UTF-8, and replaces CRLF and CR by LF. */
export async function* decodeWithLineFeeds(
  bytes: AsyncIterable<Uint8Array>,
): AsyncGenerator<string> {
  const decoder = new ValidatingDecoder();
  let endsInCr = false;
  for await (const chunk of bytes) {
    const text = decoder.decode(chunk);
    if (text === "") continue;
    // A chunk may end between the two characters of a CRLF.
    yield (endsInCr && text.startsWith("\n") ? text.slice(1) : text).replace(/\r\n?/g, "\n");
    endsInCr = text.endsWith("\r");
  }
  yield decoder.decode();
}
