/**
 * Paints held-back messages as bars from receipt to delivery, below the lane, in the sender's
 * colour. A message that is never delivered has a dashed bar to the end of the run. If there is no
 * room for all bars, only a sample is drawn, and shading shows the queue length.
 */

import { CONCURRENT } from "../../model/causal_cones.ts";
import { NONE } from "../../model/event_index.ts";
import { computeQueueLengths, findEndOfWait } from "../../model/hold_backs.ts";
import type { HoldBack } from "../../model/hold_backs.ts";
import type { LaneLayout } from "../../model/lane_layout.ts";
import { type BarLayout, DIM_OPACITY, MARGIN_PX, type RenderFrame, xScale } from "./frame.ts";

/** The distance of the first bar from the lane, and the maximum pitch (the height of a row). */
const OFFSET_PX = 7;
const MAX_PITCH_PX = 6.5;
/**
 * Rows thinner than this are indistinguishable, so bars are then drawn in only some of the rows.
 */
const MIN_PITCH_PX = 2;
/** The dash and gap lengths of an undelivered message's bar, in pixels. */
const DASH_PX = 7;
const DASH_GAP_PX = 4;
/**
 * The number of rows is rounded up to one of these, so that the scale doesn't change every time the
 * window moves.
 */
const ROW_COUNTS = [4, 8, 12, 16, 24, 32, 48, 64, 96, 128, 192, 256, 384, 512, 768, 1024];

/** The maximum number of bars, while the window is moving and while it is at rest. */
const MAX_MOVING_BARS = 1500;
const MAX_RESTING_BARS = 6000;

/** Lays out the bars in a window. */
export function layOutBars(frame: Omit<RenderFrame, "bars">): BarLayout {
  const { axis: { positions }, viewport: { start, end }, layout, holdBackLanes, isMoving } = frame;
  let rowsUsed = 0;
  let barCount = 0;
  for (const process of layout.shownProcesses) {
    for (const { arrivalEvent, deliveryEvent, row } of holdBackLanes[process]!.holdBacks) {
      if (
        positions[arrivalEvent]! > end ||
        (deliveryEvent !== NONE && positions[deliveryEvent]! < start)
      ) continue;
      barCount++;
      if (row >= rowsUsed) rowsUsed = row + 1;
    }
  }
  const rows = ROW_COUNTS.find((rows) => rows >= rowsUsed) ?? rowsUsed;
  const stride = Math.max(
    Math.ceil(MIN_PITCH_PX / pitchFor(rows, layout)),
    Math.ceil(barCount / (isMoving ? MAX_MOVING_BARS : MAX_RESTING_BARS)),
  );
  return { rows, stride };
}

function pitchFor(rows: number, { barSpace }: LaneLayout): number {
  return Math.min(MAX_PITCH_PX, (barSpace - OFFSET_PX) / rows);
}

function rowPitch({ layout, bars: { rows } }: RenderFrame): number {
  return pitchFor(rows, layout);
}

export function paintHoldBacks(context: CanvasRenderingContext2D, frame: RenderFrame): void {
  const isSampled = frame.bars.stride > 1;
  for (const process of frame.layout.shownProcesses) {
    if (frame.holdBackLanes[process]!.rows === 0) continue;
    if (isSampled) paintQueueLength(context, frame, process);
    paintBars(context, frame, process);
  }
  context.globalAlpha = 1;
}

/** Returns a bar's geometry, for painting and hit testing. */
export function barGeometry(frame: RenderFrame, process: number, holdBack: HoldBack): Bar {
  const { arrivalEvent, row } = holdBack;
  const { axis, layout } = frame;
  const x = xScale(frame);
  const pitch = rowPitch(frame);
  const end = endOfBar(frame, process, holdBack);
  return {
    left: x(axis.positions[arrivalEvent]!),
    right: x(Math.max(end, axis.positions[arrivalEvent]!)),
    top: layout.yByProcess[process]! + OFFSET_PX + row * pitch,
    thickness: Math.max(1.4, pitch * 0.78),
  };
}

function endOfBar(
  { axis, group, scene: { faults } }: RenderFrame,
  process: number,
  { deliveryEvent, droppedAt }: HoldBack,
): number {
  const event = deliveryEvent === NONE ? droppedAt : deliveryEvent;
  if (event !== NONE) return axis.positions[event]!;
  return group?.lanes[process]?.end?.at ?? findEndOfWait(axis, faults, process);
}

