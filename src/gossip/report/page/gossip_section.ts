/**
 * The gossip section of the page: cycle-based epidemics compared with the paper's results, or a
 * simulated network of full nodes.
 */

import { formatCount, formatSignificant } from "../../../report/model/formats.ts";
import { dataTable } from "../../../report/page/chart.ts";
import { type Child, h, scrollBox, sectionElement } from "../../../report/page/elements.ts";
import type { Section } from "../../../report/page/section.ts";
import type { EpidemicReport, EpidemicTable, GossipReport, Measurement } from "../gossip_report.ts";
import { epidemicCharts } from "./epidemic_charts.ts";
import { swarmElements } from "./swarm_elements.ts";

export function epidemicElements({ nodes, tables, summary }: EpidemicReport): Child[] {
  return [
    h(
      "p",
      { class: "prose" },
      `One rumor among ${formatCount(nodes)} nodes, in synchronous cycles. The larger k is, the ` +
        "longer a node keeps spreading the rumor. Residue: the share of nodes that never receive " +
        "it. Traffic: how often it is sent, per node. Last and average cycle: when the last node " +
        "and the average node receive it.",
    ),
    summary === null ? null : h("p", { class: "prose" }, h("strong", {}, summary)),
    ...tables.flatMap((table) => [
      h("h3", {}, tables.length > 1 ? table.title : `Results: ${table.title}`),
      h("div", { class: "side-by-side" }, ...epidemicCharts(table)),
      scrollBox(table.title, resultsTable(table), "table-box"),
    ]),
  ];
}

const MEASURES = [
  ["residue", "residue", 100],
  ["traffic", "traffic", 100],
  ["tLast", "last cycle", 1],
] as const;

/**
 * Builds the results table, including the paper's values if the results were compared with them.
 */
function resultsTable({ title, rows }: EpidemicTable): HTMLElement {
  const isCompared = rows.some(({ residue }) => residue.paper !== null);
  const header = [
    "k",
    ...MEASURES.flatMap(([, name]) => isCompared ? [name, "paper", "deviation"] : [name]),
    "average cycle",
    "trials",
  ];
  return dataTable(
    title,
    header,
    rows.map((row) => [
      String(row.k),
      ...MEASURES.flatMap(([measure, , scale]) => measurementCells(row[measure], measure, scale)),
      row.tAverage.mean.toFixed(1),
      formatCount(row.trials),
    ]),
  );
}

function measurementCells(
  { mean, standardError, paper }: Measurement,
  measure: "residue" | "traffic" | "tLast",
  deviationScale: number,
): string[] {
  const formatValue = (value: number) =>
    measure === "tLast" ? value.toFixed(1) : formatSignificant(value, 3);
  const errorText = standardError === null || standardError === 0
    ? ""
    : ` ±\u00a0${formatSignificant(standardError, 1)}`;
  const measuredText = `${formatValue(mean)}${errorText}`;
  if (paper === null) return [measuredText];
  return [
    measuredText,
    String(paper.value),
    formatDeviation(paper.deviation * deviationScale, measure, paper.verdict),
  ];
}

const VERDICT_SYMBOLS = { within: "✓", beyond: "✗", undecided: "?" } as const;

function formatDeviation(
  deviation: number,
  measure: "residue" | "traffic" | "tLast",
  verdict: keyof typeof VERDICT_SYMBOLS,
): string {
  const text = deviation.toFixed(1);
  const signedText = `${Number(text) > 0 ? "+" : ""}${Number(text) === 0 ? "0.0" : text}`;
  return `${signedText}${measure === "tLast" ? "" : " %"} ${VERDICT_SYMBOLS[verdict]}`;
}

export const gossipSection: Section = ({ report }) => {
  const { summary } = report;
  const gossip = report.gossip as GossipReport | null;
  if (gossip === null) return null;
  const { epidemic, swarm } = gossip;
  return sectionElement(
    "gossip",
    "Gossip",
    ...(epidemic === null ? [] : epidemicElements(epidemic)),
    ...(swarm === null ? [] : swarmElements(swarm, summary)),
  );
};
