/** Draws lanes for a time window. */

import * as Plot from "@observablehq/plot";
import {
  clipBars,
  dropOverlapping,
  type LaneBar,
  type LaneItems,
  type LaneMark,
  type LaneRule,
} from "../../model/lanes/lane_items.ts";
import {
  type BarLabel,
  CHAR_WIDTH_PX,
  placeBarLabels,
  placeRuleLabels,
} from "../../model/lanes/lane_labels.ts";
import type { TimeSpan } from "../../model/lanes/window_bounds.ts";

const MARGIN = { bottom: 34, right: 14 } as const;

/** The height of a line of labels above the lanes. */
const LABEL_LINE_PX = 15;

/** The dimensions of the plot, in CSS pixels. */
export interface LaneSizes {
  readonly width: number;
  readonly laneHeight: number;
}

/**
 * Returns the left margin: as wide as the longest name, but limited on phones, where long names are
 * truncated.
 */
export function leftMargin(names: readonly string[], width: number): number {
  const maxLength = Math.max(...names.map((name) => name.length), 1);
  return Math.min(maxLength * CHAR_WIDTH_PX + 14, Math.max(60, width / 4));
}

/** Returns the duration of one pixel, in milliseconds. */
export function computeMsPerPixel(
  names: readonly string[],
  { from, to }: TimeSpan,
  width: number,
): number {
  return (to - from) / (width - leftMargin(names, width) - MARGIN.right);
}

export function drawLanePlot(
  items: LaneItems,
  window: TimeSpan,
  sizes: LaneSizes,
): Plot.PlotOptions {
  const { lanes, lines } = items;
  const { from, to } = window;
  const { width, laneHeight } = sizes;
  const msPerPixel = computeMsPerPixel(lanes, window, width);
  const bars = clipBars(items.bars, window, msPerPixel);
  const marks = dropOverlapping(
    items.marks.filter(({ at }) => at >= from && at <= to),
    ({ at, lane, y, kind, color }) => ({
      x: at / msPerPixel,
      y: (lane + y) * laneHeight,
      styleKey: `${kind} ${color}`,
    }),
  );
  const labels = placeBarLabels(bars, marks, { msPerPixel, laneHeight });
  const marginTop = 8 + LABEL_LINE_PX * Math.max(1, items.rules.length);
  return {
    height: marginTop + MARGIN.bottom + lanes.length * laneHeight,
    marginLeft: leftMargin(lanes, width),
    marginTop,
    marginBottom: MARGIN.bottom,
    marginRight: MARGIN.right,
    x: {
      domain: [from, to],
      label: null,
      tickFormat: tickFormat(to - from),
      ticks: Math.max(2, Math.floor(width / 110)),
    },
    y: { domain: [lanes.length, 0], axis: null },
    marks: [
      laneNameAxis(lanes, width),
      Plot.ruleY([...lanes.keys(), lanes.length], { stroke: "var(--line)", strokeWidth: 0.7 }),
      ...barMarks(bars, labels),
      Plot.link(lines, {
        x1: "from",
        x2: "to",
        stroke: "var(--accent)",
        strokeWidth: 1.5,
        clip: true,
        y1: ({ fromLane }) => fromLane + 0.5,
        y2: ({ toLane }) => toLane + 0.5,
      }),
      ...ruleMarks(items.rules, window, msPerPixel),
      ...pointMarks(marks),
      tooltipMarks(bars, marks),
    ],
  };
}

function laneNameAxis(lanes: readonly string[], width: number): Plot.Markish {
  const maxLength = Math.floor((leftMargin(lanes, width) - 10) / CHAR_WIDTH_PX);
  return Plot.axisY(lanes.map((_, lane) => lane + 0.5), {
    tickFormat: (_: unknown, lane: number) => truncateName(lanes[lane] ?? "", maxLength),
    tickSize: 0,
    tickPadding: 6,
    label: null,
  });
}

function truncateName(name: string, maxLength: number): string {
  return name.length <= maxLength ? name : `${name.slice(0, maxLength - 1)}…`;
}

const barMiddle = ({ lane, top, bottom }: LaneBar) => lane + (top + bottom) / 2;

