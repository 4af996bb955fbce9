/**
 * Paints messages as lines from multicast to receipt, in the sender's colour. If there is a network
 * trace, each copy has its own line and marker.
 */

import { CONCURRENT, FUTURE, PAST, SELECTED } from "../../model/causal_cones.ts";
import { NONE } from "../../model/event_index.ts";
import type { FlightStyle } from "../../model/flight_lines.ts";
import { strokeLines } from "../canvas.ts";
import { drawRetransmission, drawSquare, FLIGHT_DASHES, MARKERS } from "./flight_markers.ts";
import { DIM_OPACITY, isDimmed, type RenderFrame } from "./frame.ts";
import { isHighlighted, type MessageLine, type PaintedLines } from "./message_lines.ts";

/** If there are more outlines than this, they aren't dashed, because that would take too long. */
const MAX_DASHED_OUTLINES = 250;
/** If there are more lines of one style than this, they become increasingly transparent. */
const MAX_OPAQUE_LINES = 100;

export function paintMessages(
  context: CanvasRenderingContext2D,
  frame: RenderFrame,
  { lines }: PaintedLines,
): void {
  const { cones } = frame;
  context.lineCap = "butt";
  if (cones !== null) paintOutlines(context, frame, lines);
  const groups = Map.groupBy(lines, (line) => styleKey(frame, line));
  for (const [groupKey, group] of groups) paintLineGroup(context, frame, groupKey, group);
  const highlighted = lines.filter((line) => isHighlighted(frame, line));
  for (
    const [groupKey, group] of Map.groupBy(highlighted, (line) => highlightedStyleKey(frame, line))
  ) {
    paintLineGroup(context, frame, groupKey, group);
  }
  context.globalAlpha = 1;
  context.setLineDash([]);
  for (const line of lines) {
    paintMarker(context, frame, line);
    if (line.isIgnored) paintIgnoredMarker(context, frame, line);
  }
  context.globalAlpha = 1;
}

/** Paints all lines of one style together. */
function paintLineGroup(
  context: CanvasRenderingContext2D,
  { palette }: RenderFrame,
  groupKey: string,
  lines: readonly MessageLine[],
): void {
  const [sender, emphasis, style] = groupKey.split(" ");
  context.strokeStyle = palette.processes[Number(sender)]!;
  const densityOpacity = (MAX_OPAQUE_LINES / Math.max(MAX_OPAQUE_LINES, lines.length)) ** 0.5 * 0.8;
  context.globalAlpha = OPACITY_BY_EMPHASIS.get(emphasis!) ?? densityOpacity;
  context.lineWidth = emphasis === "highlighted" ? 2.6 : style === "retransmission" ? 2 : 1.2;
  context.setLineDash(FLIGHT_DASHES[style as FlightStyle]);
  strokeLines(context, lines);
}

/**
 * The opacity of lines by emphasis. "unrelated" applies to those lines of a highlighted message
 * that lead to events concurrent with the selected event.
 */
const OPACITY_BY_EMPHASIS: ReadonlyMap<string, number> = new Map([
  ["dim", DIM_OPACITY],
  ["unrelated", 0.5],
  ["highlighted", 1],
]);

function highlightedStyleKey(
  frame: RenderFrame,
  { sender, style, targetEvent }: MessageLine,
): string {
  const isUnrelated = relationToSelection(frame, targetEvent) === CONCURRENT;
  return `${sender % 8} ${isUnrelated ? "unrelated" : "highlighted"} ${style}`;
}

function styleKey(frame: RenderFrame, { sender, style, targetEvent }: MessageLine): string {
  return `${sender % 8} ${
    relationToSelection(frame, targetEvent) === CONCURRENT ? "dim" : "normal"
  } ${style}`;
}

/**
 * Returns the causal relation of a line's target event to the selected event. Returns `SELECTED` if
 * nothing is dimmed, or if the line is related only through a violation.
 */
function relationToSelection(frame: RenderFrame, targetEvent: number): number {
  const { cones, relatedEvents, scene } = frame;
  if (cones === null) return isDimmed(frame, targetEvent) ? CONCURRENT : SELECTED;
  if (targetEvent === NONE) return CONCURRENT;
  const relation = cones.relations[targetEvent]!;
  const cause = scene.index.causeOf[targetEvent]!;
  const isCauseInCone = cause !== NONE && cones.relations[cause] !== CONCURRENT;
  const isRelated = relation !== CONCURRENT && isCauseInCone;
  return relation === SELECTED
    ? PAST
    : isRelated
    ? relation
    : relatedEvents.has(targetEvent)
    ? SELECTED
    : CONCURRENT;
}

/** Outlines the lines in the causal past and future, in a different style for each. */
function paintOutlines(
  context: CanvasRenderingContext2D,
  frame: RenderFrame,
  lines: readonly MessageLine[],
): void {
  const { palette } = frame;
  for (
    const [relation, colour, dash] of [
      [PAST, palette.past, []],
      [FUTURE, palette.future, [7, 4]],
    ] as const
  ) {
    context.strokeStyle = colour;
    context.globalAlpha = 0.38;
    context.lineWidth = 5;
    const outlined = lines.filter(({ targetEvent }) =>
      relationToSelection(frame, targetEvent) === relation
    );
    if (frame.isMoving && outlined.length > MAX_DASHED_OUTLINES) continue;
    context.setLineDash(outlined.length > MAX_DASHED_OUTLINES ? [] : [...dash]);
    strokeLines(context, outlined);
  }
}

/** Marks a copy that arrived without causing an event. */
function paintIgnoredMarker(
  context: CanvasRenderingContext2D,
  { palette, cones, showsProof }: RenderFrame,
  { x2, y2, sender }: MessageLine,
): void {
  context.globalAlpha = cones === null && !showsProof ? 1 : DIM_OPACITY * 2;
  context.lineWidth = 1.3;
  context.strokeStyle = palette.processes[sender % 8]!;
  context.fillStyle = palette.bg;
  context.beginPath();
  drawSquare(context, x2, y2);
  context.fill();
  context.stroke();
}

/** Paints the outcome of a copy at the end of its line, or a retransmission marker at the start. */
function paintMarker(
  context: CanvasRenderingContext2D,
  frame: RenderFrame,
  line: MessageLine,
): void {
  const { style, x1, y1, x2, y2, sender, targetEvent } = line;
  if (style === "message" || style === "duplicate") return;
  const { palette } = frame;
  context.globalAlpha = relationToSelection(frame, targetEvent) === CONCURRENT
    ? DIM_OPACITY * 2
    : 1;
  context.lineWidth = 2;
  context.strokeStyle = style === "retransmission"
    ? palette.processes[sender % 8]!
    : style === "underway"
    ? palette.muted
    : palette.bad;
  context.beginPath();
  if (style === "retransmission") drawRetransmission(context, x1, y1 + Math.sign(y2 - y1) * 9);
  else MARKERS[style](context, x2, y2, Math.atan2(y2 - y1, x2 - x1));
  context.stroke();
}
