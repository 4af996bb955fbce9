/**
 * The token ring section of the page: which node held the token and the lock, how fencing numbers
 * grew, and how long requests waited.
 */

import { plural } from "../../../base/plural.ts";
import {
  chooseInitialViolation,
  type LocatedViolation,
} from "../../../report/model/lanes/violation_marks.ts";
import type { TimeSpan } from "../../../report/model/lanes/window_bounds.ts";
import type { Chart } from "../../../report/page/chart.ts";
import { sectionElement } from "../../../report/page/elements.ts";
import type { Section } from "../../../report/page/section.ts";
import { ICONS } from "../../../report/page/simulated/icons.ts";
import {
  createLegend,
  createViolationLinks,
  FAULT_LEGEND,
} from "../../../report/page/simulated/legend.ts";
import {
  createExcerptNotes,
  createOmittedNote,
  createRunHeadline,
  createRunVerdict,
} from "../../../report/page/simulated/run_verdict.ts";
import { createFaultTable, createTimeline } from "../../../report/page/simulated/timeline.ts";
import { ringLanes } from "../model/ring_lanes.ts";
import { ringSteps, ringViolations } from "../model/ring_steps.ts";
import type { RingReport } from "../ring_report.ts";
import { fencesChart } from "./fences_chart.ts";
import { waitsChart } from "./waits_chart.ts";

/** How many lock requests and token visits to show initially. */
const INITIAL_ITEM_COUNT = 240;
const ITEM_COUNT_AROUND_VIOLATION = 40;

export const ringSection: Section = ({ report }) => {
  const { summary } = report;
  const ring = report.ring as RingReport | null;
  if (ring === null) return null;
  const linkedCharts = [fencesChart(ring), waitsChart(ring)];
  const violations = ringViolations(ring);
  const violation = chooseInitialViolation(violations, ring.focusAt ?? 0);
  const timeline = createRingTimeline(ring, violation, linkedCharts);
  return sectionElement(
    "ring",
    "Token ring",
    ...createRunHeadline(ring.run, summary, violation),
    timeline.element,
    ...createExcerptNotes([
      [ring.visits, "visits of the token"],
      [ring.requests, "requests for the lock"],
    ]),
    createOmittedNote(ring.faultsOmitted, "fault"),
    createRunVerdict(ring.run, createViolationLinks(violations, null, timeline)),
    ...linkedCharts.map(({ element }) => element),
  );
};

function createRingTimeline(
  ring: RingReport,
  violation: LocatedViolation | null,
  linkedCharts: readonly Chart[],
) {
  const { durationMs, visits, requests } = ring;
  const items = ringLanes(ring);
  return createTimeline({
    title: "Token and lock holders",
    durationMs,
    items: () => items,
    steps: () => ringSteps(ring),
    names: ring.nodes,
    linkedCharts,
    description: `${plural(ring.nodes.length, "node")}, one lane each: ` +
      `${plural(visits.items.length, "visit")} of the token and ` +
      `${plural(requests.items.length, "request")} for the lock`,
    violation,
    initialWindow: initialWindow(ring, violation?.at ?? ring.focusAt),
    legend: createLegend([
      { icon: ICONS.use, text: "holds the lock, with its fencing number" },
      { icon: ICONS.wait, text: "waits for the lock" },
      { icon: ICONS.token, text: "has the token, until another node gets it" },
      { icon: ICONS.newToken, text: "new token, with a new epoch" },
      { icon: ICONS.loss, text: "token never seen again" },
      ...FAULT_LEGEND,
    ]),
    table: () => createFaultTable(ring.faults, ring.nodes),
  });
}

/**
 * Returns a time window around the violation at `focusAt`, or else around the first grant. Returns null to
 * show the whole of a short run.
 */
function initialWindow(
  { visits, requests, durationMs }: RingReport,
  focusAt: number | null,
): TimeSpan | null {
  const itemCount = visits.items.length + requests.items.length;
  const firstAt = Math.min(visits.items[0]?.from ?? 0, requests.items[0]?.requestedAt ?? 0);
  if (itemCount <= INITIAL_ITEM_COUNT && focusAt === null) return null;
  const lastAt = Math.max(visits.items.at(-1)?.to ?? 0, requests.items.at(-1)?.requestedAt ?? 0);
  const visibleCount = focusAt === null ? INITIAL_ITEM_COUNT : ITEM_COUNT_AROUND_VIOLATION;
  const spanMs = Math.max(1, Math.min(durationMs, (lastAt - firstAt) * visibleCount / itemCount));
  const firstGrantedRequest = requests.items.find(({ grantedAt }) => grantedAt !== null);
  const anchorAt = focusAt ?? firstGrantedRequest?.grantedAt ?? firstAt;
  return { from: anchorAt - spanMs / 3, to: anchorAt + 2 * spanMs / 3 };
}
