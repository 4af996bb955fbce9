/** The sections of a test run's report: the verdict, the messages, the properties, and latency and cost. */

import * as Plot from "@observablehq/plot";
import { propertyTitle } from "../../../base/property_title.ts";
import { sumBy } from "../../../base/sum.ts";
import {
  capitalize,
  formatAverage,
  formatCount,
  formatSpan,
  processColor,
} from "../../../report/model/formats.ts";
import { logDomain } from "../../../report/model/lanes/lane_items.ts";
import { type Chart, createChart, dataTable } from "../../../report/page/chart.ts";
import { h, scrollBox, sectionElement } from "../../../report/page/elements.ts";
import type { PageContext, Section } from "../../../report/page/section.ts";
import { ICONS } from "../../../report/page/simulated/icons.ts";
import { createLegend } from "../../../report/page/simulated/legend.ts";
import { createPropertyTable } from "../../../report/page/verdict/property_table.ts";
import { createViolationBanner } from "../../../report/page/verdict/violation_banner.ts";
import { listQuotedWords, requestTable } from "../run_summary.ts";
import type { TestRunReport } from "../test_run_report.ts";
import { createMessageDiagram } from "./message_diagram.ts";

const FACET_HEIGHT_PX = 130;

/**
 * Creates a chart of each request's latency over time, with a row for each request type and the
 * faults in the background.
 */
function createRequestChart({ requests, faults, summary }: TestRunReport): Chart {
  const types = summary.requests.map(({ type }) => type);
  const [min, max] = logDomain(requests.flatMap(([, , ms]) => ms ? [ms] : []));
  // Requests without a reply are drawn above all others.
  const dots = requests.map(([type, at, ms, outcome]) => (
    { type, at: at / 1000, ms: ms === null ? 2 * max : Math.max(ms, min), outcome }
  ));
  const endSeconds = Math.max(...dots.map(({ at }) => at), 0.001);
  const spans = faults.map(({ kind, at, end }) => (
    {
      kind,
      from: Math.min(at / 1000, endSeconds),
      to: Math.min((end ?? Infinity) / 1000, endSeconds),
    }
  ));
  const channels = { x: "at", y: "ms", fy: "type" } as const;
  return createChart({
    title: "How long each request took",
    description: "A mark for each request, by when it was sent and how long its answer took",
    legend: createLegend([
      { icon: ICONS.answer, text: "succeeded" },
      { icon: ICONS.loss, text: "error; at the top: no answer" },
      { icon: ICONS.crash, text: "a node has crashed, or links are cut" },
      { icon: ICONS.pause, text: "a node is paused" },
    ]),
    draw: () => ({
      height: 50 + FACET_HEIGHT_PX * types.length,
      marginLeft: 64,
      marginRight: 14,
      marginTop: 20,
      x: { domain: [0, endSeconds], label: null, tickFormat: (s: number) => `${s} s` },
      y: { type: "log", domain: [min, 2 * max], label: null, axis: null },
      fy: { domain: types, axis: null, padding: 0.2 },
      marks: [
        Plot.frame({ stroke: "var(--line)" }),
        Plot.axisY(powersOfTen(min, 2 * max), { tickFormat: formatSpan }),
        Plot.rectX(spans, {
          x1: "from",
          x2: "to",
          fillOpacity: 0.35,
          fill: ({ kind }) => kind === "pause" ? "url(#delayed)" : "url(#stopped)",
        }),
        Plot.text(types, { fy: String, frameAnchor: "top-left", dy: -14, fontWeight: "bold" }),
        Plot.dot(dots.filter(({ outcome }) => outcome === "ok"), {
          ...channels,
          r: 2,
          symbol: "square",
          fill: ({ type }) => processColor(types.indexOf(type)),
        }),
        Plot.dot(dots.filter(({ outcome }) => outcome !== "ok"), {
          ...channels,
          r: 3,
          symbol: "times",
          stroke: "var(--bad)",
        }),
      ],
    }),
  });
}

/** Returns the powers of ten in a range that spans at least a factor of ten. */
function powersOfTen(min: number, max: number): number[] {
  const first = Math.ceil(Math.log10(min));
  const last = Math.floor(Math.log10(max));
  return Array.from({ length: last - first + 1 }, (_, i) => 10 ** (first + i));
}

export const testerVerdictSection = ifTestRun(verdictSection);

/** The sections that follow the verdict. */
export const TESTER_DETAIL_SECTIONS = [messageSection, propertySection, costSection].map(ifTestRun);

