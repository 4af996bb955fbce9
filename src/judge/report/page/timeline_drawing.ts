/** Draws a laid out timeline. The clients' names, the times and the states stay in view. */

import { type Child, h, svgElement } from "../../../report/page/elements.ts";
import type { Timeline } from "../../history/timeline.ts";
import {
  blockedText,
  chooseScrollOffset,
  layOutTimeline,
  type Point,
  POINT_RADIUS_PX,
  ROW_HEIGHT_PX,
  type TimelineLayout,
} from "../timeline_layout.ts";

/** The bold form of the font in `history.css`. */
const FONT = "bold 12px ui-monospace, monospace";
/** Longer texts end in an ellipsis. The details of an operation show them in full. */
const MAX_TEXT_WIDTH_PX = 420;
/** Transactions have long labels, and all those of a cycle should fit on the screen. */
const MAX_TRANSACTION_WIDTH_PX = 220;

export interface TimelineDrawing {
  /** The scrolling box. */
  readonly view: HTMLElement;
  /** One for each operation. */
  readonly bars: readonly HTMLElement[];
  /** Shades an operation's interval across all lanes, to show what is concurrent with it. */
  shade(operation: number): void;
  /** Scrolls to the first of the operations, and includes as many of the others as fit. */
  reveal(operations: readonly number[]): void;
}

export function drawTimeline(timeline: Timeline, timeLabel: string): TimelineDrawing {
  const maxWidth = timeline.initialState === null ? MAX_TRANSACTION_WIDTH_PX : MAX_TEXT_WIDTH_PX;
  const layout = layOutTimeline(timeline, (text) => Math.min(measureText(text), maxWidth));
  const bars = timeline.operations.map((_, i) => drawBar(timeline, layout, i));
  const band = h("div", { class: "history-band" });
  const corner = h(
    "div",
    { class: "history-corner" },
    h("div", {}, timeLabel),
    layout.states.length === 0 ? null : h("div", {}, "state"),
  );
  const lanes = h(
    "div",
    { class: "history-lanes" },
    ...layout.lanes.map(({ height }) =>
      h("div", { class: "history-lane", style: `height:${height}px` })
    ),
    band,
    ...bars,
    drawLines(layout),
    ...layout.points.map((point, i) => drawPoint(point, "history-point", `#${i + 1}`)),
    layout.blockedPoint && drawPoint(layout.blockedPoint, "history-point blocked", "✗"),
  );
  const view = h(
    "div",
    { class: "history-view", role: "group", "aria-label": "Operations by client and time" },
    h(
      "div",
      { class: "history-sheet", style: `--width:${layout.width}px;--text:${maxWidth}px` },
      corner,
      drawHead(timeline, layout),
      drawNames(layout),
      lanes,
    ),
  );
  return {
    view,
    bars,
    shade(operation) {
      const { left, right, width } = bars[operation]!.style;
      Object.assign(band.style, { left, right, width });
    },
    reveal(operations) {
      const boxes = operations.map((i) => layout.bars[i]!);
      view.scrollTo(
        chooseScrollOffset(boxes.map(({ focus }) => focus), view.clientWidth - corner.offsetWidth),
        chooseScrollOffset(
          boxes.map(({ top }) => [top, top + ROW_HEIGHT_PX]),
          view.clientHeight - corner.offsetHeight,
        ),
      );
    },
  };
}

/** Puts a noun before a name that is only a number, as the explanations do: "client 3". */
export function withNoun(noun: string, name: string): string {
  return /^-?\d+$/.test(name) ? `${noun} ${name}` : name;
}

let measuringContext: CanvasRenderingContext2D | null = null;

function measureText(text: string): number {
  measuringContext ??= document.createElement("canvas").getContext("2d")!;
  measuringContext.font = FONT;
  return measuringContext.measureText(text).width;
}

function drawBar(timeline: Timeline, layout: TimelineLayout, index: number): HTMLElement {
  const { label, end, failed } = timeline.operations[index]!;
  const { left, right, top } = layout.bars[index]!;
  const isBlocked = index === timeline.blocked;
  const position = timeline.order.findIndex(({ operation }) => operation === index);
  const point = isBlocked ? layout.blockedPoint : layout.points[position];
  // While scrolling, the label slides along this track, which ends before the point.
  const track = point ? `width:${point.x - POINT_RADIUS_PX - left}px` : "flex:1";
  const extent = end === null ? "right:0" : `width:${right - left}px`;
  const bar = h(
    "div",
    { class: "history-bar", style: `left:${left}px;top:${top}px;${extent}` },
    h("div", { class: "history-track", style: track }, drawText(label)),
    isBlocked
      ? h(
        "span",
        {
          class: "history-text history-reason",
          style: `left:${layout.blockedPoint!.x + POINT_RADIUS_PX - left}px`,
        },
        blockedText(timeline),
      )
      : null,
  );
  bar.classList.toggle("open", end === null && !failed);
  bar.classList.toggle("failed", failed);
  bar.classList.toggle("conflicting", timeline.witness.includes(index));
  bar.classList.toggle("blocked", isBlocked);
  return bar;
}

function drawText(text: string): HTMLElement {
  return h("span", { class: "history-text" }, text);
}

function drawPoint({ x, y }: Point, className: string, text: string): HTMLElement {
  const style = `left:${x}px;top:${y}px`;
  return h("span", { class: className, style, "aria-hidden": "true" }, text);
}

/** Draws the line through the points, and a guide from each change of state down to its point. */
function drawLines({ width, height, points, blockedPoint, states }: TimelineLayout): SVGElement {
  const svg = svgElement("svg", { width, height, "aria-hidden": "true" });
  const addLine = (className: string, corners: readonly Point[]) => {
    const coordinates = corners.map(({ x, y }) => `${x},${y}`).join(" ");
    svg.append(svgElement("polyline", { class: className, points: coordinates }));
  };
  const changes = new Set(states.map(({ left }) => left));
  for (const point of points) {
    if (changes.has(point.x)) addLine("history-guide", [{ x: point.x, y: 0 }, point]);
  }
  addLine("history-order", points);
  if (blockedPoint !== null) addLine("history-order blocked", [...points.slice(-1), blockedPoint]);
  return svg;
}

function drawHead({ blocked }: Timeline, { ticks, states }: TimelineLayout): HTMLElement {
  const row = (children: readonly Child[]) => h("div", {}, ...children);
  const stateSpans = states.map(({ state, left, right }, i) => {
    const isLast = i === states.length - 1;
    return h(
      "div",
      {
        class: isLast && blocked !== null ? "history-state blocked" : "history-state",
        style: `left:${left}px;${isLast ? "right:0" : `width:${right - left}px`}`,
        title: state,
      },
      drawText(state),
    );
  });
  return h(
    "div",
    { class: "history-head", "aria-hidden": "true" },
    row(
      ticks.map(({ time, x }) =>
        h("span", { class: "history-tick", style: `left:${x}px` }, String(time))
      ),
    ),
    states.length === 0 ? null : row(stateSpans),
  );
}

function drawNames({ lanes }: TimelineLayout): HTMLElement {
  return h(
    "div",
    { class: "history-names" },
    ...lanes.map(({ client, height }) =>
      h(
        "div",
        { class: "history-lane", style: `height:${height}px`, title: client },
        withNoun("client", client),
      )
    ),
  );
}
