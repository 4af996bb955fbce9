import assert from "node:assert/strict";
import { blockedLinks, type PlannedPartition } from "../../../src/base/fault_plan.ts";
import { Random } from "../../../src/base/random.ts";
import { parseOptions } from "../../../src/cli/parse_options.ts";
import { parsePartitions, shapedPartitions } from "../../../src/cli/values/fault_plan.ts";
import { generateNemesisFaults } from "../../../src/tester/cli/draw_faults.ts";
import { generateSmallerTests } from "../../../src/tester/cli/smaller_tests.ts";
import { command } from "../../../src/tester/cli/test_command.ts";
import { formatFlags, type TestSpec } from "../../../src/tester/cli/test_options.ts";
import { checkTest, faultPlanOf, withSeed } from "../../../src/tester/cli/test_settings.ts";
import { effort, longTest } from "../../effort.ts";

function parse(options: string) {
  return parseOptions(command, ["g-set", ...options.split(" "), "--", "x"]) as unknown as TestSpec;
}

function draw(options: string, seed: number) {
  return withSeed(parse(options), seed);
}

function shapeOf({ shape, parts }: PlannedPartition, nodes = 5): string {
  return shape ?? (parts.flat().length < nodes ? "bridge" : "split");
}

const SEEDS = Array.from({ length: 40 }, (_, seed) => seed);

Deno.test("with split, a seed has the faults that release 0.1.0 drew for cut", () => {
  for (
    const [kinds, seed, plan] of [
      ["split", 1, "--cut 3/0,1,2,4@100ms-310ms,3/0,1,2,4@420ms-640ms,1,4/0,2,3@790ms-920ms"],
      [
        "split,stop,restart",
        2,
        "--cut 1/0,2,3,4@110ms-350ms,3/0,1,2,4@920ms-1s --crash 1@390ms --restart 1@650ms " +
        "--stop 1@690ms-810ms",
      ],
    ] as const
  ) {
    assert.deepEqual(draw(`--time 1s --faults ${kinds}`, seed), draw(`--time 1s ${plan}`, seed));
  }
});

longTest("cut differs from split only in the shape of every second cut", () => {
  const timesOf = ({ cuts }) => cuts.map(({ fromMs, untilMs }) => [fromMs, untilMs]);
  const everyOther = ({ cuts }) => cuts.filter((_, i) => i % 2 === 0);
  for (const seed of SEEDS) {
    const cut = draw("--time 2m --faults stop,cut,crash,restart", seed);
    const split = draw("--time 2m --faults stop,split,crash,restart", seed);
    assert.deepEqual({ ...cut, cuts: timesOf(cut) }, { ...split, cuts: timesOf(split) });
    assert.deepEqual(everyOther(cut), everyOther(split));
  }
});

longTest("cut draws each shape that the nodes allow, even if a run has only one cut", () => {
  for (
    const [nodes, shapes] of [
      [2, ["split", "one-way"]],
      [3, ["split", "one-way", "bridge"]],
      [5, ["split", "one-way", "bridge", "ring"]],
    ] as const
  ) {
    for (const kinds of ["cut", "cut,stop,restart"]) {
      const cuts = SEEDS.flatMap((seed) => draw(`--peers ${nodes} --faults ${kinds}`, seed).cuts);
      assert.deepEqual(new Set(cuts.map((cut) => shapeOf(cut, nodes))), new Set(shapes));
      assert.ok(cuts.every((cut) => blockedLinks(cut).length > 0));
    }
  }
});

Deno.test("a shape can be requested by name, if there are enough nodes", () => {
  for (const shape of ["split", "bridge", "ring", "one-way"]) {
    const { cuts } = draw(`--faults ${shape}`, 1);
    assert.deepEqual(new Set(cuts.map((cut) => shapeOf(cut))), new Set([shape]));
  }
  assert.throws(
    () => checkTest(parse("--peers 3 --faults ring")),
    /--faults: ring needs at least 4 nodes, got 3/,
  );
});

