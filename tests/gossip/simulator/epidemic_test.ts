import assert from "node:assert/strict";
import fc from "fast-check";
import { BrokenInvariant } from "../../../src/base/assert.ts";
import { Random } from "../../../src/base/random.ts";
import { GOSSIP_MODES } from "../../../src/gossip/protocol/gossip_options.ts";
import {
  Epidemic,
  type EpidemicOptions,
  type EpidemicResult,
  PartnerSampler,
} from "../../../src/gossip/simulator/epidemic.ts";
import {
  EpidemicCurve,
  EpidemicStatistics,
  EpidemicTrials,
  MAX_CURVE_CYCLES,
  MAX_CURVE_TRIALS,
  RunningMean,
} from "../../../src/gossip/simulator/epidemic_trials.ts";
import { stepUntil } from "../../bounded_loops.ts";

const PLAIN: EpidemicOptions = {
  nodes: 2,
  fanout: 1,
  mode: "push",
  reaction: "feedback",
  stop: "counter",
  k: 1,
};

/** What came out, in whole numbers. */
interface Outcome {
  readonly reached: number;
  readonly sent: number;
  readonly tLast: number;
  readonly cycles: number;
}

/** Runs an epidemic to its end. */
function run(options: Partial<EpidemicOptions>, seed = 1): Outcome {
  const all = { ...PLAIN, ...options };
  const epidemic = new Epidemic(all, new Random(seed));
  stepUntil(() => epidemic.isOver, () => epidemic.step());
  const { residue, traffic, tLast } = epidemic.result();
  const { reached, cycle: cycles } = epidemic;
  assert.equal(residue, (all.nodes - reached) / all.nodes);
  return { reached, sent: Math.round(traffic * all.nodes), tLast, cycles };
}

Deno.test("push: a node spreads a rumor from the next cycle on, and stops after k unnecessary contacts", () => {
  // Cycle 1: 0 pushes to 1. From cycle 2 on, both push a rumor that the other already knows.
  assert.deepEqual(run({ k: 1 }), { reached: 2, sent: 3, tLast: 1, cycles: 2 });
  assert.deepEqual(run({ k: 3 }), { reached: 2, sent: 7, tLast: 1, cycles: 4 });
});

Deno.test("pull: every node asks, and unanswered requests cost nothing", () => {
  assert.deepEqual(run({ mode: "pull" }), { reached: 2, sent: 3, tLast: 1, cycles: 2 });
});

Deno.test("push-pull: each meeting goes both ways", () => {
  // Cycle 1: 0 pushes to 1, and 1 pulls from 0: the rumor is new to 1 both times. Cycle 2: both do
  // both.
  assert.deepEqual(run({ mode: "push-pull" }), { reached: 2, sent: 6, tLast: 1, cycles: 2 });
});

Deno.test("push: each partner of a cycle counts for itself", () => {
  const outcome = run({ nodes: 3, fanout: 2, k: 2 });
  assert.deepEqual(outcome, { reached: 3, sent: 2 + 6, tLast: 1, cycles: 2 });
});

Deno.test("pull: those who ask a node in one cycle count once", () => {
  const outcome = run({ nodes: 3, fanout: 2, k: 2, mode: "pull" });
  assert.deepEqual(outcome, { reached: 3, sent: 2 + 6 + 6, tLast: 1, cycles: 3 });
});

Deno.test("blind nodes send a rumor k times and no more, though it be amid a cycle", () => {
  const options = fc.record({
    nodes: fc.integer({ min: 7, max: 30 }),
    fanout: fc.integer({ min: 1, max: 6 }),
    k: fc.integer({ min: 1, max: 9 }),
    mode: fc.constantFrom(...GOSSIP_MODES),
  });
  fc.assert(fc.property(options, fc.nat(), (options, seed) => {
    const { reached, sent } = run({ ...options, reaction: "blind" }, seed);
    assert.equal(sent, options.k * reached);
  }));
});

Deno.test("blind nodes stop without knowing what their partners say", () => {
  // Cycle 1: 0 pushes to 1. Cycle 2: both push, and 0 has now sent twice. Cycle 3: so has 1.
  const outcome = run({ reaction: "blind", k: 2 });
  assert.deepEqual(outcome, { reached: 2, sent: 4, tLast: 1, cycles: 3 });
});

Deno.test("the averages are over those who heard the rumor, the first one in cycle 0", () => {
  const epidemic = new Epidemic(PLAIN, new Random(1));
  assert.deepEqual(epidemic.result(), { residue: 0.5, traffic: 0, tLast: 0, tAverage: 0 });
  stepUntil(() => epidemic.isOver, () => epidemic.step());
  assert.deepEqual(epidemic.result(), { residue: 0, traffic: 1.5, tLast: 1, tAverage: 0.5 });
});

