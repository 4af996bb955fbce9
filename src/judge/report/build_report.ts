/** Builds the report data for judged histories. */

import { plural } from "../../base/plural.ts";
import { createReportData, type Provenance, type ReportData } from "../../report/report_data.ts";
import type { HistoryReport, ReportedHistory } from "./history_report.ts";

export function buildJudgeReport(historyReport: HistoryReport, provenance: Provenance): ReportData {
  const { histories } = historyReport;
  return createReportData({
    title: histories.length === 1
      ? histories[0]!.name
      : plural(histories.length, "history", "histories"),
    provenance,
    summary: histories.flatMap(summarize),
    historyReport,
  });
}

/** Returns the sentences that a browser without JavaScript shows. */
function summarize({ name, verdict, notes, timelines }: ReportedHistory): string[] {
  const explanations = timelines.flatMap(({ explanation }) => explanation ?? []);
  return [`${name}: ${verdict}.`, ...explanations, ...notes];
}
