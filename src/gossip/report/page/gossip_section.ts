/**
 * The part of the page about gossip: epidemics in cycles, beside the figures of a paper, or a network of
 * whole nodes.
 *
 * @module
 */

import { formatCount } from "../../../report/model/formats.ts";
import { type Child, h, sectionElement } from "../../../report/page/elements.ts";
import { dataTable } from "../../../report/page/figure.ts";
import type { Section } from "../../../report/page/section.ts";
import type {
  EpidemicReport,
  EpidemicTable,
  GossipReport,
  MeasuredFigure,
} from "../gossip_report.ts";
import { courseFigures } from "./simulated/course_figures.ts";
import { swarmParts } from "./simulated/swarm_parts.ts";

/** The parts of the page, from top to bottom. */
export function epidemicParts({ nodes, tables, summary }: EpidemicReport): Child[] {
  return [
    h(
      "p",
      { class: "story" },
      `One rumor among ${
        formatCount(nodes)
      } nodes, in synchronous cycles. The higher k, the longer a ` +
        "node keeps telling it. Residue: the share of nodes that never hear it. Traffic: how often it " +
        "is sent, per node. Last and average cycle: when the last node and the average node hear it.",
    ),
    summary === null ? null : h("p", { class: "story" }, h("strong", {}, summary)),
    ...tables.flatMap((table) => [
      h("h3", {}, tables.length > 1 ? table.title : `Results: ${table.title}`),
      h("div", { class: "scroll table-box" }, figures(table)),
      h("div", { class: "side-by-side" }, ...courseFigures(table)),
    ]),
  ];
}

const MEASURES = [
  ["residue", "residue", 100],
  ["traffic", "traffic", 100],
  ["tLast", "last cycle", 1],
] as const;

/** The rows, each figure beside the paper's, if any. */
function figures({ title, rows }: EpidemicTable): HTMLElement {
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
      ...MEASURES.flatMap(([measure, , unit]) => cells(row[measure], measure, unit)),
      row.tAverage.mean.toFixed(1),
      formatCount(row.trials),
    ]),
  );
}

function cells(
  { mean, standardError, paper }: MeasuredFigure,
  measure: "residue" | "traffic" | "tLast",
  unit: number,
): string[] {
  const digits = (value: number) => measure === "tLast" ? value.toFixed(1) : significant(value);
  const error = standardError === null || standardError === 0
    ? ""
    : ` ±\u00a0${roughly(standardError)}`;
  const ours = `${digits(mean)}${error}`;
  if (paper === null) return [ours];
  return [ours, String(paper.value), deviation(paper.deviation * unit, measure, paper.verdict)];
}

const MARKS = { within: "✓", beyond: "✗", undecided: "?" } as const;

function deviation(
  value: number,
  measure: "residue" | "traffic" | "tLast",
  verdict: keyof typeof MARKS,
): string {
  const text = value.toFixed(1);
  const signed = `${Number(text) > 0 ? "+" : ""}${Number(text) === 0 ? "0.0" : text}`;
  return `${signed}${measure === "tLast" ? "" : " %"} ${MARKS[verdict]}`;
}

/** 3 significant digits, or 1. */
function significant(value: number): string {
  return decimals(value, 2);
}

function roughly(value: number): string {
  return decimals(value, 0);
}

/** A decimal with this many digits after the first significant one. */
function decimals(value: number, more: number): string {
  if (value === 0) return "0";
  return value.toFixed(Math.max(0, more - Math.floor(Math.log10(Math.abs(value)))));
}

/** The part of the page. */
export const gossipSection: Section = ({ report }) => {
  const { story } = report;
  const gossip = report.gossip as GossipReport | null;
  if (gossip === null) return null;
  const { epidemic, swarm } = gossip;
  return sectionElement(
    "gossip",
    "Gossip",
    ...(epidemic === null ? [] : epidemicParts(epidemic)),
    ...(swarm === null ? [] : swarmParts(swarm, story)),
  );
};