Deno.test("who never heard the rumor isn't in the averages", () => {
  // Blind with k = 1 the rumor goes to one node in each cycle, until it comes to one that knows it.
  const options = { ...PLAIN, nodes: 1000, reaction: "blind", k: 1 } as const;
  const epidemic = new Epidemic(options, new Random(1));
  stepUntil(() => epidemic.isOver, () => epidemic.step());
  const { residue, tLast, tAverage } = epidemic.result();
  assert.ok(residue > 0.5 && tLast > 1);
  assert.equal(tAverage, tLast / 2);
});

Deno.test("every epidemic ends, reaches some nodes, and is repeatable", () => {
  const options = fc.record({
    nodes: fc.integer({ min: 2, max: 40 }),
    mode: fc.constantFrom(...GOSSIP_MODES),
    reaction: fc.constantFrom("feedback" as const, "blind" as const),
    stop: fc.constantFrom("counter" as const, "coin" as const),
    k: fc.integer({ min: 1, max: 5 }),
  });
  fc.assert(fc.property(options, fc.nat(), fc.nat(), (options, pick, seed) => {
    const all = { ...options, fanout: 1 + pick % Math.min(3, options.nodes - 1) };
    const outcome = run(all, seed);
    assert.ok(outcome.reached >= 2 && outcome.tLast <= outcome.cycles);
    assert.ok(outcome.sent >= outcome.reached - 1);
    assert.deepEqual(run(all, seed), outcome);
  }));
});

Deno.test("nodes that never lose interest continue when all nodes know the rumor", () => {
  const options = { ...PLAIN, nodes: 50, k: Number.MAX_SAFE_INTEGER };
  const epidemic = new Epidemic(options, new Random(1));
  stepUntil(() => epidemic.reached >= 50, () => epidemic.step());
  for (let i = 0; i < 100; i++) epidemic.step();
  assert.ok(!epidemic.isOver);
  assert.ok(epidemic.result().traffic > 100);
});

Deno.test("a hundred thousand nodes are no more difficult than a thousand", () => {
  const { reached, tLast } = run({ nodes: 100_000, k: 2 });
  assert.ok(reached > 95_000 && reached < 98_000, String(reached));
  assert.ok(tLast > 20 && tLast < 35, String(tLast));
});

function trialsOf(trials: number, seed: number, slice: number): EpidemicStatistics {
  const running = new EpidemicTrials({ ...PLAIN, nodes: 30 }, trials, seed);
  while (!running.advance(slice));
  return running.statistics;
}

Deno.test("trials differ from one another, and come to the same in slices of any size", () => {
  const { trials, means, standardErrors } = trialsOf(40, 7, 1);
  assert.equal(trials, 40);
  assert.ok(standardErrors.traffic! > 0);
  assert.deepEqual(trialsOf(40, 7, Infinity).means, means);
  assert.notDeepEqual(trialsOf(40, 8, Infinity).means, means);
});

Deno.test("advance stays within its budget, but runs at least one cycle", () => {
  const running = new EpidemicTrials({ ...PLAIN, nodes: 30 }, 2, 1);
  assert.equal(running.cycle, 0);
  assert.ok(!running.advance(1));
  assert.equal(running.cycle, 1);
  assert.ok(!running.advance(60));
  assert.equal(running.cycle, 3);
  assert.ok(running.advance(Infinity));
  assert.equal(running.cycle, 0);
  assert.equal(running.statistics.trials, 2);
  assert.ok(running.advance(Infinity), "nothing is left to do");
  assert.equal(running.statistics.trials, 2);
});

Deno.test("a mean and its standard error are those of the textbook", () => {
  const values = fc.array(fc.double({ min: -1000, max: 1000, noNaN: true }), { minLength: 2 });
  fc.assert(fc.property(values, (values) => {
    const running = new RunningMean();
    for (const value of values) running.add(value);
    const n = values.length;
    const mean = values.reduce((sum, value) => sum + value, 0) / n;
    const squares = values.reduce((sum, value) => sum + (value - mean) ** 2, 0);
    assert.ok(Math.abs(running.mean - mean) < 1e-9);
    assert.ok(Math.abs(running.standardError! - Math.sqrt(squares / (n - 1) / n)) < 1e-6);
  }));
});

Deno.test("one trial says nothing about its error", () => {
  const statistics = new EpidemicStatistics();
  const result: EpidemicResult = { residue: 0.1, traffic: 2, tLast: 9, tAverage: 5 };
  statistics.add(result);
  assert.deepEqual(statistics.means, result);
  const none = { residue: null, traffic: null, tLast: null, tAverage: null };
  assert.deepEqual(statistics.standardErrors, none);
  statistics.add({ ...result, tLast: 11 });
  assert.deepEqual(statistics.means, { ...result, tLast: 10 });
  assert.deepEqual(statistics.standardErrors, {
    residue: 0,
    traffic: 0,
    tLast: 1,
    tAverage: 0,
  });
});

