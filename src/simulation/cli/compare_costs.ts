/**
 * Compares the costs of two campaigns. A single run is too noisy, but two thousand runs reveal a
 * regression such as slower repairs.
 */

import { sumBy } from "../../base/sum.ts";
import type { CampaignCosts, CostStats, CostTally } from "./cost_tally.ts";
import { hypergeometricTail } from "./hypergeometric.ts";

/** The probability that two campaigns of an unchanged protocol are reported as different. */
const FALSE_ALARM_PROBABILITY = 1e-9;

/** One kind of cost in two campaigns. The field names are part of the JSON output. */
export interface CostComparison {
  readonly kind: string;
  readonly now: CostStats;
  readonly before: CostStats;
  /** The most significant difference; null if there is no significant one. */
  readonly change: CostChange | null;
}

/**
 * A significant change in the number of runs with a high cost. The field names are part of the JSON
 * output.
 */
export interface CostChange {
  readonly isMore: boolean;
  /** The threshold above which the cost counts as high. */
  readonly value: number;
  /** The number of runs above the threshold. */
  readonly runs: number;
  /** The number of runs expected above the threshold, based on the earlier campaign. */
  readonly expected: number;
  /** The p-value. */
  readonly chance: number;
}

/**
 * Compares each cost that both campaigns measured. Only the runs that measured a cost are counted,
 * so a change is detected even in a cost that few runs measure.
 */
export function compareCosts(tally: CostTally, earlierCosts: CampaignCosts): CostComparison[] {
  const { stats } = tally;
  const kinds = Object.keys(stats).filter((kind) => Object.hasOwn(earlierCosts, kind));
  const testCount = 2 * sumBy(kinds, (kind) => earlierCosts[kind]!.above.length);
  return kinds.map((kind) => {
    const now = stats[kind]!;
    const before = earlierCosts[kind]!;
    let change: CostChange | null = null;
    let lowestPValue = FALSE_ALARM_PROBABILITY / testCount;
    for (const [threshold, runsBefore] of before.above) {
      const runs = tally.countAbove(kind, threshold);
      const totalHighCostRuns = runs + runsBefore;
      const totalRuns = now.runs + before.runs;
      const expected = runsBefore / before.runs * now.runs;
      const isMore = runs > expected;
      const [found, sample] = isMore ? [runs, now.runs] : [runsBefore, before.runs];
      const pValue = hypergeometricTail({
        found,
        sample,
        marked: totalHighCostRuns,
        all: totalRuns,
      });
      if (pValue >= lowestPValue) continue;
      lowestPValue = pValue;
      change = { isMore, value: threshold, runs, expected, chance: pValue };
    }
    return { kind, now, before, change };
  });
}
