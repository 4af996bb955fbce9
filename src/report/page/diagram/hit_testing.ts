/** Hit testing for the diagram. */

import { NONE } from "../../model/event_index.ts";
import { sortByStackingOrder } from "../../model/event_navigation.ts";
import { isEventShown, type RenderFrame, xScale } from "./frame.ts";
import type { MessageLine } from "./message_lines.ts";
import { describeGroupAt } from "./paint_group.ts";
import { barGeometry } from "./paint_hold_backs.ts";

const MARK_HIT_RADIUS_PX = 12;
const LINE_HIT_RADIUS_PX = 5;
/** Marks at most this much farther away than the nearest one count as overlapping it. */
const OVERLAP_PX = 2;

/**
 * Returns the events whose marks are at a point, topmost first. If there are none, returns the
 * event that a bar or line at that point leads to.
 */
export function eventsAt(
  frame: RenderFrame,
  lines: readonly MessageLine[],
  x: number,
  y: number,
): number[] {
  const markEvents = markEventsAt(frame, x, y);
  if (markEvents.length > 0) return markEvents;
  if (describeGroupAt(frame, x, y) !== null) return []; // View markers cover bars and lines.
  const barEvent = barEventAt(frame, x, y);
  const event = barEvent !== NONE ? barEvent : lineEventAt(lines, x, y);
  return event === NONE ? [] : [event];
}

function markEventsAt(frame: RenderFrame, px: number, py: number): number[] {
  const { scene: { index }, axis: { positions }, layout: { yByProcess }, viewport } = frame;
  const x = xScale(frame);
  const candidates: { readonly event: number; readonly distance: number }[] = [];
  let minDistance = MARK_HIT_RADIUS_PX;
  for (let event = 0; event < index.length; event++) {
    if (positions[event]! < viewport.start || positions[event]! > viewport.end) continue;
    const distance = Math.hypot(
      x(positions[event]!) - px,
      yByProcess[index.columns.process[event]!]! - py,
    );
    if (distance >= minDistance + OVERLAP_PX || !isEventShown(frame, event)) continue;
    minDistance = Math.min(minDistance, distance);
    candidates.push({ event, distance });
  }
  return sortByStackingOrder(
    frame.scene,
    candidates.filter(({ distance }) =>
      distance < MARK_HIT_RADIUS_PX && distance <= minDistance + OVERLAP_PX
    )
      .sort((a, b) => a.distance - b.distance).map(({ event }) => event),
  );
}

function barEventAt(frame: RenderFrame, px: number, py: number): number {
  const { layout, holdBackLanes } = frame;
  const { stride } = frame.bars;
  for (const process of layout.shownProcesses) {
    const offsetY = py - layout.yByProcess[process]!;
    if (offsetY < 0 || offsetY > layout.barSpace) continue;
    for (const holdBack of holdBackLanes[process]!.holdBacks) {
      if (holdBack.row % stride !== 0) continue;
      const { left, right, top, thickness } = barGeometry(frame, process, holdBack);
      if (px < left || px > right || py < top - 1 || py > top + thickness + 1) continue;
      return holdBack.deliveryEvent === NONE ? holdBack.arrivalEvent : holdBack.deliveryEvent;
    }
  }
  return NONE;
}

function lineEventAt(lines: readonly MessageLine[], px: number, py: number): number {
  let nearestEvent = NONE;
  let minDistance = LINE_HIT_RADIUS_PX;
  for (const { x1, y1, x2, y2, targetEvent } of lines) {
    if (
      targetEvent === NONE || py < Math.min(y1, y2) - LINE_HIT_RADIUS_PX ||
      py > Math.max(y1, y2) + LINE_HIT_RADIUS_PX
    ) continue;
    const length = Math.hypot(x2 - x1, y2 - y1);
    const projection = ((px - x1) * (x2 - x1) + (py - y1) * (y2 - y1)) / length;
    if (projection < 0 || projection > length) continue;
    const distance = Math.abs((px - x1) * (y2 - y1) - (py - y1) * (x2 - x1)) / length;
    if (distance >= minDistance) continue;
    minDistance = distance;
    nearestEvent = targetEvent;
  }
  return nearestEvent;
}
