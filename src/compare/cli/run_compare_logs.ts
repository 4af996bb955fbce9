/** Runs `mpcomm compare --logs`: checks existing logs. */

import { EXIT_FAILURE, EXIT_VIOLATED, inputError } from "../../cli/exit_codes.ts";
import type { Terminal } from "../../cli/terminal/terminal.ts";
import { firstBroken, promised } from "../../multicast/checkers/check_run.ts";
import type { Property } from "../../multicast/checkers/verdict.ts";
import { protectLogs } from "../../multicast/cli/protect_logs.ts";
import {
  type CheckedLog,
  checkLoggedRun,
  explainVerdicts,
  filterKnownOrders,
  reportSkipped,
  reportUncheckable,
  type RunResult,
} from "../../multicast/cli/run_verdicts.ts";
import { type LoggedRun, readRuns } from "../../multicast/host/log_directory.ts";
import { checkOutputFile, writeReport } from "../../report/cli/write_report.ts";
import { runTitle } from "../../report/run_event.ts";
import { formatRuns } from "../../report/run_table.ts";
import type { CompareLogsOptions } from "./compare_options.ts";

/** Checks the logs in a folder, and returns the exit code. */
export async function runCompareLogs(
  options: CompareLogsOptions,
  terminal: Terminal,
): Promise<number> {
  const { report, check } = options;
  if (report !== undefined) await checkOutputFile(report);
  const read = await readAll(options);
  if (report !== undefined) {
    await protectLogs(report, "--report", read.map(({ directory }) => directory));
  }
  const runs = filterKnownOrders(read, options.logs, terminal);
  const checked: CheckedLog[] = [];
  let code = 0;
  for (const logged of runs) {
    reportSkipped(logged, terminal);
    const log = checkLoggedRun(logged, check);
    checked.push(log);
    const { judgement, event } = log;
    terminal.event({ ...event });
    const title = runTitle(event);
    if (reportUncheckable(logged, title, terminal)) code = Math.max(code, EXIT_FAILURE);
    else {
      explainVerdicts(logged.order, judgement, terminal, { title, demanded: check });
      code = Math.max(code, runExitCode(check ?? promised(logged.order), judgement));
    }
  }
  if (code === EXIT_FAILURE && check === undefined && checked.some(hasOnlyDeliveries)) {
    terminal.print(
      "These logs have only deliveries. Use --check agreement,fifo,total to check what they show.",
    );
  }
  terminal.result(formatRuns(checked.map(({ event }) => event), terminal, terminal.tableWidth));
  if (report !== undefined) {
    const { loggedReport } = await import("./logged_report.ts");
    const { logs, order } = options;
    const source = { dir: logs, order: order?.[0], out: report };
    const data = await loggedReport(checked, terminal, source, () => {
      code = Math.max(code, EXIT_FAILURE);
    });
    await writeReport(report, data, terminal);
  }
  return code;
}

function hasOnlyDeliveries({ logged, event }: CheckedLog): boolean {
  return logged.uncheckable === null && event.rounds > 0 && event.messagesPerPeer === 0;
}

function runExitCode(demanded: readonly Property[], judgement: RunResult): number {
  if (firstBroken(demanded, judgement) !== null) return EXIT_VIOLATED;
  const isInconclusive = demanded.some((property) =>
    judgement.verdicts[property].outcome === "inconclusive"
  );
  return isInconclusive ? EXIT_FAILURE : 0;
}

async function readAll({ logs, order }: CompareLogsOptions): Promise<LoggedRun[]> {
  try {
    return await readRuns(logs, order?.[0]);
  } catch (error) {
    throw inputError(error, "--logs");
  }
}
