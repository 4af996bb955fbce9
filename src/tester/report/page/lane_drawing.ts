/** Draws the lanes of a test run's diagram for a range of rows: events, messages and faults. */

import { findFirstTrue } from "../../../base/binary_search.ts";
import type { FaultSpan } from "../../../history/network_trace.ts";
import { processColor } from "../../../report/model/formats.ts";
import { h, svgElement } from "../../../report/page/elements.ts";
import type { DiagramEvent } from "../diagram_events.ts";
import type { TestRunReport } from "../test_run_report.ts";

/** The height of a row. The style sheet has the same value. */
export const ROW_PX = 20;

/** The target width of all lanes together, and the width limits of one lane. */
const LANES_PX = 360;
const MIN_LANE_PX = 26;
const MAX_LANE_PX = 72;

/** Where the window has room, lanes are as wide as their names, which take this much a letter. */
const LETTER_PX = 8;

/** The vertical distance within which a long message's line crosses over to the receiver's lane. */
const BEND_PX = 3 * ROW_PX;

const CIRCLE = "m-4 0a4 4 0 1 0 8 0a4 4 0 1 0 -8 0";

/** A request's circle is hollow, and a delivery's is filled. A message has only its arrow. */
const SHAPES: Readonly<Partial<Record<DiagramEvent["kind"], string>>> = {
  request: CIRCLE,
  answer: "m-3 -3h6v6h-6z",
  delivery: CIRCLE,
  stderr: "m3 -5v10",
};

export class LaneDrawing {
  readonly width: number;
  readonly #report: TestRunReport;
  readonly #lanePx: number;

