/**
 * Computes which message lines to paint in the window, and where.
 *
 * @module
 */

import { NONE } from "../../model/event_index.ts";
import {
  endOf,
  type FlightLine,
  type FlightSign,
  isStub,
  startOf,
} from "../../model/flight_lines.ts";
import { DASHES } from "./flight_signs.ts";
import { MARGIN, type Picture, scaleOf } from "./picture.ts";

/** The maximum total length of all lines in pixels, while the window moves and at rest. Beyond it,
 * some messages have no lines. */
const MOVING_PX_MAX = 180_000;
const RESTING_PX_MAX = 450_000;
/** A dashed line takes this many times as long to paint as a solid one. */
const DASHED_COST = 4;
/** The length of a stub, as a share of the full line. */
const STUB = 0.42;
/** If the arrival time is unknown, the line has the slope of one this wide, in pixels. */
const UNKNOWN_PX = 90;

/** A line in pixels. */
export interface MessageLine {
  readonly x1: number;
  readonly y1: number;
  readonly x2: number;
  readonly y2: number;
  /** The message (-1 if it has no events), and its sender. */
  readonly message: number;
  readonly sender: number;
  /** The event that it leads to; -1 for none. */
  readonly to: number;
  readonly sign: FlightSign;
  /** Whether the copy arrived without causing an event. */
  readonly isIgnored: boolean;
}

/** The lines to paint. */
export interface PaintedLines {
  readonly lines: readonly MessageLine[];
  /** Only one in `oneOf` messages has lines. */
  readonly oneOf: number;
}

/** The lines in the window: all of them or, if there are too many, those of a sample of the
 * messages. */
export function visibleLines(picture: Picture): PaintedLines {
  const lines = [
    ...plainLines(picture),
    ...flightsInWindow(picture),
    ...linesUnderway(picture),
  ];
  const costPx = lines.reduce((sum, line) => sum + costOf(line), 0);
  const oneOf = Math.ceil(costPx / (picture.isMoving ? MOVING_PX_MAX : RESTING_PX_MAX));
  if (oneOf <= 1) return { lines, oneOf: 1 };
  const isKept = (line: MessageLine) =>
    line.message % oneOf === 0 || picture.named.has(line.to) || isMarked(picture, line);
  return { lines: lines.filter(isKept), oneOf };
}

/** The cost of painting a line, as the length of a solid one, in pixels. */
function costOf({ x1, y1, x2, y2, sign }: MessageLine): number {
  return Math.hypot(x2 - x1, y2 - y1) * (DASHES[sign].length === 0 ? 1 : DASHED_COST);
}

/** Whether a line belongs to the message that is selected or under the pointer. */
export function isMarked(
  { scene: { index }, cones, hovered }: Picture,
  { message }: MessageLine,
): boolean {
  if (message < 0) return false;
  return (cones !== null && index.messageOf[cones.event] === message) ||
    (hovered !== NONE && index.messageOf[hovered] === message);
}

/** The lines of messages that are in no trace. */
function plainLines(picture: Picture): MessageLine[] {
  const { scene: { index, isTraced, group }, axis: { places }, layout: { yOf }, isShown } = picture;
  const x = scaleOf(picture);
  const lines: MessageLine[] = [];
  for (let to = 0; to < index.length; to++) {
    const from = index.causeOf[to]!;
    if (from === NONE || isTraced[to] === 1 || group?.isRestored[to] === 1) continue;
    const x1 = x(places[from]!);
    const x2 = x(places[to]!);
    const message = index.messageOf[to]!;
    if (!isInside(picture, x1, x2) || isShown[message] === 0) continue;
    const process = index.columns.process[to]!;
    const y1 = yOf[index.columns.process[from]!]!;
    const y2 = yOf[process]!;
    if (Number.isNaN(y1 + y2)) continue;
    const sender = index.senderOf(message);
    lines.push({ x1, y1, x2, y2, message, sender, to, sign: "message", isIgnored: false });
  }
  return lines;
}

function flightsInWindow(picture: Picture): MessageLine[] {
  const { scene: { flights }, axis, layout: { yOf }, isShown } = picture;
  const x = scaleOf(picture);
  const isAllShown = !isShown.includes(0);
  const lines: MessageLine[] = [];
  for (const flight of flights) {
    const x1 = x(startOf(flight, axis));
    const due = x(endOf(flight, axis));
    if (!isInside(picture, x1, due)) continue;
    if (flight.message >= 0 ? isShown[flight.message] === 0 : !isAllShown) continue;
    const y1 = yOf[flight.flight.from]!;
    const y2 = yOf[flight.flight.to]!;
    if (Number.isNaN(y1 + y2)) continue;
    lines.push(lineOf(flight, x1, y1, Math.max(x1, due), y2));
  }
  return lines;
}

/** Stubs of equal height, towards the processes that haven't received a message yet. */
function linesUnderway(picture: Picture): MessageLine[] {
  const { scene: { index, underway }, axis: { places }, layout: { yOf, gap }, isShown } = picture;
  const x = scaleOf(picture);
  const lines: MessageLine[] = [];
  for (const { from, to } of underway) {
    const message = index.messageOf[from]!;
    const x1 = x(places[from]!);
    const y1 = yOf[index.columns.process[from]!]!;
    const way = yOf[to]! - y1;
    if (!isInside(picture, x1, x1) || isShown[message] === 0 || Number.isNaN(way)) continue;
    const share = STUB * gap / Math.abs(way);
    const end = { x2: x1 + UNKNOWN_PX * share, y2: y1 + way * share };
    const sender = index.senderOf(message);
    lines.push({ x1, y1, ...end, message, sender, to: NONE, sign: "underway", isIgnored: false });
  }
  return lines;
}

/** The line of a copy; a stub if it never arrived. */
export function lineOf(
  flight: FlightLine,
  x1: number,
  y1: number,
  x2: number,
  y2: number,
): MessageLine {
  const share = isStub(flight) ? STUB : 1;
  return {
    x1,
    y1,
    x2: x1 + Math.max(4, x2 - x1) * share,
    y2: y1 + (y2 - y1) * share,
    message: flight.message,
    sender: flight.flight.sender,
    to: flight.to,
    sign: flight.sign,
    isIgnored: flight.isIgnored,
  };
}

function isInside({ width }: Picture, x1: number, x2: number): boolean {
  return Math.max(x1, x2) >= -MARGIN && Math.min(x1, x2) <= width + MARGIN;
}
