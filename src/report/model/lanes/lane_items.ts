/**
 * Items that are drawn in lanes: bars, marks and lines. No DOM here.
 *
 * @module
 */

import type { TimeSpan } from "./window_frame.ts";

/** Something with a duration. */
export interface LaneBar {
  /** Bars of the same kind look the same if they are too short to be told apart. */
  readonly kind: string;
  readonly lane: number;
  readonly from: number;
  readonly to: number;
  /** The part of the lane's height that it takes, from 0 at the top to 1 at the bottom. */
  readonly top: number;
  readonly bottom: number;
  readonly fill: string;
  readonly opacity: number;
  readonly stroke: string;
  /** A label, shown if there is room. */
  readonly label: string;
  /** The colour of the label. */
  readonly ink: string;
  /** The tooltip. */
  readonly tip: string;
}

/** Something without a duration. */
export interface LaneMark {
  readonly lane: number;
  readonly at: number;
  /** The vertical position in the lane, from 0 at the top to 1 at the bottom. */
  readonly place: number;
  readonly symbol: "circle" | "diamond" | "times" | "tick";
  readonly isFilled: boolean;
  readonly color: string;
  readonly tip: string;
  /** Called when somebody clicks on it. */
  readonly onChoose?: () => void;
}

/** A line from one lane to another. */
export interface LaneLine {
  readonly fromLane: number;
  readonly toLane: number;
  readonly from: number;
  readonly to: number;
}

/** A time marked in all lanes. */
export interface LaneRule {
  readonly at: number;
  readonly label: string;
  /** Whether it marks a violation. */
  readonly isAlarm?: boolean;
}

/** Everything to draw. */
export interface LaneItems {
  readonly lanes: readonly string[];
  readonly bars: readonly LaneBar[];
  readonly marks: readonly LaneMark[];
  readonly lines: readonly LaneLine[];
  readonly rules: readonly LaneRule[];
}

const PLAIN_BAR = { opacity: 1, stroke: "none", label: "", ink: "var(--fg)" } as const;

/** Creates a bar with default values. */
export function bar(
  parts: Omit<LaneBar, keyof typeof PLAIN_BAR> & Partial<Pick<LaneBar, keyof typeof PLAIN_BAR>>,
): LaneBar {
  return { ...PLAIN_BAR, ...parts };
}

/** The bars in the window, clipped to it. Of bars shorter than `pixelMs` that would be drawn over
 * each other, only one is kept for each kind and lane. */
export function visibleBars(
  bars: readonly LaneBar[],
  { from, to }: TimeSpan,
  pixelMs: number,
): LaneBar[] {
  const drawnTo = new Map<string, number>();
  const visible: LaneBar[] = [];
  for (const one of bars) {
    if (one.to < from || one.from > to) continue;
    const key = `${one.kind} ${one.lane} ${one.top}`;
    if (one.to - one.from < pixelMs && one.to < (drawnTo.get(key) ?? -Infinity)) continue;
    const shown = {
      ...one,
      from: Math.max(one.from, from),
      to: Math.min(Math.max(one.to, one.from + pixelMs / 2), to),
    };
    drawnTo.set(key, shown.from + pixelMs);
    visible.push(shown);
  }
  return visible;
}

/** Assigns overlapping spans to rows, each to the first free one; at most `max` rows. */
export function rowsOf(
  spans: readonly { readonly from: number; readonly to: number }[],
  max: number,
): number[] {
  const freeFrom: number[] = [];
  return spans.map(({ from, to }) => {
    const free = freeFrom.findIndex((time) => time <= from);
    const row = free >= 0 ? free : Math.min(freeFrom.length, max - 1);
    freeFrom[row] = Math.max(to, freeFrom[row] ?? 0);
    return row;
  });
}

/** A position in pixels, and a key for items that look the same. */
export interface DrawnPlace {
  readonly x: number;
  readonly y: number;
  readonly look: string;
}

/** Identical signs closer than this, in pixels, can't be told apart. */
const CELL_PX = 2;

/** Keeps only the first of identical items in the same place. */
export function thinOut<T>(items: readonly T[], placeOf: (item: T) => DrawnPlace): T[] {
  const taken = new Set<string>();
  return items.filter((item) => {
    const { x, y, look } = placeOf(item);
    const cell = `${Math.floor(x / CELL_PX)} ${Math.floor(y / CELL_PX)} ${look}`;
    if (taken.has(cell)) return false;
    taken.add(cell);
    return true;
  });
}

/** The domain of the values, at least one power of ten; 1 to 10 without values. */
export function logDomain(values: readonly number[]): [number, number] {
let least = Infinity;
let most = 0;
  for (const value of values) {
    least = Math.min(least, value);
    most = Math.max(most, value);
  }
  return least === Infinity ? [1, 10] : [least, Math.max(most, 10 * least)];
}

/** The position of a value on a scale of a height in pixels, relative to any fixed point. */
export function logPlace(
  value: number,
  [least, most]: readonly [number, number],
  height: number,
): number {
  return Math.log10(Math.max(value, least)) * height / Math.log10(most / least);
}
