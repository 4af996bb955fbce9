/**
 * Runs `mpcomm report`: reads and checks the logs, then writes the HTML report and the ShiViz file.
 */

import type { EntryPattern } from "../../base/entry_pattern.ts";
import { formatInteger } from "../../base/plural.ts";
import type { Order } from "../../base/process.ts";
import { inputError, UsageError } from "../../cli/exit_codes.ts";
import type { OutputOptions } from "../../cli/options.ts";
import type { Terminal } from "../../cli/terminal/terminal.ts";
import { buildReportFromLogs } from "../../compare/cli/logged_report.ts";
import { SHIVIZ_HEADER } from "../../history/log_format.ts";
import { checkNotInputLog } from "../../multicast/cli/protect_logs.ts";
import {
  type CheckedLog,
  checkLoggedRun,
  filterKnownOrders,
  isUnusable,
  reportSkipped,
  reportUncheckable,
} from "../../multicast/cli/run_verdicts.ts";
import type { LoggedRun } from "../../multicast/history/log_folder.ts";
import { readRuns } from "../../multicast/host/log_directory.ts";
import { exportShiviz } from "../../multicast/report/shiviz.ts";
import { resolvePath } from "../../os/files.ts";
import { checkOutputFile, writeOutputFile, writeReport } from "../../report/cli/write_report.ts";
import { formatRunTitle } from "../../report/run_event.ts";

const SHIVIZ_FILE_TYPE = { prefix: SHIVIZ_HEADER, name: "a file for ShiViz" };

export interface ReportOptions extends OutputOptions {
  readonly dir: string;
  readonly out: string | undefined;
  readonly shiviz: string | undefined;
  readonly order: Order | undefined;
  readonly pattern: EntryPattern | undefined;
}

/** Writes the files and returns the exit code. */
export async function runReport(options: ReportOptions, terminal: Terminal): Promise<number> {
  const { dir, shiviz } = options;
  const loggedRuns = await readLoggedRuns(options);
  const folder = dir.replace(/(?<=.)\/+$/, "");
  const htmlPath = options.out ?? (shiviz === undefined ? `${folder}/report.html` : undefined);
  const runFolders = loggedRuns.map(({ directory }) => directory);
  if (htmlPath !== undefined) {
    await checkNotInputLog(htmlPath, "--out", runFolders);
    await checkOutputFile(htmlPath, "--out");
  }
  if (shiviz !== undefined) {
    await checkNotInputLog(shiviz, "--shiviz", runFolders);
    await checkOutputFile(shiviz, "--shiviz", SHIVIZ_FILE_TYPE);
  }
  if (
    htmlPath !== undefined && shiviz !== undefined &&
    resolvePath(htmlPath) === resolvePath(shiviz)
  ) {
    throw new UsageError(`--shiviz: ${shiviz} is already the file for the page`);
  }
  const runs = selectRuns(filterKnownOrders(loggedRuns, dir, terminal), options);
  if (shiviz !== undefined && runs.some(({ entryRun }) => entryRun !== undefined)) {
    throw new UsageError(
      "--shiviz: These logs are compared as text, so they have no events to draw",
    );
  }
  for (const run of runs) reportSkipped(run, terminal);
  // The ShiViz export may reject the logs, so run it before writing anything.
  const shivizExport = shiviz === undefined ? null : { file: shiviz, ...toShiviz(runs) };
  let isComplete = runs.every(isFullyRead);
  if (htmlPath !== undefined) {
    const checkedLogs: CheckedLog[] = [];
    for (const [i, run] of runs.entries()) {
      terminal.progress(
        `Checking ${formatRunTitle({ order: run.order })}: ${i + 1} of ${runs.length}`,
      );
      const log = checkLoggedRun(run);
      reportUncheckable(run, formatRunTitle(log.event), terminal);
      checkedLogs.push(log);
    }
    terminal.progress("");
    const data = await buildReportFromLogs(
      checkedLogs,
      terminal,
      options,
      () => isComplete = false,
    );
    await writeReport(htmlPath, data, terminal);
  }
  if (shivizExport !== null) await writeShiviz(shivizExport, terminal);
  if (isComplete) return 0;
  terminal.error("the result is incomplete, because some of the input can't be read or checked");
  return 1;
}

/**
 * Whether the run has events to check and no input was skipped. This can be true even if the run
 * ended early.
 */
function isFullyRead(run: LoggedRun): boolean {
  return !isUnusable(run) && run.damaged.size === 0 && run.unobservedReason === null;
}

async function readLoggedRuns({ dir, order, pattern }: ReportOptions): Promise<LoggedRun[]> {
  try {
    return await readRuns(dir, order, pattern);
  } catch (error) {
    throw inputError(error);
  }
}

function selectRuns(
  runs: readonly LoggedRun[],
  { dir, order }: ReportOptions,
): readonly LoggedRun[] {
  const selectedRuns = order === undefined ? runs : runs.filter((run) => run.order === order);
  if (selectedRuns.length > 0) return selectedRuns;
  const orders = runs.map((run) => run.order).join(", ");
  throw new UsageError(`--order: There are no logs of ${order} in ${dir}: there are ${orders}`);
}

type ShivizExport = ReturnType<typeof exportShiviz>;

function toShiviz(runs: readonly LoggedRun[]): ShivizExport {
  const shivizExport = exportShiviz(
    runs.map(({ order, run, latencyOf, notes }) => ({
      title: order,
      run,
      sharesClock: latencyOf === "last-delivery",
      names: notes.names,
    })),
  );
  if (shivizExport.runs.length === 0) {
    throw new UsageError("--shiviz: There are no events in the logs");
  }
  return shivizExport;
}

async function writeShiviz(
  { file, text, runs: exportedRuns }: ShivizExport & { readonly file: string },
  terminal: Terminal,
): Promise<void> {
  await writeOutputFile(file, text);
  terminal.event({ event: "shiviz", file, runs: exportedRuns });
  terminal.print(`For ShiViz: ${file}`);
  const truncatedRuns = exportedRuns.filter(({ events, total }) => events < total);
  for (const { title, events, total } of truncatedRuns) {
    const includedCount = formatInteger(events);
    const totalCount = formatInteger(total);
    terminal.print(
      `${title}: only the first ${includedCount} of ${totalCount} events are included.`,
    );
  }
  if (truncatedRuns.length > 0 && exportedRuns.length > 1) {
    terminal.print("Use --order to include only one run, and more of its events.");
  }
}
