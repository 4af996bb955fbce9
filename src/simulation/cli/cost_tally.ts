/**
 * Aggregates the costs of a campaign's runs. For each kind of cost it keeps the median, the 95th
 * percentile, and the number of runs above several thresholds, by which campaigns are compared.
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
 * Costs are rounded to three significant digits, so that a campaign of any length fits into memory.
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
  const above = new Map<number, number>();
  const values: number[] = [];
  let cumulative = 0;
  let quantileIndex = 0;
  for (const [value, count] of sorted) {
    cumulative += count;
    for (
      ;
      quantileIndex < QUANTILES.length && cumulative >= QUANTILES[quantileIndex]! * runs;
      quantileIndex++
    ) {
      values.push(value);
      above.set(value, runs - cumulative);
    }
  }
  return {
    runs,
    median: values[QUANTILES.indexOf(0.5)]!,
    p95: values[QUANTILES.indexOf(0.95)]!,
    above: [...above],
  };
}
