/** The latency between each pair of regions or processes, compared with the link's delay. */

import * as Plot from "@observablehq/plot";
import { formatCount, formatMs } from "../../model/formats.ts";
import type { PairLatency } from "../../report_data.ts";
import { type Chart, createChart, dataTable } from "../chart.ts";
import { h } from "../elements.ts";
import { codePointCount, formatShortPair, type StyledRun } from "../labels.ts";

/**
 * The maximum number of pairs to draw in side-by-side panels, and in stacked panels. The remaining
 * pairs appear only in the table.
 */
const MAX_SIDE_BY_SIDE_PAIRS = 60;
const MAX_STACKED_PAIRS = 12;
const ROW_HEIGHT_PX = 17;
/** Panels are side by side if each can be at least this wide. */
const MIN_PANEL_WIDTH_PX = 170;
/** The gap between panels in pixels, so that their axis labels don't collide. */
const PANEL_GAP_PX = 36;
const CHARACTER_WIDTH_PX = 6.6;
/**
 * Names may take a third of the width, or up to `MAX_NAMES_PX` if that leaves `RESERVED_PANEL_PX`
 * for a panel.
 */
const MAX_NAMES_PX = 240;
const RESERVED_PANEL_PX = 150;
/** The gap around names. */
const NAMES_GAP_PX = 16;

const TITLE = "Latency from sender to receiver";

/** The latencies of one run between two endpoints. */
interface Row {
  readonly order: string;
  readonly color: string;
  readonly from: string;
  readonly to: string;
  /** The label `from → to`, with neither name shortened. */
  readonly pair: string;
  readonly oneWayMs: number | null;
  readonly count: number;
  readonly p5: number;
  readonly p50: number;
  readonly p95: number;
}

/** The data and layout of the panels. */
interface Panels {
  readonly rows: readonly Row[];
  readonly orders: readonly string[];
  readonly pairs: readonly string[];
  readonly width: number;
  readonly marginLeft: number;
  readonly isSideBySide: boolean;
}

/** Creates the chart; null if no run has pairwise latencies (as when clocks aren't shared). */
export function createPairsChart(runs: readonly StyledRun[]): Chart | null {
  const rows = runs.flatMap(({ name, color, report }) =>
    (report.latency?.pairs ?? []).map((pair) => toRow(name, color, pair))
  );
  if (rows.length === 0) return null;
  const pairs = sortedPairs(rows);
  const orders = [...new Set(rows.map(({ order }) => order))];
  const omittedNote = h("span", {});
  const chart = createChart({
    title: TITLE,
    description: `Latency of ${pairs.length} sender-receiver pairs, for ${orders.join(", ")}; ` +
      "the table has the numbers.",
    draw: (width) => {
      const marginLeft = leftMarginFor(pairs, width);
      const isSideBySide = orders.length === 1 ||
        width >= marginLeft + orders.length * MIN_PANEL_WIDTH_PX;
      const drawnPairs = pairs.slice(0, isSideBySide ? MAX_SIDE_BY_SIDE_PAIRS : MAX_STACKED_PAIRS);
      omittedNote.textContent = drawnPairs.length === pairs.length
        ? ""
        : ` Only the ${drawnPairs.length} slowest of ${pairs.length} pairs are drawn; the table ` +
          "lists all.";
      return draw({ rows, orders, pairs: drawnPairs, width, marginLeft, isSideBySide });
    },
    header: h("p", { class: "muted legend" }, LEGEND, omittedNote),
    table: () => dataTable(TITLE, HEADER, rows.map(formatCells)),
  });
  chart.element.classList.add("wide");
  return chart;
}

/** Returns a left margin as wide as the longest name, if there is room. */
function leftMarginFor(pairs: readonly string[], width: number): number {
  const longestNamePx = NAMES_GAP_PX + CHARACTER_WIDTH_PX * Math.max(...pairs.map(codePointCount));
  return Math.min(
    longestNamePx,
    Math.max(width / 3, Math.min(MAX_NAMES_PX, width - RESERVED_PANEL_PX)),
  );
}

