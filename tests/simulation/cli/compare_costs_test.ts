import assert from "node:assert/strict";
import { Random } from "../../../src/base/random.ts";
import { compareCosts } from "../../../src/simulation/cli/compare_costs.ts";
import { CostTally } from "../../../src/simulation/cli/cost_tally.ts";
import { hypergeometricTail } from "../../../src/simulation/cli/hypergeometric.ts";

/** What campaigns of some runs cost. */
function tallyOf(runs: number, seed: number, slower = 1): CostTally {
  const random = new Random([seed]);
  const tally = new CostTally();
  for (let i = 0; i < runs; i++) {
    const delay = random.exponential(slower);
    const resends = random.chance(0.02 * slower) ? 1 : 0;
    // Only some runs have repairs.
    tally.add({ delay, resends, ...(random.chance(0.01) ? { repair: delay } : {}) });
  }
  return tally;
}

const BASELINE = tallyOf(10_000, 0).stats;

Deno.test("the chance is that of drawing from an urn", () => {
  const chance = (found: number) =>
    hypergeometricTail({ found, sample: 50, marked: 60, all: 1000 });
  assert.equal(chance(3), 1);
  // Summed up with whole numbers.
  const choices = (n: bigint, k: bigint): bigint => k === 0n ? 1n : choices(n - 1n, k - 1n) * n / k;
  let ways = 0n;
  for (let k = 12n; k <= 50n; k++) ways += choices(60n, k) * choices(940n, 50n - k);
  const exact = Number(ways * 10n ** 30n / choices(1000n, 50n)) / 1e30;
  assert.ok(Math.abs(chance(12) / exact - 1) < 1e-6, `${chance(12)} and ${exact}`);
});

Deno.test("campaigns of the same kind differ by chance alone", () => {
  for (let seed = 1; seed <= 200; seed++) {
    const runs = seed % 2 === 0 ? 500 : 20;
    for (const { kind, change } of compareCosts(tallyOf(runs, seed), BASELINE)) {
      assert.equal(change, null, `${kind} with seed ${seed}`);
    }
  }
});

Deno.test("two thousand runs show that something takes a third longer", () => {
  const [delay, resends] = compareCosts(tallyOf(2000, 1, 4 / 3), BASELINE);
  assert.ok(delay!.change!.isMore && delay!.change!.runs > delay!.change!.expected);
  assert.equal(resends!.change, null, "a third more of little is still little");
  const [less, , repair] = compareCosts(tallyOf(2000, 1, 2 / 3), BASELINE);
  assert.equal(less!.change!.isMore, false);
  assert.equal(repair!.change, null);
});

Deno.test("the statistics have the median, the tail, and the number of runs above each threshold", () => {
  const tally = new CostTally();
  for (let cost = 1; cost <= 100; cost++) tally.add({ cost });
  assert.deepEqual(tally.stats, {
    cost: {
      runs: 100,
      median: 50,
      p95: 95,
      above: [[50, 50], [75, 25], [90, 10], [95, 5], [99, 1]],
    },
  });
  // A delay of zero, for instance, explains no delay at all.
  for (const cost of [NaN, Infinity]) tally.add({ cost, other: cost });
  assert.deepEqual(Object.keys(tally.stats), ["cost"]);
  assert.equal(tally.countAbove("cost", 98.5), 2);
  assert.equal(tally.countAbove("other", 0), 0);
});
