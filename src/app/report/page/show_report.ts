/** Builds the sections of a report and puts them into the page. */

import { gossipSection } from "../../../gossip/report/page/gossip_section.ts";
import { historySection } from "../../../judge/report/page/history_section.ts";
import { persistentSection } from "../../../persistent/report/page/persistent_section.ts";
import { chooseInitialRun, findFailures } from "../../../report/model/featured_runs.ts";
import { diagramSection } from "../../../report/page/diagram/diagram_section.ts";
import { type Child, h } from "../../../report/page/elements.ts";
import { latencySection } from "../../../report/page/latency/latency_section.ts";
import { matrixSection } from "../../../report/page/matrix/matrix_section.ts";
import { withOrderTabs } from "../../../report/page/order_tabs.ts";
import { isLive, loadRuns, pageRoot } from "../../../report/page/page_data.ts";
import { provenanceSection } from "../../../report/page/provenance_section.ts";
import { type PageContext, type Section, Selection } from "../../../report/page/section.ts";
import { eventListSection, summarySection } from "../../../report/page/summary_section.ts";
import { createThemeButton } from "../../../report/page/theme.ts";
import { verdictSection } from "../../../report/page/verdict/verdict_table.ts";
import { multicastViolationBanner } from "../../../report/page/verdict/violation_banner.ts";
import type { ReportData } from "../../../report/report_data.ts";
import {
  TESTER_DETAIL_SECTIONS,
  testerVerdictSection,
} from "../../../tester/report/page/tester_sections.ts";
import type { TestRunReport } from "../../../tester/report/test_run_report.ts";
import { ringSection } from "../../../token_ring/report/page/ring_section.ts";

/**
 * Returns the sections, from top to bottom. A picture comes before the tables: the diagram of the
 * violation if a run failed, and otherwise the delivery matrices.
 */
function listSections({ runs, testRun }: ReportData): Section[] {
  const diagram = withOrderTabs(diagramSection);
  const { hasPackets, reason } = testRun as TestRunReport | undefined ?? {};
  const failures = runs.flatMap(findFailures);
  if (hasPackets || failures.some(({ property }) => property === reason)) {
    // The verdict is about the logs, which the matrix shows. The messages only explain it.
    return [
      testerVerdictSection,
      matrixSection,
      ...TESTER_DETAIL_SECTIONS,
      diagram,
      provenanceSection,
    ];
  }
  return [
    summarySection,
    eventListSection,
    testerVerdictSection,
    ...TESTER_DETAIL_SECTIONS,
    historySection,
    ringSection,
    gossipSection,
    persistentSection,
    ...(failures.length > 0
      ? [multicastViolationBanner, diagram, matrixSection, verdictSection]
      : [matrixSection, verdictSection, diagram]),
    latencySection,
    provenanceSection,
  ];
}

/** Replaces the content of the page with a report. */
export async function showReport(report: ReportData): Promise<void> {
  const context: PageContext = {
    report,
    runs: await loadRuns(report.runs),
    selection: new Selection(chooseInitialRun(report.runs)),
  };
  const sections = listSections(report).map((section) => section(context))
    .filter((element) => element !== null);
  document.title = `${report.title} - mpcomm`;
  const main = h("main", {}, ...sections);
  pageRoot().replaceChildren(renderHeader(report, main), main);
  // The live page that this replaces may have been scrolled.
  if (isLive()) scrollTo(0, 0);
}

function renderHeader({ title, classIndex }: ReportData, main: HTMLElement): HTMLElement {
  const sections = main.querySelectorAll<HTMLElement>("section[id]");
  return h(
    "header",
    {},
    h("h1", {}, title),
    createThemeButton(),
    h(
      "nav",
      { "aria-label": "Sections of the report" },
      classIndex === undefined ? null : h("a", { href: classIndex }, "← All students"),
      ...Array.from(sections, renderSectionLink),
    ),
  );
}

function renderSectionLink(section: HTMLElement): Child {
  const heading = section.querySelector("h2")?.textContent ?? section.id;
  return h("a", { href: `#${section.id}` }, heading);
}
