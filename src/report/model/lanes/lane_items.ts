/** The items that are drawn in timeline lanes: bars, marks and lines. Doesn't use the DOM. */

import type { TimeSpan } from "./window_bounds.ts";

/** An item with a duration. */
export interface LaneBar {
  /** Overlapping bars of the same kind are merged if they are narrower than a pixel. */
  readonly kind: string;
  readonly lane: number;
  readonly from: number;
  readonly to: number;
  /** The vertical extent in the lane, from 0 at the top to 1 at the bottom. */
  readonly top: number;
  readonly bottom: number;
  readonly fill: string;
  readonly opacity: number;
  readonly stroke: string;
  /** Shown if there is room. */
  readonly label: string;
  readonly labelColor: string;
  readonly tooltip: string;
}

/** An item at a single point in time. */
export interface LaneMark {
  readonly lane: number;
  readonly at: number;
  /** The vertical position in the lane, from 0 at the top to 1 at the bottom. */
  readonly y: number;
  /**
   * What happened, which selects the symbol. As in the playground, an input such as a multicast is
   * a hollow circle, an output such as a delivery is a filled one, and a loss is a cross.
   */
  readonly kind: "input" | "output" | "loss" | "newToken" | "violation";
  readonly color: string;
  readonly tooltip: string;
  /** Called on a click. */
  readonly onSelect?: () => void;
}

/** A line from one lane to another. */
export interface LaneLine {
  readonly fromLane: number;
  readonly toLane: number;
  readonly from: number;
  readonly to: number;
}

/** A vertical line through all lanes, which marks a time. */
export interface LaneRule {
  readonly at: number;
  readonly label: string;
  /** Whether it marks a violation. */
  readonly isViolation?: boolean;
}

export interface LaneItems {
  readonly lanes: readonly string[];
  readonly bars: readonly LaneBar[];
  readonly marks: readonly LaneMark[];
  readonly lines: readonly LaneLine[];
  readonly rules: readonly LaneRule[];
}

const BAR_DEFAULTS = { opacity: 1, stroke: "none", label: "", labelColor: "var(--fg)" } as const;

/** Creates a bar with default values. */
export function createBar(
  fields:
    & Omit<LaneBar, keyof typeof BAR_DEFAULTS>
    & Partial<Pick<LaneBar, keyof typeof BAR_DEFAULTS>>,
): LaneBar {
  return { ...BAR_DEFAULTS, ...fields };
}

/**
 * Returns the bars in the window, clipped to its edges. Where bars of the same kind and lane
 * overlap and are narrower than a pixel, only one is kept.
 */
export function clipBars(
  bars: readonly LaneBar[],
  { from, to }: TimeSpan,
  msPerPixel: number,
): LaneBar[] {
  const drawnUntil = new Map<string, number>();
  const visible: LaneBar[] = [];
  for (const bar of bars) {
    if (bar.to < from || bar.from > to) continue;
    const key = `${bar.kind} ${bar.lane} ${bar.top}`;
    if (bar.to - bar.from < msPerPixel && bar.to < (drawnUntil.get(key) ?? -Infinity)) continue;
    const clipped = {
      ...bar,
      from: Math.max(bar.from, from),
      to: Math.min(Math.max(bar.to, bar.from + msPerPixel / 2), to),
    };
    drawnUntil.set(key, clipped.from + msPerPixel);
    visible.push(clipped);
  }
  return visible;
}

/** Assigns each span to the first free row, using at most `maxRows` rows. */
export function assignRows(
  spans: readonly { readonly from: number; readonly to: number }[],
  maxRows: number,
): number[] {
  const freeFrom: number[] = [];
  return spans.map(({ from, to }) => {
    const freeRow = freeFrom.findIndex((time) => time <= from);
    const row = freeRow >= 0 ? freeRow : Math.min(freeFrom.length, maxRows - 1);
    freeFrom[row] = Math.max(to, freeFrom[row] ?? to);
    return row;
  });
}

/** An item's position in pixels. Items with the same `styleKey` look the same. */
export interface DrawnPoint {
  readonly x: number;
  readonly y: number;
  readonly styleKey: string;
}

/** Identical marks closer than this are indistinguishable. */
const CELL_PX = 2;

/** Where identical items would be drawn on top of each other, keeps only the first. */
export function dropOverlapping<T>(items: readonly T[], locate: (item: T) => DrawnPoint): T[] {
  const occupiedCells = new Set<string>();
  return items.filter((item) => {
    const { x, y, styleKey } = locate(item);
    const cell = `${Math.floor(x / CELL_PX)} ${Math.floor(y / CELL_PX)} ${styleKey}`;
    if (occupiedCells.has(cell)) return false;
    occupiedCells.add(cell);
    return true;
  });
}

/**
 * Returns a domain for a logarithmic scale that spans at least a factor of ten. If there are no
 * values, the domain is 1 to 10.
 */
export function logDomain(values: readonly number[]): [number, number] {
  let min = Infinity;
  let max = 0;
  for (const value of values) {
    min = Math.min(min, value);
    max = Math.max(max, value);
  }
  return min === Infinity ? [1, 10] : [min, Math.max(max, 10 * min)];
}

/**
 * Returns the position of a value on a logarithmic scale of `height` pixels, from an arbitrary
 * origin.
 */
export function logPosition(
  value: number,
  [min, max]: readonly [number, number],
  height: number,
): number {
  return Math.log10(Math.max(value, min)) * height / Math.log10(max / min);
}
