/** The names, colours and line styles of runs, which are the same in all plots. */

import type { MulticastRunReport } from "../report_data.ts";
import { formatRunTitle } from "../run_event.ts";

/** A run with its display name and style. */
export interface StyledRun {
  readonly name: string;
  readonly report: MulticastRunReport;
  readonly color: string;
  /** The dash pattern, so that lines differ by more than their colour. */
  readonly dashes: string;
}

/** Dash patterns for lines, one for each colour. */
export const RUN_DASHES: readonly string[] = [
  "none",
  "7 3",
  "2 3",
  "12 3 2 3",
  "5 2",
  "9 3 2 3 2 3",
  "1 2",
  "14 4",
];

/** Assigns a name and a style to each run of a report. */
export function styleRuns(runs: readonly MulticastRunReport[]): StyledRun[] {
  const names = nameRuns(runs);
  return runs.map((report, i) => ({
    name: names[i]!,
    report,
    color: `var(--s${i % 8})`,
    dashes: RUN_DASHES[i % RUN_DASHES.length]!,
  }));
}

/** Points closer than this fraction of the plot's width look the same. */
const COINCIDENCE_TOLERANCE = 0.006;
/** Two curves coincide if at least this fraction of their points are within the tolerance. */
const COINCIDING_FRACTION = 0.85;

/**
 * Returns the groups of coinciding curves, as indices; other curves are omitted. Each curve is a
 * list of positions from left to right, and `width` is the plot's width in the same unit.
 */
export function findCoinciding(curves: readonly (readonly number[])[], width: number): number[][] {
  const groups: number[][] = [];
  curves.forEach((curve, i) => {
    const group = groups.find((members) =>
      members.some((member) => coincide(curves[member]!, curve, width))
    );
    if (group === undefined) groups.push([i]);
    else group.push(i);
  });
  return groups.filter(({ length }) => length > 1);
}

function coincide(a: readonly number[], b: readonly number[], width: number): boolean {
  const closeCount =
    a.filter((x, i) => Math.abs(x - b[i]!) <= COINCIDENCE_TOLERANCE * width).length;
  return closeCount >= COINCIDING_FRACTION * a.length;
}

const ARROW = " → ";

/**
 * Formats `from → to` in at most `maxLength` characters. A long name is shortened in the middle. If
 * one name is short, the other can use the spare space.
 */
export function formatShortPair(from: string, to: string, maxLength: number): string {
  const available = maxLength - ARROW.length;
  const half = Math.floor(available / 2);
  return [
    shortenInMiddle(from, Math.max(half, available - codePointCount(to))),
    shortenInMiddle(to, Math.max(half, available - codePointCount(from))),
  ].join(ARROW);
}

export function codePointCount(text: string): number {
  return [...text].length;
}

export function shortenInMiddle(name: string, maxLength: number): string {
  const codePoints = [...name];
  if (codePoints.length <= maxLength) return name;
  const tailLength = Math.floor((maxLength - 1) / 2);
  return [
    ...codePoints.slice(0, maxLength - 1 - tailLength),
    "…",
    ...codePoints.slice(codePoints.length - tailLength),
  ].join("");
}

/** Returns a name for each run: its order, numbered if several runs have the same order. */
export function nameRuns(runs: readonly MulticastRunReport[]): string[] {
  const names = runs.map(({ summary }) => formatRunTitle({ order: summary.order }));
  return names.map((name, i) => {
    const sameOrderRuns = names.flatMap((otherName, j) => otherName === name ? [j] : []);
    return sameOrderRuns.length === 1 ? name : `${name} (${sameOrderRuns.indexOf(i) + 1})`;
  });
}
