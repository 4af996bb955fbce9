/** Chooses the runs that a report shows first. */

import { isPropertyRequired } from "../checked_properties.ts";
import type { MulticastRunReport, ReportedVerdict } from "../report_data.ts";

type Run = Pick<MulticastRunReport, "summary" | "verdicts" | "matrix">;

/** Returns the violations of required properties, which fail the run. */
export function findFailures({ verdicts }: Pick<Run, "verdicts">): ReportedVerdict[] {
  return verdicts.filter((verdict) =>
    verdict.outcome === "violated" && isPropertyRequired(verdict)
  );
}

/** Returns the index of the first run that failed, or else of the run that best shows disorder. */
export function chooseInitialRun(runs: readonly Run[]): number {
  const failedRun = runs.findIndex((run) => findFailures(run).length > 0);
  if (failedRun >= 0) return failedRun;
  return chooseBest(runs, [hasMatrix, isDisordered, hasOrder("none")]) ?? 0;
}

/**
 * Returns the index of the run that contrasts best with another: an ordered one beside a disordered
 * one, and vice versa. Returns null if no other run has a matrix.
 */
export function chooseComparisonRun(runs: readonly Run[], runIndex: number): number | null {
  const run = runs[runIndex]!;
  const isCandidate = (other: Run, i: number) => i !== runIndex && hasMatrix(other);
  if (!runs.some(isCandidate)) return null;
  return chooseBest(runs, [
    isCandidate,
    (other) => isDisordered(other) !== isDisordered(run),
    hasOrder(run.summary.promised.includes("total") ? "none" : "lamport"),
  ]);
}

/** Returns the first run that meets the criteria best. Earlier criteria matter more. */
function chooseBest(
  runs: readonly Run[],
  criteria: readonly ((run: Run, index: number) => boolean)[],
): number | null {
  let candidates = [...runs.keys()];
  for (const criterion of criteria) {
    const matches = candidates.filter((i) => criterion(runs[i]!, i));
    if (matches.length > 0) candidates = matches;
  }
  return candidates[0] ?? null;
}

function hasMatrix({ matrix }: Run): boolean {
  return matrix !== null && matrix.count > 0;
}

function isDisordered({ summary }: Run): boolean {
  return (summary.roundsOutOfOrder ?? 0) > 0;
}

function hasOrder(order: string): (run: Run) => boolean {
  return ({ summary }) => summary.order === order;
}
