/** Builds the report of a test run. If it has deliveries, it includes the same diagrams as `compare`. */

import { basename, dirname } from "node:path";
import { BUILD_DESCRIPTION } from "../../cli/version.ts";
import { buildRunReport } from "../../multicast/cli/multicast_report.ts";
import { buildRunSummary } from "../../multicast/cli/summarize_run.ts";
import { ownVariable } from "../../os/environment.ts";
import { chooseIndexFile } from "../../report/cli/write_report.ts";
import {
  createReportData,
  type MulticastRunReport,
  type ReportData,
} from "../../report/report_data.ts";
import { REPORTED_PROPERTIES } from "../../report/run_event.ts";
import type { CheckedDeliveries } from "../checkers/multicast.ts";
import { buildTestRunReport, unescapeQuotes } from "../report/test_run_report.ts";
import type { CheckedRun } from "./checked_run.ts";
import { summarizeRun } from "./run_costs.ts";
import { describeProgram, describeSize, stderrLines, testCommandLine } from "./test_output.ts";

/** With `--grade`, tells the process of a test whose program it is testing. */
export const STUDENT_VARIABLE = "MPCOMM_STUDENT";

/** Builds the report. `verdictText` holds the sentences that state the verdict. */
export async function buildTestReport(
  run: CheckedRun,
  verdictText: readonly string[],
  file: string,
): Promise<ReportData> {
  const { test, warnings } = run;
  const summary = summarizeRun(run);
  const deliveries = run.checkDeliveries();
  const student = ownVariable(STUDENT_VARIABLE);
  // Grading makes the path absolute, and the teacher's folders mean nothing to a student.
  const scenario = test.scenario && basename(test.scenario);
  const title = `${test.workload}: ${describeProgram({ ...test, scenario })}`;
  const testRun = buildTestRunReport({
    ...run,
    stderrExcerpt: stderrLines(run),
    summary,
    statsText: run.describeStats(summary),
  });
  const sentences = [...verdictText, ...warnings.map(({ text }) => `Warning: ${text}`)];
  return createReportData({
    title: student === undefined ? title : `${student}, ${title}`,
    ...student !== undefined && { classIndex: await chooseIndexFile(dirname(file)) },
    provenance: {
      version: BUILD_DESCRIPTION,
      // A student's command must not overwrite the graded report.
      command: testCommandLine(test, ...student === undefined ? ["--report", file] : []),
      facts: [["Run", describeSize(test)], ["Seed", String(test.seed)]],
    },
    summary: testRun.hasPackets ? sentences.map(unescapeQuotes) : sentences,
    runs: deliveries === null ? [] : [await buildDeliveryReport(run, deliveries)],
    testRun,
  });
}

async function buildDeliveryReport(
  { findings, names: allNames }: CheckedRun,
  { run, checkResult }: CheckedDeliveries,
): Promise<MulticastRunReport> {
  const names = allNames.slice(0, run.processes);
  const title = run.textOf === undefined ? "Multicasts and deliveries" : "Log entries";
  const requiredProperties = REPORTED_PROPERTIES.filter((name) =>
    findings.some(({ property, isPromised }) => property === name && isPromised)
  );
  const summary = buildRunSummary({
    order: "none",
    demanded: requiredProperties,
    peers: run.processes,
    messagesPerPeer: 0,
    latencyOf: "last-delivery",
    measuresRate: false,
  }, checkResult);
  const report = await buildRunReport(
    { summary, checkResult, run, names, logNames: names, regions: [], delays: null, trace: null },
  );
  return {
    ...report,
    // The program doesn't use one of mpcomm's orders, so its claims are shown as the promised
    // properties.
    summary: { ...summary, order: title, promised: requiredProperties },
    verdicts: report.verdicts.map(({ isRequired = false, ...verdict }) => (
      { ...verdict, isPromised: isRequired }
    )),
    latency: null,
  };
}
