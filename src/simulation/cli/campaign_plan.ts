/** The interface between a simulator and the campaign runner. */

import type { Terminal } from "../../core/cli/terminal/terminal.ts";
import type { Landmark } from "../../core/protocol/landmark.ts";
import type { CountsOf, FinishedRun, SimulationVerdict } from "./finished_run.ts";
import type { KeptRun } from "./keep_run.ts";
import type { TracedSimulation } from "./run_marks.ts";
import type { SimulationTally } from "./simulation_tally.ts";
import type { Spelling } from "./spelling.ts";

/** Seeds wrap around at this value, so that `--seed` accepts all of them. */
const SEED_COUNT = 2 ** 32;

/** A bug that is planted in a protocol to prove that the checkers catch it. */
export interface Mistake {
  readonly name: string;
  /** The order that the bug breaks, if the simulator has several. */
  readonly order?: string;
  readonly explanation: string;
  /** The property that the bug violates. */
  readonly caughtBy: string;
}

/** Describes how a worker thread recreates a campaign's plan. */
export interface RunSource {
  /** The URL of a module that calls `serveRuns`. */
  readonly module: string;
  /** The input from which that module creates the plan. It must be structured-cloneable. */
  readonly data: unknown;
}

/** A simulator's part of a campaign, for one command line. */
export interface CampaignPlan<Run extends FinishedRun> {
  readonly protocol: string;
  /** The option that selects campaigns, if the command does something else by default. */
  readonly mode?: string;
  /** The order, if the simulator has several. */
  readonly order?: string;
  /** The simulated systems, as in "Simulating token rings". */
  readonly worlds: string;
  /** The planted bug; null for the real protocol. */
  readonly bug: Mistake | null;
  /** Whether each seed draws its own run. */
  readonly isSwarm: boolean;
  /** Whether this is a swarm in which no option overrides the drawn values. */
  readonly isDefault: boolean;
  readonly source: RunSource;
  /** The command-line arguments that define the runs, other than the seed and the bug. */
  readonly settings: readonly string[];
  /** The file of the saved run, when one is replayed. */
  readonly file?: string;
  /** The coverage points that a campaign is expected to hit. */
  readonly landmarks: readonly Landmark[];
  /** The description of each kind of cost. */
  readonly costs: Readonly<Record<string, string>>;

  /** Converts between runs and command lines. */
  readonly spelling: Spelling<Run>;

  /**
   * Returns the options of the run with this seed. Knobs override the values that a swarm draws.
   */
  run(seed: number): Run["options"];
  /** Creates a simulation, which runs until `advance` returns true. */
  simulate(options: Run["options"]): TracedSimulation & { result(): Run["result"] };
  /** Checks the properties of a finished run. */
  judge(options: Run["options"], result: Run["result"]): SimulationVerdict;

  /** Explains the notation of a witness that was just printed. */
  explain?(witness: string, terminal: Terminal): void;

  /** Properties that are checked and reported, but whose violation doesn't fail the run. */
  readonly notDemanded?: readonly string[];
  /** Writes the report and the logs of a run, if the user asked for them. */
  keep(kept: KeptRun<Run>, terminal: Terminal): Promise<void>;

  /** The fault counts, all zero. */
  readonly noCounts: CountsOf<Run>;
  /** Returns the fault counts as table rows. An indented name is a part of the row above it. */
  rows(counts: CountsOf<Run>): [name: string, count: number][];
  /** Returns the fields that this simulator adds to the campaign's JSON event. */
  fields?(tally: SimulationTally<Run>): Readonly<Record<string, unknown>>;
  /** Returns whether no run had any fault, so that little was tested. */
  isUneventful(counts: CountsOf<Run>): boolean;
  /** The options to suggest in that case. */
  readonly eventfulOptions: string;
  /** A sentence that suggests what to do after a failed run. */
  readonly hintIfFailed?: string;
}

/** Returns the seed of run `i`, counted from 0. */
export function seedOf(first: number, i: number): number {
  return (first + i) % SEED_COUNT;
}