/** A bar, in pixels. */
export interface Bar {
  readonly left: number;
  readonly right: number;
  readonly top: number;
  readonly thickness: number;
}

function paintBars(context: CanvasRenderingContext2D, frame: RenderFrame, process: number): void {
  const { width, holdBackLanes, scene: { index }, palette } = frame;
  const { stride } = frame.bars;
  const dashOffset = xScale(frame)(frame.axis.start) % (DASH_PX + DASH_GAP_PX);
  for (const holdBack of holdBackLanes[process]!.holdBacks) {
    if (holdBack.row % stride !== 0) continue;
    const bar = barGeometry(frame, process, holdBack);
    if (bar.right < -MARGIN_PX || bar.left > width + MARGIN_PX) continue;
    const sender = index.senderOf(holdBack.message);
    context.globalAlpha = isRelated(frame, process, holdBack) ? 0.85 : DIM_OPACITY * 1.5;
    const colour = palette.processes[sender % 8]!;
    context.fillStyle = holdBack.deliveryEvent === NONE
      ? dashedFill(context, colour, dashOffset)
      : colour;
    context.fillRect(bar.left, bar.top, Math.max(1, bar.right - bar.left), bar.thickness);
  }
}

/**
 * Returns the fill pattern for the bars of undelivered messages. `dashOffset` makes the pattern
 * move with the bars. Dashed lines would take far longer to paint when thousands of messages are
 * waiting.
 */
function dashedFill(
  context: CanvasRenderingContext2D,
  colour: string,
  dashOffset: number,
): CanvasPattern | string {
  let pattern = patternCache.get(colour);
  if (pattern === undefined) {
    const tile = document.createElement("canvas");
    tile.width = DASH_PX + DASH_GAP_PX;
    tile.height = 1;
    const tileContext = tile.getContext("2d")!;
    tileContext.fillStyle = colour;
    tileContext.fillRect(0, 0, DASH_PX, 1);
    pattern = context.createPattern(tile, "repeat");
    patternCache.set(colour, pattern);
  }
  pattern?.setTransform(new DOMMatrix([1, 0, 0, 1, dashOffset, 0]));
  return pattern ?? colour;
}

const patternCache = new Map<string, CanvasPattern | null>();

/**
 * Whether a bar is related to the selected event: it lies entirely in the event's causal past or
 * future, is on the event's lane, or is part of the event's violation.
 */
function isRelated(
  { cones, showsProof, relatedEvents, scene: { index } }: RenderFrame,
  process: number,
  bar: HoldBack,
): boolean {
  if (relatedEvents.has(bar.arrivalEvent) || relatedEvents.has(bar.deliveryEvent)) return true;
  if (cones === null) return !showsProof;
  if (index.columns.process[cones.event] === process) return true;
  const relation = cones.relations[bar.arrivalEvent]!;
  return relation !== CONCURRENT &&
    (bar.deliveryEvent === NONE || cones.relations[bar.deliveryEvent] === relation);
}

function paintQueueLength(
  context: CanvasRenderingContext2D,
  frame: RenderFrame,
  process: number,
): void {
  const { width, holdBackLanes, layout, scene: { index }, palette, axis } = frame;
  const x = xScale(frame);
  const lane = index.lane(process);
  const lengths = computeQueueLengths(index, process, holdBackLanes[process]!);
  const top = layout.yByProcess[process]! + OFFSET_PX;
  const pxPerMessage = rowPitch(frame);
  context.beginPath();
  context.moveTo(-MARGIN_PX, top);
  let height = 0;
  let peakHeight = 0;
  let lastX = -MARGIN_PX;
  for (let rank = 0; rank < lane.length; rank++) {
    const right = Math.min(x(axis.positions[lane[rank]!]!), width + MARGIN_PX);
    peakHeight = Math.max(peakHeight, lengths[rank]! * pxPerMessage);
    if (right >= lastX + 1) { // Paint the longest queue length within each pixel.
      context.lineTo(lastX, top + height);
      context.lineTo(right, top + height);
      context.lineTo(right, top + peakHeight);
      peakHeight = 0;
      lastX = right;
    }
    height = lengths[rank]! * pxPerMessage;
    if (right >= width + MARGIN_PX) break;
  }
  context.lineTo(lastX, top);
  context.closePath();
  context.globalAlpha = frame.cones === null && !frame.showsProof ? 0.2 : 0.1;
  context.fillStyle = palette.muted;
  context.fill();
}
