/**
 * Paints the events on their lanes, with the playground's symbols: a hollow circle for a multicast,
 * an arrowhead for a receipt and a filled circle for a delivery, in the sender's colour. If there
 * are too many to tell apart, a silhouette shows their density.
 */

import { DELIVER, MULTICAST, RECEIVE } from "../../../history/journal.ts";
import { NONE } from "../../model/event_index.ts";
import {
  DIM_OPACITY,
  isDimmed,
  isEventShown,
  MARGIN_PX,
  type RenderFrame,
  xScale,
} from "./frame.ts";
import type { MessageLine } from "./message_lines.ts";

/**
 * The shape for a sender's immediate delivery, which is drawn inside the circle of its multicast.
 * It is numbered after the event kinds.
 */
const NESTED = 3;

/** The shapes, from bottom to top. */
const LAYERS = [RECEIVE, MULTICAST, NESTED, DELIVER];

/** The radius of each circle, relative to a delivery's. */
const RADIUS_FACTORS = new Map([[MULTICAST, 1.2], [NESTED, 0.6], [DELIVER, 1]]);

/** Above this average number of events per pixel of a lane, a silhouette replaces the marks. */
const MAX_EVENTS_PER_PX = 0.4;
const MIN_RADIUS_PX = 2.2;
const MAX_RADIUS_PX = 4.6;
const ARROWHEAD_HALF_ANGLE = Math.PI / 8;

export interface VisibleEvents {
  readonly events: readonly number[];
  /**
   * The number of events in the window, including hidden ones. `first` and `last` are the first and
   * last of those events, or -1 if there are none.
   */
  readonly countInWindow: number;
  readonly first: number;
  readonly last: number;
}

/** Finds the events in the window. */
export function findVisibleEvents(frame: RenderFrame): VisibleEvents {
  const { axis: { kind, positions }, viewport: { start, end }, scene: { index } } = frame;
  const events: number[] = [];
  let countInWindow = 0;
  let first = -1;
  let last = -1;
  for (let e = 0; e < index.length; e++) {
    // Show whole columns, so that the visible events are contiguous in the linear order.
    const position = kind === "order" ? Math.floor(positions[e]!) : positions[e]!;
    if (position < start || position > end) continue;
    countInWindow++;
    if (first < 0) first = e;
    last = e;
    if (isEventShown(frame, e)) events.push(e);
  }
  return { events, countInWindow, first, last };
}

/**
 * If the window shows no events, returns the run's first event that passes the filter. Otherwise
 * returns {@linkcode NONE}.
 */
export function firstOffscreenEvent(frame: RenderFrame): number {
  if (findVisibleEvents(frame).events.length > 0) return NONE;
  return frame.axis.positions.findIndex((_, event) => isEventShown(frame, event));
}

/** Whether there are too many events for individual marks. */
export function isDense({ width, layout }: RenderFrame, { events }: VisibleEvents): boolean {
  return events.length > MAX_EVENTS_PER_PX * width * layout.shownProcesses.length;
}

function markRadius({ width, layout }: RenderFrame, { events }: VisibleEvents): number {
  const spacing = width * layout.shownProcesses.length / Math.max(1, events.length);
  return Math.min(MAX_RADIUS_PX, Math.max(MIN_RADIUS_PX, spacing / 2.4));
}

/** Paints the events. Where marks overlap, the one with a label is on top. */
export function paintMarks(
  context: CanvasRenderingContext2D,
  frame: RenderFrame,
  visible: VisibleEvents,
  lines: readonly MessageLine[],
  labelledEvents: ReadonlySet<number>,
): void {
  if (isDense(frame, visible)) paintDensity(context, frame, visible);
  else paintShapes(context, frame, visible, lines, labelledEvents);
}

function drawCircle(context: CanvasRenderingContext2D, x: number, y: number, radius: number): void {
  context.moveTo(x + radius, y);
  context.arc(x, y, radius, 0, 2 * Math.PI);
}

/** Adds an arrowhead that points at (x, y) in the direction `angle`, and ends `gap` short of it. */
function drawArrowhead(
  context: CanvasRenderingContext2D,
  x: number,
  y: number,
  { angle, length, gap }: { readonly angle: number; readonly length: number; readonly gap: number },
): void {
  const tipX = x - gap * Math.cos(angle);
  const tipY = y - gap * Math.sin(angle);
  context.moveTo(tipX, tipY);
  for (const side of [angle - ARROWHEAD_HALF_ANGLE, angle + ARROWHEAD_HALF_ANGLE]) {
    context.lineTo(tipX - length * Math.cos(side), tipY - length * Math.sin(side));
  }
  context.closePath();
}

