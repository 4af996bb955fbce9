/**
 * Draws the lanes of a trial's diagram for some of its rows: events, messages between them, and faults.
 *
 * @module
 */

import type { FaultSpan } from "../../../core/history/network_trace.ts";
import { processColor } from "../../../report/model/formats.ts";
import { h, svgElement } from "../../../report/page/elements.ts";
import type { TrialEvent } from "../trial_events.ts";
import type { TrialReport } from "../trial_report.ts";

/** The height of a row; `trial.css` has it, too. */
export const ROW_PX = 20;

/** All lanes together are about this wide, as far as one stays between the next two. */
const LANES_PX = 360;
const LANE_MIN_PX = 26;
const LANE_MAX_PX = 72;

/** A long message takes this height to come to its receiver's side. */
const BEND_PX = 3 * ROW_PX;

const SHAPES: Readonly<Partial<Record<TrialEvent["kind"], string>>> = {
  request: "m-4 0a4 4 0 1 0 8 0a4 4 0 1 0 -8 0",
  answer: "m-4 0a4 4 0 1 0 8 0a4 4 0 1 0 -8 0",
  delivery: "m0 -6l6 6l-6 6l-6 -6z",
  send: "m-2 -2h4v4h-4z",
  stderr: "m3 -5v10",
};

/** The drawing. */
export class LaneDrawing {
  readonly width: number;
  readonly #trial: TrialReport;
  readonly #lanePx: number;

  constructor(trial: TrialReport) {
    const { length } = trial.lanes;
    this.#trial = trial;
    this.#lanePx = Math.max(
      LANE_MIN_PX,
      Math.min(Math.floor(Math.min(LANES_PX, innerWidth / 3) / length), LANE_MAX_PX),
    );
    this.width = length * this.#lanePx;
  }

  /** The names of the lanes, side by side. */
  names(): HTMLElement {
    return h(
      "span",
      { class: "trial-names" },
      ...this.#trial.lanes.map((name) => h("b", {}, name)),
    );
  }

  /** Draws the rows from `first` to before `end`; `rows` has the place of each row's event. */
  draw(rows: readonly number[], first: number, end: number, selected: number | null): SVGElement {
    const { lanes, events, faults } = this.#trial;
    const height = (end - first) * ROW_PX;
    const yOf = (place: number) => (rowOf(rows, place) - first + 0.5) * ROW_PX;
    const shown = rows.slice(first, end);
    const times = shown.map((place) => events[place]!.at);
    // Each message once, if one of its ends is here.
    const messages = new Set(shown.flatMap((place) => {
      const { kind, twin } = events[place]!;
      return kind === "send" ? place : kind === "arrival" ? twin ?? [] : [];
    }));
    const svg = svgElement("svg", { width: this.width, height, "aria-hidden": true });
    svg.append(
      ...faults.flatMap((fault) => this.#fault(fault, times)),
      ...lanes.map((_, lane) => path(`M${this.#x(lane)} 0V${height}`, { stroke: "var(--line)" })),
      ...[...messages].flatMap((place) => this.#message(place, yOf, selected)),
      ...shown.flatMap((place) => {
        const { kind, lane } = events[place]!;
        const color = processColor(lane);
        const look = {
          stroke: color,
          "stroke-width": 1.6,
          fill: kind === "request" ? "var(--bg)" : color,
        };
        return SHAPES[kind] ? path(`M${this.#x(lane)} ${yOf(place)}${SHAPES[kind]}`, look) : [];
      }),
    );
    return svg;
  }

  #x(lane: number): number {
    return (lane + 0.5) * this.#lanePx;
  }

  /** @param times Of the rows that are drawn. */
  #fault({ kind, process, links, at, end }: FaultSpan, times: readonly number[]): SVGElement[] {
    const from = times.findIndex((time) => time >= at);
    const to = times.findLastIndex((time) => time <= (end ?? Infinity));
    if (from < 0 || to < from) return [];
    const band = (x: number, width: number) =>
      svgElement("rect", {
        x: x - width / 2,
        y: from * ROW_PX,
        width,
        height: (to - from + 1) * ROW_PX,
        fill: kind === "pause" ? "url(#delayed)" : "url(#stopped)",
      });
    if (process !== null) return [band(this.#x(process), 14)];
    return links.filter(({ from, to }) => to === from + 1).map(({ from }) =>
      band(this.#x(from + 0.5), 6)
    );
  }

  #message(place: number, yOf: (place: number) => number, selected: number | null): SVGElement[] {
    const { lane, other, twin, fate, isDuplicate } = this.#trial.events[place]!;
    const x1 = this.#x(lane);
    const y1 = yOf(place);
    const target = this.#x(other as number);
    const isChosen = selected === place || selected === twin;
    const color = processColor(lane);
    const look = {
      stroke: color,
      fill: "none",
      "stroke-width": isChosen ? 3 : 1.2,
      opacity: isChosen ? 1 : 0.7,
      "stroke-dasharray": isDuplicate ? "5 3" : "none",
    };
    if (twin === undefined) {
      const x = x1 + 0.8 * (target - x1);
      const y = y1 + ROW_PX / 3;
      const cross = path(`M${x - 4} ${y - 4}l8 8m0 -8l-8 8`, {
        stroke: "var(--bad)",
        "stroke-width": 2,
      });
      const hasFailed = fate !== "arrived" && fate !== "underway";
      return [path(`M${x1} ${y1}L${x} ${y}`, look), ...hasFailed ? [cross] : []];
    }
    const y2 = yOf(twin);
    // A straight line over hundreds of rows would hide behind the lanes, so a long one runs beside them.
    const isLong = y2 - y1 > 2 * BEND_PX || x1 === target;
    const x = target + (x1 < target ? -1 : 1) * this.#lanePx * (0.2 + place % 5 * 0.06);
    const bendPx = Math.min(BEND_PX, (y2 - y1) / 2);
    const [lastX, lastY] = isLong ? [x, y2 - bendPx / 3] : [x1, y1];
    const bends = isLong ? `L${x} ${y1 + bendPx}V${lastY}` : "";
    const degrees = Math.atan2(y2 - lastY, target - lastX) * 180 / Math.PI;
    return [
      path(`M${x1} ${y1}${bends}L${target} ${y2}`, look),
      path("M0 0l-9 -3.5v7z", {
        fill: color,
        transform: `translate(${target} ${y2}) rotate(${degrees})`,
      }),
    ];
  }
}

function path(d: string, look: Readonly<Record<string, string | number>>): SVGElement {
  return svgElement("path", { d, ...look });
}

/** The row of an event, among ascending places. */
function rowOf(rows: readonly number[], place: number): number {
  let low = 0;
  let high = rows.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (rows[middle]! < place) low = middle + 1;
    else high = middle;
  }
  return low;
}
