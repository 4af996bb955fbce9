/**
 * Lays out a timeline: a lane for each client, a bar for each operation, and a linearization point
 * for each entry of the order.
 *
 * The time axis is ordinal. It keeps the order of all starts and ends, and stretches wherever a
 * label needs room. Two bars overlap horizontally exactly if their operations are concurrent.
 */

import type { Timeline, TimelineOperation } from "../history/timeline.ts";

/** Returns the width of a text in pixels. */
export type MeasureText = (text: string) => number;

/** All coordinates are in pixels, from the top left corner of the first lane. */
export interface TimelineLayout {
  readonly width: number;
  readonly height: number;
  readonly lanes: readonly Lane[];
  /** One for each operation. */
  readonly bars: readonly Bar[];
  /** One for each entry of the order, from left to right. */
  readonly points: readonly Point[];
  /** Where the blocked operation would have to take effect; null if there is none. */
  readonly blockedPoint: Point | null;
  /** The states from left to right. Operations that don't change the state share a span. */
  readonly states: readonly StateSpan[];
  /** As many of the times as fit on the axis. */
  readonly ticks: readonly Tick[];
}

export interface Lane {
  readonly client: string;
  readonly top: number;
  /** Several rows, if the client's operations overlap. */
  readonly height: number;
}

export interface Bar {
  readonly left: number;
  /** The layout's width, if the operation has no response. */
  readonly right: number;
  /** The top of the bar's row. */
  readonly top: number;
  /** The part to scroll to: the label, or the point with room for the label before it. */
  readonly focus: Range;
}

export type Range = readonly [from: number, to: number];

export interface Point {
  readonly x: number;
  readonly y: number;
}

export interface StateSpan {
  readonly state: string;
  readonly left: number;
  readonly right: number;
}

export interface Tick {
  readonly time: number;
  readonly x: number;
}

export const ROW_HEIGHT_PX = 30;
export const POINT_RADIUS_PX = 13;
/** The minimum distance between consecutive starts, points and ends. */
const GAP_PX = 16;
/** The space around a text, on both sides together. */
const TEXT_PADDING_PX = 18;
/** With more clients than this, the lanes may not fit on the screen, so relevant ones come first. */
const MAX_LANES_BY_NAME = 12;

/** A position on the axis. At equal times, operations start, then take effect, and then end. */
interface Stop {
  readonly kind: typeof STOP_KINDS[number];
  readonly time: number;
  readonly operation: number;
  /** The state after a point. */
  readonly state?: string;
}

const STOP_KINDS = ["start", "point", "blocked", "end"] as const;

/** The horizontal part of a layout. The maps' keys are the indices of operations. */
interface Axis {
  readonly width: number;
  readonly xs: Readonly<Record<Stop["kind"], ReadonlyMap<number, number>>>;
  readonly focuses: readonly Range[];
  readonly states: readonly StateSpan[];
  readonly ticks: readonly Tick[];
}

export function layOutTimeline(timeline: Timeline, measure: MeasureText): TimelineLayout {
  const { operations, order, blocked } = timeline;
  const { width, xs, focuses, states, ticks } = layOutAxis(timeline, measure);
  const { height, lanes, tops } = layOutLanes(timeline);
  const pointAt = (kind: Stop["kind"], operation: number): Point => (
    { x: xs[kind].get(operation)!, y: tops[operation]! + ROW_HEIGHT_PX / 2 }
  );
  return {
    width,
    height,
    lanes,
    bars: operations.map((_, i) => (
      { left: xs.start.get(i)!, right: xs.end.get(i) ?? width, top: tops[i]!, focus: focuses[i]! }
    )),
    points: order.map(({ operation }) => pointAt("point", operation)),
    blockedPoint: blocked === null ? null : pointAt("blocked", blocked),
    states,
    ticks,
  };
}

/** Returns the text that follows the mark in the blocked operation's bar. */
export function blockedText({ order, initialState }: Timeline): string {
  const state = order.at(-1)?.state ?? initialState;
  return state === null ? "can't follow" : `can't follow state ${state}`;
}

/**
 * Returns the scroll offset that centres the first range in a window, together with each further
 * range that still fits. If an earlier range doesn't fit, the window moves towards it. If not even
 * the first one fits, the window starts with it.
 */
export function chooseScrollOffset(ranges: readonly Range[], windowSize: number): number {
  let [from, to] = ranges[0] ?? [0, 0];
  for (const range of ranges) {
    const union = [Math.min(from, range[0]), Math.max(to, range[1])] as const;
    if (union[1] - union[0] <= windowSize) [from, to] = union;
  }
  const spare = windowSize - (to - from);
  const hasEarlier = ranges.some((range) => range[0] < from);
  const margin = hasEarlier ? Math.max(spare - GAP_PX, spare / 2) : spare / 2;
  return Math.max(0, from - Math.max(0, margin));
}

/** Lists the stops from left to right. Each operation takes effect as early as the order allows. */
function listStops({ operations, order, blocked }: Timeline): Stop[] {
  const stops: Stop[] = [];
  for (const [operation, { start, end }] of operations.entries()) {
    stops.push({ kind: "start", time: start, operation });
    if (end !== null) stops.push({ kind: "end", time: end, operation });
  }
  let time = -Infinity;
  for (const { operation, state } of order) {
    time = Math.max(time, operations[operation]!.start);
    stops.push({ kind: "point", time, operation, state });
  }
  if (blocked !== null) {
    const { start, end } = operations[blocked]!;
    time = Math.min(Math.max(time, start), end ?? Infinity);
    stops.push({ kind: "blocked", time, operation: blocked });
  }
  // The sort is stable, so points with equal times stay in order.
  return stops.sort((a, b) =>
    a.time - b.time || STOP_KINDS.indexOf(a.kind) - STOP_KINDS.indexOf(b.kind)
  );
}