function barMarks(bars: readonly LaneBar[], labels: readonly BarLabel[]): Plot.Markish[] {
  // Labels in a non-default colour contrast enough with their bars, so they need no halo.
  const hasDefaultColor = ({ bar }: BarLabel) => bar.labelColor === "var(--fg)";
  const textMark = (subset: readonly BarLabel[], halo: Plot.TextOptions) =>
    Plot.text(subset, {
      x: "at",
      y: ({ bar }: BarLabel) => barMiddle(bar),
      textAnchor: "start",
      text: ({ bar }: BarLabel) => bar.label,
      fill: ({ bar }: BarLabel) => bar.labelColor,
      ...halo,
    });
  return [
    Plot.rect(bars, {
      x1: "from",
      x2: "to",
      fill: "fill",
      fillOpacity: "opacity",
      stroke: "stroke",
      y1: (bar: LaneBar) => bar.lane + bar.top,
      y2: (bar: LaneBar) => bar.lane + bar.bottom,
    }),
    textMark(labels.filter(hasDefaultColor), { stroke: "var(--bg)", strokeWidth: 3 }),
    textMark(labels.filter((label) => !hasDefaultColor(label)), {}),
  ];
}

/** Draws the rules and their labels, keeping the labels inside the plot. */
function ruleMarks(
  rules: readonly LaneRule[],
  window: TimeSpan,
  msPerPixel: number,
): Plot.Markish[] {
  const labels = placeRuleLabels(rules, window, msPerPixel);
  const color = ({ isViolation }: LaneRule) => isViolation ? "var(--bad)" : "var(--muted)";
  return [
    Plot.ruleX(labels, {
      x: ({ rule }) => rule.at,
      stroke: ({ rule }) => color(rule),
      strokeDasharray: "4 3",
    }),
    ...labels.map(({ rule, row, isLeft, shiftPx }) =>
      Plot.text([rule], {
        x: "at",
        text: "label",
        frameAnchor: "top",
        lineAnchor: "bottom",
        fill: color,
        dx: shiftPx + (isLeft ? -3 : 3),
        dy: -5 - LABEL_LINE_PX * row,
        textAnchor: isLeft ? "end" : "start",
      })
    ),
  ];
}

function pointMarks(marks: readonly LaneMark[]): Plot.Markish[] {
  const violations = marks.filter(({ kind }) => kind === "violation");
  const dots = marks.filter(({ kind }) => kind !== "violation");
  const position = { x: "at", y: ({ lane, y }: LaneMark) => lane + y };
  return [
    Plot.dot(dots, {
      ...position,
      r: 4,
      symbol: ({ kind }: LaneMark) =>
        kind === "loss" ? "times" : kind === "newToken" ? "diamond" : "circle",
      strokeWidth: 1.6,
      // Outline a new token in the background colour, since it is on a bar of the same colour.
      stroke: ({ kind, color }) => kind === "newToken" ? "var(--bg)" : color,
      fill: ({ kind, color }) => kind === "input" ? "var(--bg)" : color,
      render: makeClickable(dots),
    }),
    Plot.text(violations, {
      ...position,
      text: () => "!",
      dx: 6, // Beside the violation's rule.
      fill: "color",
      stroke: "var(--bg)",
      fontSize: 16,
      fontWeight: "bold",
    }),
  ];
}

/** Adds a click listener to each mark that has an `onSelect` callback. */
function makeClickable(marks: readonly LaneMark[]): Plot.RenderFunction {
  return (index, scales, values, dimensions, context, next) => {
    const rendered = next?.(index, scales, values, dimensions, context) ?? null;
    for (const [position, i] of index.entries()) {
      const { onSelect } = marks[i]!;
      const shape = rendered?.children[position];
      if (onSelect === undefined || shape === undefined) continue;
      shape.classList.add("clickable");
      shape.addEventListener("click", onSelect);
    }
    return rendered;
  };
}

/** Shows a tooltip for the item nearest to the pointer. */
function tooltipMarks(bars: readonly LaneBar[], marks: readonly LaneMark[]): Plot.Markish {
  const points = [
    ...bars.map((bar) => ({
      x: (bar.from + bar.to) / 2,
      y: barMiddle(bar),
      title: bar.tooltip,
    })),
    ...marks.map(({ lane, y, at, tooltip }) => ({ x: at, y: lane + y, title: tooltip })),
  ];
  return Plot.tip(
    points,
    Plot.pointer({
      x: "x",
      y: "y",
      title: "title",
      maxRadius: 40,
      fill: "var(--panel)",
      stroke: "var(--line)",
    }),
  );
}

/** Formats axis labels in seconds, with as many digits as the window needs. */
function tickFormat(spanMs: number): (ms: number) => string {
  const digits = Math.max(2, Math.ceil(5 - Math.log10(spanMs)));
  return (ms) => `${Number((ms / 1000).toFixed(digits))} s`;
}
