/** The distribution of latencies, with a curve for each run. */

import * as Plot from "@observablehq/plot";
import { formatList } from "../../../base/plural.ts";
import { sum } from "../../../base/sum.ts";
import { formatCount, formatMs } from "../../model/formats.ts";
import { type Chart, createChart, dataTable } from "../chart.ts";
import { h, svgElement } from "../elements.ts";
import { findCoinciding, type StyledRun } from "../labels.ts";

/** Whether latency is measured to the last delivery or to the sender's own. */
export type LatencyKind = "last" | "own";

const TITLES: Readonly<Record<LatencyKind, string>> = {
  last: "Time from multicast to the last delivery",
  own: "Time from multicast to the sender's own delivery",
};

/** Names the processes that must have delivered a message for it to have a latency. */
function describeRequiredReceivers(curves: readonly Curve[], kind: LatencyKind): string {
  if (kind === "own") return "their senders";
  const hasViewChanges = curves.some(({ report }) => report.views !== undefined);
  return hasViewChanges ? "all surviving members" : "all processes";
}

/** The percentiles in the table. */
const TABLE_PERCENTILES = [5, 25, 50, 75, 95, 99, 100];

/**
 * The axis is logarithmic if the ratio of the slowest median to the fastest exceeds this limit,
 * because short times would vanish on a linear axis.
 */
const MAX_LINEAR_RATIO = 40;
/** A decade at least this wide, in pixels, has room for three tick labels. */
const MIN_WIDE_DECADE_PX = 160;
/** A line is this many pixels wider for each coinciding line on top of it. */
const EXTRA_WIDTH_PX = 2.6;
/** The lowest value on a logarithmic axis, in milliseconds. */
const MIN_LOG_MS = 0.01;

/** Creates the chart; null if this latency wasn't measured. */
export function createDistributionChart(
  runs: readonly StyledRun[],
  kind: LatencyKind,
): Chart | null {
  const curves = runs.flatMap((run) => {
    const { latency, summary } = run.report;
    const quantiles = latency?.[kind === "last" ? "lastDeliveryMs" : "ownDeliveryMs"] ?? null;
    if (quantiles === null) return [];
    const count = kind === "last" ? latency!.lastCount : latency!.ownCount;
    return [{ ...run, quantiles, count, total: summary.messages ?? count }];
  });
  if (curves.length === 0) return null;
  const lowerBounds = kind === "own" ? [] : latencyLowerBounds(curves);
  const floors = kind === "own" ? null : findUniformFloors(curves);
  const describeMedian = ({ name, quantiles }: Curve) => `${name} ${formatMs(quantiles[50])}`;
  return createChart({
    title: TITLES[kind],
    description: `Median latency: ${curves.map(describeMedian).join(", ")}.${
      lowerBounds.map((lowerBound) => ` Dotted line: ${lowerBoundLabel(lowerBound)}.`).join("")
    }${floors === null ? "" : ` Shaded: ${floorLabel(floors)}.`}${
      describeUncounted(curves, kind).map((text) => ` ${text}`).join("")
    }`,
    draw: (width) => draw(curves, lowerBounds, floors, width, kind),
    header: h(
      "div",
      {},
      createLegend(curves),
      floors === null ? null : createFloorNote(floors),
      lowerBounds.length === 0 ? null : createLowerBoundNote(),
      createNotes(curves, kind),
    ),
    table: () => createTable(curves, lowerBounds, floors, TITLES[kind]),
  });
}

function createTable(
  curves: readonly Curve[],
  lowerBounds: readonly number[],
  floors: readonly number[] | null,
  title: string,
): HTMLElement {
  return dataTable(title, [
    "order",
    "messages",
    ...TABLE_PERCENTILES.map((percent) => `${percent} %`),
  ], [
    ...curves.map(({ name, quantiles, count, total }) => [
      name,
      count < total ? `${formatCount(count)} of ${formatCount(total)}` : formatCount(count),
      ...TABLE_PERCENTILES.map((percent) => formatMs(quantiles[percent])),
    ]),
    ...(floors === null ? [] : [[
      "floor for uniform delivery",
      "",
      ...TABLE_PERCENTILES.map((percent) =>
        formatMs(floors[Math.ceil(floors.length * percent / 100) - 1])
      ),
    ]]),
    ...lowerBounds.map((lowerBound) => [lowerBoundLabel(lowerBound)]),
  ]);
}

/** The curve of a run. */
interface Curve extends StyledRun {
  readonly quantiles: readonly number[];
  /** The number of messages with a latency, and the number that were multicast. */
  readonly count: number;
  readonly total: number;
}

