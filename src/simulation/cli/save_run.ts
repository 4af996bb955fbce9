/**
 * Saves a run with its random numbers, so that it can be replayed even if the meaning of its seed
 * changes.
 */

import { assert } from "../../base/assert.ts";
import { oneLine } from "../../cli/quote.ts";
import type { Terminal } from "../../cli/terminal/terminal.ts";
import { BUILD_DESCRIPTION } from "../../cli/version.ts";
import type { OutputFileType } from "../../report/cli/write_report.ts";
import { SAVED_RUN_PREFIX, type SavedRun, writeSavedRun } from "../host/saved_run_file.ts";
import { RecordingStreamSource } from "../simulator/recording_stream_source.ts";
import type { SelectedRun } from "./campaign_plan.ts";
import { checkpointInterval, recordCheckpoints } from "./checkpoints.ts";
import type { FinishedRun } from "./finished_run.ts";
import { readAllOptions, toOptionArgs } from "./run_command_line.ts";
import { Yielder } from "./yielder.ts";

/** Identifies saved runs, so that `--save` overwrites no other kind of file. */
export const SAVED_RUN_FILE_KIND: OutputFileType = {
  prefix: SAVED_RUN_PREFIX,
  name: "a saved run",
};

/**
 * Saves a run, and prints the file's name.
 *
 * @throws {Error} if the file can't be written. The message includes the file's name.
 */
export async function saveRun<Run extends FinishedRun>(
  file: string,
  selection: SelectedRun<Run>,
  terminal: Terminal,
): Promise<void> {
  // Saving can't be interrupted, because the user also wants the results of an interrupted
  // campaign.
  const neverAborted = new AbortController().signal;
  const yielder = new Yielder(neverAborted, () => terminal.progress("Saving the run"));
  const savedRun = await recordRun(selection, yielder);
  terminal.progress("");
  await writeSavedRun(file, savedRun);
  const { seed } = selection.run.options;
  terminal.event({ event: "saved", file, seed });
  terminal.print(`Saved run: ${file}`);
}

/** Simulates a run again, and records the random numbers that it draws. */
export async function recordRun<Run extends FinishedRun>(
  { run, plan }: Pick<SelectedRun<Run>, "run" | "plan">,
  yielder: Yielder,
): Promise<SavedRun> {
  const { options, result, verdict } = run;
  const { draws: earlierDraws } = options;
  const draws = new RecordingStreamSource(
    options.seed,
    earlierDraws instanceof RecordingStreamSource ? earlierDraws.recordedStates : {},
  );
  const simulation = plan.simulate({ ...options, draws });
  const args = toOptionArgs(plan.commandLine, readAllOptions(plan.commandLine, options));
  const eventsPerCheckpoint = checkpointInterval(result.events);
  const hashes = await recordCheckpoints(simulation, eventsPerCheckpoint, yielder);
  assert(
    simulation.traceHash === result.traceHash,
    "recording a run's random numbers doesn't change the run",
  );
  return {
    version: BUILD_DESCRIPTION,
    protocol: plan.protocol,
    seed: options.seed,
    options: [
      ...(plan.bug === null ? [] : [`--bug=${plan.bug.name}`]),
      ...args.map((option) => option.join("=")),
    ],
    topology: plan.commandLine.topology?.() ?? null,
    violations: verdict.violations.map(({ property, witness }) => ({
      property,
      witness: oneLine(witness),
    })),
    traceHash: result.traceHash,
    marks: { every: eventsPerCheckpoint, hashes },
    streams: draws.recordedStates,
  };
}
