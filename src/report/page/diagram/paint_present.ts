/**
 * Paints the stepper's current step: a cursor line with a triangle on top, a ring around the event,
 * and the message copy that the step refers to.
 */

import { endOf, startOf } from "../../model/flight_lines.ts";
import { placeOfStep } from "../../model/steps/order_steps.ts";
import { lineOf } from "./message_lines.ts";
import { isOnScreen } from "./paint_marks.ts";
import { type Picture, scaleOf } from "./picture.ts";

/** The top of the line, below the axis labels. */
const TOP_PX = 24;
const RING_PX = 11;

/** Paints the cursor above everything else, if it is in view. */
export function paintPresent(context: CanvasRenderingContext2D, frame: Picture): void {
  const { present: currentStep, axis, layout, palette } = frame;
  if (currentStep === null) return;
  const x = scaleOf(frame)(placeOfStep(currentStep, axis));
  if (!isOnScreen(frame, x)) return;
  context.setLineDash([]);
  context.strokeStyle = context.fillStyle = palette.accent;
  context.lineWidth = 2;
  context.beginPath();
  context.moveTo(x, TOP_PX);
  context.lineTo(x, layout.height);
  context.stroke();
  context.beginPath();
  context.moveTo(x, TOP_PX);
  context.lineTo(x - 6, TOP_PX - 9);
  context.lineTo(x + 6, TOP_PX - 9);
  context.fill();
  paintCopy(context, frame);
  const y = layout.yOf[currentStep.processes[0] ?? -1] ?? NaN;
  if (Number.isNaN(y)) return;
  context.beginPath();
  context.strokeStyle = palette.fg;
  context.arc(x, y, RING_PX, 0, 2 * Math.PI);
  context.stroke();
}

/** Highlights the copy with a thicker line. */
function paintCopy(context: CanvasRenderingContext2D, frame: Picture): void {
  const { present: currentStep, axis, layout: { yOf } } = frame;
  const copy = currentStep?.flight ?? null;
  if (copy === null) return;
  const x = scaleOf(frame);
  const { from, to } = copy.flight;
  const line = lineOf(copy, x(startOf(copy, axis)), yOf[from]!, x(endOf(copy, axis)), yOf[to]!);
  context.lineWidth = 4;
  context.globalAlpha = 0.5;
  context.beginPath();
  context.moveTo(line.x1, line.y1);
  context.lineTo(line.x2, line.y2);
  context.stroke();
  context.globalAlpha = 1;
}
