/** The distribution of latencies, with a curve for each run. */

import * as Plot from "@observablehq/plot";
import { formatCount, formatMs } from "../../model/formats.ts";
import { type Chart, createChart, dataTable, PLOT_STYLE } from "../chart.ts";
import { h } from "../elements.ts";
import { findCoinciding, type StyledRun } from "../labels.ts";

/** Whether latency is measured to the last delivery or to the sender's own. */
export type LatencyKind = "last" | "own";

const TITLES: Readonly<Record<LatencyKind, string>> = {
  last: "Time from multicast to the last delivery",
  own: "Time from multicast to the sender's own delivery",
};

/** Names the processes that must have delivered a message for it to have a latency. */
function describeRequiredReceivers(lines: readonly Curve[], kind: LatencyKind): string {
  if (kind === "own") return "their senders";
  const hasChanges = lines.some(({ report }) => report.views !== undefined);
  return hasChanges ? "all surviving members" : "all processes";
}

/** The percentiles in the table. */
const TABLE_PERCENTILES = [5, 25, 50, 75, 95, 99, 100];

/**
 * If the slowest median is this many times the fastest, short times would vanish on a linear
 * axis.
 */
const MAX_LINEAR_RATIO = 40;
/** A decade at least this wide, in pixels, has room for three tick labels. */
const DECADE_PX = 160;
/** A line is this many pixels wider for each coinciding line on top of it. */
const EXTRA_WIDTH_PX = 2.6;
/** The lowest value on a logarithmic axis, in milliseconds. */
const MIN_LOG_MS = 0.01;

/** Creates the chart; null if this latency wasn't measured. */
export function createDistributionChart(
  runs: readonly StyledRun[],
  kind: LatencyKind,
): Chart | null {
  const lines = runs.flatMap((order) => {
    const { latency, summary } = order.report;
    const quantiles = latency?.[kind === "last" ? "lastDeliveryMs" : "ownDeliveryMs"] ?? null;
    if (quantiles === null) return [];
    const count = kind === "last" ? latency!.lastCount : latency!.ownCount;
    return [{ ...order, quantiles, count, total: summary.messages ?? count }];
  });
  if (lines.length === 0) return null;
  const floors = kind === "own" ? [] : latencyFloors(lines);
  const describeMedian = ({ name, quantiles }: Curve) => `${name} ${formatMs(quantiles[50])}`;
  return createChart({
    title: TITLES[kind],
    description: `Median latency: ${lines.map(describeMedian).join(", ")}.${
      floors.map((floor) => ` Dotted line: ${floorLabel(floor)}.`).join("")
    }${describeUncounted(lines, kind).map((text) => ` ${text}`).join("")}`,
    draw: (width) => draw(lines, floors, width, kind),
    header: h(
      "div",
      {},
      createLegend(lines),
      floors.length === 0 ? null : createFloorNote(),
      createNotes(lines, kind),
    ),
    table: () => createTable(lines, floors, TITLES[kind]),
  });
}

