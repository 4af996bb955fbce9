/** The section on latency and cost. */

import * as Plot from "@observablehq/plot";
import { formatAverage, processLabels } from "../../model/formats.ts";
import { describeOverloadBriefly } from "../../overload_text.ts";
import { formatPathCells, PATH_COLUMNS } from "../../path_text.ts";
import type { RunSummary } from "../../run_event.ts";
import { type Chart, collapsibleTable, createChart, dataTable } from "../chart.ts";
import { h, sectionElement } from "../elements.ts";
import { type StyledRun, styleRuns } from "../labels.ts";
import type { PageContext } from "../section.ts";
import { createDistributionChart } from "./distribution_chart.ts";
import { createPairsChart } from "./pairs_chart.ts";

const PATHS_TITLE = "Paths";

const PATHS_LEGEND =
  'A message goes to every process, so the slowest path limits a sender\'s rate. "Limited by" ' +
  "names the bottleneck: the sender itself, the network path, or the receiver.";

/**
 * Creates the table of paths between processes; null if no paths are known. The table starts
 * expanded if the processes multicast at full speed.
 */
function createPathsTable(runs: readonly StyledRun[]): HTMLElement | null {
  const runsWithPaths = runs.filter(({ report: { summary } }) => summary.paths !== undefined);
  if (runsWithPaths.length === 0) return null;
  const hasThroughput = runsWithPaths.some(({ report: { summary } }) =>
    summary.deliveredPerSecond !== undefined
  );
  const buildRows = () =>
    runsWithPaths.flatMap(({ name, report: { summary, processes } }) => {
      const labels = processLabels(processes);
      return summary.paths!.map((path) => [
        `${labels[path.from]} → ${labels[path.to]}`,
        ...(runsWithPaths.length === 1 ? [] : [name]),
        ...formatPathCells(path),
      ]);
    });
  const header = ["from → to", ...(runsWithPaths.length === 1 ? [] : ["order"]), ...PATH_COLUMNS];
  const buildTable = () => dataTable(PATHS_TITLE, header, buildRows());
  return h(
    "figure",
    { class: "picture wide" },
    h("figcaption", {}, h("h3", {}, PATHS_TITLE)),
    h("p", { class: "muted legend" }, PATHS_LEGEND),
    collapsibleTable(PATHS_TITLE, buildTable, {
      summary: "From each process to each other",
      isOpen: hasThroughput,
    }),
  );
}

/** Creates the section; null if nothing was measured. */
export function latencySection({ report }: PageContext): HTMLElement | null {
  const runs = styleRuns(report.runs);
  const charts = [
    createDistributionChart(runs, "last"),
    createDistributionChart(runs, "own"),
    ...createCostCharts(runs),
    createPairsChart(runs),
  ].flatMap((chart) => chart?.element ?? []);
  const pathsTable = createPathsTable(runs);
  if (pathsTable !== null) charts.push(pathsTable);
  if (charts.length === 0) return null;
  return sectionElement(
    "latency",
    "Latency and cost",
    ...describeOverloadBriefly(report.runs.map(({ summary }) => summary))
      .map((text) => h("p", { class: "caution" }, `${text} The verdict says why.`)),
    h("div", { class: "figures" }, ...charts),
  );
}

const BAR_HEIGHT_PX = 30;
const CHARACTER_WIDTH_PX = 7.5;

/** Returns charts of datagrams and bytes per message, if they were counted. */
export function createCostCharts(runs: readonly StyledRun[]): Chart[] {
  return [
    createCostChart(runs, "Datagrams per message", ({ datagrams }) => datagrams),
    createCostChart(runs, "Bytes per message", ({ bytes }) => bytes),
  ].filter((chart) => chart !== null);
}

function createCostChart(
  runs: readonly StyledRun[],
  title: string,
  getTotal: (run: RunSummary) => number | null,
): Chart | null {
  const bars = runs.flatMap(({ name, color, report: { summary } }) => {
    const count = getTotal(summary);
    if (count === null || !summary.messages) return [];
    const text = formatAverage(count, summary.messages);
    return [{ name, color, perMessage: count / summary.messages, text }];
  });
  if (bars.every(({ perMessage }) => perMessage === 0)) return null;
  const maxNameLength = Math.max(...bars.map(({ name }) => name.length));
  return createChart({
    title,
    description: `${bars.map(({ name, text }) => `${name} ${text}`).join(", ")}.`,
    draw: () => ({
      height: bars.length * BAR_HEIGHT_PX + 30,
      marginLeft: 14 + CHARACTER_WIDTH_PX * maxNameLength,
      marginRight: 60,
      marginTop: 8,
      marginBottom: 22,
      x: { axis: null, zero: true },
      y: { domain: bars.map(({ name }) => name), label: null, tickSize: 0 },
      marks: [
        Plot.barX(bars, {
          x: "perMessage",
          y: "name",
          fill: "color",
          insetTop: 2,
          insetBottom: 2,
        }),
        Plot.text(bars, { x: "perMessage", y: "name", text: "text", textAnchor: "start", dx: 6 }),
      ],
    }),
    table: () => dataTable(title, ["order", title], bars.map(({ name, text }) => [name, text])),
  });
}
