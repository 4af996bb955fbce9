/**
 * Prepares faults for drawing as bands: gives them labels, and rows in which they don't overlap.
 */

import type { NetworkTrace, TracedFault } from "../../history/network_trace.ts";
import { formatMillis } from "./event_text.ts";

/** A fault as a band over the lanes. */
export interface FaultBand {
  readonly fault: TracedFault;
  /** In milliseconds since the run's first event; the end may be Infinity. */
  readonly from: number;
  readonly to: number;
  /** "p2 paused", "p0, p1 | p2 cut off". */
  readonly label: string;
  /** The row of a link fault, from 0. Process faults are drawn on the process's lane instead. */
  readonly row: number;
}

/** The maximum number of rows; faults that don't fit share the last one. */
const ROWS_MAX = 3;

/** Prepares the faults of a trace; `startAt` is when the run's first event happened. */
export function faultBands(
  trace: NetworkTrace,
  startAt: number,
  names: readonly string[],
): FaultBand[] {
  const rows: number[] = [];
  return [...trace.faults].sort((a, b) => a.at - b.at).map((fault) => {
    const from = fault.at - startAt;
    const to = fault.end === null ? Infinity : fault.end - startAt;
    const row = fault.process === null ? takeRow(rows, from, to) : 0;
    return { fault, from, to, label: faultLabel(fault, names), row };
  });
}

/** Counts the rows that link faults occupy. */
export function countFaultRows(bands: readonly FaultBand[]): number {
  return Math.max(0, ...bands.map(({ fault, row }) => fault.process === null ? row + 1 : 0));
}

/** Describes a fault and its times. */
export function describeFault({ label, from, to, fault }: FaultBand): string {
  if (to === Infinity || fault.kind === "crash") return `${label} at ${formatMillis(from)}`;
  const since = from < 0 ? "before the first event" : formatMillis(from);
  return `${label} from ${since} to ${formatMillis(to)}`;
}

function takeRow(rows: number[], from: number, to: number): number {
  let row = rows.findIndex((end) => end <= from);
  if (row < 0) row = Math.min(rows.length, ROWS_MAX - 1);
  rows[row] = Math.max(rows[row] ?? -Infinity, to);
  return row;
}

const STATES: Readonly<Record<TracedFault["kind"], string>> = {
  pause: "paused",
  crash: "crashed",
  slow: "slow",
  clog: "blocked",
  partition: "cut",
};

function faultLabel(fault: TracedFault, names: readonly string[]): string {
  return `${describeAffected(fault, names)} ${STATES[fault.kind]}`;
}

/** Names the affected process or links: "p2", "p0 → p1", "p0, p1 | p2", "4 links". */
export function describeAffected(
  { process, links }: TracedFault,
  names: readonly string[],
): string {
  const nameOf = (p: number) => names[p] ?? `p${p}`;
  if (process !== null) return nameOf(process);
  const [first] = links;
  if (links.length === 1) return `${nameOf(first!.from)} → ${nameOf(first!.to)}`;
  const sides = first === undefined ? null : findSides(links, names.length, first.from);
  if (sides === null) return `${links.length} links`;
  const list = (side: readonly number[]) => side.map(nameOf).join(", ");
  return `${list(sides.here)} ${sides.isOneWay ? "→" : "|"} ${list(sides.there)}`;
}

/**
 * Splits the processes into two sides such that the links are exactly those between the sides, in
 * one direction or both. Returns null if that is impossible.
 */
function findSides(
  links: TracedFault["links"],
  processes: number,
  member: number,
): { here: number[]; there: number[]; isOneWay: boolean } | null {
  const isLink = new Set(links.map(({ from, to }) => from * processes + to));
  const all = Array.from({ length: processes }, (_, p) => p);
  const there = all.filter((p) => isLink.has(member * processes + p));
  const here = all.filter((p) => !there.includes(p));
  const between = (from: readonly number[], to: readonly number[]) =>
    from.flatMap((p) => to.filter((q) => isLink.has(p * processes + q))).length;
  const forward = between(here, there);
  const backward = between(there, here);
  const pairs = here.length * there.length;
  if (
    forward !== pairs || forward + backward !== isLink.size ||
    (backward !== 0 && backward !== pairs)
  ) return null;
  return { here, there, isOneWay: backward === 0 };
}
