/** The geometry of the live space-time diagram: time runs to the right, with a lane per machine. */

import type { Millis } from "../../base/process.ts";
import { affectsLink, linkDelayMs, listLinks } from "./actions.ts";
import type { Point } from "./label_placement.ts";
import type { Mark, Outage, Span, Timeline, Transmission } from "./run_state.ts";
import { countMachines, type Scenario } from "./scenario.ts";

export interface Scale {
  readonly pxPerMs: number;
  readonly laneHeightPx: number;
}

export interface Arrow {
  readonly start: Point;
  /** A lost message ends between two lanes, where a cut of its link is drawn. */
  readonly end: Point;
  readonly transmission: Transmission;
}

export interface PlacedMark extends Mark, Point {}

/** A period, on a lane or between two. */
export interface Bar {
  readonly kind: Outage["status"] | "timer" | "cut" | "holding";
  readonly fromX: number;
  readonly untilX: number;
  readonly y: number;
  readonly text: string | null;
  /** The process whose colour it has; null for the colour of its kind. */
  readonly process: number | null;
}

export interface Geometry {
  readonly arrows: readonly Arrow[];
  readonly marks: readonly PlacedMark[];
  readonly bars: readonly Bar[];
  readonly heartbeats: readonly Point[];
}

/** @param isAfterFault Whether the run has had a fault by the time on the page. */
export function placeShapes(
  scenario: Scenario,
  timeline: Timeline,
  scale: Scale,
  isAfterFault: boolean,
): Geometry {
  const { steps, outages, heartbeats } = timeline;
  const isShown = ({ isHiddenUntilFault }: Transmission | Span) =>
    isAfterFault || !isHiddenUntilFault;
  const transmissions = timeline.transmissions.filter(isShown);
  const timers = timeline.timers.filter(isShown);
  const ruleSteps = steps.filter((step) => "rule" in step);
  const marks = ruleSteps.flatMap(({ at, machine, mark }) => {
    if (mark === undefined || scenario.hasWorkload && mark.kind === "detail") return [];
    return [{ ...mark, ...toPoint(at, machine, scale) }];
  });
  const holdings = ruleSteps.flatMap(({ at, machine, holdsUntilMs }): Bar[] => {
    if (holdsUntilMs === undefined) return [];
    const extent = toExtent(at, holdsUntilMs, machine, scale);
    return [{ ...extent, kind: "holding", text: null, process: machine }];
  });
  const toBar = (kind: Bar["kind"], { process, fromMs, untilMs, text }: Span): Bar => ({
    ...toExtent(fromMs, untilMs, process, scale),
    kind,
    text,
    process: null,
  });
  return {
    arrows: transmissions.map((transmission) => placeArrow(scenario, transmission, scale)),
    marks,
    bars: [
      ...outages.map((outage) => toBar(outage.status, { ...outage, text: outage.status })),
      ...mergeOverlaps(timers).map((timer) => toBar("timer", timer)),
      ...placeCuts(scenario, scale),
      ...holdings,
    ],
    heartbeats: heartbeats.map(({ at, machine }) => toPoint(at, machine, scale)),
  };
}

/** @param lane A machine, or a fraction for a place between two. */
function toPoint(atMs: Millis, lane: number, { pxPerMs, laneHeightPx }: Scale): Point {
  return { x: atMs * pxPerMs, y: (lane + 0.5) * laneHeightPx };
}

function toExtent(
  fromMs: Millis,
  untilMs: Millis,
  lane: number,
  scale: Scale,
): Pick<Bar, "fromX" | "untilX" | "y"> {
  const { x, y } = toPoint(fromMs, lane, scale);
  return { fromX: x, untilX: untilMs * scale.pxPerMs, y };
}

function placeArrow(scenario: Scenario, transmission: Transmission, scale: Scale): Arrow {
  const { from, to, sentAtMs, arrivesAtMs } = transmission;
  const start = toPoint(sentAtMs, from, scale);
  if (arrivesAtMs !== null) return { start, end: toPoint(arrivesAtMs, to, scale), transmission };
  const lane = Math.max(from, to) - 0.5;
  const travelMs = linkDelayMs(scenario, [from, to], sentAtMs) * (lane - from) / (to - from);
  return { start, end: toPoint(sentAtMs + travelMs, lane, scale), transmission };
}

/** Joins the timers of a process that overlap, such as a promise and its renewal. */
function mergeOverlaps(timers: readonly Span[]): Span[] {
  const merged: Span[] = [];
  for (const timer of timers.toSorted((a, b) => a.process - b.process || a.fromMs - b.fromMs)) {
    const last = merged.at(-1);
    if (last?.process !== timer.process || last.untilMs < timer.fromMs) merged.push(timer);
    else merged[merged.length - 1] = { ...last, untilMs: Math.max(last.untilMs, timer.untilMs) };
  }
  return merged;
}

/** A cut link is drawn above its lower lane. It is named unless the line divides the machines. */
function placeCuts(scenario: Scenario, scale: Scale): Bar[] {
  const { cutPlan } = scenario;
  const times = [...new Set(cutPlan.flatMap(({ fromMs, untilMs }) => [fromMs, untilMs]))]
    .sort((a, b) => a - b);
  const links = listLinks(scenario);
  const bars: Bar[] = [];
  for (const [i, untilMs] of times.slice(1).entries()) {
    const fromMs = times[i]!;
    const cutLinks = links.filter((link) => affectsLink(cutPlan, link, fromMs));
    for (let lane = 1; lane < countMachines(scenario); lane++) {
      const drawnLinks = cutLinks.filter(([, b]) => b === lane);
      if (drawnLinks.length === 0) continue;
      const divides = links.every((link) =>
        cutLinks.includes(link) || link[0] >= lane || link[1] < lane
      );
      const text = divides ? "cut" : `cut from ${drawnLinks.map(([a]) => `p${a}`).join(", ")}`;
      bars.push({
        ...toExtent(fromMs, untilMs, lane - 0.5, scale),
        kind: "cut",
        text,
        process: null,
      });
    }
  }
  return bars;
}