  constructor(report: TestRunReport) {
    const laneCount = report.lanes.length;
    this.#report = report;
    const namePx = LETTER_PX * Math.max(...report.lanes.map(({ length }) => length));
    const wantedPx = Math.max(namePx, Math.min(LANES_PX / laneCount, MAX_LANE_PX));
    this.#lanePx = Math.max(
      MIN_LANE_PX,
      Math.floor(Math.min(wantedPx, innerWidth / 3 / laneCount)),
    );
    this.width = laneCount * this.#lanePx;
  }

  /** Creates the header with the names of the lanes, side by side. */
  createLaneNames(): HTMLElement {
    return h(
      "span",
      { class: "tester-names" },
      ...this.#report.lanes.map(createLaneName),
    );
  }

  /** Draws the rows from `first` up to but excluding `end`. `rows` holds each row's event index. */
  draw(rows: readonly number[], first: number, end: number, selected: number | null): SVGElement {
    const { lanes, events, faults } = this.#report;
    const height = (end - first) * ROW_PX;
    const yOf = (index: number) => (findRow(rows, index) - first + 0.5) * ROW_PX;
    const visibleEvents = rows.slice(first, end);
    const times = visibleEvents.map((index) => events[index]!.at);
    // Draw each message once, if either of its ends is in range.
    const sendIndices = new Set(visibleEvents.flatMap((index) => {
      const { kind, pairedEvent } = events[index]!;
      return kind === "send" ? index : kind === "arrival" ? pairedEvent ?? [] : [];
    }));
    const svg = svgElement("svg", { width: this.width, height, "aria-hidden": true });
    svg.append(
      ...faults.flatMap((fault) => this.#drawFault(fault, times)),
      ...lanes.map((_, lane) =>
        path(`M${this.#laneX(lane)} 0V${height}`, { stroke: "var(--line)" })
      ),
      ...[...sendIndices].flatMap((index) => this.#drawMessage(index, yOf, selected)),
      ...visibleEvents.flatMap((index) => {
        const { kind, lane } = events[index]!;
        const color = processColor(lane);
        const style = {
          stroke: color,
          "stroke-width": 1.6,
          fill: kind === "request" ? "var(--bg)" : color,
        };
        return SHAPES[kind]
          ? path(`M${this.#laneX(lane)} ${yOf(index)}${SHAPES[kind]}`, style)
          : [];
      }),
    );
    return svg;
  }

  #laneX(lane: number): number {
    return (lane + 0.5) * this.#lanePx;
  }

  /** Draws the bands of a fault. `times` are the times of the rows that are drawn. */
  #drawFault({ kind, process, links, at, end }: FaultSpan, times: readonly number[]): SVGElement[] {
    const firstRow = times.findIndex((time) => time >= at);
    const lastRow = times.findLastIndex((time) => time <= (end ?? Infinity));
    if (firstRow < 0 || lastRow < firstRow) return [];
    const band = (x: number, width: number, opacity = 1) =>
      svgElement("rect", {
        opacity,
        x: x - width / 2,
        y: firstRow * ROW_PX,
        width,
        height: (lastRow - firstRow + 1) * ROW_PX,
        fill: kind === "pause" ? "url(#delayed)" : "url(#stopped)",
      });
    if (process !== null) return [band(this.#laneX(process), 14)];
    const affectedLanes = new Set<number>();
    const gaps = new Set<number>();
    for (const { from, to } of links) {
      affectedLanes.add(from).add(to);
      if (Math.abs(from - to) === 1) gaps.add((from + to) / 2);
    }
    const left = this.#laneX(Math.min(...affectedLanes));
    const right = this.#laneX(Math.max(...affectedLanes));
    // A bridge or a ring may cut no link between adjacent lanes, so shade all affected lanes too.
    return [
      band((left + right) / 2, right - left, 0.2),
      ...Array.from(gaps, (gap) => band(this.#laneX(gap), 6)),
    ];
  }

  #drawMessage(
    index: number,
    yOf: (index: number) => number,
    selected: number | null,
  ): SVGElement[] {
    const { lane, peer, pairedEvent, outcome, isDuplicate } = this.#report.events[index]!;
    const x1 = this.#laneX(lane);
    const y1 = yOf(index);
    const targetX = this.#laneX(peer as number);
    const isSelected = selected === index || selected === pairedEvent;
    const color = processColor(lane);
    const style = {
      stroke: color,
      fill: "none",
      "stroke-width": isSelected ? 3 : 1.2,
      opacity: isSelected ? 1 : 0.7,
      "stroke-dasharray": isDuplicate ? "9 3 2 3" : "none",
    };
    if (pairedEvent === undefined) {
      const x = x1 + 0.8 * (targetX - x1);
      const y = y1 + ROW_PX / 3;
      const cross = path(`M${x - 4} ${y - 4}l8 8m0 -8l-8 8`, {
        stroke: "var(--bad)",
        "stroke-width": 2,
      });
      const wasDropped = outcome !== "arrived" && outcome !== "underway";
      return [path(`M${x1} ${y1}L${x} ${y}`, style), ...wasDropped ? [cross] : []];
    }
    const y2 = yOf(pairedEvent);
    // A straight line over hundreds of rows would be hidden behind the lanes, so a long line runs
    // beside them.
    const isLong = y2 - y1 > 2 * BEND_PX || x1 === targetX;
    const x = targetX + (x1 < targetX ? -1 : 1) * this.#lanePx * (0.2 + index % 5 * 0.06);
    const bendPx = Math.min(BEND_PX, (y2 - y1) / 2);
    const [lastX, lastY] = isLong ? [x, y2 - bendPx / 3] : [x1, y1];
    const bends = isLong ? `L${x} ${y1 + bendPx}V${lastY}` : "";
    const degrees = Math.atan2(y2 - lastY, targetX - lastX) * 180 / Math.PI;
    return [
      path(`M${x1} ${y1}${bends}L${targetX} ${y2}`, style),
      path("M0 0l-9 -3.5v7z", {
        fill: color,
        transform: `translate(${targetX} ${y2}) rotate(${degrees})`,
      }),
    ];
  }
}

/** A long name is shortened before its number or suffix, which tells a role's copies apart. */
function createLaneName(name: string): HTMLElement {
  const suffixAt = name.search(/(?:\d{0,3}|[-_.]\w|[A-Z])$/);
  return h("b", { title: name }, h("span", {}, name.slice(0, suffixAt)), name.slice(suffixAt));
}

function path(d: string, style: Readonly<Record<string, string | number>>): SVGElement {
  return svgElement("path", { d, ...style });
}

/** Finds the row of an event by binary search. */
function findRow(rows: readonly number[], index: number): number {
  return findFirstTrue(rows.length, (row) => rows[row]! >= index);
}
