/** Detects whether a log is in one of the formats of `parse_log.ts`, even if it is damaged. */

import { isParticipantLog } from "./entry_log.ts";
import { readLines } from "./json_lines.ts";
import { LineParser } from "./line_fields.ts";
import { detectPairLayout, type Pair, parsePairList } from "./pair_list.ts";
import { HEAD_BYTES, isEvent } from "./parse_log.ts";
import { peek } from "./peek.ts";

/** Whether tuples start with a sender and its message number depends on the other logs too. */
export type LogFormat =
  | { readonly kind: "events" | "text" }
  | { readonly kind: "tuples"; readonly pairs: readonly Pair[] };

/** The first line of every export for ShiViz: the regular expression of an event. */
export const SHIVIZ_HEADER = String.raw`(?<host>\S*) (?<clock>{.*})\n(?<event>.*)`;

/** This many tuples of a log are enough to tell what their values mean. */
const SAMPLE_PAIRS = 10_000;
/** Every JSON event has one of these keys. Failing to parse all other lines would be slow. */
const EVENT_KEY = /"(?:seq|peers)"\s*:/;
/** Likewise, every table's header has this column. */
const SEQ_COLUMN = /(?:^|[,;\t])[ "]*seq[ "]*(?:[,;\t]|$)/i;

/** Reads a log from UTF-8 bytes, up to its first event. */
export async function detectLogFormat(bytes: AsyncIterable<Uint8Array>): Promise<LogFormat> {
  const { head, chunks } = await peek(bytes, HEAD_BYTES);
  const headText = new TextDecoder().decode(head);
  const layout = detectPairLayout(headText);
  if (layout !== null) {
    return { kind: "tuples", pairs: (await parsePairList(chunks, layout, SAMPLE_PAIRS)).pairs };
  }
  // A participant's messages may quote events.
  return { kind: await hasEvent(chunks) && !isParticipantLog(headText) ? "events" : "text" };
}

async function hasEvent(bytes: AsyncIterable<Uint8Array>): Promise<boolean> {
  const parser = new LineParser();
  for await (const { lines } of readLines(bytes)) {
    for (const line of lines) {
      if (line === null) continue;
      if (parser.format === "json" && !EVENT_KEY.test(line)) {
        if (isTableHeader(line)) return true; // The table is damaged by the lines above it.
        continue;
      }
      if (isEventLine(line, parser)) return true;
    }
  }
  return false;
}

function isTableHeader(line: string): boolean {
  if (!SEQ_COLUMN.test(line)) return false;
  const parser = new LineParser();
  return !isEventLine(line, parser) && parser.format === "table";
}

function isEventLine(line: string, parser: LineParser): boolean {
  try {
    const fields = parser.read(line);
    return fields !== null && isEvent(fields);
  } catch {
    // The line may be a damaged event. A JSON array is a list of entries instead.
    return parser.format === "table" ||
      (line.includes('"sender"') && line.includes('"seq"') && !/^\s*\[\s*\{/.test(line));
  }
}
