/** Runs the trials of some rows in turns, and turns their runs into the cells of the table. */

import { median } from "../peers/measurement.ts";
import { medianAndRange } from "../peers/output.ts";
import { EXPERIMENTS, type Figures } from "./experiments.ts";
import type { Reference, Row, Target, Trial } from "./rows.ts";

/** What became of one run of a trial. */
export type Outcome = Figures | "failed" | "not installed";

/** The outcomes of all runs, by {@linkcode nameOf} the trial. */
export type Outcomes = ReadonlyMap<string, readonly Outcome[]>;

/** A row of the table, with its results. */
export interface Score {
  /** One for each of {@linkcode COLUMNS}. */
  readonly cells: readonly string[];
  /** Whether every run of each of its trials gave a figure. */
  readonly isComplete: boolean;
}

/** The header of the table. */
export const COLUMNS = ["figure", "mpcomm", "against", "reference", "ratio", "target", "met"];

/** One figure of a trial, in all of its runs. */
interface Sample {
  readonly title: string;
  readonly values: readonly number[];
  /** NaN if there are no values. */
  readonly median: number;
  /** Why values are missing; null if none are. */
  readonly problem: string | null;
}

/** Identifies a trial. */
export function nameOf({ experiment, revision }: Trial): string {
  return revision === undefined ? experiment : `${experiment} of ${revision}`;
}

/** The trials that some rows need, each of them once. */
export function trialsOf(rows: readonly Row[]): Trial[] {
  const trials = rows.flatMap(({ ours, references }) => [ours, ...references]);
  return [...new Map(trials.map((trial) => [nameOf(trial), trial])).values()];
}

/** Runs each trial once per run. Every other run goes backwards, so that drift affects all alike. */
export async function runTrials(
  trials: readonly Trial[],
  runs: number,
  measure: (trial: Trial, run: number) => Promise<Outcome>,
): Promise<Outcomes> {
  const outcomes = new Map<string, Outcome[]>();
  for (let run = 1; run <= runs; run++) {
    for (const trial of run % 2 === 1 ? trials : trials.toReversed()) {
      outcomes.getOrInsert(nameOf(trial), []).push(await measure(trial, run));
    }
  }
  return outcomes;
}

/** Scores a row. With a run missing it gets no verdict, since the median might hide a failure. */
export function scoreOf(row: Row, outcomes: Outcomes): Score {
  const ours = sampleOf(row.ours, row, outcomes);
  const references = row.references.map((reference) => sampleOf(reference, row, outcomes));
  const best = bestOf(references, row);
  const ratio = ours.median / (best?.median ?? NaN);
  const isComplete = [ours, ...references].every(({ problem }) => problem === null);
  const verdict = verdictOf(best === undefined ? ours.median : ratio, row.target);
  const otherProblems = references
    .filter((sample) => sample !== best && sample.problem !== null)
    .map(({ title, problem }) => `${title}: ${problem}`);
  const cells = [
    row.what,
    format(ours),
    best?.title ?? "-",
    best === undefined ? "-" : [format(best), ...otherProblems].join("; "),
    Number.isNaN(ratio) ? "-" : ratio.toFixed(2),
    row.target?.join(" ") ?? "-",
    isComplete ? verdict : "**incomplete**",
  ];
  return { cells, isComplete };
}

function sampleOf(trial: Reference, row: Row, outcomes: Outcomes): Sample {
  const runs = outcomes.get(nameOf(trial))!;
  const values = runs
    .map((outcome) => typeof outcome === "object" ? outcome[trial.figure ?? row.figure] : undefined)
    .filter((value): value is number => typeof value === "number" && value > 0);
  const failures = runs.length - values.length;
  let problem = failures === 0 ? null : `failed runs: ${failures}`;
  if (runs.includes("not installed")) problem = "not installed";
  const { experiment, revision } = trial;
  const title = revision === undefined ? EXPERIMENTS[experiment].title : `\`${revision}\``;
  return { title, values, median: median(values), problem };
}

function bestOf(samples: readonly Sample[], { better }: Row): Sample | undefined {
  const ascending = samples
    .filter(({ values }) => values.length > 0)
    .toSorted((a, b) => a.median - b.median);
  return ascending.at(better === "higher" ? -1 : 0) ?? samples[0];
}

function verdictOf(value: number, target: Target | null): string {
  if (target === null) return "-";
  const [relation, bound] = target;
  const isMet = { "over": value > bound, "under": value < bound, "at most": value <= bound };
  return isMet[relation] ? "yes" : "**no**";
}

function format({ values, problem }: Sample): string {
  return [
    ...(values.length > 0 ? [medianAndRange(values)] : []),
    ...(problem === null ? [] : [problem]),
  ].join(", ");
}
