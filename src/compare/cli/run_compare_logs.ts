/** Runs `mpcomm compare --logs`: checks existing logs. */

import { UNKNOWN_ORDER } from "../../base/order_texts.ts";
import { EXIT_FAILURE, EXIT_VIOLATED, inputError } from "../../cli/exit_codes.ts";
import { escapeControls } from "../../cli/quote.ts";
import type { Terminal } from "../../cli/terminal/terminal.ts";
import { firstViolatedVerdict, promised } from "../../multicast/checkers/check_run.ts";
import { hasOnlyDeliveries, hasSendersAndNumbers } from "../../multicast/checkers/foreign_logs.ts";
import type { Property } from "../../multicast/checkers/verdict.ts";
import { isCutShortProblem } from "../../multicast/cli/cut_short.ts";
import { checkNotInputLog } from "../../multicast/cli/protect_logs.ts";
import {
  type CheckedLog,
  checkLoggedRun,
  explainVerdicts,
  filterKnownOrders,
  reportSkipped,
  reportUncheckable,
} from "../../multicast/cli/run_verdicts.ts";
import type { RunResult } from "../../multicast/cli/summarize_run.ts";
import { readRuns } from "../../multicast/host/log_directory.ts";
import { checkOutputFile, writeReport } from "../../report/cli/write_report.ts";
import { formatRunTitle } from "../../report/run_event.ts";
import type { CompareLogsOptions } from "./compare_options.ts";
import { isBrief, printResults } from "./print_results.ts";

/** Checks the logs in a folder, and returns the exit code. */
export async function runCompareLogs(
  options: CompareLogsOptions,
  terminal: Terminal,
): Promise<number> {
  const { logs, order, pattern, report, check } = options;
  if (report !== undefined) await checkOutputFile(report);
  const allRuns = await readRuns(logs, order?.[0], pattern)
    .catch((error) => Promise.reject(inputError(error, "--logs")));
  if (report !== undefined) {
    await checkNotInputLog(report, "--report", allRuns.map(({ directory }) => directory));
  }
  const runs = filterKnownOrders(allRuns, logs, terminal);
  const checkedLogs: CheckedLog[] = [];
  const explanations: string[] = [];
  let exitCode = 0;
  for (const loggedRun of runs) {
    reportSkipped(loggedRun, terminal);
    const checkedLog = checkLoggedRun(loggedRun, check);
    checkedLogs.push(checkedLog);
    const { checkResult, event } = checkedLog;
    // Scripts expect one of mpcomm's orders in the JSON, and check what it promises.
    const orderFields = event.order === UNKNOWN_ORDER
      ? { order: "none", orderUnknown: true, promised: event.demanded }
      : {};
    terminal.event({ ...event, ...orderFields });
    const title = formatRunTitle(event);
    const cutShortProblem = loggedRun.notes.problems.find(isCutShortProblem);
    if (cutShortProblem !== undefined) {
      terminal.result(`${title}: ${escapeControls(cutShortProblem)}.`);
    }
    if (reportUncheckable(loggedRun, title, terminal)) exitCode = Math.max(exitCode, EXIT_FAILURE);
    else {
      const { demanded } = event;
      const wording = { title, demanded, isBrief: isBrief(terminal) && runs.length > 1 };
      explanations.push(...explainVerdicts(loggedRun.order, checkResult, wording));
      exitCode = Math.max(
        exitCode,
        runExitCode(demanded ?? promised(loggedRun.order), checkResult),
      );
    }
  }
  const summaries = checkedLogs.map(({ event }) => event);
  printResults({ summaries, conclusion: [], explanations }, terminal);
  const promisesTooMuch = ({ logged, event }: CheckedLog): boolean =>
    event.demanded === undefined && hasOnlyDeliveries(logged);
  if (exitCode === EXIT_FAILURE && checkedLogs.some(promisesTooMuch)) {
    const properties = runs.every(hasSendersAndNumbers)
      ? "agreement,fifo,total"
      : "agreement,total";
    terminal.print(
      `These logs have only deliveries. Use --check ${properties} to check what they show.`,
    );
  }
  if (report !== undefined) {
    const { buildReportFromLogs } = await import("./logged_report.ts");
    const source = { dir: logs, order: order?.[0], pattern, out: report };
    const reportData = await buildReportFromLogs(checkedLogs, terminal, source, () => {
      exitCode = Math.max(exitCode, EXIT_FAILURE);
    });
    await writeReport(report, reportData, terminal);
  }
  return exitCode;
}

function runExitCode(requiredProperties: readonly Property[], checkResult: RunResult): number {
  if (firstViolatedVerdict(requiredProperties, checkResult) !== null) return EXIT_VIOLATED;
  const isInconclusive = requiredProperties.some((property) =>
    checkResult.verdicts[property].outcome === "inconclusive"
  );
  return isInconclusive ? EXIT_FAILURE : 0;
}
