/** Charts of an epidemic's progress by cycle, with one curve for each k. */

import * as Plot from "@observablehq/plot";
import {
  capitalize,
  formatCount,
  formatPercent,
  processColor,
} from "../../../report/model/formats.ts";
import { logPosition } from "../../../report/model/lanes/lane_items.ts";
import { createChart, dataTable } from "../../../report/page/chart.ts";
import { h } from "../../../report/page/elements.ts";
import { RUN_DASHES } from "../../../report/page/labels.ts";
import { lineIcon } from "../../../report/page/simulated/icons.ts";
import { createLegend } from "../../../report/page/simulated/legend.ts";
import { createOmittedNote } from "../../../report/page/simulated/run_verdict.ts";
import type { EpidemicRow, EpidemicTable } from "../gossip_report.ts";

/** The maximum number of curves in a chart: one per colour. */
const MAX_CURVES = 8;
/** The maximum number of curves that get labels; more labels would overlap. */
const MAX_LABELS = 5;

/** The quantity that one chart plots. */
interface ChartSpec {
  readonly title: string;
  readonly caption: string;
  readonly valueAt: (row: EpidemicRow, cycle: number) => number;
  /** Returns the 5th and 95th percentiles over the trials; null if the chart has no band. */
  readonly band: ((row: EpidemicRow, cycle: number) => readonly [low: number, high: number]) | null;
  readonly isLog: boolean;
}

const CHARTS: readonly ChartSpec[] = [
  {
    title: "Nodes that have heard the rumor",
    caption: "mean of the trials; the shaded band contains 90 % of them",
    valueAt: ({ curve }, cycle) => curve.heard[cycle]!,
    band: ({ curve }, cycle) => [curve.low[cycle]!, curve.high[cycle]!],
    isLog: false,
  },
  {
    title: "Nodes that haven't heard it yet",
    caption: "logarithmic scale; each curve ends at the residue, unless that is 0",
    valueAt: ({ curve }, cycle) => 1 - curve.heard[cycle]!,
    band: null,
    isLog: true,
  },
  {
    title: "Nodes that are spreading the rumor",
    caption: "mean of the trials",
    valueAt: ({ curve }, cycle) => curve.spreading[cycle]!,
    band: null,
    isLog: false,
  },
];

export function epidemicCharts(table: EpidemicTable): HTMLElement[] {
  return CHARTS.map((spec) => epidemicChart(table, spec));
}

interface CurvePoint {
  readonly k: number;
  readonly cycle: number;
  readonly share: number;
  readonly low: number;
  readonly high: number;
}

/** The smallest share on the logarithmic scale: one node in ten million. */
const MIN_SHARE = 1e-7;

function curvePoints(
  { rows }: EpidemicTable,
  { valueAt, band, isLog }: ChartSpec,
): CurvePoint[] {
  return rows.flatMap((row) =>
    row.curve.heard.flatMap((_, cycle) => {
      const share = valueAt(row, cycle);
      if (isLog && share < MIN_SHARE) return [];
      const [low, high] = band?.(row, cycle) ?? [share, share];
      return [{ k: row.k, cycle, share, low, high }];
    })
  );
}

/** Returns a note if the curves cover only some of the trials. */
function partialTrialsNote(rows: readonly EpidemicRow[]): string {
  const partialRow = rows.find(({ curve, trials }) => curve.trials < trials);
  return partialRow === undefined
    ? ""
    : ` Only the first ${formatCount(partialRow.curve.trials)} trials are shown.`;
}

/** Returns at most `max` evenly spaced items, including the first and the last. */
function sampleEvenly<T>(items: readonly T[], maxCount: number): T[] {
  if (items.length <= maxCount) return [...items];
  return Array.from(
    { length: maxCount },
    (_, i) => items[Math.round(i * (items.length - 1) / (maxCount - 1))]!,
  );
}

/**
 * Whether the share of nodes that the rumor missed reaches zero, at the report's precision of six
 * decimals.
 */
function dropsOffScale({ curve }: EpidemicRow): boolean {
  return 1 - curve.heard.at(-1)! < MIN_SHARE;
}

/**
 * Returns the end of the caption, which explains the curves that drop off the logarithmic scale;
 * empty if no curve does.
 */
function offScaleCaptionSuffix(rows: readonly EpidemicRow[]): string {
  const kValues = rows.filter(dropsOffScale).map(({ k }) => k);
  return kValues.length === 0
    ? ""
    : `, which this scale can't show. With k = ${
      kValues.join(", ")
    } (↓), all nodes heard it in the end, ` +
      "or all but 0.0001 %";
}

/** A label at the end of a curve. Curves that end close together share a label. */
interface EndLabel extends CurvePoint {
  readonly name: string;
}

/** The size of a label, in pixels. */
const LABEL_SIZE = { width: 60, height: 14 } as const;