const LEGEND =
  "Dot: median. Line: from the 5th to the 95th percentile. Short tick: the link's minimum one-way " +
  "delay; long tick: twice that.";

const HEADER = ["from → to", "order", "deliveries", "one-way delay", "5 %", "50 %", "95 %"];

function formatCells({ pair, order, count, oneWayMs, p5, p50, p95 }: Row): string[] {
  return [pair, order, formatCount(count), ...[oneWayMs, p5, p50, p95].map(formatMs)];
}

function toRow(
  order: string,
  color: string,
  { from, to, count, quantiles, oneWayMs }: PairLatency,
): Row {
  return {
    order,
    color,
    from,
    to,
    pair: `${from} → ${to}`,
    oneWayMs,
    count,
    p5: quantiles[5]!,
    p50: quantiles[50]!,
    p95: quantiles[95]!,
  };
}

/** Returns the pairs, slowest first. */
function sortedPairs(rows: readonly Row[]): string[] {
  const latencyByPair = new Map<string, number>();
  for (const { pair, oneWayMs, p50 } of rows) {
    latencyByPair.set(pair, Math.max(latencyByPair.get(pair) ?? 0, oneWayMs ?? p50));
  }
  return [...latencyByPair].sort(([, a], [, b]) => b - a).map(([pair]) => pair);
}

function draw({ rows, orders, pairs, width, marginLeft, isSideBySide }: Panels): Plot.PlotOptions {
  const shownPairs = new Set(pairs);
  const data = rows.filter(({ pair }) => shownPairs.has(pair));
  const facet = isSideBySide ? "fx" : "fy";
  const channels = { [facet]: "order", y: "pair" };
  const panelRows = isSideBySide ? 1 : orders.length;
  const maxNameLength = Math.round((marginLeft - NAMES_GAP_PX) / CHARACTER_WIDTH_PX);
  const shortNames = new Map(
    data.map(({ pair, from, to }) => [pair, formatShortPair(from, to, maxNameLength)]),
  );
  const facetPadding = Math.min(0.4, PANEL_GAP_PX * orders.length / (width - marginLeft));
  return {
    height: panelRows * (pairs.length * ROW_HEIGHT_PX + 30) + 60,
    marginLeft,
    marginTop: 34,
    marginBottom: 40,
    [facet]: { domain: orders, axis: null, padding: isSideBySide ? facetPadding : 0.12 },
    x: { label: "milliseconds", zero: true, ticks: 4, grid: true, nice: true },
    y: { domain: pairs, axis: null },
    // The data contains the colours, which are the same in all plots.
    color: { type: "identity" },
    marks: [
      Plot.axisY(pairs, {
        label: null,
        tickSize: 0,
        title: (pair: string) => pair,
        tickFormat: (pair: string) => shortNames.get(pair)!,
      }),
      Plot.frame({ stroke: "var(--line)" }),
      Plot.text(orders, {
        [facet]: (order: string) => order,
        text: (order: string) => order,
        frameAnchor: "top",
        lineAnchor: "bottom",
        dy: -6,
        fontWeight: 600,
      }),
      delayTicks(data, channels, 1, 4),
      delayTicks(data, channels, 2, 0.5),
      Plot.ruleY(data, { ...channels, x1: "p5", x2: "p95", stroke: "color", strokeWidth: 2.5 }),
      Plot.dot(data, { ...channels, x: "p50", fill: "color", r: 3.5 }),
    ],
  };
}

/**
 * Draws a tick in each row at a multiple of the one-way delay. `inset` shortens the tick at both
 * ends.
 */
function delayTicks(
  rows: readonly Row[],
  channels: Readonly<Record<string, string>>,
  factor: number,
  inset: number,
): Plot.Markish {
  return Plot.tickX(rows.filter(({ oneWayMs }) => oneWayMs !== null), {
    ...channels,
    x: (row: Row) => row.oneWayMs! * factor,
    stroke: "var(--muted)",
    strokeWidth: 1.5,
    insetTop: inset,
    insetBottom: inset,
  });
}
