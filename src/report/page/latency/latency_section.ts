/** The section on latency and cost. */

import * as Plot from "@observablehq/plot";
import { formatAverage, processLabels } from "../../model/formats.ts";
import { PATH_COLUMNS, pathCells } from "../../path_text.ts";
import type { RunEvent } from "../../run_event.ts";
import { type Chart, collapsibleTable, createChart, dataTable, PLOT_STYLE } from "../chart.ts";
import { h, sectionElement } from "../elements.ts";
import { type NamedOrder, namedOrders } from "../labels.ts";
import type { PageContext } from "../section.ts";
import { distributionChart } from "./distribution_chart.ts";
import { pairsChart } from "./pairs_chart.ts";

const TITLE = "Paths";

const LEGEND =
  'A message goes to every process, so the slowest path sets a sender\'s pace. "Limited by" names ' +
  "the bottleneck: the sender itself, the network path, or the receiver.";

/**
 * Creates the table of paths between processes; null if none is known. It starts expanded if the
 * processes multicast at full speed.
 */
function pathsTable(named: readonly NamedOrder[]): HTMLElement | null {
  const known = named.filter(({ report: { event } }) => event.paths !== undefined);
  if (known.length === 0) return null;
  const isMeasured = known.some(({ report: { event } }) => event.deliveredPerSecond !== undefined);
  const rows = () =>
    known.flatMap(({ name, report: { event, processes } }) => {
      const labels = processLabels(processes);
      return event.paths!.map((path) => [
        `${labels[path.from]} → ${labels[path.to]}`,
        ...(known.length === 1 ? [] : [name]),
        ...pathCells(path),
      ]);
    });
  const header = ["from → to", ...(known.length === 1 ? [] : ["order"]), ...PATH_COLUMNS];
  const build = () => dataTable(TITLE, header, rows());
  return h(
    "figure",
    { class: "picture wide" },
    h("figcaption", {}, h("h3", {}, TITLE)),
    h("p", { class: "muted legend" }, LEGEND),
    collapsibleTable(TITLE, build, {
      summary: "From each process to each other",
      isOpen: isMeasured,
    }),
  );
}

/** Creates the section; null if nothing was measured. */
export function latencySection({ report }: PageContext): HTMLElement | null {
  const orders = namedOrders(report.orders);
  const charts = [
    distributionChart(orders, "last"),
    distributionChart(orders, "own"),
    ...costCharts(orders),
    pairsChart(orders),
  ].flatMap((chart) => chart?.element ?? []);
  const paths = pathsTable(orders);
  if (paths !== null) charts.push(paths);
  if (charts.length === 0) return null;
  return sectionElement(
    "latency",
    "Latency and cost",
    h("div", { class: "figures" }, ...charts),
  );
}

const BAR_HEIGHT = 30;
const CHARACTER_PX = 7.5;

/** Returns charts of datagrams and bytes per message, if they were counted. */
export function costCharts(orders: readonly NamedOrder[]): Chart[] {
  return [
    costChart(orders, "Datagrams per message", ({ datagrams }) => datagrams),
    costChart(orders, "Bytes per message", ({ bytes }) => bytes),
  ].filter((chart) => chart !== null);
}

function costChart(
  orders: readonly NamedOrder[],
  title: string,
  total: (run: RunEvent) => number | null,
): Chart | null {
  const bars = orders.flatMap(({ name, color, report: { event } }) => {
    const count = total(event);
    if (count === null || !event.messages) return [];
    const text = formatAverage(count, event.messages);
    return [{ name, color, each: count / event.messages, text }];
  });
  if (bars.every(({ each }) => each === 0)) return null;
  const widest = Math.max(...bars.map(({ name }) => name.length));
  return createChart({
    title,
    description: `${bars.map(({ name, text }) => `${name} ${text}`).join(", ")}.`,
    draw: (width) =>
      Plot.plot({
        width,
        height: bars.length * BAR_HEIGHT + 30,
        marginLeft: 14 + CHARACTER_PX * widest,
        marginRight: 60,
        marginTop: 8,
        marginBottom: 22,
        style: PLOT_STYLE,
        x: { axis: null, zero: true },
        y: { domain: bars.map(({ name }) => name), label: null, tickSize: 0 },
        marks: [
          Plot.barX(bars, { x: "each", y: "name", fill: "color", insetTop: 2, insetBottom: 2 }),
          Plot.text(bars, { x: "each", y: "name", text: "text", textAnchor: "start", dx: 6 }),
        ],
      }),
    table: () => dataTable(title, ["", title], bars.map(({ name, text }) => [name, text])),
  });
}