function draw(
  curves: readonly Curve[],
  lowerBounds: readonly number[],
  floors: readonly number[] | null,
  width: number,
  kind: LatencyKind,
): Plot.PlotOptions {
  const isPartial = curves.some(({ count, total }) => count < total);
  const isLogScale = needsLogScale(curves);
  const coincidingGroups = findCoincidingCurves(curves);
  return {
    height: 300,
    marginLeft: 50,
    marginRight: 20,
    // The axis label and the dotted line's label are stacked, which needs a larger margin.
    marginTop: lowerBounds.length === 0 ? 34 : 44,
    marginBottom: 40,
    x: {
      label: "milliseconds",
      ...(isLogScale
        ? {
          type: "log" as const,
          ticks: Math.max(3, width / 90),
          tickFormat: logTickFormat(curves, width),
        }
        : {
          domain: [0, Math.max(maxLatencyMs(curves), ...lowerBounds, ...floors ?? [])],
          nice: true,
          ticks: width / 80,
        }),
    },
    y: {
      label: `% of messages${
        isPartial ? ` delivered by ${describeRequiredReceivers(curves, kind)}` : ""
      }`,
      domain: [0, 100],
      ticks: 5,
      grid: true,
    },
    marks: [
      ...(floors === null ? [] : floorMarks(floors, isLogScale ? minLogLatencyMs(curves) : 0)),
      Plot.ruleY([0], { stroke: "var(--line)" }),
      ...lowerBounds.flatMap((lowerBound) =>
        lowerBoundMarks(lowerBound, lowerBound / maxLatencyMs(curves), width)
      ),
      ...curves.map((curve, i) =>
        Plot.line(
          curve.quantiles.map((
            ms,
            percent,
          ) => [isLogScale ? Math.max(ms, MIN_LOG_MS) : ms, percent]),
          {
            stroke: curve.color,
            strokeWidth: 2.2 + EXTRA_WIDTH_PX * countCurvesOnTop(coincidingGroups, i),
            strokeDasharray: curve.dashes,
          },
        )
      ),
    ],
  };
}

/** Returns the groups of coinciding curves, as indices. */
function findCoincidingCurves(curves: readonly Curve[]): number[][] {
  if (!needsLogScale(curves)) {
    return findCoinciding(curves.map(({ quantiles }) => quantiles), maxLatencyMs(curves));
  }
  const logQuantiles = curves.map(({ quantiles }) =>
    quantiles.map((ms) => Math.log(Math.max(ms, MIN_LOG_MS)))
  );
  const min = Math.min(...logQuantiles.map(([first]) => first!));
  return findCoinciding(logQuantiles, Math.log(maxLatencyMs(curves)) - min);
}

/** Counts the coinciding curves that are drawn on top of the given curve. */
function countCurvesOnTop(groups: readonly (readonly number[])[], curveIndex: number): number {
  const group = groups.find((members) => members.includes(curveIndex)) ?? [];
  return group.filter((member) => member > curveIndex).length;
}

/** Returns notes on how to read the chart. */
function createNotes(curves: readonly Curve[], kind: LatencyKind): HTMLElement | null {
  const isClamped = needsLogScale(curves) &&
    curves.some(({ quantiles }) => quantiles[0]! < MIN_LOG_MS);
  const notes = [
    ...describeUncounted(curves, kind),
    ...findCoincidingCurves(curves).map((group) =>
      `${formatList(group.map((i) => curves[i]!.name))} coincide: the wider lines are underneath.`
    ),
    ...(isClamped ? [`Times below ${MIN_LOG_MS} ms are drawn at ≤ ${MIN_LOG_MS}.`] : []),
  ];
  return notes.length === 0 ? null : h("p", { class: "muted legend" }, notes.join(" "));
}

/**
 * Describes how many messages have no latency, so that an order that loses messages doesn't look
 * fast.
 */
function describeUncounted(curves: readonly Curve[], kind: LatencyKind): string[] {
  const counts = curves.filter(({ count, total }) => count < total)
    .map(({ name, count, total }) => `${formatCount(count)} of ${formatCount(total)} with ${name}`);
  if (counts.length === 0) return [];
  return [
    `Only messages delivered by ${describeRequiredReceivers(curves, kind)} are counted: ${
      counts.join(", ")
    }.`,
  ];
}

/**
 * Labels the ticks of a logarithmic axis: powers of ten and, if there is room, 2 and 5 times each
 * power.
 */
function logTickFormat(curves: readonly Curve[], width: number): (ms: number) => string {
  const decades = Math.max(1, Math.log10(maxLatencyMs(curves) / minLogLatencyMs(curves)));
  const labelledDigits = width / decades > MIN_WIDE_DECADE_PX ? ["1", "2", "5"] : ["1"];
  return (ms) => {
    if (!labelledDigits.includes(ms.toExponential()[0]!)) return "";
    const text = String(Number(ms.toPrecision(1)));
    return ms < MIN_LOG_MS * 1.01 ? `≤ ${text}` : text;
  };
}

