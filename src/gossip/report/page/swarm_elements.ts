/** The page content for a simulated gossip network: uptime, faults and the spread of rumors. */

import * as Plot from "@observablehq/plot";
import { plural } from "../../../base/plural.ts";
import {
  formatOptionalTimestamp,
  formatPercent,
  formatSpan,
  formatTimestamp,
} from "../../../report/model/formats.ts";
import {
  chooseInitialViolation,
  type LocatedViolation,
} from "../../../report/model/lanes/violation_marks.ts";
import { type Chart, createChart, dataTable } from "../../../report/page/chart.ts";
import type { Child } from "../../../report/page/elements.ts";
import { h } from "../../../report/page/elements.ts";
import { createDropdown, type Dropdown } from "../../../report/page/simulated/dropdown.ts";
import {
  createDurationsChart,
  type DurationPoint,
} from "../../../report/page/simulated/durations_chart.ts";
import { ICONS } from "../../../report/page/simulated/icons.ts";
import {
  createLegend,
  createViolationLinks,
  FAULT_LEGEND,
  violationLegend,
} from "../../../report/page/simulated/legend.ts";
import { createProcessLegend } from "../../../report/page/simulated/process_shapes.ts";
import {
  createOmittedNote,
  createRunHeadline,
  createRunVerdict,
} from "../../../report/page/simulated/run_verdict.ts";
import { createFaultTable, createTimeline } from "../../../report/page/simulated/timeline.ts";
import type { GossipSwarmReport, RumorSpread } from "../gossip_swarm_report.ts";
import { MAX_LANES, swarmLanes, swarmViolations } from "../model/swarm_lanes.ts";
import { swarmSteps } from "../model/swarm_steps.ts";

export function swarmElements(swarm: GossipSwarmReport, summary: readonly string[]): Child[] {
  const { rumors, rumorsOmitted, nodes } = swarm;
  const selector = createDropdown(
    "Rumor",
    "all",
    rumors.map((rumor) => `${rumorName(rumor, nodes)}, at ${formatTimestamp(rumor.startedAt)}`),
    () => {
      reachChart.redraw();
      timeline.redraw();
      const rumor = rumors[selector.value ?? -1];
      if (rumor !== undefined) timeline.show(rumor.startedAt);
      details.textContent = rumor === undefined ? "" : describeSpread(rumor, nodes);
    },
  );
  const details = h("output", { class: "chosen" });
  const reachChart = spreadChart(swarm, selector);
  const durationsChart = speedChart(swarm);
  const violations = swarmViolations(swarm);
  const violation = chooseInitialViolation(violations);
  const timeline = timelineChart(swarm, violation, selector, [reachChart, durationsChart]);
  return [
    ...createRunHeadline(swarm.run, summary, violation),
    timeline.element,
    createOmittedNote(Math.max(0, nodes.length - MAX_LANES), "node"),
    createOmittedNote(rumorsOmitted, "rumor"),
    createOmittedNote(swarm.faultsOmitted, "fault"),
    ...rumors.length === 0 ? [] : [h("p", {}, details), reachChart.element, durationsChart.element],
    createRunVerdict(swarm.run, createViolationLinks(violations, selector, timeline)),
  ];
}

function rumorName({ node, seq, text }: RumorSpread, nodes: readonly string[]): string {
  return `${nodes[node]}'s rumor ${seq}${text === "" ? "" : ` (${text.slice(0, 24)})`}`;
}

function describeSpread(
  { deliveries, startedAt, halfAt, allAt }: RumorSpread,
  nodes: readonly string[],
): string {
  const otherReceiverCount = new Set(deliveries.map(([node]) => node)).size - 1;
  const halfText = halfAt === null
    ? "never by half of the live nodes"
    : `by half of the live nodes after ${formatSpan(halfAt - startedAt)}`;
  const allText = allAt === null ? "never by all" : `by all after ${formatSpan(allAt - startedAt)}`;
  return `Heard by ${Math.max(0, otherReceiverCount)} of ${
    plural(nodes.length - 1, "other node")
  }: ${halfText}, ${allText}.`;
}

interface SpreadPoint {
  readonly rumor: number;
  readonly at: number;
  readonly share: number;
}

