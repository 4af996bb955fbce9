/**
 * The report of a campaign of simulations other than those of ordered multicast: the run shown, and
 * its origin.
 *
 * @module
 */

import { commandLine } from "../../core/host/shell_quote.ts";
import type { Terminal } from "../../core/cli/terminal/terminal.ts";
import { BUILD } from "../../core/cli/version.ts";
import { writeReport } from "../../report/cli/write_report.ts";
import { REPORT_FORMAT, type ReportData } from "../../report/report_data.ts";
import type { ShownRun } from "../../report/simulated_run.ts";
import type { Mistake } from "./campaign_plan.ts";
import { grouped } from "../../report/model/event_words.ts";
import type { FinishedRun } from "./finished_run.ts";
import type { KeptRun } from "./keep_run.ts";
import { replayCommand } from "./replay_command.ts";
import { fewestWords } from "./spelling.ts";

/** The part of a report about one kind of run. */
export type ReportPart = Partial<Pick<ReportData, "ring" | "gossip" | "persistent" | "story">>;

/** What a report shows of a run. */
export interface RunDocument<Run> {
  /** What was run, briefly. */
  title(run: Run): string;
  part(run: Run, campaign: Omit<ShownRun, "properties">): ReportPart;
}

/** Writes a report of a campaign's run if the user wants one.
 *
 * @throws {Error} naming the file, if that can't be written. */
export async function reportCampaign<Run extends FinishedRun>(
  { run, plan, campaign: { options: { report: file }, tally }, isShrunk }: KeptRun<Run>,
  document: RunDocument<Run>,
  terminal: Terminal,
): Promise<void> {
  if (file === undefined) return;
  const { options: { seed }, result: { faults, traceHash } } = run;
  const { runs, failedRuns } = tally;
  const data = reportData({
    title: document.title(run),
    made: {
      version: BUILD,
      command: `${replayCommand(plan, seed)} ${commandLine(["--report", file])}`,
      facts: [
        ["Seed", String(seed)],
        ["Runs", countRuns(tally)],
        ...mistakeFacts(plan.bug),
        ["Options", commandLine(fewestWords(plan.spelling, run.options))],
        ["Trace hash", traceHash],
      ],
    },
    story: [describeOutcome(tally, run, isShrunk)],
    ...document.part(run, { seed, runs, failedRuns, counts: plan.rows(faults) }),
  });
  await writeReport(file, data, terminal);
}

/** A report without runs of ordered multicast. */
export function reportData(
  parts: Pick<ReportData, "title" | "made" | "story"> & ReportPart,
): ReportData {
  const nothing = { ring: null, gossip: null, persistent: null };
  return { format: REPORT_FORMAT, orders: [], ...nothing, ...parts };
}

/** The fact that a deliberate mistake was run, if one was. */
export function mistakeFacts(bug: Mistake | null): [name: string, value: string][] {
  return bug === null ? [] : [["Mistake", `${bug.name}: ${bug.explanation}`]];
}

/** Says whether the runs kept what was demanded.
 *
 * @param isShrunk Whether this run was made smaller than those of the campaign.
 * @param demand What that is, such as "promised property". */
export function describeOutcome(
  { runs, failedRuns }: Pick<ShownRun, "runs" | "failedRuns">,
  { options: { seed }, verdict: { violations } }: FinishedRun,
  isShrunk: boolean,
  demand = "promised property",
): string {
  const [all, some] = [grouped(runs), grouped(failedRuns)];
  if (isShrunk) {
    return `${runs === 1 ? "The run" : `${some} of ${all} runs`} violated a ${demand}. This is a ` +
      `smaller run with the same violation, with seed ${seed}.`;
  }
  if (violations.length === 0) {
    return runs === 1
      ? `The run with seed ${seed} violated no ${demand}.`
      : `None of the ${all} runs violated a ${demand}. This is the last one, with seed ${seed}.`;
  }
  return runs === 1
    ? `The run with seed ${seed} violated a ${demand}.`
    : `${some} of ${all} runs violated a ${demand}. This is one of them, with seed ${seed}.`;
}

/** Says how many runs there were, and how many of them failed. */
export function countRuns(
  { runs, failedRuns }: Pick<ShownRun, "runs" | "failedRuns">,
): string {
  return `${grouped(runs)}, of which ${grouped(failedRuns)} failed`;
}
