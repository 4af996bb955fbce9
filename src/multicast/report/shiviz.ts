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

import { EVENT_KINDS, MULTICAST } from "../../history/journal.ts";
import { SHIVIZ_HEADER } from "../../history/log_format.ts";
import type { Run } from "../../history/run.ts";
import type { EventColumns } from "../../report/event_columns.ts";
import { LinearOrder } from "../../report/linear_order.ts";

/** The maximum number of events in a file. ShiViz takes time quadratic in the number of events. */
export const MAX_SHIVIZ_EVENTS = 5000;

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
  /** For each run that has events: the number of exported events, and the total. */
  readonly runs: readonly { readonly title: string; readonly events: number; total: number }[];
}

/**
 * Exports the beginning of each run, dividing the event limit evenly among the runs. Runs without
 * events are omitted.
 */
export function exportShiviz(runs: readonly ShivizRun[]): ShivizExport {
  const orderedRuns = runs.map((run) => ({
    ...run,
    order: new LinearOrder(run.run, run.sharesClock),
  }))
    .filter(({ order }) => order.length > 0);
  const eventCounts = divideBudget(MAX_SHIVIZ_EVENTS, orderedRuns.map(({ order }) => order.length));
  const lines = [SHIVIZ_HEADER, orderedRuns.length > 1 ? RUN_SEPARATOR_PATTERN : ""];
  orderedRuns.forEach(({ title, run, names, order }, i) => {
    if (orderedRuns.length > 1) lines.push(`=== ${title} ===`);
    lines.push(...formatEvents(order.columns(0, eventCounts[i]!), hostNames(names, run.processes)));
  });
  return {
    text: `${lines.join("\n")}\n`,
    runs: orderedRuns.map(({ title, order }, i) => ({
      title,
      events: eventCounts[i]!,
      total: order.length,
    })),
  };
}

/**
 * Divides `budget` evenly among the demands. The unused part of a share goes to the larger demands.
 */
function divideBudget(budget: number, demands: readonly number[]): number[] {
  const shares = demands.map(() => 0);
  const indexesByDemand = [...demands.keys()].sort((a, b) => demands[a]! - demands[b]!);
  let remaining = budget;
  indexesByDemand.forEach((i, assignedCount) => {
    shares[i] = Math.min(
      demands[i]!,
      Math.floor(remaining / (indexesByDemand.length - assignedCount)),
    );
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
  const messageClocks = new Map<string, ReadonlyMap<number, number>>();
  const lines: string[] = [];
  events.kind.forEach((kind, i) => {
    const process = events.process[i]!;
    const messageId = `${events.sender[i]}:${events.seq[i]}`;
    let clock = clocks.get(process);
    if (clock === undefined) clocks.set(process, clock = new Map());
    clock.set(process, (clock.get(process) ?? 0) + 1);
    if (kind === MULTICAST) {
      if (!messageClocks.has(messageId)) messageClocks.set(messageId, new Map(clock));
    } else {
      mergeClock(clock, messageClocks.get(messageId));
    }
    const entries = [...clock].map(([p, count]) => `${JSON.stringify(hosts[p])}:${count}`);
    lines.push(`${hosts[process]} {${entries.join(",")}}`, `${EVENT_KINDS[kind]} ${messageId}`);
  });
  return lines;
}

/** Merges a message's clock into `clock`. Does nothing if the message's multicast is unknown. */
function mergeClock(
  clock: Map<number, number>,
  messageClock: ReadonlyMap<number, number> = new Map(),
): void {
  for (const [process, count] of messageClock) {
    if (count > (clock.get(process) ?? 0)) clock.set(process, count);
  }
}
