/**
 * Runs an experiment on two builds in turns, and turns the runs into one result for each figure.
 */

import { median } from "../peers/measurement.ts";
import { compare, type Comparison } from "./comparison.ts";
import type { Figure } from "./experiments.ts";

/** The two builds. */
export type Side = "today" | "earlier";

/** The values of one build's runs. */
export interface Sample {
  readonly median: number;
  readonly min: number;
  readonly max: number;
  readonly values: readonly number[];
}

/** What became of a figure. */
export type Outcome =
  | Comparison & { readonly status: "compared"; readonly today: Sample; readonly earlier: Sample }
  | { readonly status: "unavailable"; readonly today: Sample; readonly reason: string }
  | { readonly status: "failed"; readonly side: Side; readonly reason: string };

/** A figure with its outcome. */
export type FigureResult = Figure & Outcome;

/** What to run. */
export interface Series {
  readonly figures: readonly Figure[];
  /** How often each build runs. */
  readonly runs: number;
  /** Why the earlier build can't run the experiment; null if it can. */
  readonly unavailable: string | null;
  /** Runs the experiment once, and returns a value for each figure. */
  measure(side: Side, run: number, runs: number): Promise<readonly unknown[]>;
}

/**
 * Runs the series, and a second one with twice the runs if a figure may have lost: among many
 * figures, even equal builds often show one loss. Such a figure gets its second result.
 */
export async function runConfirmedSeries(series: Series): Promise<FigureResult[]> {
  const first = await runSeries(series);
  if (!first.some(mayHaveLost)) return first;
  const second = await runSeries({ ...series, runs: 2 * series.runs });
  return first.map((result, i) => mayHaveLost(result) ? second[i]! : result);
}

function mayHaveLost(result: FigureResult): boolean {
  return result.status === "compared" && ["loss", "possible loss"].includes(result.verdict);
}

/** A line for each figure that failed or lost. Any of them fails the benchmark. */
export function listFailures(results: readonly FigureResult[]): string[] {
  return results.flatMap((result) => {
    if (result.status === "failed") return [`failed: ${result.name}`];
    const isLoss = result.status === "compared" && result.verdict === "loss";
    return isLoss ? [`confirmed loss: ${result.name}`] : [];
  });
}

/**
 * Runs the series. The build that goes first alternates, so that drift affects both alike. One run
 * that fails ends it: the median of the remaining runs would hide the failure.
 */
export async function runSeries(series: Series): Promise<FigureResult[]> {
  const { figures, runs, unavailable } = series;
  const sides: Side[] = unavailable === null ? ["earlier", "today"] : ["today"];
  const rows: Record<Side, number[][]> = { today: [], earlier: [] };
  for (let run = 1; run <= runs; run++) {
    for (const side of run % 2 === 1 ? sides : sides.toReversed()) {
      try {
        rows[side].push(checkValues(figures, await series.measure(side, run, runs)));
      } catch (error) {
        const reason = (error as Error).message;
        return figures.map((figure) => ({ ...figure, status: "failed", side, reason }));
      }
    }
  }
  return figures.map((figure, column) => {
    const today = sampleOf(rows.today, column);
    if (unavailable !== null) {
      return { ...figure, status: "unavailable", today, reason: unavailable };
    }
    const earlier = sampleOf(rows.earlier, column);
    const comparison = compare(today.values, earlier.values, figure.better);
    return { ...figure, status: "compared", today, earlier, ...comparison };
  });
}

function checkValues(figures: readonly Figure[], values: readonly unknown[]): number[] {
  return figures.map(({ name }, i) => {
    const value = values[i];
    if (typeof value === "number" && value > 0 && value < Infinity) return value;
    throw new Error(`${name} came out as ${value}`);
  });
}

function sampleOf(rows: readonly (readonly number[])[], column: number): Sample {
  const values = rows.map((row) => row[column]!);
  return { median: median(values), min: Math.min(...values), max: Math.max(...values), values };
}
