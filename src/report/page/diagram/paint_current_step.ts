/**
 * Paints the stepper's current step: a cursor line with a triangle on top, a ring around the event,
 * and the message copy that the step refers to.
 */

import { lineEnd, lineStart } from "../../model/flight_lines.ts";
import { stepPosition } from "../../model/steps/order_steps.ts";
import { strokeLines } from "../canvas.ts";
import { type RenderFrame, xScale } from "./frame.ts";
import { toMessageLine } from "./message_lines.ts";
import { isOnScreen } from "./paint_marks.ts";

/** The top of the cursor line, below the axis labels. */
const TOP_PX = 24;
const RING_RADIUS_PX = 11;

/** Paints the cursor above everything else, if it is in view. */
export function paintCurrentStep(context: CanvasRenderingContext2D, frame: RenderFrame): void {
  const { currentStep, axis, layout, palette } = frame;
  if (currentStep === null) return;
  const x = xScale(frame)(stepPosition(currentStep, axis));
  if (!isOnScreen(frame, x)) return;
  context.setLineDash([]);
  context.strokeStyle = context.fillStyle = palette.accent;
  context.lineWidth = 2;
  strokeLines(context, [{ x1: x, y1: TOP_PX, x2: x, y2: layout.height }]);
  context.beginPath();
  context.moveTo(x, TOP_PX);
  context.lineTo(x - 6, TOP_PX - 9);
  context.lineTo(x + 6, TOP_PX - 9);
  context.fill();
  paintCurrentFlight(context, frame);
  const y = layout.yByProcess[currentStep.processes[0] ?? -1] ?? NaN;
  if (Number.isNaN(y)) return;
  context.beginPath();
  context.strokeStyle = palette.fg;
  context.arc(x, y, RING_RADIUS_PX, 0, 2 * Math.PI);
  context.stroke();
}

/** Highlights the current step's message copy with a thicker line. */
function paintCurrentFlight(context: CanvasRenderingContext2D, frame: RenderFrame): void {
  const { currentStep, axis, layout: { yByProcess } } = frame;
  const currentFlight = currentStep?.flight ?? null;
  if (currentFlight === null) return;
  const x = xScale(frame);
  const { from, to } = currentFlight.flight;
  const line = toMessageLine(
    currentFlight,
    x(lineStart(currentFlight, axis)),
    yByProcess[from]!,
    x(lineEnd(currentFlight, axis)),
    yByProcess[to]!,
  );
  context.lineWidth = 4;
  context.globalAlpha = 0.5;
  strokeLines(context, [line]);
  context.globalAlpha = 1;
}
