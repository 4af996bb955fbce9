/** Paints the names of messages above their events, where there is room. */

import { DELIVER, MULTICAST } from "../../event_columns.ts";
import { findLabelPosition, type PixelRange } from "../../model/lane_layout.ts";
import { FONT_SIZE_PX, isDimmed, type RenderFrame, xScale } from "./frame.ts";
import { isDense, type VisibleEvents } from "./paint_marks.ts";
import type { Palette } from "./palette.ts";

const LABEL_OFFSET_PX = 13;
const MIN_LABEL_GAP_PX = 5;
/**
 * How far the label of a violating event may be shifted, so that all of a violation's labels are
 * readable. This is less than a label's width, so labels never swap order.
 */
const MAX_SHIFT_PX = 20;

/** A message's name, with its position. */
export interface Label {
  readonly event: number;
  readonly name: string;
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
  if (gap < 28) return [];
  const { kind } = scene.index.columns;
  const isFocused = (e: number) => e === cones?.event || e === frame.hoveredEvent;
  const isUndimmed = (e: number) => !isDimmed(frame, e);
  const visibleEvents = visible.events;
  const violatingEvents = new Set(scene.violations.map(({ event }) => event));
  const candidates = isDense(frame, visible) ? visibleEvents.filter(isFocused) : [
    ...visibleEvents.filter(isFocused),
    ...visibleEvents.filter((e) => violatingEvents.has(e) && isUndimmed(e)),
    ...visibleEvents.filter((e) => kind[e] === MULTICAST && isUndimmed(e)),
    ...visibleEvents.filter((e) => kind[e] === DELIVER && isUndimmed(e)),
  ];
  const occupiedByProcess = new Map<number, PixelRange[]>();
  return [...new Set(candidates)].flatMap((e) => {
    const maxShift = violatingEvents.has(e) ? MAX_SHIFT_PX : 0;
    return placeLabel(
      context,
      frame,
      { event: e, isFocused: isFocused(e), maxShift },
      occupiedByProcess,
    ) ?? [];
  });
}

export function paintLabels(
  context: CanvasRenderingContext2D,
  { scene: { index }, palette, layout: { yByProcess } }: RenderFrame,
  labels: readonly Label[],
): void {
  context.textAlign = "center";
  context.textBaseline = "middle";
  context.lineJoin = "round";
  context.lineWidth = 3;
  context.strokeStyle = palette.bg;
  for (const { event, name, x, isFocused } of labels) {
    const isMuted = index.columns.kind[event] !== MULTICAST && !isFocused;
    const y = yByProcess[index.columns.process[event]!]! - LABEL_OFFSET_PX;
    context.font = labelFont(palette, isFocused);
    context.fillStyle = isMuted ? palette.muted : palette.fg;
    context.strokeText(name, x, y);
    context.fillText(name, x, y);
  }
}

/** Places a label. Returns null if there is no room. */
function placeLabel(
  context: CanvasRenderingContext2D,
  frame: RenderFrame,
  { event, isFocused, maxShift }: { event: number; isFocused: boolean; maxShift: number },
  occupiedByProcess: Map<number, PixelRange[]>,
): Label | null {
  const { scene: { index }, axis, palette, width } = frame;
  const process = index.columns.process[event]!;
  const name = index.nameOf(index.messageOf[event]!);
  context.font = labelFont(palette, isFocused);
  const halfWidth = context.measureText(name).width / 2;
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
  return { event, name, x, isShifted: x !== preferredX, isFocused };
}

function labelFont({ fontFamily }: Palette, isFocused: boolean): string {
  return `${isFocused ? "600 " : ""}${FONT_SIZE_PX}px ${fontFamily}`;
}
