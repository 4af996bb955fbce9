/** Paints the axis with its ticks. */

import { formatInteger } from "../../../base/plural.ts";
import { FONT_SIZE_PX, type RenderFrame, xScale } from "./frame.ts";

const MIN_TICK_SPACING_PX = 90;

/** Paints ticks over the full height, with labels at the top. */
export function paintAxis(context: CanvasRenderingContext2D, frame: RenderFrame): void {
  const { viewport: { start, end }, width, layout, palette, axis } = frame;
  const x = xScale(frame);
  const step = niceStep((end - start) * MIN_TICK_SPACING_PX / width, axis.kind === "order" ? 1 : 0);
  context.font = `${FONT_SIZE_PX}px ${palette.fontFamily}`;
  context.textAlign = "left";
  context.textBaseline = "middle";
  context.lineWidth = 1;
  context.strokeStyle = palette.line;
  context.fillStyle = palette.muted;
  context.globalAlpha = 0.55;
  context.beginPath();
  for (let tick = Math.ceil(start / step) * step; tick <= end; tick += step) {
    context.moveTo(Math.round(x(tick)) + 0.5, 2);
    context.lineTo(Math.round(x(tick)) + 0.5, layout.height);
  }
  context.stroke();
  context.globalAlpha = 1;
  for (let tick = Math.ceil(start / step) * step; tick <= end; tick += step) {
    if (tick < 0 || tick > axis.end) continue;
    const label = axis.kind === "order"
      ? `step ${formatInteger(Math.round(tick))}`
      : formatTick(tick, step);
    if (x(tick) + 4 + context.measureText(label).width <= width) {
      context.fillText(label, x(tick) + 4, 9);
    }
  }
}

/**
 * Returns the smallest round step (1, 2 or 5 times a power of ten) that is at least `min` and at
 * least `lowerLimit`.
 */
function niceStep(min: number, lowerLimit: number): number {
  const power = 10 ** Math.floor(Math.log10(Math.max(min, lowerLimit, 1e-6)));
  const multiplier = [1, 2, 5, 10].find((factor) => factor * power >= min * 0.999) ?? 10;
  return Math.max(lowerLimit, multiplier * power);
}

function formatTick(tick: number, step: number): string {
  if (step >= 1000) return `${formatInteger(Math.round(tick / 1000))} s`;
  if (step >= 1) return `${formatInteger(Math.round(tick))} ms`;
  return `${tick.toFixed(Math.ceil(-Math.log10(step) - 1e-9))} ms`;
}
