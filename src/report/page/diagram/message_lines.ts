/** Computes which message lines to paint in the window, and where. */

import { sumBy } from "../../../base/sum.ts";
import { NONE } from "../../model/event_index.ts";
import {
  type FlightLine,
  type FlightStyle,
  isStub,
  lineEnd,
  lineStart,
} from "../../model/flight_lines.ts";
import { FLIGHT_DASHES } from "./flight_markers.ts";
import { MARGIN_PX, type RenderFrame, xScale } from "./frame.ts";

/**
 * The maximum total length of all lines in pixels, while the window is moving and while it is at
 * rest. Above the limit, lines are painted for only a sample of the messages.
 */
const MAX_MOVING_LENGTH_PX = 180_000;
const MAX_RESTING_LENGTH_PX = 450_000;
/** A dashed line takes this many times as long to paint as a solid one. */
const DASHED_COST = 4;
/**
 * The length of a stub (the shortened line of a copy that never arrived), as a fraction of the full
 * line.
 */
const STUB_FRACTION = 0.42;
/**
 * A message in transit has no arrival time yet, so its stub gets the slope of a full line of this
 * width.
 */
const IN_TRANSIT_WIDTH_PX = 90;

/** A line in pixels. */
export interface MessageLine {
  readonly x1: number;
  readonly y1: number;
  readonly x2: number;
  readonly y2: number;
  /** The message (-1 if it has no events), and its sender. */
  readonly message: number;
  readonly sender: number;
  /** The event that the line leads to, or -1. */
  readonly targetEvent: number;
  readonly style: FlightStyle;
  /** Whether the copy arrived without causing an event. */
  readonly isIgnored: boolean;
}

export interface PaintedLines {
  readonly lines: readonly MessageLine[];
  /** Only every `stride`-th message has lines. */
  readonly stride: number;
}

/** Returns the lines in the window or, if there are too many, those of a sample of the messages. */
export function computeVisibleLines(frame: RenderFrame): PaintedLines {
  const lines = [
    ...untracedLines(frame),
    ...tracedLines(frame),
    ...inTransitLines(frame),
  ];
  const costPx = sumBy(lines, paintCost);
  const stride = Math.ceil(
    costPx / (frame.isMoving ? MAX_MOVING_LENGTH_PX : MAX_RESTING_LENGTH_PX),
  );
  if (stride <= 1) return { lines, stride: 1 };
  const isKept = (line: MessageLine) =>
    line.message % stride === 0 || frame.relatedEvents.has(line.targetEvent) ||
    isHighlighted(frame, line);
  return { lines: lines.filter(isKept), stride };
}

/** Returns the cost of painting a line, as the equivalent length of a solid one in pixels. */
function paintCost({ x1, y1, x2, y2, style }: MessageLine): number {
  return Math.hypot(x2 - x1, y2 - y1) * (FLIGHT_DASHES[style].length === 0 ? 1 : DASHED_COST);
}

/** Whether a line's message is selected, under the pointer, or part of the proof. */
export function isHighlighted(
  { scene: { index }, cones, showsProof, relatedEvents, hoveredEvent }: RenderFrame,
  { message }: MessageLine,
): boolean {
  if (message < 0) return false;
  return (cones !== null && index.messageOf[cones.event] === message) ||
    (showsProof && [...relatedEvents].some((event) => index.messageOf[event] === message)) ||
    (hoveredEvent !== NONE && index.messageOf[hoveredEvent] === message);
}

/** Returns the lines of messages that the network trace doesn't cover. */
function untracedLines(frame: RenderFrame): MessageLine[] {
  const {
    scene: { index, isTraced, group },
    axis: { positions },
    layout: { yByProcess },
    isShown,
  } = frame;
  const x = xScale(frame);
  const lines: MessageLine[] = [];
  for (let targetEvent = 0; targetEvent < index.length; targetEvent++) {
    const causeEvent = index.causeOf[targetEvent]!;
    if (
      causeEvent === NONE || isTraced[targetEvent] === 1 || group?.isRestored[targetEvent] === 1
    ) {
      continue;
    }
    const x1 = x(positions[causeEvent]!);
    const x2 = x(positions[targetEvent]!);
    const message = index.messageOf[targetEvent]!;
    if (!isInWindow(frame, x1, x2) || isShown[message] === 0) continue;
    const process = index.columns.process[targetEvent]!;
    const y1 = yByProcess[index.columns.process[causeEvent]!]!;
    const y2 = yByProcess[process]!;
    if (Number.isNaN(y1 + y2)) continue;
    const sender = index.senderOf(message);
    lines.push({
      x1,
      y1,
      x2,
      y2,
      message,
      sender,
      targetEvent,
      style: "message",
      isIgnored: false,
    });
  }
  return lines;
}

function tracedLines(frame: RenderFrame): MessageLine[] {
  const { scene: { flights }, axis, layout: { yByProcess }, isShown } = frame;
  const x = xScale(frame);
  const areAllMessagesShown = !isShown.includes(0);
  const lines: MessageLine[] = [];
  for (const flight of flights) {
    const x1 = x(lineStart(flight, axis));
    const dueX = x(lineEnd(flight, axis));
    if (!isInWindow(frame, x1, dueX)) continue;
    if (flight.message >= 0 ? isShown[flight.message] === 0 : !areAllMessagesShown) continue;
    const y1 = yByProcess[flight.flight.from]!;
    const y2 = yByProcess[flight.flight.to]!;
    if (Number.isNaN(y1 + y2)) continue;
    lines.push(toMessageLine(flight, x1, y1, Math.max(x1, dueX), y2));
  }
  return lines;
}

/** Returns stubs of equal height towards the processes that haven't received a message yet. */
function inTransitLines(frame: RenderFrame): MessageLine[] {
  const {
    scene: { index, inTransit },
    axis: { positions },
    layout: { yByProcess, gap },
    isShown,
  } = frame;
  const x = xScale(frame);
  const lines: MessageLine[] = [];
  for (const { multicastEvent, receiver } of inTransit) {
    const message = index.messageOf[multicastEvent]!;
    const x1 = x(positions[multicastEvent]!);
    const y1 = yByProcess[index.columns.process[multicastEvent]!]!;
    const dy = yByProcess[receiver]! - y1;
    if (!isInWindow(frame, x1, x1) || isShown[message] === 0 || Number.isNaN(dy)) continue;
    const fraction = STUB_FRACTION * gap / Math.abs(dy);
    const end = { x2: x1 + IN_TRANSIT_WIDTH_PX * fraction, y2: y1 + dy * fraction };
    const sender = index.senderOf(message);
    lines.push({
      x1,
      y1,
      ...end,
      message,
      sender,
      targetEvent: NONE,
      style: "underway",
      isIgnored: false,
    });
  }
  return lines;
}

/** Returns the line of a copy, or a stub if it never arrived. */
export function toMessageLine(
  flight: FlightLine,
  x1: number,
  y1: number,
  x2: number,
  y2: number,
): MessageLine {
  const fraction = isStub(flight) ? STUB_FRACTION : 1;
  return {
    x1,
    y1,
    x2: x1 + Math.max(4, x2 - x1) * fraction,
    y2: y1 + (y2 - y1) * fraction,
    message: flight.message,
    sender: flight.flight.sender,
    targetEvent: flight.arrivalEvent,
    style: flight.style,
    isIgnored: flight.isIgnored,
  };
}

function isInWindow({ width }: RenderFrame, x1: number, x2: number): boolean {
  return Math.max(x1, x2) >= -MARGIN_PX && Math.min(x1, x2) <= width + MARGIN_PX;
}
