/**
 * Paints the messages that were held back: a bar from receipt to delivery, below the lane, in the
 * sender's colour. For a message that is never delivered, a broken bar continues to the end of the
 * run. If there is no room for a bar for each waiting message, some have none, and shading shows
 * how many wait.
 *
 * @module
 */

import { CONCURRENT } from "../../model/causal_cones.ts";
import { NONE } from "../../model/event_index.ts";
import { endOfWait, queueLengths } from "../../model/hold_backs.ts";
import type { HoldBack } from "../../model/hold_backs.ts";
import type { LaneLayout } from "../../model/lane_layout.ts";
import { type BarLayout, DIM, MARGIN, type Picture, scaleOf } from "./picture.ts";

/** The distance of the first bar from the lane, and the maximum height of a row. */
const BELOW = 7;
const PITCH_MAX = 6.5;
/** Rows lower than this can't be told apart; then only every second row has bars, or every third,
 * and so on. */
const PITCH_MIN = 2;
/** The dashes and gaps of a bar without an end, in pixels. */
const STROKE = 7;
const GAP = 4;
/** The number of rows is rounded up to one of these, so that the scale doesn't change with every
 * movement. */
const ROOMS = [4, 8, 12, 16, 24, 32, 48, 64, 96, 128, 192, 256, 384, 512, 768, 1024];

/** The maximum number of bars, while the window moves and at rest. */
const MOVING_MAX = 1500;
const RESTING_MAX = 6000;

/** Lays out the bars in a window. */
export function layOutBars(picture: Omit<Picture, "bars">): BarLayout {
  const { axis: { places }, viewport: { start, end }, layout, held, isMoving } = picture;
  let most = 0;
  let count = 0;
  for (const process of layout.shown) {
    for (const { from, to, row } of held[process]!.holdBacks) {
      if (places[from]! > end || (to !== NONE && places[to]! < start)) continue;
      count++;
      if (row >= most) most = row + 1;
    }
  }
  const rows = ROOMS.find((rows) => rows >= most) ?? most;
  const oneOf = Math.max(
    Math.ceil(PITCH_MIN / pitchFor(rows, layout)),
    Math.ceil(count / (isMoving ? MOVING_MAX : RESTING_MAX)),
  );
  return { rows, oneOf };
}

function pitchFor(rows: number, { room }: LaneLayout): number {
  return Math.min(PITCH_MAX, (room - BELOW) / rows);
}

function pitchOf({ layout, bars: { rows } }: Picture): number {
  return pitchFor(rows, layout);
}

/** Paints all lanes. */
export function paintHoldBacks(context: CanvasRenderingContext2D, picture: Picture): void {
  const isSampled = picture.bars.oneOf > 1;
  for (const process of picture.layout.shown) {
    if (picture.held[process]!.rows === 0) continue;
    if (isSampled) paintQueue(context, picture, process);
    paintBars(context, picture, process);
  }
  context.globalAlpha = 1;
}

/** The position of a bar, to paint it and to find out what was clicked. */
export function barOf(picture: Picture, process: number, holdBack: HoldBack): Bar {
  const { from, row } = holdBack;
  const { axis, layout } = picture;
  const x = scaleOf(picture);
  const pitch = pitchOf(picture);
  const end = endOfBar(picture, process, holdBack);
  return {
    left: x(axis.places[from]!),
    right: x(Math.max(end, axis.places[from]!)),
    top: layout.yOf[process]! + BELOW + row * pitch,
    thickness: Math.max(1.4, pitch * 0.78),
  };
}

function endOfBar(
  { axis, group, scene: { faults } }: Picture,
  process: number,
  { to, droppedAt }: HoldBack,
): number {
  const event = to === NONE ? droppedAt : to;
  if (event !== NONE) return axis.places[event]!;
  return group?.lanes[process]?.end?.at ?? endOfWait(axis, faults, process);
}

/** A bar, in pixels. */
export interface Bar {
  readonly left: number;
  readonly right: number;
  readonly top: number;
  readonly thickness: number;
}

function paintBars(context: CanvasRenderingContext2D, picture: Picture, process: number): void {
  const { width, held, scene: { index }, palette } = picture;
  const { oneOf } = picture.bars;
  const shift = scaleOf(picture)(picture.axis.start) % (STROKE + GAP);
  for (const holdBack of held[process]!.holdBacks) {
    if (holdBack.row % oneOf !== 0) continue;
    const bar = barOf(picture, process, holdBack);
    if (bar.right < -MARGIN || bar.left > width + MARGIN) continue;
    const sender = index.senderOf(holdBack.message);
    context.globalAlpha = isLit(picture, process, holdBack) ? 0.85 : DIM * 1.5;
    const colour = palette.processes[sender % 8]!;
    context.fillStyle = holdBack.to === NONE ? brokenFill(context, colour, shift) : colour;
    context.fillRect(bar.left, bar.top, Math.max(1, bar.right - bar.left), bar.thickness);
  }
}

/** The pattern that fills bars without an end; it moves with them. Dashed lines would take far
 * longer to paint if thousands of messages wait. */
function brokenFill(
  context: CanvasRenderingContext2D,
  colour: string,
  shift: number,
): CanvasPattern | string {
  let pattern = patterns.get(colour);
  if (pattern === undefined) {
    const tile = document.createElement("canvas");
    tile.width = STROKE + GAP;
    tile.height = 1;
    const tileContext = tile.getContext("2d")!;
    tileContext.fillStyle = colour;
    tileContext.fillRect(0, 0, STROKE, 1);
    pattern = context.createPattern(tile, "repeat");
    patterns.set(colour, pattern);
  }
  pattern?.setTransform(new DOMMatrix([1, 0, 0, 1, shift, 0]));
  return pattern ?? colour;
}

const patterns = new Map<string, CanvasPattern | null>();

/** Whether a bar is entirely in the past or future of the selected event, on its lane, or part of its
 * violation. */
function isLit(
  { cones, named, scene: { index } }: Picture,
  process: number,
  bar: HoldBack,
): boolean {
  if (cones === null || index.columns.process[cones.event] === process) return true;
  if (named.has(bar.from) || named.has(bar.to)) return true;
  const relation = cones.relations[bar.from]!;
  return relation !== CONCURRENT && (bar.to === NONE || cones.relations[bar.to] === relation);
}

function paintQueue(context: CanvasRenderingContext2D, picture: Picture, process: number): void {
  const { width, held, layout, scene: { index }, palette, axis } = picture;
  const x = scaleOf(picture);
  const lane = index.lane(process);
  const lengths = queueLengths(index, process, held[process]!);
  const top = layout.yOf[process]! + BELOW;
  const scale = pitchOf(picture);
  context.beginPath();
  context.moveTo(-MARGIN, top);
  let height = 0;
  let peak = 0;
  let lastX = -MARGIN;
  for (let rank = 0; rank < lane.length; rank++) {
    const right = Math.min(x(axis.places[lane[rank]!]!), width + MARGIN);
    peak = Math.max(peak, lengths[rank]! * scale);
    if (right >= lastX + 1) { // Of the lengths within a pixel, the greatest is painted.
      context.lineTo(lastX, top + height);
      context.lineTo(right, top + height);
      context.lineTo(right, top + peak);
      peak = 0;
      lastX = right;
    }
    height = lengths[rank]! * scale;
    if (right >= width + MARGIN) break;
  }
  context.lineTo(lastX, top);
  context.closePath();
  context.globalAlpha = picture.cones === null ? 0.2 : 0.1;
  context.fillStyle = palette.muted;
  context.fill();
}