/** Labels the ends of the curves, merging labels that would overlap. */
function endLabels(
  points: readonly CurvePoint[],
  rows: readonly EpidemicRow[],
  toPixels: (point: CurvePoint) => { readonly x: number; readonly y: number },
): EndLabel[] {
  const labels: EndLabel[] = [];
  for (const point of new Map(points.map((point) => [point.k, point])).values()) {
    const arrow = rows.some((row) => row.k === point.k && dropsOffScale(row)) ? " ↓" : "";
    const { x, y } = toPixels(point);
    const overlapIndex = labels.findIndex((other) => {
      const position = toPixels(other);
      return Math.abs(position.x - x) < LABEL_SIZE.width &&
        Math.abs(position.y - y) < LABEL_SIZE.height;
    });
    if (overlapIndex < 0) labels.push({ ...point, name: `k = ${point.k}${arrow}` });
    else {labels[overlapIndex] = {
        ...labels[overlapIndex]!,
        name: `${labels[overlapIndex]!.name}, ${point.k}${arrow}`,
      };}
  }
  return labels;
}

const CHART_HEIGHT_PX = 260;
const MARGIN_PX = { left: 64, right: 56, top: 14, bottom: 44 } as const;

function epidemicChart(fullTable: EpidemicTable, spec: ChartSpec): HTMLElement {
  const table = { ...fullTable, rows: sampleEvenly(fullTable.rows, MAX_CURVES) };
  const points = curvePoints(table, spec);
  const lastCycle = Math.max(1, ...points.map(({ cycle }) => cycle));
  const kValues = table.rows.map(({ k }) => k);
  const { isLog } = spec;
  // Leave room for a label at the end of the lowest curve.
  const minShare = Math.min(0.1, ...points.map(({ share }) => share)) / 1.6;
  const domain: [number, number] = [minShare, 1];
  const createPixelMapper = (width: number) => ({ cycle, share }: CurvePoint) => ({
    x: cycle * (width - MARGIN_PX.left - MARGIN_PX.right) / lastCycle,
    y: logPosition(share, domain, CHART_HEIGHT_PX - MARGIN_PX.top - MARGIN_PX.bottom),
  });
  const caption = `${spec.caption}${isLog ? offScaleCaptionSuffix(table.rows) : ""}`;
  const chart = createChart({
    title: spec.title,
    description: `${table.title}: a curve for each k from ${kValues[0]} to ${
      kValues.at(-1)
    }; ${caption}`,
    draw: (width) => ({
      height: CHART_HEIGHT_PX,
      marginLeft: MARGIN_PX.left,
      marginRight: MARGIN_PX.right,
      marginTop: MARGIN_PX.top,
      marginBottom: MARGIN_PX.bottom,
      x: { domain: [0, lastCycle], label: "cycle", ticks: 6 },
      y: isLog
        ? { type: "log", domain, label: null, grid: true, ticks: 5, tickFormat: formatPercent }
        : { label: null, grid: true, ticks: 5, tickFormat: formatPercent },
      marks: [
        ...kValues.flatMap((k, i) => curveMarks(points.filter((point) => point.k === k), i, spec)),
        Plot.text(
          isLog && kValues.length <= MAX_LABELS
            ? endLabels(points, table.rows, createPixelMapper(width))
            : [],
          {
            x: "cycle",
            y: "share",
            dx: 6,
            textAnchor: "start",
            lineAnchor: "middle",
            stroke: "var(--bg)",
            strokeWidth: 3,
            text: "name",
            // The curve's colour is too light for text.
            fill: "var(--fg)",
          },
        ),
        Plot.tip(
          points,
          Plot.pointer({
            x: "cycle",
            y: "share",
            fill: "var(--panel)",
            stroke: "var(--line)",
            title: ({ k, cycle, share }) => `k = ${k}, cycle ${cycle}: ${formatPercent(share)}`,
          }),
        ),
      ],
    }),
    legend: h(
      "div",
      {},
      createLegend(
        kValues.map((k, i) => ({
          icon: lineIcon(processColor(i), RUN_DASHES[i % RUN_DASHES.length]!),
          text: `k = ${k}`,
        })),
      ),
      createOmittedNote(fullTable.rows.length - kValues.length, "curve"),
      h(
        "p",
        { class: "legend muted" },
        `${capitalize(caption)}.${partialTrialsNote(fullTable.rows)}`,
      ),
    ),
    table: () =>
      dataTable(spec.title, ["cycle", ...kValues.map((k) => `k = ${k}`)], [
        ...Array.from({ length: lastCycle + 1 }, (_, cycle) => [
          String(cycle),
          ...table.rows.map((row) =>
            cycle < row.curve.heard.length ? formatPercent(spec.valueAt(row, cycle)) : "–"
          ),
        ]),
      ]),
  });
  return chart.element;
}

function curveMarks(
  points: readonly CurvePoint[],
  curveIndex: number,
  { band }: ChartSpec,
): Plot.Markish[] {
  const stroke = processColor(curveIndex);
  return [
    ...(band === null ? [] : [
      Plot.areaY(points, { x: "cycle", y1: "low", y2: "high", fill: stroke, fillOpacity: 0.14 }),
    ]),
    Plot.line(points, {
      x: "cycle",
      y: "share",
      stroke,
      strokeWidth: 2,
      ...(curveIndex % RUN_DASHES.length === 0
        ? {}
        : { strokeDasharray: RUN_DASHES[curveIndex % RUN_DASHES.length]! }),
    }),
  ];
}
