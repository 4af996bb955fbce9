/** Converts faults to bars in timeline lanes. */

import { sum } from "../../../base/sum.ts";
import type { FaultSpan } from "../../../history/network_trace.ts";
import { formatTimestamp } from "../formats.ts";
import { assignRows, createBar, type LaneBar, type LaneRule } from "./lane_items.ts";

/** The label and style of a kind of fault. */
interface FaultStyle {
  readonly label: string;
  readonly fill: string;
  readonly opacity: number;
  readonly stroke?: string;
}

/** Patterns from `fault_patterns.ts`, so that fills differ by more than colour. */
const STOPPED_FILL = { fill: "url(#stopped)", opacity: 1 } as const;
const DELAYED_FILL = { fill: "url(#delayed)", opacity: 1 } as const;

const STYLES: Readonly<Record<FaultSpan["kind"], FaultStyle>> = {
  late: { label: "not started", fill: "var(--muted)", opacity: 0.18 },
  crash: { label: "crashed", ...STOPPED_FILL },
  leave: { label: "left", fill: "var(--muted)", opacity: 0.3 },
  pause: { label: "paused", ...DELAYED_FILL },
  cut: { label: "cut", ...STOPPED_FILL, stroke: "var(--bad)" },
  clog: { label: "slow", ...DELAYED_FILL, stroke: "var(--warn)" },
  store: { label: "disk full", ...DELAYED_FILL },
  clock: { label: "", fill: "var(--warn)", opacity: 1 },
  restore: { label: "", fill: "var(--bad)", opacity: 1 },
  deletion: { label: "", fill: "var(--bad)", opacity: 1 },
};

/**
 * The names of instantaneous faults in tooltips and tables. Their bars have no room for a label.
 */
const INSTANT_FAULT_NAMES: Readonly<Partial<Record<FaultSpan["kind"], string>>> = {
  clock: "clock changed",
  restore: "store restored",
  deletion: "messages deleted",
};

/** The number of rows in each lane of link faults, and the maximum number of these lanes. */
const ROWS_PER_LINK_LANE = 2;
const MAX_LINK_LANES = 4;
/** Link faults that don't fit are drawn in the last row, where they overlap. */
const LAST_ROW = ROWS_PER_LINK_LANE * MAX_LINK_LANES - 1;

/** Returns a full-height bar in the affected process's lane for each process fault. */
export function buildProcessFaultBars(
  faults: readonly FaultSpan[],
  names: readonly string[],
  laneOf: (process: number) => number,
  durationMs: number,
): LaneBar[] {
  return faults.flatMap((fault) => {
    const { process } = fault;
    if (process === null) return [];
    return faultBar(fault, names[process] ?? String(process), laneOf(process), durationMs);
  });
}

/** Like `buildProcessFaultBars`, for a server without a process number, such as the coordinator. */
export function buildServerFaultBars(
  faults: readonly FaultSpan[],
  name: string,
  lane: number,
  durationMs: number,
): LaneBar[] {
  return faults.filter(({ process, links }) => process === null && links.length === 0)
    .map((fault) => faultBar(fault, name, lane, durationMs));
}

function faultBar(
  { kind, at, end }: FaultSpan,
  name: string,
  lane: number,
  durationMs: number,
): LaneBar {
  const tooltip = kind in INSTANT_FAULT_NAMES
    ? `${name}: ${INSTANT_FAULT_NAMES[kind]}\n${formatTimestamp(at)}`
    : `${name}: ${STYLES[kind].label}\n${formatInterval(at, end)}`;
  const extent = { from: at, to: end ?? durationMs, top: 0.02, bottom: 0.98 };
  return createBar({ kind, lane, ...extent, ...STYLES[kind], tooltip });
}

/** Lays out link faults in separate lanes at the top. */
export function layOutLinkFaults(
  faults: readonly FaultSpan[],
  names: readonly string[],
  durationMs: number,
): { readonly lanes: readonly string[]; readonly bars: readonly LaneBar[] } {
  const spans = faults.filter(({ links }) => links.length > 0)
    .map((fault) => ({ ...fault, from: fault.at, to: fault.end ?? durationMs }));
  const rows = assignRows(spans, LAST_ROW + 1);
  const laneCount = Math.ceil((Math.max(-1, ...rows) + 1) / ROWS_PER_LINK_LANE);
  const bars = spans.map(({ kind, links, at, end, from, to }, i) => {
    const { label, ...style } = STYLES[kind];
    const text = `${label}: ${describeLinks(links, names)}`;
    const row = rows[i]!;
    return createBar({
      kind: `link ${i}`,
      lane: Math.floor(row / ROWS_PER_LINK_LANE),
      from,
      to,
      ...style,
      label: row < LAST_ROW ? text : "",
      tooltip: `${text}\n${formatInterval(at, end)}`,
      top: 0.04 + 0.94 * (row % ROWS_PER_LINK_LANE) / ROWS_PER_LINK_LANE,
      bottom: 0.04 + 0.94 * (row % ROWS_PER_LINK_LANE + 0.9) / ROWS_PER_LINK_LANE,
    });
  });
  return { lanes: Array.from({ length: laneCount }, (_, lane) => lane === 0 ? "links" : ""), bars };
}