function createTable(
  lines: readonly Curve[],
  floors: readonly number[],
  title: string,
): HTMLElement {
  return dataTable(title, ["", "messages", ...TABLE_PERCENTILES.map((percent) => `${percent} %`)], [
    ...lines.map(({ name, quantiles, count, total }) => [
      name,
      count < total ? `${formatCount(count)} of ${formatCount(total)}` : formatCount(count),
      ...TABLE_PERCENTILES.map((percent) => formatMs(quantiles[percent])),
    ]),
    ...floors.map((floor) => [floorLabel(floor)]),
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
  lines: readonly Curve[],
  floors: readonly number[],
  width: number,
  kind: LatencyKind,
): Element {
  const isPartial = lines.some(({ count, total }) => count < total);
  const isLog = needsLogScale(lines);
  const groups = coincidingLines(lines);
  return Plot.plot({
    width,
    height: 300,
    marginLeft: 50,
    marginRight: 20,
    // The labels of the axis and the dotted line are stacked.
    marginTop: floors.length === 0 ? 34 : 44,
    marginBottom: 40,
    style: PLOT_STYLE,
    x: {
      label: "milliseconds",
      ...(isLog
        ? {
          type: "log" as const,
          ticks: Math.max(3, width / 90),
          tickFormat: logTickFormat(lines, width),
        }
        : {
          domain: [0, Math.max(maxLatencyMs(lines), ...floors)],
          nice: true,
          ticks: width / 80,
        }),
    },
    y: {
      label: `% of messages${
        isPartial ? ` delivered by ${describeRequiredReceivers(lines, kind)}` : ""
      }`,
      domain: [0, 100],
      ticks: 5,
      grid: true,
    },
    marks: [
      Plot.ruleY([0], { stroke: "var(--line)" }),
      ...floors.flatMap((floor) => floorMarks(floor, floor / maxLatencyMs(lines), width)),
      ...lines.map((line, i) =>
        Plot.line(
          line.quantiles.map((ms, percent) => [isLog ? Math.max(ms, MIN_LOG_MS) : ms, percent]),
          {
            stroke: line.color,
            strokeWidth: 2.2 + EXTRA_WIDTH_PX * countAbove(groups, i),
            strokeDasharray: line.dashes,
          },
        )
      ),
    ],
  });
}

/** Returns the groups of coinciding lines, as indices. */
function coincidingLines(lines: readonly Curve[]): number[][] {
  if (!needsLogScale(lines)) {
    return findCoinciding(lines.map(({ quantiles }) => quantiles), maxLatencyMs(lines));
  }
  const curves = lines.map(({ quantiles }) =>
    quantiles.map((ms) => Math.log(Math.max(ms, MIN_LOG_MS)))
  );
  const min = Math.min(...curves.map(([first]) => first!));
  return findCoinciding(curves, Math.log(maxLatencyMs(lines)) - min);
}

/** Counts the coinciding lines that are drawn on top of a line. */
function countAbove(groups: readonly (readonly number[])[], line: number): number {
  const group = groups.find((members) => members.includes(line)) ?? [];
  return group.filter((member) => member > line).length;
}

/** Returns notes on how to read the chart. */
function createNotes(lines: readonly Curve[], kind: LatencyKind): HTMLElement | null {
  const isClamped = needsLogScale(lines) &&
    lines.some(({ quantiles }) => quantiles[0]! < MIN_LOG_MS);
  const notes = [
    ...describeUncounted(lines, kind),
    ...coincidingLines(lines).map((group) =>
      `${joinWithAnd(group.map((i) => lines[i]!.name))} coincide: the wider lines are underneath.`
    ),
    ...(isClamped ? [`Times below ${MIN_LOG_MS} ms are drawn at ≤ ${MIN_LOG_MS}.`] : []),
  ];
  return notes.length === 0 ? null : h("p", { class: "muted legend" }, notes.join(" "));
}

/**
 * Describes how many messages have no latency, so that an order that loses messages doesn't look
 * fast.
 */
function describeUncounted(lines: readonly Curve[], kind: LatencyKind): string[] {
  const counts = lines.filter(({ count, total }) => count < total)
    .map(({ name, count, total }) => `${formatCount(count)} of ${formatCount(total)} with ${name}`);
  if (counts.length === 0) return [];
  return [
    `Only messages delivered by ${describeRequiredReceivers(lines, kind)} are counted: ${
      counts.join(", ")
    }.`,
  ];
}

/** Formats `a and b` or `a, b and c`. */
function joinWithAnd(names: readonly string[]): string {
  return `${names.slice(0, -1).join(", ")} and ${names.at(-1)}`;
}

/**
 * Labels the ticks of a logarithmic axis: powers of ten and, if there is room, their multiples by 2
 * and 5.
 */
function logTickFormat(lines: readonly Curve[], width: number): (ms: number) => string {
  const min = Math.min(...lines.map(({ quantiles }) => Math.max(quantiles[0]!, MIN_LOG_MS)));
  const decades = Math.max(1, Math.log10(maxLatencyMs(lines) / min));
  const labelledDigits = width / decades > DECADE_PX ? ["1", "2", "5"] : ["1"];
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
function floorMarks(floor: number, fraction: number, width: number): Plot.Markish[] {
  const isNarrow = width < 520;
  return [
    Plot.ruleX([floor], { stroke: "var(--fg)", strokeWidth: 1.5, strokeDasharray: "3 3" }),
    Plot.text([[floor, 100]], {
      text: () => isNarrow ? "all acknowledgements" : floorLabel(floor),
      dy: -14,
      textAnchor: fraction < 0.3 ? "start" : fraction > 0.7 ? "end" : "middle",
      fill: "var(--fg)",
    }),
  ];
}

function maxLatencyMs(lines: readonly Curve[]): number {
  return Math.max(MIN_LOG_MS, ...lines.map(({ quantiles }) => quantiles.at(-1)!));
}

/**
 * Returns the earliest time by which all processes can have all acknowledgements, for the runs
 * where it is known.
 */
function latencyFloors(lines: readonly Curve[]): number[] {
  return [...new Set(lines.flatMap(({ report }) => report.latency?.lowerBoundMs ?? []))];
}

function floorLabel(floor: number): string {
  return `all acknowledgements received: ${formatMs(floor)}`;
}

function createFloorNote(): HTMLElement {
  return h(
    "p",
    { class: "muted legend" },
    "Dotted: earliest time by which every process can have all acknowledgements of a message " +
      "from the farthest sender. An order that waits for them, such as lamport, can't deliver that " +
      "message sooner.",
  );
}

function needsLogScale(lines: readonly Curve[]): boolean {
  const medians = lines.map(({ quantiles }) => Math.max(quantiles[50]!, MIN_LOG_MS));
  return Math.max(...medians) / Math.min(...medians) > MAX_LINEAR_RATIO;
}

function createLegend(lines: readonly Curve[]): HTMLElement {
  return h(
    "ul",
    { class: "keys", "aria-hidden": "true" },
    ...lines.map(({ name, color, dashes }) => h("li", {}, createLineSample(color, dashes), name)),
  );
}

/** Draws a line sample for the legend. */
function createLineSample(color: string, dashes: string): Node {
  const svg = document.createElementNS("http://www.w3.org/2000/svg", "svg");
  const line = document.createElementNS("http://www.w3.org/2000/svg", "line");
  for (const [name, value] of [["width", "34"], ["height", "10"], ["class", "stroke"]] as const) {
    svg.setAttribute(name, value);
  }
  const attributes = { x1: 0, x2: 34, y1: 5, y2: 5, stroke: color, "stroke-width": 2.5 };
  for (const [name, value] of Object.entries(attributes)) line.setAttribute(name, String(value));
  line.setAttribute("stroke-dasharray", dashes);
  svg.append(line);
  return svg;
}
