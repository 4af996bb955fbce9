/**
 * Positions events from left to right, by their order or by real time.
 *
 * The order axis has columns. Events in the same column are concurrent: none could have caused
 * another. If a message is delivered as soon as it arrives, the delivery is placed half a column
 * after the arrival. As a result, 300 events of six processes need about a hundred columns, and
 * message lines always slant to the right.
 */

import { findFirstTrue } from "../../base/binary_search.ts";
import { type EventIndex, NONE } from "./event_index.ts";

export type AxisKind = "order" | "time";

/** The horizontal axis. Its unit is a column or a millisecond, depending on `kind`. */
export interface Axis {
  readonly kind: AxisKind;
  /** The position of each event. Positions never decrease along a lane. */
  readonly positions: Float64Array;
  /** The lowest and highest position. */
  readonly start: number;
  readonly end: number;
  /**
   * Converts a time, in milliseconds since the run's first event, to a position. Only meaningful if
   * times are known.
   */
  positionAt(atMs: number): number;
}

/** The distance between an arrival and the delivery that immediately follows it. */
const IMMEDIATE_OFFSET = 0.5;

/**
 * Lays out events by their order. Hidden events take no space.
 *
 * @param gapBefore How many columns to leave free before an event.
 */
export function buildOrderAxis(
  index: EventIndex,
  isShown: (event: number) => boolean = () => true,
  gapBefore: ReadonlyMap<number, number> = new Map(),
): Axis {
  const positions = new Float64Array(index.length);
  const lastPositions = new Float64Array(index.processes).fill(-1);
  let column = 0;
  for (let e = 0; e < index.length; e++) {
    const p = index.columns.process[e]!;
    column += gapBefore.get(e) ?? 0;
    if (!isShown(e)) {
      positions[e] = Math.max(lastPositions[p]!, column);
      continue;
    }
    const cause = index.causeOf[e]!;
    const arrival = index.arrivalOf[e]!;
    const isImmediate = arrival !== NONE && !index.isHeldBack(e);
    if (isImmediate && positions[arrival] === column && lastPositions[p] === column) {
      positions[e] = lastPositions[p] = column + IMMEDIATE_OFFSET;
      continue;
    }
    if (lastPositions[p]! >= column || (cause !== NONE && positions[cause]! >= column)) column++;
    positions[e] = lastPositions[p] = column;
  }
  const end = column + IMMEDIATE_OFFSET;
  return {
    kind: "order",
    positions,
    start: 0,
    end,
    positionAt: createTimeInterpolator(index.columns.at, positions, end),
  };
}

/** Lays out events by time. Returns null if a time is missing. */
export function buildTimeAxis(index: EventIndex): Axis | null {
  const { at, process } = index.columns;
  const positions = new Float64Array(index.length);
  const lastPositions = new Float64Array(index.processes).fill(-Infinity);
  let start = Infinity;
  let end = -Infinity;
  for (let e = 0; e < index.length; e++) {
    const p = process[e]!;
    if (Number.isNaN(at[e]!)) return null;
    // If a clock was set back, clamp the position so that lanes still run from left to right.
    const position = positions[e] = lastPositions[p] = Math.max(lastPositions[p]!, at[e]!);
    if (position < start) start = position;
    if (position > end) end = position;
  }
  if (index.length === 0) return null;
  return { kind: "time", positions, start, end, positionAt: (atMs) => atMs };
}

/**
 * Whether the times are consistent with one shared clock: no message arrived before its multicast.
 */
export function clocksAgree({ columns: { at }, causeOf }: EventIndex): boolean {
  return causeOf.every((cause, e) => cause === NONE || at[e]! >= at[cause]!);
}

/** Returns a function that maps times to positions by interpolating between events. */
function createTimeInterpolator(
  at: Float64Array,
  positions: Float64Array,
  end: number,
): (atMs: number) => number {
  const times = new Float64Array(at.length);
  let latestTime = -Infinity;
  for (let e = 0; e < at.length; e++) {
    if (at[e]! > latestTime) latestTime = at[e]!; // False for NaN, an unknown time.
    times[e] = latestTime;
  }
  return (atMs) => {
    const nextEvent = upperBound(times, atMs);
    if (nextEvent === 0) return 0;
    const previousPosition = positions[nextEvent - 1]!;
    if (nextEvent === times.length) return atMs > times[nextEvent - 1]! ? end : previousPosition;
    const fraction = (atMs - times[nextEvent - 1]!) / (times[nextEvent]! - times[nextEvent - 1]!);
    return previousPosition + fraction * Math.max(0, positions[nextEvent]! - previousPosition);
  };
}

/** Returns the first index in a sorted list whose value is greater than `value`; 0 for NaN. */
export function upperBound(values: ArrayLike<number>, value: number): number {
  return findFirstTrue(values.length, (i) => !(values[i]! <= value));
}
