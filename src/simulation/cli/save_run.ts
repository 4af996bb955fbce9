/**
 * Saves a run with its random numbers, so that it can be replayed even if the meaning of its seed
 * changes.
 */

import { oneLine } from "../../core/cli/quote.ts";
import type { Terminal } from "../../core/cli/terminal/terminal.ts";
import { BUILD } from "../../core/cli/version.ts";
import { assert } from "../../core/protocol/assert.ts";
import type { FileKind } from "../../report/cli/write_report.ts";
import { type SavedRun, TRACE_BEGINNING, writeRun } from "../host/trace_file.ts";
import { TraceDraws } from "../simulator/trace_draws.ts";
import type { FinishedRun } from "./finished_run.ts";
import type { KeptRun } from "./campaign_plan.ts";
import { Turns } from "./turns.ts";
import { markRun, marksEvery } from "./run_marks.ts";
import { allOptions, optionWords } from "./spelling.ts";

/** Identifies saved runs, so that `--save` overwrites no other kind of file. */
export const SAVED_RUN: FileKind = { beginning: TRACE_BEGINNING, name: "a saved run" };

/**
 * Saves a run, and prints the file's name.
 *
 * @throws {Error} naming the file, if it can't be written.
 */
export async function saveRun<Run extends FinishedRun>(
  file: string,
  kept: KeptRun<Run>,
  terminal: Terminal,
): Promise<void> {
  // Not interruptible: the user wants the results of an interrupted campaign too.
  const neverAborted = new AbortController().signal;
  const yielder = new Turns(neverAborted, () => terminal.progress("Saving the run"));
  const saved = await savedRun(kept, yielder);
  terminal.progress("");
  await writeRun(file, saved);
  const { seed } = kept.run.options;
  terminal.event({ event: "saved", file, seed });
  terminal.say(`Saved run: ${file}`);
}

/** Simulates a run again, and records the random numbers that it draws. */
export async function savedRun<Run extends FinishedRun>(
  { run, plan }: Pick<KeptRun<Run>, "run" | "plan">,
  yielder: Turns,
): Promise<SavedRun> {
  const { options, result, verdict } = run;
  const { draws: earlierDraws } = options;
  const draws = new TraceDraws(
    options.seed,
    earlierDraws instanceof TraceDraws ? earlierDraws.noted : {},
  );
  const simulation = plan.simulate({ ...options, draws });
  const args = optionWords(plan.spelling, allOptions(plan.spelling, options));
  const every = marksEvery(result.events);
  const hashes = await markRun(simulation, every, yielder);
  assert(
    simulation.traceHash === result.traceHash,
    "recording a run's random numbers doesn't change the run",
  );
  return {
    version: BUILD,
    protocol: plan.protocol,
    seed: options.seed,
    options: [
      ...(plan.bug === null ? [] : [`--bug=${plan.bug.name}`]),
      ...args.map((option) => option.join("=")),
    ],
    topology: plan.spelling.topology?.() ?? null,
    violations: verdict.violations.map(({ property, witness }) => ({
      property,
      witness: oneLine(witness),
    })),
    traceHash: result.traceHash,
    marks: { every, hashes },
    streams: draws.noted,
  };
}
