/** Builds a report from runs that were read from a folder. */

import type { EntryPattern } from "../../base/entry_pattern.ts";
import type { Terminal } from "../../cli/terminal/terminal.ts";
import { BUILD_DESCRIPTION } from "../../cli/version.ts";
import { maxMulticastCount } from "../../multicast/checkers/measures.ts";
import { buildMulticastReport, buildRunReport } from "../../multicast/cli/multicast_report.ts";
import {
  buildLoggedRunSummary,
  type CheckedLog,
  isUnusable,
} from "../../multicast/cli/run_verdicts.ts";
import { readTrace, TRACE_FILE } from "../../multicast/host/log_directory.ts";
import { reportedLinks } from "../../multicast/report/latency_report.ts";
import { commandLine, optionArgs } from "../../os/shell_quote.ts";
import type { MulticastRunReport, Provenance, ReportData } from "../../report/report_data.ts";
import type { RunSummary } from "../../report/run_event.ts";

/** The log folder, the order given with `--order`, and the path of the report. */
export interface LogSource {
  readonly dir: string;
  readonly order?: string | undefined;
  readonly pattern?: EntryPattern | undefined;
  readonly out?: string | undefined;
}

/**
 * Rebuilds the report of the original run, to the extent that `run.json` has the data.
 *
 * @param source The arguments with which `mpcomm report` would build this report.
 * @param onUnreadable Called if a `network.json` can't be read and is omitted from the report.
 */
export async function buildReportFromLogs(
  runs: readonly CheckedLog[],
  terminal: Terminal,
  source: LogSource,
  onUnreadable: () => void = () => {},
): Promise<ReportData> {
  const runReports: MulticastRunReport[] = [];
  const delayOrigins: (string | null)[] = [];
  for (const checkedLog of runs) {
    const { directory, run, damaged: damagedLogs, latencyOf, notes, uncheckableReason, logNames } =
      checkedLog.logged;
    const trace = await readTrace(directory, run.processes).catch((error: Error) => {
      terminal.event({
        event: "problem",
        file: `${directory}/${TRACE_FILE}`,
        line: 0,
        reason: error.message,
      });
      terminal.warn(error.message);
      onUnreadable();
      return null;
    });
    const { delays, origin } = reportedLinks(run, latencyOf, notes.delaysMs);
    delayOrigins.push(origin);
    runReports.push(
      await buildRunReport({
        summary: summarizeLoggedRun(checkedLog),
        checkResult: checkedLog.checkResult,
        // Unusable logs don't show which processes finished either.
        ...(isUnusable(checkedLog.logged)
          ? { run: { ...run, incomplete: new Set() }, damagedLogs: new Set() }
          : { run, damagedLogs }),
        names: notes.names,
        logNames,
        regions: notes.regions,
        problems: [
          ...isUnusable(checkedLog.logged) ? [`nothing can be checked: ${uncheckableReason}`] : [],
          ...notes.problems,
        ],
        delays,
        trace,
      }),
    );
  }
  return buildMulticastReport(
    runReports,
    buildProvenance(runs, source),
    delayOrigins.find((origin) => origin !== null) ?? null,
    { isPlanned: runs.every(({ logged }) => logged.notes.messagesPerPeer !== null) },
  );
}

/** Returns the run's summary, including the notes in `run.json`. */
function summarizeLoggedRun({ logged, checkResult, event }: CheckedLog): RunSummary {
  const { messagesPerPeer, senders, datagrams, bytes, isUnpaced } = logged.notes;
  return buildLoggedRunSummary(logged, checkResult, {
    messagesPerPeer: messagesPerPeer ?? maxMulticastCount(logged.run),
    ...(senders === null ? {} : { senders }),
    ...(datagrams === null || bytes === null ? {} : { traffic: { datagrams, bytes } }),
    measuresRate: isUnpaced,
    ...(event.demanded === undefined ? {} : { demanded: event.demanded }),
  });
}

/** Matches `--report` and its shell-quoted value. */
const REPORT_OPTION_PATTERN = / --report ([\w@%+=:,./-]+|('[^']*'|\\')+)/g;

/**
 * Returns the report's provenance. The provenance names the original command if rerunning that
 * command would produce exactly these runs, and otherwise `mpcomm report`.
 */
function buildProvenance(
  runs: readonly CheckedLog[],
  { dir, order, pattern, out }: LogSource,
): Provenance {
  const allNotes = runs.map(({ logged }) => logged.notes);
  const [command, ...otherCommands] = new Set(allNotes.map((notes) => notes.command));
  const facts = allNotes.find(({ facts }) => facts.length > 0)?.facts ?? [];
  const version = allNotes.find(({ version }) => version !== null)?.version ?? BUILD_DESCRIPTION;
  const isReproducible = command !== null && command !== undefined && otherCommands.length === 0 &&
    producesSameOrders(command, runs);
  if (isReproducible) return { version, command, facts };
  const commandFacts = [command, ...otherCommands].flatMap((originalCommand) =>
    originalCommand ?? []
  )
    .map((originalCommand) =>
      ["The logs were made by", originalCommand.replaceAll(REPORT_OPTION_PATTERN, "")] as const
    );
  const options = optionArgs({ "--order": order, "--pattern": pattern?.source, "--out": out });
  const args = ["mpcomm", "report", dir, ...options];
  return { version, command: commandLine(args), facts: [...facts, ...commandFacts] };
}

/** Returns whether the command produces runs of exactly these orders. */
function producesSameOrders(command: string, runs: readonly CheckedLog[]): boolean {
  const orders = runs.map(({ logged }) => logged.order);
  if (runs.some(({ logged }) => logged.metadata.order !== logged.order)) return false;
  const orderOption = / --order ([\w,-]+)/.exec(command)?.[1];
  return orderOption === undefined ||
    orderOption.split(",").sort().join() === orders.sort().join();
}
