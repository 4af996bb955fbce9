/** The sections of a test run's report: its verdict, its messages, and their cost. */

import { capitalize, formatAverage, formatCount } from "../../../report/model/formats.ts";
import { dataTable } from "../../../report/page/chart.ts";
import { h, sectionElement } from "../../../report/page/elements.ts";
import type { PageContext, Section } from "../../../report/page/section.ts";
import { outcomeMark } from "../../../report/page/verdict/outcome_mark.ts";
import { requestTable } from "../run_summary.ts";
import type { TestRunReport } from "../test_run_report.ts";
import { messageDiagram } from "./message_diagram.ts";
import { requestChart } from "./request_chart.ts";

export const TESTER_SECTIONS: readonly Section[] = [verdictSection, messageSection, costSection]
  .map((create) => (context) => {
    const testRun = context.report.testRun as TestRunReport | undefined;
    return testRun === undefined ? null : create(testRun, context);
  });

function verdictSection(testRun: TestRunReport, { report }: PageContext): HTMLElement {
  const { findings, reason, stderrExcerpt } = testRun;
  const advice = findings.find(({ property }) => property === reason)?.advice ?? null;
  const rows = findings.map(({ property, description, isPromised, outcome, sentence }) =>
    h(
      "tr",
      { "data-property": property },
      h("th", { scope: "row" }, property),
      h(
        "td",
        {},
        outcomeMark(outcome, isPromised),
        isPromised ? null : h("span", { class: "promise" }, " (not claimed)"),
      ),
      h(
        "td",
        {},
        h("span", { class: "muted" }, `${description}. `),
        sentence === null || property === reason
          ? null
          : `${outcome === "violated" ? `✗ ${sentence}` : capitalize(sentence)}.`,
      ),
    )
  );
  const header = ["property", "verdict", "meaning"].map((name) => h("th", { scope: "col" }, name));
  return sectionElement(
    "verdict",
    "Verdict",
    ...report.summary.map((sentence) => h("p", { class: "prose" }, h("strong", {}, sentence))),
    advice === null
      ? null
      : h("p", { class: "prose" }, advice.endsWith("?") ? advice : `${advice}.`),
    stderrExcerpt.length === 0
      ? null
      : h("pre", { class: "tester-text" }, stderrExcerpt.join("\n")),
    h(
      "div",
      { class: "scroll" },
      h(
        "table",
        { class: "data properties" },
        h("caption", { class: "unseen" }, "The properties and their verdicts"),
        h("thead", {}, h("tr", {}, ...header)),
        h("tbody", {}, ...rows),
      ),
    ),
  );
}

function messageSection(testRun: TestRunReport): HTMLElement {
  return sectionElement(
    "messages",
    "Messages and stderr",
    testRun.isComplete ? null : h(
      "p",
      { class: "legend muted" },
      "There was too much output to keep, so later messages or lines of stderr are missing.",
    ),
    messageDiagram(testRun),
  );
}

function costSection(testRun: TestRunReport): HTMLElement | null {
  const { summary, statsText, requests } = testRun;
  if (requests.length === 0) return null;
  const requestCount = summary.requests.reduce(
    (sum, { asked: requestCount }) => sum + requestCount,
    0,
  );
  const types = Object.entries(summary.messageTypes)
    .map(([type, count]) => [type, formatCount(count), formatAverage(count, requestCount)]);
  const table = (caption: string, header: readonly string[], rows: readonly string[][]) =>
    rows.length === 0
      ? null
      : h("div", { class: "scroll" }, h("h3", {}, caption), dataTable(caption, header, rows));
  return sectionElement(
    "cost",
    "Latency and cost",
    ...statsText.map((sentence) => h("p", { class: "prose" }, sentence)),
    h(
      "div",
      { class: "tester-tables" },
      table("Requests", ...requestTable(summary)),
      table("Messages between nodes", ["type", "sent", "per request"], types),
    ),
    requestChart(testRun).element,
  );
}
