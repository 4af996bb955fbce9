/**
 * Paints the selection: on each lane, a solid band along the causal past and a striped band along
 * the causal future, and a ring around the selected event. A violation has a red ring and an
 * exclamation mark.
 */

import { RECEIVE } from "../../../history/journal.ts";
import { FUTURE, PAST } from "../../model/causal_cones.ts";
import { strokeLines } from "../canvas.ts";
import { FONT_SIZE_PX, type RenderFrame, xScale } from "./frame.ts";
import { barGeometry } from "./paint_hold_backs.ts";
import { nameOffset } from "./paint_labels.ts";
import { isOnScreen } from "./paint_marks.ts";

const BAND_HEIGHT_PX = 13;

/** Paints the bands of the causal past and future, below everything else. */
export function paintCones(context: CanvasRenderingContext2D, frame: RenderFrame): void {
  const { cones, scene: { index }, axis, layout, palette, width } = frame;
  if (cones === null) return;
  const x = xScale(frame);
  const selectedProcess = index.columns.process[cones.event]!;
  for (const process of layout.shownProcesses) {
    const lane = index.lane(process);
    const lastPast = lane.findLast((e) => cones.relations[e] === PAST);
    const firstFuture = lane.find((e) => cones.relations[e] === FUTURE);
    const y = layout.yByProcess[process]!;
    const selectedX = x(axis.positions[cones.event]!);
    if (lastPast !== undefined || process === selectedProcess) {
      const right = process === selectedProcess ? selectedX : x(axis.positions[lastPast!]!);
      paintBand(context, 0, right, y, palette.past, false);
    }
    if (firstFuture !== undefined || process === selectedProcess) {
      const left = process === selectedProcess ? selectedX : x(axis.positions[firstFuture!]!);
      paintBand(context, left, width, y, palette.future, true);
    }
  }
  context.globalAlpha = 1;
}

/**
 * Paints rings around the selected event, the one under the pointer, and violations, above
 * everything else.
 */
export function paintRings(context: CanvasRenderingContext2D, frame: RenderFrame): void {
  const { cones, relatedEvents, hoveredEvent, scene, palette } = frame;
  context.setLineDash([]);
  const { kind } = scene.index.columns;
  for (const event of relatedEvents) {
    if (kind[event] !== RECEIVE) paintRing(context, frame, event, 7.5, palette.bad);
  }
  for (const { event } of scene.violations) {
    if (!frame.showsProof || relatedEvents.has(event)) paintViolation(context, frame, event);
  }
  if (hoveredEvent >= 0) paintRing(context, frame, hoveredEvent, 8, palette.muted);
  if (cones === null) return;
  paintSelectedBar(context, frame, cones.event);
  paintRing(context, frame, cones.event, 9.5, palette.fg);
}

function paintBand(
  context: CanvasRenderingContext2D,
  left: number,
  right: number,
  y: number,
  colour: string,
  isStriped: boolean,
): void {
  if (right <= left) return;
  context.globalAlpha = 0.3;
  context.strokeStyle = colour;
  context.lineWidth = BAND_HEIGHT_PX;
  context.setLineDash(isStriped ? [8, 4] : []);
  strokeLines(context, [{ x1: left, y1: y, x2: right, y2: y }]);
  context.setLineDash([]);
}

function paintViolation(
  context: CanvasRenderingContext2D,
  frame: RenderFrame,
  event: number,
): void {
  const point = eventPoint(frame, event);
  if (point === null) return;
  const { palette } = frame;
  paintRing(context, frame, event, 7.5, palette.bad);
  context.font = `bold ${FONT_SIZE_PX + 4}px ${palette.fontFamily}`;
  context.textAlign = "center";
  context.textBaseline = "middle";
  context.fillStyle = palette.bad;
  context.fillText("!", point.x, point.y - nameOffset(frame) - 12);
}

function paintRing(
  context: CanvasRenderingContext2D,
  frame: RenderFrame,
  event: number,
  radius: number,
  colour: string,
): void {
  const point = eventPoint(frame, event);
  if (point === null) return;
  context.beginPath();
  context.lineWidth = 2;
  context.strokeStyle = colour;
  context.arc(point.x, point.y, radius, 0, 2 * Math.PI);
  context.stroke();
}

/** Paints the bar of the selected message, even if sampling omitted it. */
function paintSelectedBar(
  context: CanvasRenderingContext2D,
  frame: RenderFrame,
  event: number,
): void {
  const { scene: { index }, holdBackLanes, palette } = frame;
  const process = index.columns.process[event]!;
  const message = index.messageOf[event]!;
  const holdBack = holdBackLanes[process]!.holdBacks.find((candidate) =>
    candidate.message === message &&
    (candidate.arrivalEvent === event || candidate.deliveryEvent === event)
  );
  if (holdBack === undefined || Number.isNaN(frame.layout.yByProcess[process]!)) return;
  const bar = barGeometry(frame, process, holdBack);
  const { top } = bar;
  const thickness = Math.max(4, bar.thickness);
  context.fillStyle = palette.processes[index.senderOf(message) % 8]!;
  context.fillRect(bar.left, top, Math.max(2, bar.right - bar.left), thickness);
  context.strokeStyle = palette.fg;
  context.lineWidth = 1;
  context.strokeRect(bar.left, top, Math.max(2, bar.right - bar.left), thickness);
}

/** Returns the screen position of an event, or null if it isn't visible. */
export function eventPoint(frame: RenderFrame, event: number): { x: number; y: number } | null {
  const { scene: { index }, axis, layout, isShown } = frame;
  const y = layout.yByProcess[index.columns.process[event]!]!;
  const x = xScale(frame)(axis.positions[event]!);
  if (Number.isNaN(y) || !isOnScreen(frame, x)) return null;
  return isShown[index.messageOf[event]!] === 1 ? { x, y } : null;
}
