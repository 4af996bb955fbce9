/** Converts runs to explicit command lines, which need no `--swarm`. */

import { UsageError } from "../../core/cli/exit_codes.ts";
import type { SavedTopology } from "../host/trace_file.ts";
import { checkDelays } from "./campaign_options.ts";
import type { CampaignPlan } from "./campaign_plan.ts";
import type { FinishedRun } from "./finished_run.ts";
import type { Turned } from "./knobs.ts";
import type { Simplicity, StatedRun } from "./shrink.ts";

/** The part of `KnobSet` that this conversion needs. */
interface Knobs<Options> {
  read(run: Options): Turned;
  formatTurned(options: Turned): string[];
  accepts(flag: string, value: unknown): boolean;
  isCount(flag: string, value: number): boolean;
}

/** Describes how a simulator's runs map to command lines. */
export interface Spelling<Run extends FinishedRun> {
  readonly knobs: Knobs<Run["options"]>;
  /**
   * The knobs that determine a run's size, each with its smallest useful value. They are always
   * written out.
   */
  readonly sizes: Readonly<Record<string, number>>;
  /** Returns the options of a run that aren't knobs. */
  others?(run: Run["options"]): Turned;
  /** Returns the links between regions, if the run has any. */
  topology?(): SavedTopology | null;
  /** The budget for shrinking, in simulated events. */
  readonly shrinkingEvents?: number;
  /** Describes the size of a run in a few words. */
  describe(run: Run["options"]): string;
  /** Throws a UsageError if knobs contradict each other. The delays are checked separately. */
  check?(options: Turned): void;
  /** Returns the plan in which these options replace all options that describe a run. */
  plan(options: Turned): CampaignPlan<Run>;
}

/** Returns whether the command line accepts these options together. */
export function isAllowed<Run extends FinishedRun>(
  { check }: Spelling<Run>,
  options: Turned,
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
export function simplicityOf<Run extends FinishedRun>(
  { knobs, sizes, plan }: Spelling<Run>,
  { seed, turned: options }: StatedRun,
): Simplicity {
  const necessary = Object.fromEntries(Object.keys(sizes).map((flag) => [flag, options[flag]]));
  return { knobs, sizes, defaults: knobs.read(plan(necessary).run(seed)) };
}

/** Returns the sizes of a run that are counts, for JSON output. */
export function countsOf<Run extends FinishedRun>(
  { knobs, sizes }: Spelling<Run>,
  run: Run["options"],
): Readonly<Record<string, number>> {
  const values = Object.entries(knobs.read(run) as Readonly<Record<string, number>>);
  const counts = values.filter(([flag, value]) => flag in sizes && knobs.isCount(flag, value));
  return Object.fromEntries(counts.map(([flag, value]) => [flag.slice(2), value]));
}

/** Returns all options of a run, including those that have their default. */
export function allOptions<Run extends FinishedRun>(
  { knobs, others }: Spelling<Run>,
  run: Run["options"],
): Turned {
  return { ...knobs.read(run), ...others?.(run) };
}

/** Returns the command-line arguments of each option. */
export function optionWords<Run extends FinishedRun>(
  { knobs }: Spelling<Run>,
  options: Turned,
): string[][] {
  return Object.entries(options).map(([name, value]) => {
    const args = knobs.formatTurned({ [name]: value });
    if (args.length > 0) return args;
    return value === true ? [`--${name}`] : [`--${name}`, String(value)];
  });
}

/** Returns a minimal set of options that produces the same run. */
export function fewestOptions<Run extends FinishedRun>(
  commandLine: Spelling<Run>,
  run: Run["options"],
): Turned {
  const fingerprint = (each: Run["options"]) => {
    const { knobs, others } = commandLine;
    return JSON.stringify([knobs.formatTurned(knobs.read(each)), others?.(each)]);
  };
  const expected = fingerprint(run);
  let options = allOptions(commandLine, run);
  for (const flag of Object.keys(options)) {
    if (flag in commandLine.sizes) continue;
    const { [flag]: _, ...fewer } = options;
    if (fingerprint(commandLine.plan(fewer).run(run.seed)) === expected) options = fewer;
  }
  return options;
}

/** Returns the arguments of a minimal command line for a run. */
export function fewestWords<Run extends FinishedRun>(
  commandLine: Spelling<Run>,
  run: Run["options"],
): string[] {
  return optionWords(commandLine, fewestOptions(commandLine, run)).flat();
}
