/** Converts runs to explicit command lines, which need no `--swarm`. */

import { UsageError } from "../../cli/exit_codes.ts";
import type { RunCommandLine } from "./campaign_plan.ts";
import type { FinishedRun } from "./finished_run.ts";
import { checkDelays, type OptionValues } from "./knobs.ts";
import type { ShrinkCandidate, ShrinkRules } from "./shrink.ts";

/** Returns whether the command line accepts these options together. */
export function areOptionsValid<Run extends FinishedRun>(
  { check }: RunCommandLine<Run>,
  options: OptionValues,
): boolean {
  try {
    checkDelays(options);
    check?.(options);
    return true;
  } catch (error) {
    if (error instanceof UsageError) return false;
    throw error;
  }
}

/** Returns the rules for shrinking a run with these options. */
export function createShrinkRules<Run extends FinishedRun>(
  { knobs, shrinkMinimums, plan }: RunCommandLine<Run>,
  { seed, options }: ShrinkCandidate,
): ShrinkRules {
  const sizeOptions = Object.fromEntries(
    Object.keys(shrinkMinimums).map((flag) => [flag, options[flag]]),
  );
  return { knobs, shrinkMinimums, defaults: knobs.read(plan(sizeOptions).getRunOptions(seed)) };
}

/** Returns the run's size knobs that are plain counts, for JSON output. */
export function readSizeCounts<Run extends FinishedRun>(
  { knobs, shrinkMinimums, peersField = "peers" }: RunCommandLine<Run>,
  run: Run["options"],
): Readonly<Record<string, number>> {
  const values = Object.entries(knobs.read(run) as Readonly<Record<string, number>>);
  const counts = values.filter(([flag, value]) =>
    flag in shrinkMinimums && knobs.isCount(flag, value)
  );
  const fieldOf = (flag: string) => flag === "--peers" ? peersField : flag.slice(2);
  return Object.fromEntries(counts.map(([flag, value]) => [fieldOf(flag), value]));
}

/** Returns all options of a run, including those that have their default. */
export function readAllOptions<Run extends FinishedRun>(
  { knobs, otherOptions }: RunCommandLine<Run>,
  run: Run["options"],
): OptionValues {
  return { ...knobs.read(run), ...otherOptions?.(run) };
}

/** Returns the command-line arguments of each option. */
export function toOptionArgs<Run extends FinishedRun>(
  { knobs }: RunCommandLine<Run>,
  options: OptionValues,
): string[][] {
  return Object.entries(options).map(([name, value]) => {
    const args = knobs.toArgs({ [name]: value });
    if (args.length > 0) return args;
    return value === true ? [`--${name}`] : [`--${name}`, String(value)];
  });
}

/** Returns a minimal set of options that reproduces the run. */
export function findMinimalOptions<Run extends FinishedRun>(
  commandLine: RunCommandLine<Run>,
  run: Run["options"],
): OptionValues {
  const fingerprint = (candidate: Run["options"]) => {
    const { knobs, otherOptions } = commandLine;
    return JSON.stringify([knobs.toArgs(knobs.read(candidate)), otherOptions?.(candidate)]);
  };
  const expected = fingerprint(run);
  let options = readAllOptions(commandLine, run);
  for (const flag of Object.keys(options)) {
    if (flag in commandLine.shrinkMinimums) continue;
    const { [flag]: _, ...reducedOptions } = options;
    if (fingerprint(commandLine.plan(reducedOptions).getRunOptions(run.seed)) === expected) {
      options = reducedOptions;
    }
  }
  return options;
}

/** Returns the arguments of a minimal command line for a run. */
export function findMinimalArgs<Run extends FinishedRun>(
  commandLine: RunCommandLine<Run>,
  run: Run["options"],
): string[] {
  return toOptionArgs(commandLine, findMinimalOptions(commandLine, run)).flat();
}
