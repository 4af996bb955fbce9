/**
 * How fencing numbers grew over the epochs of a ring.
 *
 * @module
 */

import * as Plot from "@observablehq/plot";
import {
  counted,
  formatAt,
  formatCount,
  formatMaybe,
  formatSpan,
  processColor,
} from "../../../../report/model/formats.ts";
import { thinOut } from "../../../../report/model/lanes/lane_items.ts";
import type { LockUse, RingReport } from "../../ring_report.ts";
import { h } from "../../../../report/page/elements.ts";
import { dataTable, type Figure, figure, PLOT_STYLE } from "../../../../report/page/figure.ts";
import { processLegend, processSymbol } from "../../../../report/page/simulated/process_shapes.ts";

const HEIGHT = 240;
const MARGIN = { left: 100, right: 14 } as const;

/** The most epochs with lines. */
const EPOCHS_MAX = 16;
/** The minimum distance of their names, in pixels. */
const EPOCH_NAME_PX = 14;

/** How far a token's fencing numbers are above the previous epoch's. */
const EPOCH_STEP = 1_000_000_000;

/** A granted request. */
interface Grant extends LockUse {
  readonly grantedAt: number;
  readonly fence: number;
  /** Its rank among all numbers, from 0: those of other epochs are a billion away, and only their
   * order matters. */
  readonly rank: number;
}

/** The figure. */
export function fencesFigure(ring: RingReport): Figure {
  const { fences, grants } = grantsOf(ring);
  return figure({
    title: "Fencing numbers",
    description:
      `${counted(grants.length, "grant")} of the lock, each with a number that must be ` +
      "higher than all earlier ones",
    draw: (width) =>
      Plot.plot({
        width,
        height: HEIGHT,
        style: PLOT_STYLE,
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
      processLegend(ring.nodes),
      h("p", { class: "legend muted" }, explanation(fences, grants.some(({ isWrong }) => isWrong))),
    ),
    table: () => grantTable(grants, ring.nodes),
  });
}

/** How the numbers are composed, with an example. A mistake may have made others. */
function explanation(fences: readonly number[], isAnyWrong: boolean): string {
  const known = fences.findLast((fence) => fence > EPOCH_STEP);
  const example = known === undefined
    ? "; the numbers of this run are different"
    : `: ${formatCount(known)} is grant ${formatCount(known % EPOCH_STEP)} of epoch ${
      Math.floor(known / EPOCH_STEP)
    }`;
  return `A fencing number is the epoch times ${formatCount(EPOCH_STEP)}, plus the number of the ` +
    `grant in that epoch${example}. Each grant must have a higher number than all earlier ones. ` +
    `The axis spaces the numbers evenly.${
      isAnyWrong ? " Hollow: should not have been granted." : ""
    }`;
}

/** All grants in chronological order, and all fencing numbers in ascending. */
function grantsOf({ requests }: RingReport): { fences: readonly number[]; grants: Grant[] } {
  const granted = requests.items.flatMap((use) =>
    use.grantedAt === null || use.fence === null
      ? []
      : [{ ...use, grantedAt: use.grantedAt, fence: use.fence }]
  );
  const fences = [...new Set(granted.map(({ fence }) => fence))].sort((one, other) => one - other);
  const ranks = new Map(fences.map((fence, rank) => [fence, rank]));
  const grants = granted.map((use) => ({ ...use, rank: ranks.get(use.fence)! }))
    .sort((one, other) => one.grantedAt - other.grantedAt);
  return { fences, grants };
}

function grantMarks(
  grants: readonly Grant[],
  count: number,
  { nodes, durationMs }: RingReport,
  width: number,
): Plot.Markish[] {
  const x = ({ grantedAt }: Grant) => grantedAt / 1000;
  const color = ({ node, isWrong }: Grant) => isWrong ? "var(--bad)" : processColor(node);
  const seen = thinOut(grants, (grant) => ({
    x: grant.grantedAt * width / durationMs,
    y: grant.rank * HEIGHT / count,
    look: `${grant.node} ${grant.isWrong}`,
  }));
  return [
    Plot.line(grants, { x, y: "rank", stroke: "var(--line)", curve: "step-after" }),
    Plot.dot(seen, {
      x,
      y: "rank",
      r: 3.5,
      tip: true,
      // A grant that breaks a rule is hollow, and larger for its thick line.
      fill: (grant: Grant) => grant.isWrong ? "var(--bg)" : color(grant),
      stroke: color,
      strokeWidth: ({ isWrong }: Grant) => isWrong ? 2.5 : 1,
      symbol: ({ node }: Grant) => processSymbol(node),
      title: ({ node, fence, grantedAt }) =>
        `${nodes[node]}: fencing number ${formatCount(fence)}\n${formatAt(grantedAt)}`,
    }),
  ];
}

/** When the token of each epoch was first seen. */
function epochMarks({ stays: { items }, durationMs }: RingReport, width: number): Plot.Markish[] {
  const first = new Map<number, number>();
  for (const { epoch, from } of items) if (!first.has(epoch)) first.set(epoch, from);
  const epochs = [...first].map(([epoch, from]) => ({ epoch, from })).slice(0, EPOCHS_MAX);
  const x = ({ from }: { readonly from: number }) => from / 1000;
  const namePxMs = EPOCH_NAME_PX * durationMs / (width - MARGIN.left - MARGIN.right);
  let nextFrom = -Infinity;
  const named = epochs.filter(({ from }) => {
    if (from < nextFrom) return false;
    nextFrom = from + namePxMs;
    return true;
  });
  return [
    Plot.ruleX(epochs, { x, stroke: "var(--line)", strokeDasharray: "4 3" }),
    Plot.text(named, {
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
    grants.map(({ fence, node, askedAt, grantedAt, endedAt }) => [
      formatCount(fence),
      nodes[node]!,
      formatAt(askedAt),
      formatAt(grantedAt),
      formatSpan(grantedAt - askedAt),
      formatMaybe(endedAt),
    ]),
  );
}
