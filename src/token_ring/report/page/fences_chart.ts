/** A chart of how fencing numbers grew over the epochs of a ring. */

import * as Plot from "@observablehq/plot";
import { plural } from "../../../base/plural.ts";
import {
  formatCount,
  formatOptionalTimestamp,
  formatSpan,
  formatTimestamp,
  processColor,
} from "../../../report/model/formats.ts";
import { dropOverlapping } from "../../../report/model/lanes/lane_items.ts";
import { type Chart, createChart, dataTable } from "../../../report/page/chart.ts";
import { h } from "../../../report/page/elements.ts";
import {
  createProcessLegend,
  processSymbol,
} from "../../../report/page/simulated/process_shapes.ts";
import type { LockRequestRecord, RingReport } from "../ring_report.ts";

const HEIGHT = 240;
const MARGIN = { left: 100, right: 14 } as const;

const MAX_EPOCH_MARKS = 16;
const EPOCH_LABEL_SPACING_PX = 14;

/** A granted request. */
interface Grant extends LockRequestRecord {
  readonly grantedAt: number;
  readonly fence: number;
  /**
   * The rank among all fencing numbers, from 0. The numbers jump with a new token, so the chart shows
   * only their order.
   */
  readonly rank: number;
}

export function fencesChart(ring: RingReport): Chart {
  const { fences, grants } = collectGrants(ring);
  return createChart({
    title: "Fencing numbers",
    description: `${plural(grants.length, "grant")} of the lock, each with a number that must be ` +
      "higher than all earlier ones",
    draw: (width) => ({
      height: HEIGHT,
      marginLeft: MARGIN.left,
      marginBottom: 40,
      marginTop: 24,
      marginRight: MARGIN.right,
      x: { domain: [0, ring.durationMs / 1000], label: "time in seconds" },
      y: {
        grid: true,
        label: "fencing number (evenly spaced)",
        ticks: 5,
        tickFormat: (rank: number) => fences[rank] === undefined ? "" : formatCount(fences[rank]),
      },
      marks: [...epochMarks(ring, width), ...grantMarks(grants, fences.length, ring, width)],
    }),
    legend: fences.length === 0 ? null : h(
      "div",
      {},
      createProcessLegend(ring.nodes),
      h(
        "p",
        { class: "legend muted" },
        explainFences(grants.some(({ isViolation }) => isViolation)),
      ),
    ),
    table: () => grantTable(grants, ring.nodes),
  });
}

function explainFences(hasViolation: boolean): string {
  return "Each grant must have a higher fencing number than all earlier ones. A correct ring " +
    "starts from the time in microseconds, and each grant takes the next number. A new token " +
    "skips the rest of a reserved block of numbers. The axis spaces the numbers evenly." +
    (hasViolation ? " In a red ring: should not have been granted." : "");
}

/** Returns the grants in time order, and the distinct fencing numbers in ascending order. */
function collectGrants({ requests }: RingReport): { fences: readonly number[]; grants: Grant[] } {
  const grantedRequests = requests.items.flatMap((request) =>
    request.grantedAt === null || request.fence === null
      ? []
      : [{ ...request, grantedAt: request.grantedAt, fence: request.fence }]
  );
  const fences = [...new Set(grantedRequests.map(({ fence }) => fence))].sort((a, b) => a - b);
  const ranks = new Map(fences.map((fence, rank) => [fence, rank]));
  const grants = grantedRequests.map((request) => ({ ...request, rank: ranks.get(request.fence)! }))
    .sort((a, b) => a.grantedAt - b.grantedAt);
  return { fences, grants };
}

function grantMarks(
  grants: readonly Grant[],
  fenceCount: number,
  { nodes, durationMs }: RingReport,
  width: number,
): Plot.Markish[] {
  const x = ({ grantedAt }: Grant) => grantedAt / 1000;
  const color = ({ node }: Grant) => processColor(node);
  const visibleGrants = dropOverlapping(grants, (grant) => ({
    x: grant.grantedAt * width / durationMs,
    y: grant.rank * HEIGHT / fenceCount,
    styleKey: `${grant.node} ${grant.isViolation}`,
  }));
  return [
    Plot.line(grants, { x, y: "rank", stroke: "var(--line)", curve: "step-after" }),
    Plot.dot(visibleGrants, {
      x,
      y: "rank",
      r: 3.5,
      tip: true,
      fill: color,
      stroke: color,
      strokeWidth: 1,
      symbol: ({ node }: Grant) => processSymbol(node),
      title: ({ node, fence, grantedAt }) =>
        `${nodes[node]}: fencing number ${formatCount(fence)}\n${formatTimestamp(grantedAt)}`,
    }),
    Plot.dot(visibleGrants.filter(({ isViolation }) => isViolation), {
      x,
      y: "rank",
      r: 7.5,
      stroke: "var(--bad)",
      strokeWidth: 2,
    }),
  ];
}

/** Marks when the token of each epoch was first seen. */
function epochMarks({ visits: { items }, durationMs }: RingReport, width: number): Plot.Markish[] {
  const firstSeenAt = new Map<number, number>();
  for (const { epoch, from } of items) if (!firstSeenAt.has(epoch)) firstSeenAt.set(epoch, from);
  const epochs = [...firstSeenAt].map(([epoch, from]) => ({ epoch, from })).slice(
    0,
    MAX_EPOCH_MARKS,
  );
  const x = ({ from }: { readonly from: number }) => from / 1000;
  const labelSpacingMs = EPOCH_LABEL_SPACING_PX * durationMs / (width - MARGIN.left - MARGIN.right);
  let nextLabelAt = -Infinity;
  const labelledEpochs = epochs.filter(({ from }) => {
    if (from < nextLabelAt) return false;
    nextLabelAt = from + labelSpacingMs;
    return true;
  });
  return [
    Plot.ruleX(epochs, { x, stroke: "var(--line)", strokeDasharray: "4 3" }),
    Plot.text(labelledEpochs, {
      x,
      text: ({ epoch }) => `epoch ${epoch}`,
      frameAnchor: "top",
      lineAnchor: "top",
      rotate: -90,
      textAnchor: "end",
      dx: 3,
      fill: "var(--muted)",
    }),
  ];
}

function grantTable(grants: readonly Grant[], nodes: readonly string[]): HTMLElement {
  return dataTable(
    "Grants of the lock",
    ["fencing number", "node", "requested", "granted", "waited", "released"],
    grants.map(({ fence, node, requestedAt, grantedAt, endedAt }) => [
      formatCount(fence),
      nodes[node]!,
      formatTimestamp(requestedAt),
      formatTimestamp(grantedAt),
      formatSpan(grantedAt - requestedAt),
      formatOptionalTimestamp(endedAt),
    ]),
  );
}