/** Returns the vertical rules that mark when the faults ended and when the system had settled. */
export function buildPhaseRules(healedAt: number, settledAt: number | null = null): LaneRule[] {
  const healed = { at: healedAt, label: "faults end" };
  return settledAt === null ? [healed] : [healed, { at: settledAt, label: "settled" }];
}

/** Returns the rows of the fault table. */
export function buildFaultTableRows(
  faults: readonly FaultSpan[],
  names: readonly string[],
  serverName: string,
): string[][] {
  return faults.map(({ kind, process, links, at, end }) => [
    INSTANT_FAULT_NAMES[kind] ?? STYLES[kind].label,
    links.length > 0
      ? describeLinks(links, names)
      : process === null
      ? serverName
      : names[process] ?? "",
    formatTimestamp(at),
    end === null ? "the end" : formatTimestamp(end),
  ]);
}

/** The maximum number of items to name in a list of links or processes. */
const MAX_NAMED = 4;

/** Links from each of some processes to each of some others. */
interface LinkGroup {
  readonly sources: number[];
  readonly arrow: "⇄" | "→";
  readonly targets: readonly number[];
}

/**
 * Names links, as in `node 0 ⇄ all others` or `a ⇄ b, c → d`. Many links are grouped, as in
 * `a, b → c, d, e`, and long lists are truncated.
 */
export function describeLinks(links: FaultSpan["links"], names: readonly string[]): string {
  const nameOf = (process: number) => names[process] ?? String(process);
  const isolated = findIsolatedProcess(links, names.length);
  const groups = groupLinks(links);
  const pairCount = sum(groups.map(({ sources, targets }) => sources.length * targets.length));
  if (isolated !== null && pairCount > 1) return `${nameOf(isolated)} ⇄ all others`;
  if (pairCount <= MAX_NAMED) {
    return groups.flatMap(({ sources, arrow, targets }) =>
      sources.flatMap((from) => targets.map((to) => `${nameOf(from)} ${arrow} ${nameOf(to)}`))
    ).join(", ");
  }
  const list = (processes: readonly number[]) => briefList(processes.map(nameOf), ", ");
  return briefList(
    groups.map(({ sources, arrow, targets }) => `${list(sources)} ${arrow} ${list(targets)}`),
    "; ",
  );
}

/** Groups the processes whose links go to the same others. A two-way link is in only one group. */
function groupLinks(links: FaultSpan["links"]): LinkGroup[] {
  const targetsOf = new Map<number, Set<number>>();
  for (const { from, to } of links) targetsOf.getOrInsertComputed(from, () => new Set()).add(to);
  const groups: LinkGroup[] = [];
  const done = new Set<number>();
  const ascending = (a: number, b: number) => a - b;
  const sortedTargets = (from: number) => [...targetsOf.get(from)!].sort(ascending);
  const isTwoWay = (from: number, to: number) => targetsOf.get(to)?.has(from) ?? false;
  const keyOf = (from: number) => sortedTargets(from).map((to) => [to, isTwoWay(from, to)]).join();
  for (const sources of Map.groupBy([...targetsOf.keys()].sort(ascending), keyOf).values()) {
    const targets = sortedTargets(sources[0]!);
    groups.push({
      sources,
      arrow: "⇄",
      targets: targets.filter((to) => isTwoWay(sources[0]!, to) && !done.has(to)),
    });
    groups.push({
      sources,
      arrow: "→",
      targets: targets.filter((to) => !isTwoWay(sources[0]!, to)),
    });
    for (const source of sources) done.add(source);
  }
  return groups.filter(({ targets }) => targets.length > 0);
}

function briefList(items: readonly string[], separator: string): string {
  if (items.length <= MAX_NAMED) return items.join(separator);
  return `${items.slice(0, MAX_NAMED).join(separator)}${separator}and ${
    items.length - MAX_NAMED
  } more`;
}

/** Returns the process that is cut off from all others in both directions, or null. */
function findIsolatedProcess(links: FaultSpan["links"], processCount: number): number | null {
  if (links.length !== 2 * (processCount - 1)) return null;
  for (let process = 0; process < processCount; process++) {
    if (links.every(({ from, to }) => from === process || to === process)) return process;
  }
  return null;
}

function formatInterval(at: number, end: number | null): string {
  return `${formatTimestamp(at)} to ${end === null ? "the end" : formatTimestamp(end)}`;
}
