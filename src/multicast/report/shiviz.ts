/**
 * Exports runs for ShiViz, which draws space-time diagrams from vector clocks.
 *
 * ```text
 * (?<host>\S*) (?<clock>{.*})\n(?<event>.*)
 *
 * p0 {"p0":1}
 * multicast 0:1
 * p1 {"p1":1,"p0":1}
 * receive 0:1
 * ```
 *
 * The first line is the regular expression of an event. The second line is the regular expression
 * of the separator between runs, and is empty for a single run. Events are written in the linear
 * order, so an event omitted at the end can't have caused an included one.
 */

import { EVENT_KINDS } from "../../history/journal.ts";
import type { Run } from "../../history/run.ts";
import { type EventColumns, MULTICAST } from "../../report/event_columns.ts";
import { LinearOrder } from "../../report/linear_order.ts";

/** ShiViz takes time quadratic in the number of events. A file has at most this many. */
export const MAX_SHIVIZ_EVENTS = 5000;

/** The first line of every export: the regular expression of an event. */
export const SHIVIZ_HEADER = String.raw`(?<host>\S*) (?<clock>{.*})\n(?<event>.*)`;
const RUN_SEPARATOR_PATTERN = "^=== (?<trace>.*) ===$";

export interface ShivizRun {
  readonly title: string;
  readonly run: Run;
  /** Whether all clocks are from one machine. */
  readonly sharesClock: boolean;
  /** Process names, by number. An unnamed process 3 is called p3. */
  readonly names: readonly (string | null)[];
}

export interface ShivizExport {
  readonly text: string;
  /** For each run with events, how many of them are in the text. */
  readonly runs: readonly { readonly title: string; readonly events: number; total: number }[];
}

/**
 * Exports the beginning of each run, with equally many events of each. Runs without events are
 * omitted.
 */
export function exportShiviz(runs: readonly ShivizRun[]): ShivizExport {
  const orderedRuns = runs.map((run) => ({
    ...run,
    order: new LinearOrder(run.run, run.sharesClock),
  }))
    .filter(({ order }) => order.length > 0);
  const shares = divideBudget(MAX_SHIVIZ_EVENTS, orderedRuns.map(({ order }) => order.length));
  const lines = [SHIVIZ_HEADER, orderedRuns.length > 1 ? RUN_SEPARATOR_PATTERN : ""];
  orderedRuns.forEach(({ title, run, names, order }, i) => {
    if (orderedRuns.length > 1) lines.push(`=== ${title} ===`);
    lines.push(...formatEvents(order.columns(0, shares[i]!), hostNames(names, run.processes)));
  });
  return {
    text: `${lines.join("\n")}\n`,
    runs: orderedRuns.map(({ title, order }, i) => ({
      title,
      events: shares[i]!,
      total: order.length,
    })),
  };
}

/** Divides `budget` evenly. The share that one run doesn't need goes to the others. */
function divideBudget(budget: number, demands: readonly number[]): number[] {
  const shares = demands.map(() => 0);
  const bySize = [...demands.keys()].sort((a, b) => demands[a]! - demands[b]!);
  let remaining = budget;
  bySize.forEach((i, assignedCount) => {
    shares[i] = Math.min(demands[i]!, Math.floor(remaining / (bySize.length - assignedCount)));
    remaining -= shares[i]!;
  });
  return shares;
}

/** Returns unique names without whitespace. */
function hostNames(names: readonly (string | null)[], processCount: number): string[] {
  const usedNames = new Set<string>();
  return Array.from({ length: processCount }, (_, process) => {
    const name = (names[process] || `p${process}`).replace(/[\s\p{C}]+/gu, "_");
    let host = name;
    for (let i = 2; usedNames.has(host); i++) host = `${name}~${i}`;
    usedNames.add(host);
    return host;
  });
}

/** Formats two lines per event: its host and vector clock, and its description. */
function formatEvents(events: EventColumns, hosts: readonly string[]): string[] {
  const clocks = new Map<number, Map<number, number>>();
  const multicasts = new Map<string, ReadonlyMap<number, number>>();
  const lines: string[] = [];
  events.kind.forEach((kind, i) => {
    const process = events.process[i]!;
    const message = `${events.sender[i]}:${events.seq[i]}`;
    let clock = clocks.get(process);
    if (clock === undefined) clocks.set(process, clock = new Map());
    clock.set(process, (clock.get(process) ?? 0) + 1);
    if (kind === MULTICAST) {
      if (!multicasts.has(message)) multicasts.set(message, new Map(clock));
    } else {
      mergeClock(clock, multicasts.get(message));
    }
    const entries = [...clock].map(([p, count]) => `${JSON.stringify(hosts[p])}:${count}`);
    lines.push(`${hosts[process]} {${entries.join(",")}}`, `${EVENT_KINDS[kind]} ${message}`);
  });
  return lines;
}

/** Merges a message's clock; does nothing if its multicast is unknown. */
function mergeClock(
  clock: Map<number, number>,
  messageClock: ReadonlyMap<number, number> = new Map(),
): void {
  for (const [process, count] of messageClock) {
    if (count > (clock.get(process) ?? 0)) clock.set(process, count);
  }
}