/**
 * Returns the dotted line and label of a latency lower bound.
 *
 * @param fraction The horizontal position, as a fraction of the plot's width.
 */
function lowerBoundMarks(lowerBound: number, fraction: number, width: number): Plot.Markish[] {
  const isNarrow = width < 520;
  return [
    Plot.ruleX([lowerBound], { stroke: "var(--fg)", strokeWidth: 1.5, strokeDasharray: "3 3" }),
    Plot.text([[lowerBound, 100]], {
      text: () => isNarrow ? "all acknowledgements" : lowerBoundLabel(lowerBound),
      dy: -14,
      textAnchor: fraction < 0.3 ? "start" : fraction > 0.7 ? "end" : "middle",
      fill: "var(--fg)",
    }),
  ];
}

/**
 * Returns the senders' floors for uniform delivery, if a run has a total order and kept its members.
 * Estimated delays differ between runs, and the lowest are the most accurate.
 */
function findUniformFloors(curves: readonly Curve[]): readonly number[] | null {
  const candidates = curves.flatMap(({ report: { summary, views, latency } }) => {
    const floors = latency?.uniformFloorsMs ?? null;
    return floors !== null && views === undefined && summary.promised.includes("total")
      ? [floors]
      : [];
  });
  return candidates.toSorted((a, b) => sum(a) - sum(b))[0] ?? null;
}

/** Shades the latencies from `minMs` up to the floor, with a step for each sender. */
function floorMarks(floors: readonly number[], minMs: number): Plot.Markish[] {
  const corners = floors.flatMap((ms, i) =>
    [i, i + 1].map((step) => ({ ms: Math.max(ms, minMs), percent: 100 * step / floors.length }))
  );
  return [
    Plot.areaX(corners, {
      x1: minMs,
      x2: "ms",
      y: "percent",
      fill: "var(--fg)",
      fillOpacity: 0.08,
    }),
    Plot.line(corners, {
      x: "ms",
      y: "percent",
      stroke: "var(--fg)",
      strokeOpacity: 0.45,
      strokeWidth: 1,
    }),
  ];
}

function floorLabel(floors: readonly number[]): string {
  return `below the floor for uniform delivery, whose mean is ${
    formatMs(sum(floors) / floors.length)
  }`;
}

function createFloorNote(floors: readonly number[]): HTMLElement {
  return h(
    "p",
    { class: "muted legend" },
    `Shaded: ${
      floorLabel(floors)
    }. A uniform delivery survives crashes, so it must wait until the ` +
      "process knows that half of the group has the message. An order that doesn't wait for that, " +
      "such as none, can be faster. Each step is one sender.",
  );
}

/** Returns the left end of a logarithmic axis. */
function minLogLatencyMs(curves: readonly Curve[]): number {
  return Math.min(...curves.map(({ quantiles }) => Math.max(quantiles[0]!, MIN_LOG_MS)));
}

function maxLatencyMs(curves: readonly Curve[]): number {
  return Math.max(MIN_LOG_MS, ...curves.map(({ quantiles }) => quantiles.at(-1)!));
}

/**
 * Returns the distinct lower bounds of the runs that have one. A lower bound is the earliest time
 * by which all processes can have received all acknowledgements.
 */
function latencyLowerBounds(curves: readonly Curve[]): number[] {
  return [...new Set(curves.flatMap(({ report }) => report.latency?.lowerBoundMs ?? []))];
}

function lowerBoundLabel(lowerBound: number): string {
  return `all acknowledgements received: ${formatMs(lowerBound)}`;
}

function createLowerBoundNote(): HTMLElement {
  return h(
    "p",
    { class: "muted legend" },
    "Dotted: earliest time by which every process can have all acknowledgements of a message " +
      "from the farthest sender. An order that waits for them, such as lamport, can't deliver that " +
      "message sooner.",
  );
}

function needsLogScale(curves: readonly Curve[]): boolean {
  const medians = curves.map(({ quantiles }) => Math.max(quantiles[50]!, MIN_LOG_MS));
  return Math.max(...medians) / Math.min(...medians) > MAX_LINEAR_RATIO;
}

function createLegend(curves: readonly Curve[]): HTMLElement {
  return h(
    "ul",
    { class: "keys", "aria-hidden": "true" },
    ...curves.map(({ name, color, dashes }) => h("li", {}, createLineSample(color, dashes), name)),
  );
}

/** Draws a line sample for the legend. */
function createLineSample(color: string, dashes: string): Node {
  const line = { x1: 0, x2: 34, y1: 5, y2: 5, stroke: color, "stroke-width": 2.5 };
  const sample = svgElement("line", { ...line, "stroke-dasharray": dashes });
  return svgElement("svg", { width: 34, height: 10, class: "stroke" }, sample);
}
