/**
 * The picture of a token ring: who had the token and the lock when, how fencing numbers grew, and
 * how long requests had to wait.
 *
 * @module
 */

import { ringLanes } from "../model/lanes/ring_lanes.ts";
import { ringBreaches, ringSteps } from "../model/steps/ring_steps.ts";
import type { TimeSpan } from "../../../report/model/lanes/window_frame.ts";
import type { RingReport } from "../ring_report.ts";
import { sectionElement } from "../../../report/page/elements.ts";
import type { Figure } from "../../../report/page/figure.ts";
import { counted } from "../../../report/model/formats.ts";
import type { Section } from "../../../report/page/section.ts";
import { fencesFigure } from "./simulated/fences_figure.ts";
import { leftOut, runVerdict } from "../../../report/page/simulated/run_verdict.ts";
import { breachLinks, FAULT_LEGEND, legendOf } from "../../../report/page/simulated/legend.ts";
import { SIGNS } from "../../../report/page/simulated/signs.ts";
import { faultTable, timeline } from "../../../report/page/simulated/timeline.ts";
import { waitsFigure } from "./simulated/waits_figure.ts";

/** How many lock uses and token stays to show at first. */
const ITEMS_AT_FIRST = 240;
/** How many to show around a fault. */
const ITEMS_AROUND = 40;

/** This page section. */
export const ringSection: Section = ({ report }) => {
  const { story } = report;
  const ring = report.ring as RingReport | null;
  if (ring === null) return null;
  const others = [fencesFigure(ring), waitsFigure(ring)];
  const lanes = lanesFigure(ring, others);
  return sectionElement(
    "ring",
    "Token ring",
    ...runVerdict(ring.run, story, breachLinks(ringBreaches(ring), null, lanes)),
    ...leftOut([
      [ring.stays, "visits of the token"],
      [ring.requests, "requests for the lock"],
    ]),
    ...[lanes, ...others].map(({ element }) => element),
  );
};

function lanesFigure(ring: RingReport, others: readonly Figure[]) {
  const { durationMs, stays, requests } = ring;
  const items = ringLanes(ring);
  return timeline({
    title: "Who had the token and the lock",
    durationMs,
    items: () => items,
    steps: () => ringSteps(ring),
    names: ring.nodes,
    others,
    description: `${counted(ring.nodes.length, "node")}, one lane each: ` +
      `${counted(stays.items.length, "visit")} of the token and ` +
      `${counted(requests.items.length, "request")} for the lock`,
    opensWith: firstWindow(ring),
    legend: legendOf([
      { sign: SIGNS.use, text: "uses the lock, with its fencing number" },
      { sign: SIGNS.wait, text: "waits for the lock" },
      { sign: SIGNS.token, text: "has the token, until another node gets it" },
      { sign: SIGNS.made, text: "new token, with a new epoch" },
      { sign: SIGNS.times, text: "token never seen again" },
      ...FAULT_LEGEND,
    ]),
    table: () => faultTable(ring.faults, ring.nodes),
  });
}

/** Around a fault, or from the first use on; everything, if that is little. */
function firstWindow({ focusAt, stays, requests, durationMs }: RingReport): TimeSpan | null {
  const count = stays.items.length + requests.items.length;
  const from = Math.min(stays.items[0]?.from ?? 0, requests.items[0]?.askedAt ?? 0);
  if (count <= ITEMS_AT_FIRST && focusAt === null) return null;
  const last = Math.max(stays.items.at(-1)?.to ?? 0, requests.items.at(-1)?.askedAt ?? 0);
  const wanted = focusAt === null ? ITEMS_AT_FIRST : ITEMS_AROUND;
  const span = Math.max(1, Math.min(durationMs, (last - from) * wanted / count));
  const granted = requests.items.find(({ grantedAt }) => grantedAt !== null);
  const first = focusAt ?? granted?.grantedAt ?? from;
  return { from: first - span / 3, to: first + 2 * span / 3 };
}
