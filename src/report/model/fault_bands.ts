/**
 * Prepares faults for drawing as bands: gives each fault a label, and assigns rows so that the
 * bands don't overlap.
 */

import type { NetworkTrace, TracedFault } from "../../history/network_trace.ts";
import { formatMillis } from "./event_text.ts";
import { assignRows } from "./lanes/lane_items.ts";

/** A fault as a band over the lanes. */
export interface FaultBand {
  readonly fault: TracedFault;
  /** The start and end, in milliseconds since the run's first event. The end may be Infinity. */
  readonly from: number;
  readonly to: number;
  /** For example, "p2 paused" or "p0, p1 | p2 cut". */
  readonly label: string;
  /** The row of a link fault, from 0. Process faults are drawn on the process's lane instead. */
  readonly row: number;
}

/** The maximum number of rows; faults that don't fit share the last row. */
const MAX_ROWS = 3;

/** Prepares the faults of a trace; `startAt` is when the run's first event happened. */
export function buildFaultBands(
  trace: NetworkTrace,
  startAt: number,
  names: readonly string[],
): FaultBand[] {
  const bands = trace.faults.toSorted((a, b) => a.at - b.at).map((fault) => {
    const to = fault.end === null ? Infinity : fault.end - startAt;
    return { fault, from: fault.at - startAt, to, label: faultLabel(fault, names), row: 0 };
  });
  const linkBands = bands.filter(({ fault }) => fault.process === null);
  assignRows(linkBands, MAX_ROWS).forEach((row, i) => linkBands[i]!.row = row);
  return bands;
}

/** Counts the rows that link faults occupy. */
export function countFaultRows(bands: readonly FaultBand[]): number {
  return Math.max(0, ...bands.map(({ fault, row }) => fault.process === null ? row + 1 : 0));
}

/** Describes a fault and its times. */
export function describeFault({ label, from, to, fault }: FaultBand): string {
  if (to === Infinity || fault.kind === "crash") return `${label} at ${formatMillis(from)}`;
  const startText = from < 0 ? "before the first event" : formatMillis(from);
  return `${label} from ${startText} to ${formatMillis(to)}`;
}

const FAULT_ADJECTIVES: Readonly<Record<TracedFault["kind"], string>> = {
  pause: "paused",
  crash: "crashed",
  slow: "slow",
  clog: "slow",
  partition: "cut",
};

function faultLabel(fault: TracedFault, names: readonly string[]): string {
  return `${describeAffected(fault, names)} ${FAULT_ADJECTIVES[fault.kind]}`;
}

/** Names the affected process or links: "p2", "p0 → p1", "p0, p1 | p2", "4 links". */
export function describeAffected(
  { process, links }: TracedFault,
  names: readonly string[],
): string {
  const nameOf = (p: number) => names[p] ?? `p${p}`;
  if (process !== null) return nameOf(process);
  const [firstLink] = links;
  if (links.length === 1) return `${nameOf(firstLink!.from)} → ${nameOf(firstLink!.to)}`;
  const sides = firstLink === undefined ? null : findSides(links, names.length, firstLink.from);
  if (sides === null) return `${links.length} links`;
  const formatSide = (side: readonly number[]) => side.map(nameOf).join(", ");
  return `${formatSide(sides.sourceSide)} ${sides.isOneWay ? "→" : "|"} ${
    formatSide(sides.targetSide)
  }`;
}

/**
 * Splits the processes into two sides such that the links are exactly those between the sides, in
 * one direction or both. Returns null if that is impossible.
 */
function findSides(
  links: TracedFault["links"],
  processCount: number,
  sourceProcess: number,
): { sourceSide: number[]; targetSide: number[]; isOneWay: boolean } | null {
  const linkKeys = new Set(links.map(({ from, to }) => from * processCount + to));
  const allProcesses = Array.from({ length: processCount }, (_, p) => p);
  const targetSide = allProcesses.filter((p) => linkKeys.has(sourceProcess * processCount + p));
  const sourceSide = allProcesses.filter((p) => !targetSide.includes(p));
  const countLinks = (from: readonly number[], to: readonly number[]) =>
    from.flatMap((p) => to.filter((q) => linkKeys.has(p * processCount + q))).length;
  const forwardCount = countLinks(sourceSide, targetSide);
  const backwardCount = countLinks(targetSide, sourceSide);
  const pairCount = sourceSide.length * targetSide.length;
  if (
    forwardCount !== pairCount || forwardCount + backwardCount !== linkKeys.size ||
    (backwardCount !== 0 && backwardCount !== pairCount)
  ) return null;
  return { sourceSide, targetSide, isOneWay: backwardCount === 0 };
}
