/** Builds the HTML report of a campaign's run, for all simulators except ordered multicast. */

import { formatInteger } from "../../base/plural.ts";
import { propertyTitle } from "../../base/property_title.ts";
import type { Terminal } from "../../cli/terminal/terminal.ts";
import { BUILD_DESCRIPTION } from "../../cli/version.ts";
import { commandLine } from "../../os/shell_quote.ts";
import { writeReport } from "../../report/cli/write_report.ts";
import { createReportData, type ReportData } from "../../report/report_data.ts";
import type { ReportedRun } from "../../report/simulated_run.ts";
import type { BugDescription, SelectedRun } from "./campaign_plan.ts";
import { describeSkipped, type FinishedRun } from "./finished_run.ts";
import { formatReplayCommand } from "./replay_command.ts";
import { findMinimalArgs } from "./run_command_line.ts";

/** The simulator-specific part of a report. */
export type ReportPart = Partial<
  Pick<ReportData, "ring" | "gossip" | "persistent" | "listedRun" | "summary">
>;

/** Converts a run to the contents of its report. */
export interface RunReporter<Run> {
  /** Returns a short description of the run. */
  title(run: Run): string;
  createPart(run: Run, campaign: Omit<ReportedRun, "properties">): ReportPart;
}

/**
 * Writes the report of a campaign's run, if the user asked for one.
 *
 * @throws {Error} if the file can't be written. The message includes the file's name.
 */
export async function reportCampaign<Run extends FinishedRun>(
  { run, plan, campaign: { options: { report: file }, tally }, isShrunk }: SelectedRun<Run>,
  reporter: RunReporter<Run>,
  terminal: Terminal,
): Promise<void> {
  if (file === undefined) return;
  const { options: { seed }, result: { faults, traceHash } } = run;
  const { runs, failedRuns } = tally;
  const data = createReportData({
    title: reporter.title(run),
    provenance: {
      version: BUILD_DESCRIPTION,
      command: `${formatReplayCommand(plan, seed)} ${commandLine(["--report", file])}`,
      facts: [
        ["Seed", String(seed)],
        ["Runs", formatRunCounts(tally)],
        ...listBugFacts(plan.bug),
        ["Options", commandLine(findMinimalArgs(plan.commandLine, run.options))],
        ["Trace hash", traceHash],
      ],
    },
    summary: [
      describeOutcome(tally, run, isShrunk),
      ...listSkippedEvents(run),
      ...listMissedGoals(run),
    ],
    ...reporter.createPart(run, { seed, runs, failedRuns, counts: plan.listCountRows(faults) }),
  });
  await writeReport(file, data, terminal);
}

/** Returns the report's row about the planted bug, if there is one. */
export function listBugFacts(bug: BugDescription | null): [name: string, value: string][] {
  return bug === null ? [] : [["Planted bug", `${bug.name}: ${bug.explanation}`]];
}

/**
 * Returns a sentence about how many runs failed, and which run the report shows.
 *
 * @param isShrunk Whether the run shown is the result of shrinking.
 * @param propertyNoun The term for a checked property, such as "promised property".
 */
export function describeOutcome(
  { runs, failedRuns }: Pick<ReportedRun, "runs" | "failedRuns">,
  { options: { seed }, verdict: { violations } }: FinishedRun,
  isShrunk: boolean,
  propertyNoun = "promised property",
): string {
  const runsText = formatInteger(runs);
  const failedText = formatInteger(failedRuns);
  if (isShrunk) {
    return `${
      runs === 1 ? "The run" : `${failedText} of ${runsText} runs`
    } violated a ${propertyNoun}. This is a ` +
      `smaller run with the same violation, with seed ${seed}.`;
  }
  if (violations.length === 0) {
    return runs === 1
      ? `The run with seed ${seed} violated no ${propertyNoun}.`
      : `None of the ${runsText} runs violated a ${propertyNoun}. This is the last one, with seed ${seed}.`;
  }
  return runs === 1
    ? `The run with seed ${seed} violated a ${propertyNoun}.`
    : `${failedText} of ${runsText} runs violated a ${propertyNoun}. This is one of them, with seed ${seed}.`;
}

/** Returns a sentence for each planned event that had no effect. */
export function listSkippedEvents({ result: { skipped = [] } }: FinishedRun): string[] {
  return skipped.map((event) => `The ${describeSkipped(event)}.`);
}

function listMissedGoals({ verdict: { missedGoals = [] } }: FinishedRun): string[] {
  return missedGoals.map(({ property, witness }) =>
    `The run missed the goal for ${propertyTitle(property)}: ${witness}.`
  );
}

/** Formats the number of runs and of failed runs. */
export function formatRunCounts(
  { runs, failedRuns }: Pick<ReportedRun, "runs" | "failedRuns">,
): string {
  return `${formatInteger(runs)}, of which ${formatInteger(failedRuns)} failed`;
}
