/** Runs the experiments of some rows in turns, and turns their runs into the cells of the table. */

import { median } from "../peers/measurement.ts";
import { medianAndRange } from "../peers/output.ts";
import { type ExperimentName, EXPERIMENTS, type Figures } from "./experiments.ts";
import type { Reference, Row, Target } from "./rows.ts";

/** What became of one run of an experiment. */
export type Outcome = Figures | "failed" | "not installed";

/** The outcomes of all runs, by experiment. */
export type Outcomes = ReadonlyMap<ExperimentName, readonly Outcome[]>;

/** A row of the table, with its results. */
export interface Score {
  /** One for each of {@linkcode COLUMNS}. */
  readonly cells: readonly string[];
  /** Whether every run of each of its experiments gave a figure. */
  readonly isComplete: boolean;
}

/** The header of the table. */
export const COLUMNS = ["figure", "mpcomm", "against", "reference", "ratio", "target", "met"];

/** One figure of an experiment, in all of its runs. */
interface Sample {
  readonly title: string;
  readonly values: readonly number[];
  /** NaN if there are no values. */
  readonly median: number;
  /** Why values are missing; null if none are. */
  readonly problem: string | null;
}

/** The experiments that some rows need, each of them once. */
export function experimentsOf(rows: readonly Row[]): ExperimentName[] {
  const names = rows.flatMap((row) => [row.ours, ...row.references.map((r) => r.experiment)]);
  return [...new Set(names)];
}

/** Runs the experiments in turns. Every other run goes backwards, so that drift affects all alike. */
export async function runInTurns(
  experiments: readonly ExperimentName[],
  runsOf: (experiment: ExperimentName) => number,
  measure: (experiment: ExperimentName, run: number) => Promise<Outcome>,
): Promise<Outcomes> {
  const outcomes = new Map<ExperimentName, Outcome[]>();
  for (let run = 1; run <= Math.max(...experiments.map(runsOf)); run++) {
    for (const name of run % 2 === 1 ? experiments : experiments.toReversed()) {
      if (run <= runsOf(name)) outcomes.getOrInsert(name, []).push(await measure(name, run));
    }
  }
  return outcomes;
}

/** Scores a row. With a run missing it gets no verdict, since the median might hide a failure. */
export function scoreOf(row: Row, outcomes: Outcomes): Score {
  const ours = sampleOf({ experiment: row.ours }, row, outcomes);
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

function sampleOf({ experiment, figure }: Reference, row: Row, outcomes: Outcomes): Sample {
  const runs = outcomes.get(experiment)!;
  const values = runs
    .map((outcome) => typeof outcome === "object" ? outcome[figure ?? row.figure] : undefined)
    .filter((value): value is number => typeof value === "number" && value > 0);
  const failures = runs.length - values.length;
  let problem = failures === 0 ? null : `failed runs: ${failures}`;
  if (runs.includes("not installed")) problem = "not installed";
  return { title: EXPERIMENTS[experiment].title, values, median: median(values), problem };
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
  const isMet = relation === "over" ? value > bound : value < bound;
  return isMet ? "yes" : "**no**";
}

function format({ values, problem }: Sample): string {
  return [
    ...(values.length > 0 ? [medianAndRange(values)] : []),
    ...(problem === null ? [] : [problem]),
  ].join(", ");
}
