/** Compares the runs of two builds: their ratio, and whether noise explains the difference. */

import { median } from "../peers/measurement.ts";

/** A difference counts only if two equal builds would show it in at most this share of cases. */
const SIGNIFICANCE = 0.02;

/** A difference of less than this factor doesn't count, however consistent it is. */
const MIN_FACTOR = 1.05;

/** A ratio this low deserves more runs, even if noise could explain it. */
const SUSPICIOUS_RATIO = 0.85;

/** With fewer runs of each build, no outcome reaches {@linkcode SIGNIFICANCE}. */
export const MIN_RUNS = 4;

/** Which way a figure improves. */
export type Direction = "higher" | "lower";

/** What the difference between two builds amounts to. */
export type Verdict = "loss" | "possible loss" | "gain" | "within noise" | "too few runs";

/** The outcome of a comparison. */
export interface Comparison {
  /** The ratio of the medians, oriented so that above 1 the current build is better. */
  readonly ratio: number;
  readonly verdict: Verdict;
}

/** Compares the positive values that the runs of the current and of the earlier build gave. */
export function compare(
  current: readonly number[],
  earlier: readonly number[],
  better: Direction,
): Comparison {
  const [numerator, denominator] = better === "higher" ? [current, earlier] : [earlier, current];
  const ratio = median(numerator) / median(denominator);
  if (Math.min(current.length, earlier.length) < MIN_RUNS) {
    return { ratio, verdict: "too few runs" };
  }
  if (ratio >= MIN_FACTOR && pValueOfLower(denominator, numerator) <= SIGNIFICANCE) {
    return { ratio, verdict: "gain" };
  }
  if (ratio <= 1 / MIN_FACTOR && pValueOfLower(numerator, denominator) <= SIGNIFICANCE) {
    return { ratio, verdict: "loss" };
  }
  return { ratio, verdict: ratio <= SUSPICIOUS_RATIO ? "possible loss" : "within noise" };
}

/**
 * The exact one-sided Mann-Whitney U test: the probability that `low` ranks this far below `high`
 * if both come from one distribution. Ties count against a difference.
 */
export function pValueOfLower(low: readonly number[], high: readonly number[]): number {
  const u = low.reduce((sum, value) => sum + high.filter((other) => value >= other).length, 0);
  const known = new Map<string, number>();
  // The largest of all values is either one of the m, and then exceeds all n, or one of the n.
  const atMost = (limit: number, m: number, n: number): number => {
    if (limit < 0) return 0;
    if (limit >= m * n) return 1;
    return known.getOrInsertComputed(
      `${limit} ${m} ${n}`,
      () => (m * atMost(limit - n, m - 1, n) + n * atMost(limit, m, n - 1)) / (m + n),
    );
  };
  return atMost(u, low.length, high.length);
}