/** Groups the stops that share a position: simultaneous starts, and simultaneous ends. */
function groupStops(stops: readonly Stop[]): Stop[][] {
  const groups: Stop[][] = [];
  for (const stop of stops) {
    const group = groups.at(-1) ?? [];
    const isShared = stop.kind !== "point" && group[0]?.kind === stop.kind &&
      group[0].time === stop.time;
    if (isShared) group.push(stop);
    else groups.push([stop]);
  }
  return groups;
}

/** Puts each stop as far left as the texts before it allow. A bar's label precedes its point. */
function layOutAxis(timeline: Timeline, measure: MeasureText): Axis {
  const { operations, initialState } = timeline;
  const room = (text: string) => Math.ceil(measure(text)) + TEXT_PADDING_PX;
  const xs = { start: new Map(), point: new Map(), blocked: new Map(), end: new Map() };
  const labelWidths = operations.map(({ label }) => room(label));
  const focuses: Range[] = [];
  const contentEnd = (operation: number) => focuses[operation]![1];
  const changes = initialState === null ? [] : [{ state: initialState, left: 0 }];
  const ticks: Tick[] = [];
  let stateEnd = initialState === null ? 0 : room(initialState);
  let pointEnd = 0;
  let tickEnd = 0;
  let x = 0;
  for (const group of groupStops(listStops(timeline))) {
    const { kind, time, operation, state } = group[0]!;
    x += GAP_PX;
    if (kind === "start") {
      for (const stop of group) focuses[stop.operation] = [x, x + labelWidths[stop.operation]!];
    } else if (kind === "end") {
      x = Math.max(x, ...group.map((stop) => contentEnd(stop.operation)));
    } else {
      x = Math.max(x, Math.max(contentEnd(operation), pointEnd) + POINT_RADIUS_PX);
      if (state !== undefined && state !== changes.at(-1)?.state) {
        x = Math.max(x, stateEnd);
        changes.push({ state, left: x });
        stateEnd = x + room(state);
      }
      pointEnd = x + POINT_RADIUS_PX;
      focuses[operation] = [
        x - POINT_RADIUS_PX - labelWidths[operation]!,
        pointEnd + (kind === "blocked" ? room(blockedText(timeline)) : 0),
      ];
    }
    for (const stop of group) xs[kind].set(stop.operation, x);
    if ((kind === "start" || kind === "end") && x >= tickEnd && time !== ticks.at(-1)?.time) {
      ticks.push({ time, x });
      tickEnd = x + room(String(time));
    }
  }
  const width = Math.max(x, stateEnd, tickEnd, ...focuses.map(([, to]) => to)) + 2 * GAP_PX;
  const states = changes.map((change, i) => ({ ...change, right: changes[i + 1]?.left ?? width }));
  return { width, xs, focuses, states, ticks };
}

/** Stacks the lanes, and puts each operation in the first free row of its client's lane. */
function layOutLanes(timeline: Timeline): { height: number; lanes: Lane[]; tops: number[] } {
  const { operations } = timeline;
  const indicesByClient = Map.groupBy(operations.keys(), (i) => operations[i]!.client);
  const lanes: Lane[] = [];
  const tops: number[] = [];
  let top = 0;
  for (const client of sortClients(timeline)) {
    const rowEnds: number[] = [];
    for (const i of indicesByClient.get(client)!) {
      const { start, end } = operations[i]!;
      const freeRow = rowEnds.findIndex((rowEnd) => rowEnd < start);
      const row = freeRow === -1 ? rowEnds.length : freeRow;
      rowEnds[row] = end ?? Infinity;
      tops[i] = top + row * ROW_HEIGHT_PX;
    }
    const height = rowEnds.length * ROW_HEIGHT_PX;
    lanes.push({ client, top, height });
    top += height;
  }
  return { height: top, lanes, tops };
}

/**
 * Sorts a few clients by name. Of many, those in the violation come first, and then the others by
 * their last activity before it, so that clients that were active together are neighbours. Without
 * a violation, they are in order of appearance.
 */
function sortClients({ operations, order, blocked, witness }: Timeline): string[] {
  const clients = [...new Set(operations.map(({ client }) => client))];
  if (clients.length <= MAX_LANES_BY_NAME) {
    return clients.sort(new Intl.Collator("en", { numeric: true }).compare);
  }
  const lastOrdered = order.slice(-1).map(({ operation }) => operation);
  const involved = (blocked === null ? witness : [blocked, ...lastOrdered, ...witness])
    .map((i) => operations[i]!);
  const lastTime = ({ start, end }: TimelineOperation) => end ?? start;
  const violationEnd = Math.max(...involved.map(lastTime));
  const earlier = operations.filter(({ start }) => start <= violationEnd)
    .sort((a, b) => lastTime(b) - lastTime(a));
  return [...new Set([...involved, ...earlier, ...operations].map(({ client }) => client))];
}