Deno.test("the options of a drawn run, and of each smaller one, repeat it", () => {
  for (let seed = 0; seed < effort(40); seed++) {
    const test = draw(`--peers ${4 + seed % 5} --faults ring,one-way,bridge,crash`, seed);
    for (const each of [test, ...generateSmallerTests(test, { nodes: [], at: 3000 }).values()]) {
      assert.deepEqual(parse(formatFlags(each).join(" ")), each);
    }
  }
});

Deno.test("shrinking keeps the direction of a one-way cut, and takes a ring apart", () => {
  const smaller = (cut: string, change: string) => {
    const tests = generateSmallerTests(draw(`--cut ${cut}`, 1), { nodes: [4, 1], at: 5000 });
    return shapedPartitions().format(tests.get(change)!.cuts);
  };
  assert.equal(smaller("one-way:3,4/0,1@1s-2s", "2 nodes"), "one-way:1/0@1s-2s");
  assert.equal(smaller("ring:0,1,2,3,4@1s-2s", "3 nodes"), "1/2@1s-2s");
  assert.equal(smaller("ring:4,1,2,3,0@1s-2s", "no node 2"), "ring:3,1,2,0@1s-2s");
  assert.equal(smaller("ring:0,1,2,3,4@1s-2s", "part 0 of ring 0"), "0/2,3@1s-2s");
});

Deno.test("Maelstrom's partitions start at once, and alternate with gaps of the same mean", () => {
  const { cuts } = generateNemesisFaults(5, 1_000_000, 1000, new Random(1));
  const durations = cuts.map(({ fromMs, untilMs }) => untilMs - fromMs);
  const gaps = cuts.slice(1).map(({ fromMs }, i) => fromMs - cuts[i]!.untilMs);
  assert.equal(cuts[0]!.fromMs, 0);
  assert.ok(cuts.at(-1)!.untilMs <= 1_000_000);
  for (const times of [durations, gaps]) {
    assert.ok(times.every((ms) => ms > 0 && ms <= 2000));
    assert.ok(Math.abs(times.reduce((a, b) => a + b) / times.length - 1000) < 100);
  }
});

Deno.test("Maelstrom's partitions have Jepsen's shapes, and can be written as options", () => {
  for (
    const [nodes, shapes] of [
      [1, []],
      [2, ["1"]],
      [3, ["1", "one-way"]],
      [5, ["1", "2", "ring"]],
      [10, ["1", "3", "5", "ring"]],
    ] as const
  ) {
    const { cuts } = generateNemesisFaults(nodes, 100_000, 1000, new Random(1));
    const drawn = cuts.map(({ shape, parts }) => shape ?? String(parts[0]!.length));
    assert.deepEqual(new Set(drawn), new Set(shapes));
    if (nodes > 1) assert.deepEqual(parsePartitions(shapedPartitions().format(cuts)), cuts);
  }
});

Deno.test("--nemesis draws Maelstrom's partitions, and their options repeat the run", () => {
  const test = draw("--nemesis partition --time 2s", 1);
  assert.equal(test.cuts[0]!.fromMs, 0);
  assert.doesNotMatch(formatFlags(test).join(" "), /--nemesis/);
  assert.deepEqual(parse(formatFlags(test).join(" ")), test);
  assert.throws(() => checkTest(parse("--nemesis partition --faults stop")), /with --faults/);
  assert.throws(
    () => checkTest(parse("--nemesis partition --nemesis-interval 1ms")),
    /needs at least 2ms/,
  );
});

Deno.test("socket programs get the same random faults as others, and repeat them by seed", () => {
  for (const options of ["--faults cut,stop,crash", "--faults cut --time 30s"]) {
    const test = withSeed({ ...parse(options), workload: "sockets" }, 7);
    assert.deepEqual(faultPlanOf(test), faultPlanOf(draw(options, 7)));
    assert.ok(formatFlags(test).includes("--faults"));
  }
});
