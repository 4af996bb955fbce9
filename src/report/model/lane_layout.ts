/** Lays out the lanes of a diagram from top to bottom, and finds space for labels along a line. */

/** Lanes from top to bottom, in pixels. */
export interface LaneLayout {
  /** The processes that have a lane. */
  readonly shown: readonly number[];
  /** By process: the position of its lane; NaN if it has none. */
  readonly yOf: Float64Array;
  /** The distance between lanes. */
  readonly gap: number;
  /** The space for bars below a lane. */
  readonly barSpace: number;
  readonly height: number;
}

/** The space above the first lane for the axis, in pixels. */
const AXIS_PX = 48;
/** The height of a row of faults. */
export const FAULT_ROW_PX = 17;
/** The target height of all lanes together, and limits for the distance between them. */
const TARGET_HEIGHT_PX = 468;
const GAP_MIN_PX = 18;
const GAP_MAX_PX = 130;
/** The space below the last lane for its region and labels. */
const FOOTER_PX = 44;

/**
 * Lays out the visible lanes below the rows of faults.
 *
 * @param hasBars Whether there are bars below the last lane.
 * @param height The target height of all lanes together.
 */
export function layOutLanes(
  processes: number,
  shown: readonly number[],
  { faultRows, hasBars, height = TARGET_HEIGHT_PX }: {
    readonly faultRows: number;
    readonly hasBars: boolean;
    readonly height?: number | undefined;
  },
): LaneLayout {
  const wanted = height / Math.max(1, shown.length);
  const gap = Math.round(Math.min(GAP_MAX_PX, Math.max(GAP_MIN_PX, wanted)));
  const top = AXIS_PX + faultRows * FAULT_ROW_PX;
  const yOf = new Float64Array(processes).fill(NaN);
  shown.forEach((process, i) => yOf[process] = top + i * gap + 0.5);
  const barSpace = Math.max(6, gap * 0.64);
  const footer = hasBars ? Math.max(FOOTER_PX, Math.ceil(barSpace)) : FOOTER_PX;
  return {
    shown,
    yOf,
    gap,
    barSpace,
    height: top + Math.max(0, shown.length - 1) * gap + footer,
  };
}

/** A range of pixels. */
export type Span = readonly [from: number, to: number];

/**
 * Returns the free position nearest to `wanted` and at most `reach` away, or null. The label
 * extends `half` to each side, and must stay at least `apart` from the other labels.
 */
export function findLabelPosition(
  wanted: number,
  half: number,
  taken: readonly Span[],
  { apart, reach }: { readonly apart: number; readonly reach: number },
): number | null {
  const distance = half + apart;
  const isFree = (x: number) =>
    taken.every(([from, to]) => x <= from - distance || x >= to + distance);
  if (isFree(wanted)) return wanted;
  if (reach === 0) return null;
  const candidates = taken.flatMap(([from, to]) => [from - distance, to + distance]);
  const offset = (x: number) => Math.abs(x - wanted);
  return candidates.filter((x) => offset(x) <= reach && isFree(x))
    .sort((a, b) => offset(a) - offset(b))[0] ?? null;
}
