/** A scatter plot of durations over the time of a run, on a logarithmic scale. */

import * as Plot from "@observablehq/plot";
import { formatCount, processColor } from "../../model/formats.ts";
import { dropOverlapping, logDomain, logPosition } from "../../model/lanes/lane_items.ts";
import { type Chart, type ChartOptions, createChart } from "../chart.ts";
import { h } from "../elements.ts";
import { processSymbol } from "./process_shapes.ts";

/** One point of the plot. Times are in milliseconds. */
export interface DurationPoint {
  /** The start time. */
  readonly at: number;
  readonly elapsedMs: number;
  /** Identifies the process or the measured quantity, and selects the shape and the colour. */
  readonly shape: number;
  /** A hollow mark is a request without a result. */
  readonly isFilled: boolean;
  readonly tooltip: string;
}

export interface DurationsChartOptions extends Omit<ChartOptions, "draw"> {
  readonly durations: readonly DurationPoint[];
  /** The duration of the run. */
  readonly durationMs: number;
  readonly xLabel: string;
  readonly yLabel: string;
  /** Optional reference lines: a vertical line at a time, and a horizontal line at a duration. */
  readonly markedAt?: number;
  readonly markedMs?: number;
}

const HEIGHT_PX = 250;

/** Shorter durations are clamped to this value, because a logarithmic scale has no zero. */
const MIN_MS = 0.01;

/** The label of the lowest tick if any durations were clamped. */
const MIN_LABEL = `≤ ${MIN_MS}`;

export function createDurationsChart(options: DurationsChartOptions): Chart {
  const { durations, durationMs, xLabel, yLabel, markedAt, markedMs, ...rest } = options;
  const clamped = durations.map((duration): DurationPoint => ({
    ...duration,
    elapsedMs: Math.max(MIN_MS, duration.elapsedMs),
  }));
  const clampedCount = durations.filter(({ elapsedMs }) => elapsedMs < MIN_MS).length;
  const domain = logDomain(
    [...clamped.map(({ elapsedMs }) => elapsedMs), markedMs ?? []].flat(),
  );
  const referenceLineStyle = { stroke: "var(--muted)", strokeDasharray: "4 3" };
  const draw = (width: number): Plot.PlotOptions => ({
    height: HEIGHT_PX,
    marginLeft: 64,
    marginTop: 24,
    marginBottom: 40,
    marginRight: 14,
    x: { domain: [0, durationMs / 1000], label: xLabel },
    y: {
      type: "log",
      domain,
      grid: true,
      nice: true,
      label: yLabel,
      ticks: 5,
      tickFormat: (ms: number) =>
        clampedCount > 0 && ms <= MIN_MS ? MIN_LABEL : ms.toLocaleString("en-US"),
    },
    marks: [
      markedAt === undefined ? null : Plot.ruleX([markedAt / 1000], referenceLineStyle),
      markedMs === undefined ? null : Plot.ruleY([markedMs], referenceLineStyle),
      Plot.dot(
        dropOverlapping(clamped, ({ at, elapsedMs, shape, isFilled }) => ({
          x: at * width / durationMs,
          y: logPosition(elapsedMs, domain, HEIGHT_PX),
          styleKey: `${shape} ${isFilled}`,
        })),
        {
          x: ({ at }: DurationPoint) => at / 1000,
          y: ({ elapsedMs }: DurationPoint) => elapsedMs,
          symbol: ({ shape }: DurationPoint) => processSymbol(shape),
          stroke: ({ shape }: DurationPoint) => processColor(shape),
          fill: ({ shape, isFilled }: DurationPoint) =>
            isFilled ? processColor(shape) : "var(--bg)",
          title: ({ tooltip }: DurationPoint) => tooltip,
          r: 3.5,
          strokeWidth: 1.5,
          tip: true,
        },
      ),
    ],
  });
  const clampNote = clampedCount === 0 ? null : h(
    "p",
    { class: "legend muted" },
    `${formatCount(clampedCount)} of ${
      formatCount(durations.length)
    } took less than ${MIN_MS} ms, and ` +
      `are drawn at ${MIN_LABEL}.`,
  );
  return createChart({ ...rest, draw, legend: h("div", {}, rest.legend ?? null, clampNote) });
}