function paintShapes(
  context: CanvasRenderingContext2D,
  frame: RenderFrame,
  visible: VisibleEvents,
  lines: readonly MessageLine[],
  labelledEvents: ReadonlySet<number>,
): void {
  const { scene: { index }, axis, layout: { yByProcess }, palette } = frame;
  const { kind, process } = index.columns;
  const x = xScale(frame);
  const radius = markRadius(frame, visible);
  const overlaps = (a: number, b: number) =>
    a !== NONE && b !== NONE && Math.abs(x(axis.positions[a]!) - x(axis.positions[b]!)) < radius;
  const shapeOf = (e: number) => {
    const arrival = index.arrivalOf[e]!;
    return overlaps(e, arrival) && kind[arrival] === MULTICAST ? NESTED : kind[e]!;
  };
  // Of several copies that lead to one receipt, the first has the arrowhead.
  const lineTo = new Map(lines.toReversed().map((line) => [line.targetEvent, line]));
  const drawMark = (e: number, shape: number) => {
    const markX = x(axis.positions[shape === NESTED ? index.arrivalOf[e]! : e]!);
    const y = yByProcess[process[e]!]!;
    if (shape !== RECEIVE) {
      return drawCircle(context, markX, y, radius * RADIUS_FACTORS.get(shape)!);
    }
    // If the line is filtered out or left out of the sample, the arrowhead points along the lane.
    const line = lineTo.get(e);
    drawArrowhead(context, markX, y, {
      angle: line === undefined ? 0 : Math.atan2(line.y2 - line.y1, line.x2 - line.x1),
      length: 2.2 * radius,
      gap: overlaps(e, index.deliveryOf[e]!) ? radius : 0,
    });
  };
  /**
   * Whether to paint an event above its overlapping neighbours. That applies to a labelled event,
   * and to the arrival or delivery that coincides with it.
   */
  const isRaised = (e: number) =>
    [-1, 1].some((direction) => overlaps(e, index.neighbourOf(e, direction))) &&
    [e, index.arrivalOf[e]!, index.deliveryOf[e]!].some((partner) =>
      labelledEvents.has(partner) && overlaps(e, partner)
    );
  const groups = Map.groupBy(visible.events, (e) => {
    const isDim = isDimmed(frame, e);
    const layer = LAYERS.indexOf(shapeOf(e)) + (isRaised(e) ? LAYERS.length : 0);
    return (layer * 8 + index.senderOf(index.messageOf[e]!) % 8) * 2 + (isDim ? 1 : 0);
  });
  context.setLineDash([]);
  for (const [styleKey, events] of [...groups].sort(([a], [b]) => a - b)) {
    const colour = palette.processes[(styleKey >> 1) % 8]!;
    const shape = LAYERS[(styleKey >> 4) % LAYERS.length]!;
    context.globalAlpha = styleKey % 2 === 1 ? DIM_OPACITY * 1.6 : 1;
    context.beginPath();
    for (const e of events) drawMark(e, shape);
    const isHollow = shape === MULTICAST;
    context.fillStyle = isHollow ? palette.bg : colour;
    context.strokeStyle = isHollow ? colour : palette.bg;
    context.lineWidth = isHollow ? 0.4 * radius : 0.75;
    context.fill();
    if (isHollow || shape === DELIVER) context.stroke();
  }
  context.globalAlpha = 1;
}

/** Paints the number of events in each pixel of a lane: deliveries upwards, others downwards. */
function paintDensity(
  context: CanvasRenderingContext2D,
  frame: RenderFrame,
  { events }: VisibleEvents,
): void {
  const { scene: { index }, axis, layout, palette, width } = frame;
  const { kind, process } = index.columns;
  const x = xScale(frame);
  const columnCount = Math.ceil(width) + 1;
  const rowByProcess = new Map(layout.shownProcesses.map((p, i) => [p, i]));
  const counts = [0, 1].map(() => new Uint32Array(columnCount * layout.shownProcesses.length));
  for (const e of events) {
    const column = Math.min(columnCount - 1, Math.max(0, Math.floor(x(axis.positions[e]!))));
    counts[kind[e] === DELIVER ? 1 : 0]![rowByProcess.get(process[e]!)! * columnCount + column]!++;
  }
  const maxCount = Math.max(
    1,
    ...counts.map((directionCounts) => directionCounts.reduce((a, b) => Math.max(a, b), 0)),
  );
  const heightOf = (count: number) => Math.sqrt(count / maxCount) * layout.gap * 0.24;
  context.globalAlpha = frame.showsProof ? DIM_OPACITY * 1.6 : 1;
  for (const process of layout.shownProcesses) {
    const y = layout.yByProcess[process]!;
    const laneOffset = rowByProcess.get(process)! * columnCount;
    context.fillStyle = palette.processes[process % 8]!;
    context.beginPath();
    const [below, above] = counts.map((all) => all.subarray(laneOffset, laneOffset + columnCount));
    drawSilhouette(context, y, -1, above!, heightOf);
    drawSilhouette(context, y, 1, below!, heightOf);
    context.fill();
  }
  context.globalAlpha = 1;
}

/**
 * Adds a lane's silhouette to the current path, above the lane (`direction` -1) or below it (1). A
 * single polygon is faster to paint than one for each pixel.
 */
function drawSilhouette(
  context: CanvasRenderingContext2D,
  y: number,
  direction: number,
  counts: Uint32Array,
  heightOf: (count: number) => number,
): void {
  context.moveTo(0, y);
  for (let column = 0; column < counts.length; column++) {
    const count = counts[column]!;
    if (column > 0 && count === counts[column - 1]) continue;
    if (column > 0) context.lineTo(column, y + direction * heightOf(counts[column - 1]!));
    context.lineTo(column, y + direction * heightOf(count));
  }
  context.lineTo(counts.length, y + direction * heightOf(counts.at(-1)!));
  context.lineTo(counts.length, y);
  context.closePath();
}

export function isOnScreen({ width }: RenderFrame, x: number): boolean {
  return x >= -MARGIN_PX && x <= width + MARGIN_PX;
}
