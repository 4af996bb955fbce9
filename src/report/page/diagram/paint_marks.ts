/**
 * Paints the events on their lanes: a disc for a multicast, a ring for a receipt and a diamond for
 * a delivery, in the sender's colour. If there are too many to tell apart, a silhouette shows their
 * density.
 */

import { DELIVER, MULTICAST, RECEIVE } from "../../event_columns.ts";
import { NONE } from "../../model/event_index.ts";
import {
  DIM_OPACITY,
  isDimmed,
  isEventShown,
  MARGIN_PX,
  type RenderFrame,
  xScale,
} from "./frame.ts";

/**
 * The shapes for an immediate delivery, which is drawn inside the disc of its multicast or the ring
 * of its receipt. They are numbered after the event kinds.
 */
const NESTED_IN_DISC = 3;
const NESTED_IN_RING = 4;

/** The shapes, from bottom to top. */
const LAYERS = [RECEIVE, NESTED_IN_RING, MULTICAST, NESTED_IN_DISC, DELIVER];

/** Above this average number of events per pixel of a lane, a silhouette replaces the marks. */
const MAX_EVENTS_PER_PX = 0.4;
const MIN_RADIUS_PX = 2.2;
const MAX_RADIUS_PX = 4.6;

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
  labelledEvents: ReadonlySet<number>,
): void {
  if (isDense(frame, visible)) paintDensity(context, frame, visible);
  else paintShapes(context, frame, visible, labelledEvents);
}

/**
 * Adds a mark to the current path. `shape` is an event kind, `NESTED_IN_DISC` or `NESTED_IN_RING`.
 */
function drawMark(
  context: CanvasRenderingContext2D,
  shape: number,
  x: number,
  y: number,
  radius: number,
): void {
  if (shape >= DELIVER) {
    const halfDiagonal = radius *
      (shape === DELIVER ? 1.25 : shape === NESTED_IN_DISC ? 0.62 : 0.75);
    context.moveTo(x, y - halfDiagonal);
    context.lineTo(x + halfDiagonal, y);
    context.lineTo(x, y + halfDiagonal);
    context.lineTo(x - halfDiagonal, y);
    context.closePath();
    return;
  }
  const outerRadius = shape === MULTICAST ? radius * 1.2 : radius;
  context.moveTo(x + outerRadius, y);
  context.arc(x, y, outerRadius, 0, 2 * Math.PI);
}

function paintShapes(
  context: CanvasRenderingContext2D,
  frame: RenderFrame,
  visible: VisibleEvents,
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
    if (!overlaps(e, arrival)) return kind[e]!;
    return kind[arrival] === MULTICAST ? NESTED_IN_DISC : NESTED_IN_RING;
  };
  /**
   * Whether to paint an event above its overlapping neighbours. That applies to a labelled event,
   * and to the mark that is nested in it or encloses it.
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
    for (const e of events) {
      const position = axis.positions[shape < NESTED_IN_DISC ? e : index.arrivalOf[e]!]!;
      drawMark(context, shape, x(position), yByProcess[process[e]!]!, radius);
    }
    fillMarks(context, shape, colour, palette.bg);
  }
  context.globalAlpha = 1;
}

/** Fills marks of one shape. */
function fillMarks(
  context: CanvasRenderingContext2D,
  shape: number,
  colour: string,
  background: string,
): void {
  const isRing = shape === RECEIVE;
  context.fillStyle = isRing || shape === NESTED_IN_DISC ? background : colour;
  context.strokeStyle = isRing ? colour : background;
  context.lineWidth = isRing ? 1.5 : 0.75;
  context.fill();
  if (shape <= DELIVER) context.stroke();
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
  for (const process of layout.shownProcesses) {
    const y = layout.yByProcess[process]!;
    const laneOffset = rowByProcess.get(process)! * columnCount;
    context.fillStyle = palette.processes[process % 8]!;
    context.beginPath();
    drawSilhouette(
      context,
      y,
      -1,
      counts[1]!.subarray(laneOffset, laneOffset + columnCount),
      heightOf,
    );
    drawSilhouette(
      context,
      y,
      1,
      counts[0]!.subarray(laneOffset, laneOffset + columnCount),
      heightOf,
    );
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
