/**
 * Faults as bars in lanes.
 *
 * @module
 */

import type { FaultSpan } from "../../../core/history/network_trace.ts";
import { bar, type LaneBar, type LaneRule, rowsOf } from "./lane_items.ts";
import { formatAt } from "../formats.ts";

/** The label and look of a kind of fault. */
interface Look {
  readonly label: string;
  readonly fill: string;
  readonly opacity: number;
  readonly stroke?: string;
}

/** Fills of the page, which differ by more than their colours: `fault_patterns.ts`. */
const STOPPED = { fill: "url(#stopped)", opacity: 1 } as const;
const DELAYED = { fill: "url(#delayed)", opacity: 1 } as const;

const LOOKS: Readonly<Record<FaultSpan["kind"], Look>> = {
  late: { label: "not started", fill: "var(--muted)", opacity: 0.18 },
  crash: { label: "crashed", ...STOPPED },
  leave: { label: "left", fill: "var(--muted)", opacity: 0.3 },
  pause: { label: "paused", ...DELAYED },
  cut: { label: "cut", ...STOPPED, stroke: "var(--bad)" },
  clog: { label: "blocked", ...DELAYED, stroke: "var(--warn)" },
  store: { label: "disk full", ...DELAYED },
  clock: { label: "", fill: "var(--warn)", opacity: 1 },
  restore: { label: "", fill: "var(--bad)", opacity: 1 },
  deletion: { label: "", fill: "var(--bad)", opacity: 1 },
};

/** Faults that take no time have no room for a label. What tips and tables call them. */
const INSTANT_NAMES: Readonly<Partial<Record<FaultSpan["kind"], string>>> = {
  clock: "clock changed",
  restore: "store restored",
  deletion: "messages deleted",
};

/** The number of rows for faults of links in a lane, and the maximum number of such lanes. */
const LINK_ROWS = 2;
const LINK_LANES_MAX = 4;
/** Faults that don't fit are drawn in the last row, over others. */
const LAST_ROW = LINK_ROWS * LINK_LANES_MAX - 1;

/**
 * Bars over the full height of the lanes of the processes concerned.
 *
 * @param laneOf The lane of a process.
 */
export function processFaults(
  faults: readonly FaultSpan[],
  names: readonly string[],
  laneOf: (process: number) => number,
  durationMs: number,
): LaneBar[] {
  return faults.flatMap(({ kind, process, at, end }) =>
    process === null ? [] : [bar({
      kind,
      lane: laneOf(process),
      from: at,
      to: end ?? durationMs,
      top: 0.02,
      bottom: 0.98,
      ...LOOKS[kind],
      tip: `${names[process] ?? process}: ${LOOKS[kind].label}\n${fromTo(at, end)}`,
    })]
  );
}

/** The same for the one process without a number. */
export function otherFaults(
  faults: readonly FaultSpan[],
  name: string,
  lane: number,
  durationMs: number,
): LaneBar[] {
  const own = faults.filter(({ process, links }) => process === null && links.length === 0);
  return own.map(({ kind, at, end }) =>
    bar({
      kind,
      lane,
      from: at,
      to: end ?? durationMs,
      top: 0.02,
      bottom: 0.98,
      ...LOOKS[kind],
      tip: kind in INSTANT_NAMES
        ? `${name}: ${INSTANT_NAMES[kind]}\n${formatAt(at)}`
        : `${name}: ${LOOKS[kind].label}\n${fromTo(at, end)}`,
    })
  );
}

/** The faults of links, in lanes of their own at the top. */
export function linkFaults(
  faults: readonly FaultSpan[],
  names: readonly string[],
  durationMs: number,
): { readonly lanes: readonly string[]; readonly bars: readonly LaneBar[] } {
  const spans = faults.filter(({ links }) => links.length > 0)
    .map((fault) => ({ ...fault, from: fault.at, to: fault.end ?? durationMs }));
  const rows = rowsOf(spans, LAST_ROW + 1);
  const lanes = Math.ceil((Math.max(-1, ...rows) + 1) / LINK_ROWS);
  const bars = spans.map(({ kind, links, at, end, from, to }, i) => {
    const { label, ...look } = LOOKS[kind];
    const told = `${label}: ${describeLinks(links, names)}`;
    const row = rows[i]!;
    return bar({
      kind: `link ${i}`,
      lane: Math.floor(row / LINK_ROWS),
      from,
      to,
      ...look,
      label: row < LAST_ROW ? told : "",
      tip: `${told}\n${fromTo(at, end)}`,
      top: 0.04 + 0.94 * (row % LINK_ROWS) / LINK_ROWS,
      bottom: 0.04 + 0.94 * (row % LINK_ROWS + 0.9) / LINK_ROWS,
    });
  });
  return { lanes: Array.from({ length: lanes }, (_, lane) => lane === 0 ? "links" : ""), bars };
}

/** Returns the vertical rules that mark when the faults ended and when the system had settled. */
export function phaseRules(healedAt: number, settledAt: number | null = null): LaneRule[] {
  const healed = { at: healedAt, label: "faults end" };
  return settledAt === null ? [healed] : [healed, { at: settledAt, label: "settled" }];
}

/** The rows of a table of faults. */
export function faultRows(
  faults: readonly FaultSpan[],
  names: readonly string[],
  other: string,
): string[][] {
  return faults.map(({ kind, process, links, at, end }) => [
    INSTANT_NAMES[kind] ?? LOOKS[kind].label,
    links.length > 0
      ? describeLinks(links, names)
      : process === null
      ? other
      : names[process] ?? "",
formatAt(at), end === null ? "the end" : formatAt(end),
  ]);
}

/** The maximum number of links to name. */
const LINKS_NAMED_MAX = 4;

/** Names links: `node 0 ⇄ all others`, `a ⇄ b, c → d`, or how many there are. */
export function describeLinks(links: FaultSpan["links"], names: readonly string[]): string {
  const isThere = (from: number, to: number) =>
    links.some((link) => link.from === from && link.to === to);
  const pairs = links.filter(({ from, to }) => from < to || !isThere(to, from));
  const nameOf = (process: number) => names[process] ?? String(process);
  const words = pairs.map(({ from, to }) =>
    `${nameOf(from)} ${isThere(to, from) ? "⇄" : "→"} ${nameOf(to)}`
  );
  const alone = aloneIn(links, names.length);
  if (alone !== null && words.length > 1) return `${nameOf(alone)} ⇄ all others`;
  if (words.length <= LINKS_NAMED_MAX) return words.join(", ");
  return `${words.slice(0, LINKS_NAMED_MAX).join(", ")} and ${words.length - LINKS_NAMED_MAX} more`;
}

/** The process that is cut off from all others in both directions; null if there is none. */
function aloneIn(links: FaultSpan["links"], size: number): number | null {
  if (links.length !== 2 * (size - 1)) return null;
  for (let process = 0; process < size; process++) {
    if (links.every(({ from, to }) => from === process || to === process)) return process;
  }
  return null;
}

function fromTo(at: number, end: number | null): string {
  return `${formatAt(at)} to ${end === null ? "the end" : formatAt(end)}`;
}
