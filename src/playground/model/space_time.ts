/** The geometry of the live space-time diagram: time runs to the right, with a lane per machine. */

import { linkDelayMs } from "./actions.ts";
import type { Point } from "./label_placement.ts";
import type { Chip, Mark, Timeline } from "./run_state.ts";
import type { Scenario } from "./scenario.ts";

export interface Scale {
  readonly pxPerMs: number;
  readonly laneHeightPx: number;
}

export interface Arrow {
  readonly start: Point;
  /** A lost message ends between two lanes. */
  readonly end: Point;
  readonly chip: Chip;
  readonly isLost: boolean;
}

export interface PlacedMark extends Mark, Point {
  /** Where its label starts; null if there is no room. Outputs are labelled below their lane. */
  labelX: number | null;
}

/** The diagram's font is monospaced. */
const CHARACTER_WIDTH_PX = 6.7;
const LABEL_GAP_PX = 7;

/** How far a label may start to the left of its mark. */
export const MAX_LABEL_OVERHANG_PX = 26;

/** A lane needs this height for a label on each side. */
const MIN_LABELLED_LANE_PX = 28;

export function laneY(machine: number, { laneHeightPx }: Scale): number {
  return (machine + 0.5) * laneHeightPx;
}

export function placeArrows(scenario: Scenario, timeline: Timeline, scale: Scale): Arrow[] {
  return timeline.transmissions.map(({ from, to, sentAtMs, arrivesAtMs, chip }) => {
    const isLost = arrivesAtMs === null;
    const endMs = arrivesAtMs ?? sentAtMs + linkDelayMs(scenario, [from, to], sentAtMs) / 2;
    const endLane = isLost ? from + Math.sign(to - from) / 2 : to;
    return {
      start: { x: sentAtMs * scale.pxPerMs, y: laneY(from, scale) },
      end: { x: endMs * scale.pxPerMs, y: laneY(endLane, scale) },
      chip: chip!,
      isLost,
    };
  });
}

/** Inputs and outputs get their labels first, and details take the room that is left. */
export function placeMarks(scenario: Scenario, { steps }: Timeline, scale: Scale): PlacedMark[] {
  const marks = steps.flatMap((step): PlacedMark[] => {
    if (!("mark" in step) || scenario.hasWorkload && step.mark.kind === "detail") return [];
    return [{
      ...step.mark,
      x: step.at * scale.pxPerMs,
      y: laneY(step.machine, scale),
      labelX: null,
    }];
  });
  if (scale.laneHeightPx < MIN_LABELLED_LANE_PX) return marks;
  for (const row of Map.groupBy(marks, ({ y, kind }) => `${y} ${kind === "output"}`).values()) {
    labelInOrder(row.filter(({ kind }) => kind !== "detail"));
    for (const mark of row) if (mark.kind === "detail") labelIfFree(mark, row);
  }
  return marks;
}

/** A label that collides moves to the right, so that a lane still reads in delivery order. */
function labelInOrder(marks: readonly PlacedMark[]): void {
  let freeFromX = -Infinity;
  for (const mark of marks) {
    const labelX = Math.max(freeFromX, centreLabel(mark));
    if (labelX > mark.x + 2 * labelWidth(mark)) continue;
    mark.labelX = labelX;
    freeFromX = labelX + labelWidth(mark);
  }
}

function labelIfFree(mark: PlacedMark, row: readonly PlacedMark[]): void {
  const x = centreLabel(mark);
  const isTaken = row.some((other) =>
    other.labelX !== null && other.labelX < x + labelWidth(mark) &&
    x < other.labelX + labelWidth(other)
  );
  if (!isTaken) mark.labelX = x;
}

function centreLabel({ x, text }: PlacedMark): number {
  return x - Math.min(text.length * CHARACTER_WIDTH_PX / 2, MAX_LABEL_OVERHANG_PX);
}

function labelWidth({ text }: Mark): number {
  return text.length * CHARACTER_WIDTH_PX + LABEL_GAP_PX;
}
