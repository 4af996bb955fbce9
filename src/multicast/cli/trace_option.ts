/** The option `--trace` of `peer` and `chat`, and its output. */

import { toggle } from "../../cli/options.ts";
import { escapeControls } from "../../cli/quote.ts";
import type { Terminal } from "../../cli/terminal/terminal.ts";
import type { TraceListener } from "../protocol/trace/trace_event.ts";
import { TraceFormatter } from "./trace_formatter.ts";

export const traceOption = toggle(
  ["--trace"],
  "Print each step of the protocol: messages, acknowledgements, the clock, and what the queue " +
    "waits for",
);

/** Creates a listener that prints each step as a result, so that `--quiet` keeps it. */
export function createTracePrinter(terminal: Terminal): TraceListener {
  const formatter = new TraceFormatter();
  return (event) => {
    const record = formatter.format(event);
    const now = new Date();
    if (terminal.json) return terminal.event({ event: "trace", at: now.getTime(), ...record });
    const text = escapeControls(record.text);
    const styledText = record.type === "deliver" ? terminal.green(text) : text;
    terminal.result(`${terminal.dim(formatTime(now))}  ${styledText}`);
  };
}

/** The time of day, unlike the time since the start, can be compared between terminals. */
export function formatTime(date: Date): string {
  const milliseconds = String(date.getMilliseconds()).padStart(3, "0");
  return `${date.toTimeString().slice(0, "HH:MM:SS".length)}.${milliseconds}`;
}
