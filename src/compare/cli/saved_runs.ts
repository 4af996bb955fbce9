/** Saves the logs and the report of an experiment. */

import { type Address, formatAddress } from "../../base/address.ts";
import type { Order } from "../../base/process.ts";
import type { Terminal } from "../../cli/terminal/terminal.ts";
import { BUILD_DESCRIPTION } from "../../cli/version.ts";
import { buildMulticastReport, buildRunReport } from "../../multicast/cli/multicast_report.ts";
import type { RunResult } from "../../multicast/cli/summarize_run.ts";
import type { RunNotes } from "../../multicast/history/run_notes.ts";
import { roundFolder, writeRun } from "../../multicast/host/run_folder.ts";
import { reportedLinks } from "../../multicast/report/latency_report.ts";
import { commandLine, optionArgs } from "../../os/shell_quote.ts";
import { checkOutputFile, writeReport } from "../../report/cli/write_report.ts";
import type { MulticastRunReport, ReportData } from "../../report/report_data.ts";
import type { RunSummary } from "../../report/run_event.ts";
import type { ComparedRun } from "../host/comparison.ts";
import type { Problem } from "../host/peer_link.ts";
import { type Experiment, experimentArgs, experimentFacts } from "./format_experiment.ts";
import { readLabProvenance } from "./lab_messages.ts";

/** The output paths of an experiment. */
export interface OutputPaths {
  /** The folder for logs, if any. */
  readonly out: string | undefined;
  /** The path of the report, if any. */
  readonly report: string | undefined;
}

export interface SavedRunsOptions extends OutputPaths {
  readonly experiment: Experiment;
  readonly manager: Address;
  /** Whether the live page needs a report, even if no report file is written. */
  readonly hasLivePage?: boolean;
}

/** A run and its check results. */
export interface CheckedRun {
  readonly order: Order;
  readonly compared: ComparedRun;
  readonly checkResult: RunResult;
  readonly event: RunSummary;
  /** Why the run ended early, if it did. */
  readonly cutShortProblem?: string | undefined;
}

/**
 * Returns the output paths of the experiment with this number, so that successive experiments don't
 * overwrite each other: `logs` and `r.html`, then `logs/round-2` and `r-2.html`.
 *
 * @throws {UsageError} if the report of a later experiment can't be written.
 */
export async function roundPaths(
  { out, report }: OutputPaths,
  round: number,
): Promise<OutputPaths> {
  if (round === 1) return { out, report };
  return {
    out: out && roundFolder(out, round),
    report: report && await roundReportPath(report, round),
  };
}

async function roundReportPath(firstPath: string, round: number): Promise<string> {
  const info = await Deno.stat(firstPath).catch(() => null);
  if (info !== null && !info.isFile) return firstPath; // All reports go to the same pipe or device.
  const path = firstPath.replace(/(?<=[^/])(\.[^./]*)?$/, `-${round}$1`);
  await checkOutputFile(path);
  return path;
}

export class SavedRuns {
  readonly #options: SavedRunsOptions;
  readonly #date = formatDate(new Date());
  readonly #runReports: MulticastRunReport[] = [];
  #linksOrigin: string | null = null;

  constructor(options: SavedRunsOptions) {
    this.#options = options;
  }

  /** Writes the logs of a run if requested, and builds its section of the report. */
  async add(checkedRun: CheckedRun): Promise<void> {
    const { order, compared, cutShortProblem } = checkedRun;
    const { out, report, hasLivePage = false } = this.#options;
    const { run, latencyOf, trace } = compared;
    // Leave out the processes that only waited for others.
    const problems = compared.problems.filter(({ isCulprit }) => isCulprit).map(describeProblem);
    if (cutShortProblem !== undefined) problems.unshift(cutShortProblem);
    if (report !== undefined || hasLivePage) await this.#addToReport(checkedRun, problems);
    if (out === undefined) return;
    const { outstanding, seed } = this.#options.experiment;
    const metadata = { order, outstanding, seed, ...this.#buildNotes(compared), problems };
    await writeRun(out, order, run.journals.values(), { ...run, latencyOf, metadata }, trace);
  }

  async #addToReport(
    { compared, checkResult, event: summary }: CheckedRun,
    problems: readonly string[],
  ): Promise<void> {
    const { run, names, latencyOf, regions, delays, trace } = compared;
    const linkDelays = reportedLinks(run, latencyOf, delays);
    this.#linksOrigin ??= linkDelays.origin;
    this.#runReports.push(
      await buildRunReport({
        summary,
        checkResult,
        run,
        names,
        regions,
        problems,
        delays: linkDelays.delays,
        trace,
      }),
    );
  }

  /** Returns the report on the runs so far. */
  buildReport(): ReportData {
    const provenance = {
      version: BUILD_DESCRIPTION,
      command: this.#formatCommand(),
      facts: this.#buildFacts(),
    };
    return buildMulticastReport(this.#runReports, provenance, this.#linksOrigin);
  }

  /**
   * Writes the report if requested.
   *
   * @throws {Error} naming the file, if it can't be written.
   */
  async finish(terminal: Terminal): Promise<void> {
    const { report } = this.#options;
    if (report !== undefined) await writeReport(report, this.buildReport(), terminal);
  }

  #buildNotes(compared: ComparedRun): Partial<RunNotes> {
    const {
      run,
      names,
      regions,
      delays,
      traffic,
      clockJumpMs,
      overflowDrops,
      corrupted,
      exitedProcesses,
    } = compared;
    const { paths, busyRates } = compared;
    const { experiment } = this.#options;
    const { messages, senders = run.processes, interval } = experiment;
    return {
      messagesPerPeer: messages,
      ...(senders < run.processes ? { senders } : {}),
      isUnpaced: interval.maxMs === 0,
      names,
      regions,
      delaysMs: delays,
      ...traffic,
      ...(clockJumpMs === 0 ? {} : { clockJumpMs }),
      ...(overflowDrops === 0 ? {} : { overflowed: overflowDrops }),
      ...(paths.length === 0 ? {} : { paths }),
      ...(busyRates.every((rate) => rate === null) ? {} : { busyRates }),
      ...(corrupted.size === 0 ? {} : { corrupted: [...corrupted] }),
      ...(exitedProcesses.size === 0 ? {} : { ended: [...exitedProcesses] }),
      version: BUILD_DESCRIPTION,
      command: this.#formatCommand(),
      facts: this.#buildFacts(),
    };
  }

  #formatCommand(): string {
    const { experiment, manager, report } = this.#options;
    return readLabProvenance()?.command ?? commandLine([
      "mpcomm",
      "compare",
      "--manager",
      formatAddress(manager),
      ...experimentArgs(experiment),
      ...optionArgs({ "--report": report }),
    ]);
  }

  #buildFacts(): RunNotes["facts"] {
    return [
      ...experimentFacts(this.#options.experiment),
      ...readLabProvenance()?.facts ?? [],
      ["Date", this.#date],
    ];
  }
}

export function describeProblem({ process, name, reason }: Problem): string {
  return `process ${process} (${name}) ${reason}`;
}

/** Formats a date in UTC, to the second. */
function formatDate(date: Date): string {
  return date.toISOString().replace("T", " ").replace(/\.\d+Z$/, " UTC");
}
