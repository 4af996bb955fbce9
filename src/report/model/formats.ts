/** Formats numbers, percentages, times and process names for the page. */

import { formatInteger, plural } from "../../base/plural.ts";
import type { ReportedProcess } from "../report_data.ts";
import { formatMillis } from "./event_text.ts";

const UNKNOWN_TEXT = "–";

/** Formats a duration in milliseconds; a dash if unknown. */
export function formatMs(ms: number | null | undefined): string {
  return ms === null || ms === undefined ? UNKNOWN_TEXT : formatMillis(ms);
}

/** Formats a count with thousands separators; a dash if unknown. */
export function formatCount(count: number | null): string {
  return count === null ? UNKNOWN_TEXT : formatInteger(count);
}

/** Formats an average, such as bytes per message; a dash if unknown. */
export function formatAverage(total: number | null, count: number | null): string {
  if (total === null || count === null || count === 0) return UNKNOWN_TEXT;
  const average = total / count;
  if (average === 0) return "0";
  if (average < 1) return average.toPrecision(2);
  return average < 100 ? average.toFixed(1) : formatInteger(Math.round(average));
}

/**
 * Describes the size of a run, such as `3 processes, 20 messages each`.
 *
 * @param processCount Null if not known yet.
 * @param senderCount Only the first `senderCount` processes multicast; null if all do.
 */
export function describeRunSize(
  processCount: number | null,
  messagesPerSender: number,
  senderCount: number | null,
): string {
  const processesText = processCount === null
    ? "Processes"
    : plural(processCount, "process", "processes");
  const sizeText = `${processesText}, ${plural(messagesPerSender, "message")}`;
  if (processCount === 1) return sizeText;
  if (senderCount === null || senderCount >= (processCount ?? Infinity)) return `${sizeText} each`;
  return senderCount === 1
    ? `${sizeText} from the first`
    : `${sizeText} from each of the first ${senderCount}`;
}

export function capitalize(text: string): string {
  return text.slice(0, 1).toUpperCase() + text.slice(1);
}

/** Formats a number with at least this many significant digits, and no exponent. */
export function formatSignificant(value: number, digits: number): string {
  if (value === 0) return "0";
  return value.toFixed(Math.max(0, digits - 1 - Math.floor(Math.log10(Math.abs(value)))));
}

/** Formats a fraction as a percentage with three significant digits and no exponent. */
export function formatPercent(fraction: number): string {
  const text = formatSignificant(100 * fraction, 3);
  return `${text.includes(".") ? text.replace(/\.?0+$/, "") : text} %`;
}

/** Formats a time since the start of the run in seconds, as on the axes. */
export function formatTimestamp(ms: number): string {
  return `${(ms / 1000).toFixed(ms >= 1000 ? 3 : 4)} s`;
}

/** Like `formatTimestamp`, but returns a dash for null. */
export function formatOptionalTimestamp(ms: number | null): string {
  return ms === null ? "–" : formatTimestamp(ms);
}

/** Formats a duration with about three significant digits. */
export function formatSpan(ms: number): string {
  if (ms === 0) return "0 ms";
  if (ms >= 10_000) return `${(ms / 1000).toFixed(1)} s`;
  if (ms >= 1000) return `${(ms / 1000).toFixed(2)} s`;
  return `${ms.toFixed(ms < 10 ? 2 : ms < 100 ? 1 : 0)} ms`;
}

/** Returns, for each process, the prefix of its messages' names, such as the 0 in 0:3. */
export function senderNames(processes: readonly Pick<ReportedProcess, "logName">[]): string[] {
  return processes.map(({ logName }, process) => logName ?? `${process}`);
}

/**
 * Returns a label for each process: "p0", "p1" and so on. If processes have other names, the label
 * includes the number, as in "berlin (0)", which shows that message 0:3 is from berlin. A restarted
 * process is labelled like "p2 again (5)".
 */
export function processLabels(
  processes: readonly Pick<ReportedProcess, "name" | "logName" | "previousIncarnation">[],
): string[] {
  const senders = senderNames(processes);
  const hasDefaultNames = processes.every(({ name, previousIncarnation }, i) =>
    previousIncarnation !== undefined || name === senders[i] || name === `p${senders[i]}`
  );
  const baseLabel = (i: number) => {
    const sender = senders[i]!;
    return !hasDefaultNames
      ? `${processes[i]!.name} (${sender})`
      : /^\d+$/.test(sender)
      ? `p${sender}`
      : sender;
  };
  return processes.map(({ previousIncarnation }, i) => {
    if (previousIncarnation === undefined) return baseLabel(i);
    const first = firstIncarnation(processes, i);
    return `${hasDefaultNames ? baseLabel(first) : processes[first]!.name} again (${senders[i]})`;
  });
}

/**
 * Returns the processes in lane order, with each restarted process after its earlier incarnations.
 */
export function laneOrder(
  processes: readonly Pick<ReportedProcess, "name" | "previousIncarnation">[],
): number[] {
  const first = processes.map((_, process) => firstIncarnation(processes, process));
  return [...processes.keys()].sort((a, b) => first[a]! - first[b]! || a - b);
}

/** Returns the number of a process's first incarnation. */
function firstIncarnation(
  processes: readonly Pick<ReportedProcess, "name" | "previousIncarnation">[],
  process: number,
): number {
  let first = process;
  // Follow only links to lower numbers, so that a malformed file can't cause an endless loop.
  for (
    let previous = processes[first]?.previousIncarnation;
    previous !== undefined && previous < first;
  ) {
    first = previous;
    previous = processes[first]?.previousIncarnation;
  }
  return first;
}

/** Returns the colour of a process, as a CSS variable. */
export function processColor(process: number): string {
  return `var(--s${process % 8})`;
}
