/** A history as it was read from its files, in any format. */

import type { Problem } from "../../history/json_lines.ts";
import type { HistoryFormat, JepsenFormat } from "./history_format.ts";
import { JepsenReader } from "./jepsen_events.ts";
import { type JepsenOperations, toOperations } from "./jepsen_operations.ts";
import type { OperationReader, TruncatedLine } from "./parse_operations.ts";

export interface History extends JepsenOperations {
  readonly files: readonly string[];
  readonly format: HistoryFormat;
  /** The first unreadable parts, and the number of all. */
  readonly problems: readonly Problem[];
  readonly problemCount: number;
  /** At most one per file. */
  readonly truncatedLines: readonly TruncatedLine[];
  /** Whether it ends with Maelstrom's final reads, so that it needn't be linearizable. */
  readonly hasFinalReads: boolean;
  /** False if it has only completions. Times then show no more than each client's own order. */
  readonly hasRealTime: boolean;
  /** Whether each operation names its client. */
  readonly hasSessions: boolean;
  /** What was read but isn't an operation: injected faults, and a log's other lines. */
  readonly nemesisEventCount: number;
  readonly otherLineCount: number;
}

/** Returns the history of the files that a reader has read. */
export function fromOperationLogs(files: readonly string[], reader: OperationReader): History {
  const { operations, problems, problemCount, truncatedLines } = reader;
  return {
    files,
    format: "operations",
    operations,
    problems,
    problemCount,
    truncatedLines,
    failedComparisons: new Set(),
    hasKnossosSteps: false,
    hasFinalReads: false,
    hasRealTime: true,
    hasSessions: true,
    nemesisEventCount: 0,
    otherLineCount: 0,
  };
}

/** Reads a UTF-8 file; `file` is its name in error reports. */
export async function readJepsenHistory(
  bytes: AsyncIterable<Uint8Array>,
  format: JepsenFormat,
  file: string,
): Promise<History> {
  const reader = new JepsenReader(file);
  await reader.read(bytes, format);
  const { problems, truncatedLine: line, nemesisEventCount, otherLineCount } = reader;
  const { calls, hasInvocations } = reader.matcher;
  const hasRealTime = hasInvocations || calls.length === 0;
  return {
    files: [file],
    format,
    ...toOperations(calls, file, problems),
    problems: problems.problems.toSorted((one, other) => one.line - other.line),
    problemCount: problems.problemCount,
    // A write is invoked before it is read, but its completion may be among the missing events.
    truncatedLines: line === null ? [] : [{ file, line, mayExplainViolation: !hasRealTime }],
    hasFinalReads: reader.hasFinalReads,
    hasRealTime,
    hasSessions: calls.every(({ process }) => process !== null),
    nemesisEventCount,
    otherLineCount,
  };
}
