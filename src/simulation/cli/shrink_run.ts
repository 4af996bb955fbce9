/**
 * Implements `--shrink`: finds the smallest run that fails in the same way as a given one, and
 * prints it.
 */

import { propertyTitle } from "../../base/property_title.ts";
import type { Terminal } from "../../cli/terminal/terminal.ts";
import type { SelectedRun } from "./campaign_plan.ts";
import { type FinishedRun, simulateRun } from "./finished_run.ts";
import { formatReplayCommand } from "./replay_command.ts";
import {
  areOptionsValid,
  createShrinkRules,
  findMinimalOptions,
  readSizeCounts,
} from "./run_command_line.ts";
import { type FailureTest, shrink } from "./shrink.ts";
import { Yielder } from "./yielder.ts";

/** The maximum number of candidates to try. */
const MAX_CANDIDATES = 2000;
/** The default budget of the search, in simulated events. Simulating them takes a few seconds. */
const DEFAULT_BUDGET_EVENTS = 1_000_000;

/** Searches for a smaller run that violates the same property, and prints it. */
export async function shrinkRun<Run extends FinishedRun>(
  selection: SelectedRun<Run>,
  terminal: Terminal,
): Promise<SelectedRun<Run>> {
  const { run: { options, verdict }, campaign, plan: { commandLine, bug } } = selection;
  const { shrinkBudgetEvents = DEFAULT_BUDGET_EVENTS } = commandLine;
  const property = campaign.isCaught(selection.run)
    ? bug!.caughtBy
    : verdict.violations[0]!.property;
  const findViolation = (run: Run) =>
    run.verdict.violations.find((violation) => violation.property === property);

  let smallest = selection;
  let triedCount = 0;
  let eventCount = 0;
  const yielder = new Yielder(
    campaign.stop,
    () => terminal.progress(`Shrinking: ${triedCount} runs tried`),
  );
  const stillFails: FailureTest = async ({ seed, options }) => {
    if (triedCount >= MAX_CANDIDATES || eventCount >= shrinkBudgetEvents) return null;
    if (!areOptionsValid(commandLine, options)) return false;
    const plan = commandLine.plan(options);
    const run = await simulateRun(plan, plan.getRunOptions(seed), yielder);
    if (run === null) return null;
    triedCount++;
    eventCount += run.result.events;
    if (findViolation(run) === undefined) return false;
    smallest = { run, campaign, plan, isShrunk: true };
    return true;
  };
  const initial = { seed: options.seed, options: findMinimalOptions(commandLine, options) };
  // Check the initial run first: a saved run may no longer fail, because its seed may now produce
  // different random numbers.
  if (await stillFails(initial)) {
    await shrink(initial, createShrinkRules(commandLine, initial), stillFails);
  }
  terminal.progress("");

  const { run, plan } = smallest;
  const { seed } = run.options;
  const { witness } = findViolation(run)!;
  const replay = formatReplayCommand(plan, seed);
  const sizes = readSizeCounts(commandLine, run.options);
  terminal.event({
    event: "shrunk",
    seed,
    property,
    witness,
    replay,
    ...sizes,
    runsTried: triedCount,
  });
  terminal.result(
    `The smallest of ${triedCount} runs tried: ${commandLine.describe(run.options)}: ` +
      `${propertyTitle(property)} was violated: ${witness}.`,
  );
  terminal.result(`  ${terminal.dim(replay)}`);
  return smallest;
}
