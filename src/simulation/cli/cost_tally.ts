/**
 * Aggregates the costs of a campaign's runs. For each kind of cost, the tally provides the median,
 * the 95th percentile, and the number of runs above several thresholds. Campaigns are compared by
 * these numbers of runs.
 */

import { sum } from "../../base/sum.ts";
import type { Costs } from "../simulator/costs.ts";

/** The statistics of one kind of cost, as written to JSON. */
export interface CostStats {
  /** The number of runs that measured this cost. */
  readonly runs: number;
  readonly median: number;
  readonly p95: number;
  /** The number of runs above each threshold. */
  readonly above: readonly (readonly [value: number, runs: number])[];
}

/** The statistics of each kind of cost. */
export type CampaignCosts = Readonly<Record<string, CostStats>>;

/**
 * Costs are rounded to three significant digits, so that the histograms of a campaign of any length
 * fit into memory.
 */
const SIGNIFICANT_DIGITS = 3;

/** The quantiles that serve as thresholds. */
const QUANTILES = [0.5, 0.75, 0.9, 0.95, 0.99] as const;

/** A histogram of each kind of cost. */
export class CostTally {
  readonly #histograms = new Map<string, Map<number, number>>();

  /**
   * Adds the costs of a run. Non-finite costs, which result from a division by zero, are skipped.
   */
  add(costs: Costs): void {
    for (const [kind, cost] of Object.entries(costs)) {
      if (!Number.isFinite(cost)) continue;
      const counts = this.#histograms.getOrInsertComputed(kind, () => new Map());
      const value = Number(cost.toPrecision(SIGNIFICANT_DIGITS));
      counts.set(value, (counts.get(value) ?? 0) + 1);
    }
  }

  /** Takes over the costs of another tally, under names that this one doesn't have. */
  include(other: CostTally, rename: (kind: string) => string): void {
    for (const [kind, counts] of other.#histograms) {
      this.#histograms.set(rename(kind), new Map(counts));
    }
  }

  /** Returns the number of runs whose cost was above `value`. */
  countAbove(kind: string, value: number): number {
    let runs = 0;
    for (const [cost, count] of this.#histograms.get(kind) ?? []) if (cost > value) runs += count;
    return runs;
  }

  /** The statistics of each kind of cost, in order of first appearance. */
  get stats(): CampaignCosts {
    return Object.fromEntries(
      [...this.#histograms].map(([kind, counts]) => [kind, computeStats(counts)]),
    );
  }
}

function computeStats(counts: ReadonlyMap<number, number>): CostStats {
  const sorted = [...counts].sort(([a], [b]) => a - b);
  const runs = sum(counts.values());
  const runsAboveThreshold = new Map<number, number>();
  const quantileValues: number[] = [];
  let cumulativeRuns = 0;
  let quantileIndex = 0;
  for (const [value, count] of sorted) {
    cumulativeRuns += count;
    for (
      ;
      quantileIndex < QUANTILES.length && cumulativeRuns >= QUANTILES[quantileIndex]! * runs;
      quantileIndex++
    ) {
      quantileValues.push(value);
      runsAboveThreshold.set(value, runs - cumulativeRuns);
    }
  }
  return {
    runs,
    median: quantileValues[QUANTILES.indexOf(0.5)]!,
    p95: quantileValues[QUANTILES.indexOf(0.95)]!,
    above: [...runsAboveThreshold],
  };
}
