/** Lays out the lanes of a diagram from top to bottom, and finds space for labels along a line. */

/** Lanes from top to bottom, in pixels. */
export interface LaneLayout {
  /** The processes that have a lane. */
  readonly shownProcesses: readonly number[];
  /** By process: the vertical position of its lane; NaN if it has no lane. */
  readonly yByProcess: Float64Array;
  /** The distance between lanes. */
  readonly gap: number;
  /** The space for bars below a lane. */
  readonly barSpace: number;
  readonly height: number;
}

/** The space above the first lane for the axis, in pixels. */
const AXIS_PX = 48;
/** The additional space above the first lane if events are labelled with timestamps. */
const TIMESTAMP_ROW_PX = 14;
/** The height of one row in the fault area above the lanes. */
export const FAULT_ROW_PX = 17;
/** The target height of all lanes together, and limits for the distance between them. */
const TARGET_HEIGHT_PX = 468;
const MIN_GAP_PX = 18;
const MAX_GAP_PX = 130;
/** The space below the last lane for its region and labels. */
const FOOTER_PX = 44;

/**
 * Lays out the visible lanes below the rows of faults.
 *
 * @param hasBars Whether there are bars below the last lane.
 * @param height The target height of all lanes together.
 */
export function layOutLanes(
  processCount: number,
  shownProcesses: readonly number[],
  { faultRows, hasBars, hasTimestamps = false, height = TARGET_HEIGHT_PX }: {
    readonly faultRows: number;
    readonly hasBars: boolean;
    readonly hasTimestamps?: boolean;
    readonly height?: number | undefined;
  },
): LaneLayout {
  const idealGap = height / Math.max(1, shownProcesses.length);
  const gap = Math.round(Math.min(MAX_GAP_PX, Math.max(MIN_GAP_PX, idealGap)));
  const top = AXIS_PX + faultRows * FAULT_ROW_PX + (hasTimestamps ? TIMESTAMP_ROW_PX : 0);
  const yByProcess = new Float64Array(processCount).fill(NaN);
  shownProcesses.forEach((process, i) => yByProcess[process] = top + i * gap + 0.5);
  const barSpace = Math.max(6, gap * (hasTimestamps ? 0.5 : 0.64));
  const footer = hasBars ? Math.max(FOOTER_PX, Math.ceil(barSpace)) : FOOTER_PX;
  return {
    shownProcesses,
    yByProcess,
    gap,
    barSpace,
    height: top + Math.max(0, shownProcesses.length - 1) * gap + footer,
  };
}

export type PixelRange = readonly [from: number, to: number];

/**
 * Returns the free position for a label's centre that is nearest to `preferredX` and at most
 * `maxShift` away, or null if there is none. The label must stay at least `minGap` from the
 * `occupied` ranges.
 */
export function findLabelPosition(
  preferredX: number,
  halfWidth: number,
  occupied: readonly PixelRange[],
  { minGap, maxShift }: { readonly minGap: number; readonly maxShift: number },
): number | null {
  const clearance = halfWidth + minGap;
  const isFree = (x: number) =>
    occupied.every(([from, to]) => x <= from - clearance || x >= to + clearance);
  if (isFree(preferredX)) return preferredX;
  if (maxShift === 0) return null;
  const candidates = occupied.flatMap(([from, to]) => [from - clearance, to + clearance]);
  const shiftOf = (x: number) => Math.abs(x - preferredX);
  return candidates.filter((x) => shiftOf(x) <= maxShift && isFree(x))
    .sort((a, b) => shiftOf(a) - shiftOf(b))[0] ?? null;
}
