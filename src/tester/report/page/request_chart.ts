/** A chart of each request's latency over time, with the faults in the background. */

import * as Plot from "@observablehq/plot";
import { formatSpan, processColor } from "../../../report/model/formats.ts";
import { logDomain } from "../../../report/model/lanes/lane_items.ts";
import { type Chart, createChart, PLOT_STYLE } from "../../../report/page/chart.ts";
import { ICONS } from "../../../report/page/simulated/icons.ts";
import { createLegend } from "../../../report/page/simulated/legend.ts";
import type { TestRunReport } from "../test_run_report.ts";

const ROW_PX = 130;

/** Creates the chart, with one row for each type of request. */
export function requestChart({ requests, faults, summary }: TestRunReport): Chart {
  const types = summary.requests.map(({ type }) => type);
  const [min, max] = logDomain(requests.flatMap(([, , ms]) => ms ? [ms] : []));
  // Unanswered requests are drawn above all others.
  const dots = requests.map(([type, at, ms, outcome]) => (
    { type, at: at / 1000, ms: ms === null ? 2 * max : Math.max(ms, min), outcome }
  ));
  const endS = Math.max(...dots.map(({ at }) => at), 0.001);
  const spans = faults.map(({ kind, at, end }) => (
    { kind, from: Math.min(at / 1000, endS), to: Math.min((end ?? Infinity) / 1000, endS) }
  ));
  const channels = { x: "at", y: "ms", fy: "type" } as const;
  return createChart({
    title: "How long each request took",
    description: "A dot for each request, by when it was sent and how long its answer took",
    legend: createLegend([
      { icon: ICONS.dot, text: "succeeded" },
      { icon: ICONS.violation, text: "error; at the top: no answer" },
      { icon: ICONS.crash, text: "a node is dead, or links are cut" },
      { icon: ICONS.pause, text: "a node is stopped" },
    ]),
    draw: (width) =>
      Plot.plot({
        width,
        height: 50 + ROW_PX * types.length,
        style: PLOT_STYLE,
        marginLeft: 64,
        marginRight: 14,
        marginTop: 20,
        x: { domain: [0, endS], label: null, tickFormat: (s: number) => `${s} s` },
        y: { type: "log", domain: [min, 2 * max], label: null, axis: null },
        fy: { domain: types, axis: null, padding: 0.2 },
        marks: [
          Plot.frame({ stroke: "var(--line)" }),
          Plot.axisY(powersOfTen(min, 2 * max), { tickFormat: formatSpan }),
          Plot.rectX(spans, {
            x1: "from",
            x2: "to",
            fillOpacity: 0.35,
            fill: ({ kind }) => kind === "pause" ? "url(#delayed)" : "url(#stopped)",
          }),
          Plot.text(types, { fy: String, frameAnchor: "top-left", dy: -14, fontWeight: "bold" }),
          Plot.dot(dots.filter(({ outcome }) => outcome === "ok"), {
            ...channels,
            r: 2,
            fill: ({ type }) => processColor(types.indexOf(type)),
          }),
          Plot.dot(dots.filter(({ outcome }) => outcome !== "ok"), {
            ...channels,
            r: 3,
            symbol: "times",
            stroke: "var(--bad)",
          }),
        ],
      }),
  });
}

/** Returns the powers of ten in a range that spans at least a factor of ten. */
function powersOfTen(min: number, max: number): number[] {
  const first = Math.ceil(Math.log10(min));
  const last = Math.floor(Math.log10(max));
  return Array.from({ length: last - first + 1 }, (_, i) => 10 ** (first + i));
}