function ifTestRun(
  create: (testRun: TestRunReport, context: PageContext) => HTMLElement | null,
): Section {
  return (context) => {
    const testRun = context.report.testRun as TestRunReport | undefined;
    return testRun === undefined ? null : create(testRun, context);
  };
}

function verdictSection(testRun: TestRunReport, { report }: PageContext): HTMLElement {
  const { findings, reason, stderrExcerpt } = testRun;
  const finding = findings.find(({ property }) => property === reason);
  const advice = finding?.advice ?? null;
  const createSentence = (sentence: string, i: number) =>
    i === 0 && finding?.outcome === "violated"
      ? createViolationBanner({ headline: sentence, detail: null })
      : h("p", { class: "prose" }, h("strong", {}, sentence));
  return sectionElement(
    "verdict",
    "Verdict",
    ...report.summary.map(createSentence),
    ...findings.flatMap(({ property, sentence, details }) =>
      details === undefined ? [] : [
        property === reason ? null : h(
          "p",
          { class: "prose" },
          h("strong", {}, `Also, "${propertyTitle(property)}" failed: ${sentence}.`),
        ),
        createEvidence(details, listQuotedWords(sentence!)),
      ]
    ),
    advice === null
      ? null
      : h("p", { class: "prose" }, advice.endsWith("?") ? advice : `${advice}.`),
    stderrExcerpt.length === 0
      ? null
      : h("pre", { class: "tester-text", tabindex: 0 }, stderrExcerpt.join("\n")),
    // Nothing may push the logs that show a violation off the first screen.
    reason === null ? createPacketStats(testRun) : null,
  );
}

function createPacketStats({ hasPackets, statsText }: TestRunReport): HTMLElement | null {
  return hasPackets ? h("p", { class: "prose muted" }, statsText.join(" ")) : null;
}

/** Shows a failed check's logs side by side, above what was typed and expected. */
function createEvidence(details: readonly string[], words: readonly string[]): HTMLElement {
  const createLine = (line: string) =>
    h(
      line.startsWith(" ") && words.some((word) => line.includes(word)) ? "mark" : "span",
      {},
      `${line}\n`,
    );
  const blocks = details.join("\n").split(/\n(?! )/).map((block) =>
    h("pre", { class: "tester-text" }, ...block.split("\n").map(createLine))
  );
  const createRow = (row: HTMLElement[]) => h("div", { class: "tester-evidence" }, ...row);
  return h("div", {}, createRow(blocks.slice(2)), createRow(blocks.slice(0, 2)));
}

function propertySection(testRun: TestRunReport): HTMLElement {
  const { findings, reason } = testRun;
  const rows = findings.map(({ sentence, ...finding }) => ({
    ...finding,
    evidence: sentence === null || finding.property === reason
      ? null
      : `${finding.outcome === "violated" ? `✗ ${sentence}` : capitalize(sentence)}.`,
  }));
  return sectionElement(
    "properties",
    "Properties",
    createPropertyTable(rows),
    reason === null ? null : createPacketStats(testRun),
  );
}

function messageSection(testRun: TestRunReport): HTMLElement | null {
  if (testRun.events.length === 0) return null;
  return sectionElement(
    "messages",
    testRun.hasPackets ? "Packets and stderr" : "Messages and stderr",
    testRun.isComplete ? null : h(
      "p",
      { class: "legend muted" },
      "There was too much output to keep, so later messages or lines of stderr are missing.",
    ),
    createMessageDiagram(testRun),
  );
}

function costSection(testRun: TestRunReport): HTMLElement | null {
  const { summary, statsText, requests } = testRun;
  if (requests.length === 0) return null;
  const requestCount = sumBy(summary.requests, ({ asked }) => asked);
  const messageTypeRows = Object.entries(summary.messageTypes)
    .map(([type, count]) => [type, formatCount(count), formatAverage(count, requestCount)]);
  const table = (caption: string, header: readonly string[], rows: readonly string[][]) =>
    rows.length === 0
      ? null
      : h("div", {}, h("h3", {}, caption), scrollBox(caption, dataTable(caption, header, rows)));
  return sectionElement(
    "cost",
    "Latency and cost",
    ...statsText.map((sentence) => h("p", { class: "prose" }, sentence)),
    h(
      "div",
      { class: "tester-tables" },
      table("Requests", ...requestTable(summary)),
      table("Messages between nodes", ["type", "sent", "per request"], messageTypeRows),
    ),
    createRequestChart(testRun).element,
  );
}