Deno.test("partners are others, and no one twice at a time", () => {
  const nodes = fc.integer({ min: 2, max: 40 });
  fc.assert(fc.property(nodes, fc.nat(), fc.nat(), (nodes, seed, pick) => {
    const fanout = 1 + pick % (nodes - 1);
    const partners = new PartnerSampler(nodes, fanout, new Random(seed));
    for (let self = 0; self < nodes; self++) {
      partners.draw(self);
      const drawn = [...partners.partners];
      assert.equal(new Set(drawn).size, fanout, drawn.join());
      for (const partner of drawn) assert.ok(partner < nodes && partner !== self, drawn.join());
    }
  }));
});

for (const [nodes, fanout] of [[2, 1], [7, 1], [7, 2], [7, 5], [7, 6]] as const) {
  Deno.test(`of ${nodes} nodes each gets ${fanout} of the others, all as often`, () => {
    const draws = 40_000;
    const partners = new PartnerSampler(nodes, fanout, new Random(1));
    const counts = Array.from({ length: nodes }, () => new Array<number>(nodes).fill(0));
    for (let i = 0; i < draws * nodes; i++) {
      const self = i % nodes;
      partners.draw(self);
      for (const partner of partners.partners) counts[self]![partner]!++;
    }
    const share = fanout / (nodes - 1);
    const deviation = Math.sqrt(draws * share * (1 - share));
    for (const [self, row] of counts.entries()) {
      for (const [partner, count] of row.entries()) {
        const expected = self === partner ? 0 : draws * share;
        assert.ok(Math.abs(count - expected) <= 5 * deviation, `${self}: ${row.join()}`);
      }
    }
  });
}

Deno.test("so many partners that there aren't as many are refused", () => {
  for (const [nodes, fanout] of [[3, 3], [3, 0], [1, 1], [2 ** 20 + 1, 1]] as const) {
    assert.throws(() => new PartnerSampler(nodes, fanout, new Random(1)), BrokenInvariant);
  }
});

Deno.test("a trial that is over stays as it was", () => {
  const curve = new EpidemicCurve();
  curve.startTrial();
  for (const [heard, spreading] of [[1, 1], [2, 2], [3, 0]] as const) curve.add(heard, spreading);
  curve.startTrial();
  for (const [heard, spreading] of [[1, 1], [1, 0]] as const) curve.add(heard, spreading);
  assert.deepEqual(curve.points(), [
    { heard: { mean: 1, low: 1, high: 1 }, spreading: 1 },
    { heard: { mean: 1.5, low: 1, high: 2 }, spreading: 1 },
    { heard: { mean: 2, low: 1, high: 3 }, spreading: 0 },
  ]);
});

Deno.test("so many trials and cycles are kept, and no more", () => {
  const curve = new EpidemicCurve();
  for (let trial = 0; trial < MAX_CURVE_TRIALS + 5; trial++) {
    curve.startTrial();
    curve.add(trial < MAX_CURVE_TRIALS ? 1 : 1000, 1);
  }
  assert.equal(curve.trials, MAX_CURVE_TRIALS);
  assert.equal(curve.points()[0]?.heard.mean, 1);
  const long = new EpidemicCurve();
  long.startTrial();
  for (let cycle = 0; cycle < 2 * MAX_CURVE_CYCLES; cycle++) long.add(cycle, 1);
  assert.equal(long.points().length, MAX_CURVE_CYCLES + 1);
});

Deno.test("the curve of real trials begins with one node and ends with what they come to", () => {
  const options = { ...PLAIN, nodes: 200, k: 2 };
  const trials = new EpidemicTrials(options, 40, 1);
  trials.advance(Infinity);
  const points = trials.curve.points();
  assert.equal(trials.curve.trials, 40);
  assert.deepEqual(points[0], { heard: { mean: 1, low: 1, high: 1 }, spreading: 1 });
  const residue = 1 - points.at(-1)!.heard.mean / 200;
  assert.ok(Math.abs(residue - trials.statistics.means.residue) < 1e-12);
  assert.equal(points.at(-1)?.spreading, 0);
  for (const [i, { heard, spreading }] of points.entries()) {
    assert.ok(heard.low <= heard.mean && heard.mean <= heard.high, `cycle ${i}`);
    assert.ok(spreading <= heard.mean);
    assert.ok(i === 0 || heard.mean >= points[i - 1]!.heard.mean);
  }
});
