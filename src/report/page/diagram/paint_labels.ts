/** Paints the names and Lamport timestamps of messages above their events, where there is room. */

import { DELIVER, MULTICAST } from "../../../history/journal.ts";
import { findLabelPosition, type PixelRange } from "../../model/lane_layout.ts";
import { timestampOf } from "../../model/timestamps.ts";
import { FONT_SIZE_PX, isDimmed, type RenderFrame, xScale } from "./frame.ts";
import { isDense, type VisibleEvents } from "./paint_marks.ts";
import type { Palette } from "./palette.ts";

/** The distance of the first line of labels from the lane, and that between lines. */
const LABEL_OFFSET_PX = 15;
const LINE_HEIGHT_PX = 13;
/** The minimum distances between lanes for one line of labels, and for two. */
const ONE_LINE_GAP_PX = 28;
export const TWO_LINE_GAP_PX = 64;
const MIN_LABEL_GAP_PX = 5;
/**
 * How far the label of a violating event may be shifted, so that all of a violation's labels are
 * readable. This is less than a label's width, so labels never swap order.
 */
const MAX_SHIFT_PX = 20;

/** A message's name or timestamp, with its position. */
export interface Label {
  readonly event: number;
  readonly text: string;
  readonly isTimestamp: boolean;
  /** The label's centre. */
  readonly x: number;
  /** Whether the label was shifted to avoid others. */
  readonly isShifted: boolean;
  /** Whether the event is selected or under the pointer. */
  readonly isFocused: boolean;
}

/**
 * Places labels in order of importance: the selected or hovered event, violations, multicasts,
 * deliveries.
 */
export function placeLabels(
  context: CanvasRenderingContext2D,
  frame: RenderFrame,
  visible: VisibleEvents,
): Label[] {
  const { scene, cones, layout: { gap } } = frame;
  if (gap < ONE_LINE_GAP_PX) return [];
  const { index } = scene;
  const { kind } = index.columns;
  const isFocused = (e: number) => e === cones?.event || e === frame.hoveredEvent;
  const isUndimmed = (e: number) => !isDimmed(frame, e);
  const visibleEvents = visible.events;
  const violatingEvents = new Set(scene.violations.map(({ event }) => event));
  const isCrowded = isDense(frame, visible) && !frame.showsProof;
  const candidates = isCrowded ? visibleEvents.filter(isFocused) : [
    ...visibleEvents.filter(isFocused),
    ...visibleEvents.filter((e) => violatingEvents.has(e) && isUndimmed(e)),
    ...visibleEvents.filter((e) => kind[e] === MULTICAST && isUndimmed(e)),
    ...visibleEvents.filter((e) => kind[e] === DELIVER && isUndimmed(e)),
  ];
  const placeLine = (events: readonly number[], isTimestamp: boolean) => {
    const occupiedByProcess = new Map<number, PixelRange[]>();
    return events.flatMap((event) => {
      const text = isTimestamp
        ? timestampOf(index, event)?.toString()
        : index.nameOf(index.messageOf[event]!);
      if (text === undefined) return [];
      const maxShift = violatingEvents.has(event) ? MAX_SHIFT_PX : 0;
      const label = { event, text, isTimestamp, isFocused: isFocused(event) };
      return placeLabel(context, frame, label, maxShift, occupiedByProcess) ?? [];
    });
  };
  const events = [...new Set(candidates)];
  if (!scene.hasTimestamps) return placeLine(events, false);
  // The names move up to make room for the timestamps. Between close lanes, they would cover bars.
  const namedEvents = gap >= TWO_LINE_GAP_PX
    ? events
    : events.filter((e) => isFocused(e) || violatingEvents.has(e));
  return [...placeLine(events, true), ...placeLine(namedEvents, false)];
}

/** Returns how far the line with the names of messages is above its lane. */
export function nameOffset({ scene }: RenderFrame): number {
  return LABEL_OFFSET_PX + (scene.hasTimestamps ? LINE_HEIGHT_PX : 0);
}

export function paintLabels(
  context: CanvasRenderingContext2D,
  frame: RenderFrame,
  labels: readonly Label[],
): void {
  const { scene: { index }, palette, layout: { yByProcess } } = frame;
  context.textAlign = "center";
  context.textBaseline = "middle";
  context.lineJoin = "round";
  context.lineWidth = 3;
  context.strokeStyle = palette.bg;
  for (const label of labels) {
    const { event, text, x, isTimestamp, isFocused } = label;
    const isMuted = index.columns.kind[event] !== MULTICAST && !isFocused;
    const offset = isTimestamp ? LABEL_OFFSET_PX : nameOffset(frame);
    const y = yByProcess[index.columns.process[event]!]! - offset;
    context.font = labelFont(palette, label);
    context.fillStyle = isMuted && !isTimestamp ? palette.muted : palette.fg;
    context.strokeText(text, x, y);
    context.fillText(text, x, y);
  }
}

/** Places a label. Returns null if there is no room. */
function placeLabel(
  context: CanvasRenderingContext2D,
  frame: RenderFrame,
  label: Omit<Label, "x" | "isShifted">,
  maxShift: number,
  occupiedByProcess: Map<number, PixelRange[]>,
): Label | null {
  const { scene: { index }, axis, palette, width } = frame;
  const { event, text } = label;
  const process = index.columns.process[event]!;
  context.font = labelFont(palette, label);
  const halfWidth = context.measureText(text).width / 2;
  const eventX = xScale(frame)(axis.positions[event]!);
  const preferredX = Math.min(Math.max(eventX, halfWidth + 2), width - halfWidth - 2);
  const occupied = occupiedByProcess.get(process) ??
    [[-Infinity, -MIN_LABEL_GAP_PX], [width + MIN_LABEL_GAP_PX, Infinity]];
  const x = findLabelPosition(preferredX, halfWidth, occupied, {
    minGap: MIN_LABEL_GAP_PX,
    maxShift,
  });
  if (x === null) return null;
  occupied.push([x - halfWidth, x + halfWidth]);
  occupiedByProcess.set(process, occupied);
  return { ...label, x, isShifted: x !== preferredX };
}

function labelFont(
  { fontFamily }: Palette,
  { isFocused, isTimestamp }: Pick<Label, "isFocused" | "isTimestamp">,
): string {
  return `${isFocused || isTimestamp ? "600 " : ""}${FONT_SIZE_PX}px ${fontFamily}`;
}