function spreadChart(swarm: GossipSwarmReport, selector: Dropdown): Chart {
  const { rumors, nodes, durationMs, healedAt } = swarm;
  const points: SpreadPoint[] = rumors.flatMap(({ steps }, rumorIndex) => {
    const curve = steps.map(([at, receiverCount, runningCount]) => ({
      rumor: rumorIndex,
      at,
      share: runningCount === 0 ? 0 : receiverCount / runningCount,
    }));
    const lastPoint = curve.at(-1);
    return lastPoint === undefined ? [] : [...curve, { ...lastPoint, at: durationMs }];
  });
  const draw = (): Plot.PlotOptions => {
    const { value: selectedIndex } = selector;
    const isSelected = ({ rumor }: SpreadPoint) => rumor === selectedIndex;
    return {
      height: 280,
      marginLeft: 56,
      marginTop: 26,
      marginBottom: 42,
      marginRight: 14,
      x: { domain: [0, durationMs / 1000], label: "time in seconds" },
      y: {
        domain: [0, 1],
        grid: true,
        tickFormat: formatPercent,
        label: null,
        ticks: 5,
      },
      marks: [
        Plot.ruleX([healedAt / 1000], { stroke: "var(--muted)", strokeDasharray: "4 3" }),
        Plot.text([healedAt / 1000], {
          x: (at: number) => at,
          text: () => "faults end",
          frameAnchor: "top",
          dy: -14,
          fill: "var(--muted)",
        }),
        Plot.line(points, {
          x: ({ at }) => at / 1000,
          y: "share",
          z: "rumor",
          curve: "step-after",
          stroke: "var(--s0)",
          strokeOpacity: selectedIndex === null ? 0.5 : 0.15,
          strokeWidth: 1.3,
        }),
        Plot.line(points.filter(isSelected), {
          x: ({ at }) => at / 1000,
          y: "share",
          curve: "step-after",
          stroke: "var(--s1)",
          strokeWidth: 3,
        }),
        Plot.tip(
          points,
          Plot.pointer({
            x: ({ at }) => at / 1000,
            y: "share",
            fill: "var(--panel)",
            stroke: "var(--line)",
            title: ({ rumor, at, share }) =>
              `${rumorName(rumors[rumor]!, nodes)}\n${formatTimestamp(at)}: ${
                Math.round(100 * share)
              } %`,
          }),
        ),
      ],
    };
  };
  return createChart({
    title: "How far each rumor spread: share of the live nodes",
    description:
      `${plural(rumors.length, "rumor")}, one curve each: the share of the live nodes that had ` +
      "received it; a restarted node starts with no rumors",
    draw,
    table: () =>
      dataTable(
        "Rumors",
        ["rumor", "started", "heard by", "time to reach half", "time to reach all"],
        rumors.map((rumor) => [
          rumorName(rumor, nodes),
          formatTimestamp(rumor.startedAt),
          String(new Set(rumor.deliveries.map(([node]) => node)).size),
          ...[rumor.halfAt, rumor.allAt].map((at) =>
            at === null ? "–" : formatSpan(at - rumor.startedAt)
          ),
        ]),
      ),
  });
}

function speedChart({ rumors, nodes, durationMs, healedAt }: GossipSwarmReport): Chart {
  const fullySpreadCount = rumors.filter(({ allAt }) => allAt !== null).length;
  return createDurationsChart({
    title: "How fast each rumor spread",
    durationMs,
    markedAt: healedAt,
    xLabel: "started at, in seconds",
    yLabel: "received after, in milliseconds",
    description:
      `For each of ${plural(rumors.length, "rumor")}, the time to reach half of the live nodes, ` +
      `and to reach all of them; ${fullySpreadCount} reached all`,
    durations: rumors.flatMap((rumor) => spreadDurations(rumor, nodes)),
    legend: createProcessLegend([
      "half of the live nodes had received the rumor",
      "all live nodes had received the rumor",
    ]),
  });
}

/**
 * Returns how long the rumor took to reach half of the nodes and all of them. Omits a milestone
 * that it never reached.
 */
function spreadDurations(rumor: RumorSpread, nodes: readonly string[]): DurationPoint[] {
  const { startedAt, halfAt, allAt } = rumor;
  const toDuration = (reachedAt: number | null, milestone: "half" | "all"): DurationPoint[] =>
    reachedAt === null ? [] : [{
      at: startedAt,
      elapsedMs: reachedAt - startedAt,
      shape: milestone === "half" ? 0 : 1,
      isFilled: true,
      tooltip: `${rumorName(rumor, nodes)}: ${milestone} after ${
        formatSpan(reachedAt - startedAt)
      }`,
    }];
  return [...toDuration(halfAt, "half"), ...toDuration(allAt, "all")];
}

function timelineChart(
  swarm: GossipSwarmReport,
  violation: LocatedViolation | null,
  selector: Dropdown,
  linkedCharts: readonly Chart[],
) {
  const { durationMs, nodes, faults, incarnations } = swarm;
  return createTimeline({
    title: "Uptime and faults",
    durationMs,
    violation,
    selector: swarm.rumors.length === 0 ? null : selector.element,
    items: () => swarmLanes(swarm, selector.value),
    steps: () => swarmSteps(swarm, selector.value),
    names: nodes,
    linkedCharts,
    description:
      `${plural(nodes.length, "node")}, one lane each: uptime, faults, and when the node ` +
      "started a rumor",
    legend: createLegend([
      { icon: ICONS.running, text: "up" },
      { icon: ICONS.input, text: "starts a rumor" },
      { icon: ICONS.output, text: "receives the selected rumor" },
      ...FAULT_LEGEND,
      ...violationLegend(swarmViolations(swarm)),
    ]),
    table: () =>
      h(
        "div",
        {},
        createFaultTable(faults, nodes),
        dataTable(
          "Processes",
          ["node", "up from", "to"],
          incarnations.map((
            { node, from, to },
          ) => [nodes[node]!, formatTimestamp(from), formatOptionalTimestamp(to)]),
        ),
      ),
  });
}
