/**
 * Paints faults: pauses and crashes on their lanes, partitions and blocked links above the lanes,
 * and the time when the network healed.
 */

import type { FaultBand } from "../../model/fault_bands.ts";
import { FAULT_ROW_PX } from "../../model/lane_layout.ts";
import { strokeLines } from "../canvas.ts";
import { FONT_SIZE_PX, type RenderFrame, xScale } from "./frame.ts";

/** The top of the fault area, below the axis labels. */
const TOP_PX = 20;

/** Paints the faults, below everything else. */
export function paintFaults(context: CanvasRenderingContext2D, frame: RenderFrame): void {
  const { scene: { faults, healedAt }, width, group } = frame;
  context.font = `${FONT_SIZE_PX}px ${frame.palette.fontFamily}`;
  context.textBaseline = "middle";
  context.textAlign = "left";
  const labelEndByRow = new Map<number, number>();
  const labelEndByProcess = new Map<number, number>();
  for (const band of faults) {
    if (group !== null && band.fault.kind === "crash") continue; // The lane's end shows the crash.
    const [left, right] = bandPixels(frame, band);
    if (right < 0 || left > width) continue;
    if (band.fault.process === null) {
      paintLinkFault(context, frame, band, left, right, labelEndByRow);
    } else paintProcessFault(context, frame, band, left, right, labelEndByProcess);
  }
  if (healedAt !== null) paintHealedLine(context, frame, healedAt);
  context.globalAlpha = 1;
}

function bandPixels(frame: RenderFrame, { from, to }: FaultBand): [left: number, right: number] {
  const { axis, width } = frame;
  const x = xScale(frame);
  return [x(axis.positionAt(from)), to === Infinity ? width + 1 : x(axis.positionAt(to))];
}

/** Paints a labelled bar above the lanes; a partition also shades the lanes. */
function paintLinkFault(
  context: CanvasRenderingContext2D,
  frame: RenderFrame,
  { fault: { kind }, label, row }: FaultBand,
  left: number,
  right: number,
  labelEndByRow: Map<number, number>,
): void {
  const { palette, layout, width } = frame;
  const colour = kind === "partition" ? palette.bad : palette.warn;
  const top = TOP_PX + row * FAULT_ROW_PX;
  if (kind === "partition") {
    context.globalAlpha = 0.07;
    context.fillStyle = colour;
    context.fillRect(left, top, right - left, layout.height - top);
  }
  context.globalAlpha = 0.9;
  context.strokeStyle = colour;
  context.lineWidth = 2;
  context.setLineDash(kind === "partition" ? [] : [3, 2]);
  context.beginPath();
  context.moveTo(left, top + FAULT_ROW_PX - 3);
  context.lineTo(right, top + FAULT_ROW_PX - 3);
  context.moveTo(left, top + 4);
  context.lineTo(left, top + FAULT_ROW_PX - 3);
  context.stroke();
  context.setLineDash([]);
  const labelStart = Math.max(left, 0) + 4;
  const labelWidth = context.measureText(label).width;
  if (
    labelStart < (labelEndByRow.get(row) ?? -1) || labelStart + labelWidth > Math.min(right, width)
  ) return;
  labelEndByRow.set(row, labelStart + labelWidth + 6);
  context.globalAlpha = 1;
  context.fillStyle = palette.fg;
  context.fillText(label, labelStart, top + 6);
}

function paintProcessFault(
  context: CanvasRenderingContext2D,
  frame: RenderFrame,
  { fault: { kind, process } }: FaultBand,
  left: number,
  right: number,
  labelEndByProcess: Map<number, number>,
): void {
  const { palette, layout } = frame;
  const y = layout.yByProcess[process!]!;
  if (Number.isNaN(y)) return;
  const isCrash = kind === "crash";
  const colour = isCrash ? palette.bad : palette.warn;
  const halfHeight = Math.min(14, layout.gap * 0.3);
  context.globalAlpha = isCrash ? 0.1 : 0.16;
  context.fillStyle = colour;
  context.fillRect(left, y - halfHeight, right - left, 2 * halfHeight);
  context.globalAlpha = 1;
  context.strokeStyle = colour;
  context.lineWidth = isCrash ? 3 : 1.5;
  const edges = isCrash ? [left] : [left, right];
  strokeLines(
    context,
    edges.map((x) => ({ x1: x, y1: y - halfHeight, x2: x, y2: y + halfHeight })),
  );
  const label = kind === "pause" ? "paused" : isCrash ? "crashed" : kind;
  // Start after the previous label on this lane, so that the two don't overlap.
  const labelStart = Math.max(left + 7, 7, labelEndByProcess.get(process!) ?? 0);
  const labelEnd = labelStart + context.measureText(label).width;
  if (labelEnd > right) return;
  labelEndByProcess.set(process!, labelEnd + 8);
  context.fillStyle = palette.fg;
  // The lines of messages to a crashed process end on its lane, so put the label in the empty space
  // below.
  const isBelow = isCrash && layout.gap >= 50;
  context.fillText(
    label,
    labelStart,
    y + (isBelow ? halfHeight + 8 : halfHeight > 12 ? halfHeight - 7 : 9),
  );
}

function paintHealedLine(
  context: CanvasRenderingContext2D,
  frame: RenderFrame,
  healedAt: number,
): void {
  const { palette, layout, width, axis } = frame;
  const x = Math.round(xScale(frame)(axis.positionAt(healedAt))) + 0.5;
  if (x < 0 || x > width) return;
  context.globalAlpha = 1;
  context.strokeStyle = palette.good;
  context.lineWidth = 2;
  context.setLineDash([7, 4]);
  strokeLines(context, [{ x1: x, y1: TOP_PX - 4, x2: x, y2: layout.height }]);
  context.setLineDash([]);
  const label = "network healed";
  const fits = x + 6 + context.measureText(label).width < width;
  context.textAlign = fits ? "left" : "right";
  context.fillStyle = palette.good;
  context.fillText(label, fits ? x + 6 : x - 6, layout.height - 8);
  context.textAlign = "left";
}
