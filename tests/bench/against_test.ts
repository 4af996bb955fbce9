import assert from "node:assert/strict";
import { fileURLToPath } from "node:url";
import { compare, pValueOfLower } from "../../bench/against/comparison.ts";
import {
  listFailures,
  runConfirmedSeries,
  runSeries,
  type Series,
} from "../../bench/against/results.ts";
import { Workspace } from "../../bench/against/workspace.ts";
import { ioTest } from "../permissions.ts";
import { testWith } from "../requirements.ts";

const SLOW = [74, 75, 76, 77, 78];
const FAST = [98, 99, 100, 101, 102];

Deno.test("a ratio above 1 is better, for rates and for times", () => {
  assert.deepEqual(compare(SLOW, FAST, "higher"), { ratio: 0.76, verdict: "loss" });
  assert.deepEqual(compare(FAST, SLOW, "lower"), { ratio: 0.76, verdict: "loss" });
  assert.deepEqual(compare(FAST, SLOW, "higher"), { ratio: 100 / 76, verdict: "gain" });
  assert.deepEqual(compare(SLOW, FAST, "lower"), { ratio: 100 / 76, verdict: "gain" });
});

Deno.test("a difference counts only if it is consistent, large enough, and from enough runs", () => {
  const verdict = (current: number[]) => compare(current, FAST, "higher").verdict;
  assert.equal(verdict([60, 70, 90, 101, 110]), "within noise");
  assert.equal(verdict([60, 70, 76, 101, 110]), "possible loss");
  assert.equal(verdict([96, 96.5, 97, 97.2, 97.5]), "within noise");
  assert.equal(verdict([74, 75, 76, 77, 99.5]), "loss");
  assert.equal(verdict([10, 11, 12]), "too few runs");
});

Deno.test("the U test agrees with counting all ways to split ten ranks into two samples", () => {
  const ranks = [0, 1, 2, 3, 4, 5, 6, 7, 8, 9];
  const sum = (values: number[]) => values.reduce((a, b) => a + b);
  const samples = Array.from({ length: 1024 }, (_, bits) => ranks.filter((i) => bits >> i & 1))
    .filter((sample) => sample.length === 4);
  for (const low of samples) {
    const expected = samples.filter((other) => sum(other) <= sum(low)).length / samples.length;
    const actual = pValueOfLower(low, ranks.filter((rank) => !low.includes(rank)));
    assert.ok(Math.abs(actual - expected) < 1e-12, `${low}: ${actual}, not ${expected}`);
  }
});

const FIGURE = { name: "rate", description: "a rate", unit: "1/s", better: "higher" } as const;

function run(measure: Series["measure"], unavailable: string | null = null) {
  return runSeries({ figures: [FIGURE], runs: 4, unavailable, measure });
}

Deno.test("the builds take turns, and the one that goes first alternates", async () => {
  const turns: string[] = [];
  const [result] = await run((side, run) => {
    turns.push(side[0]!);
    return Promise.resolve([(side === "today" ? 10 : 20) * (10 + run)]);
  });
  assert.equal(turns.join(""), "etteette");
  assert.deepEqual(result, {
    ...FIGURE,
    status: "compared",
    today: { median: 125, min: 110, max: 140, values: [110, 120, 130, 140] },
    earlier: { median: 250, min: 220, max: 280, values: [220, 240, 260, 280] },
    ratio: 0.5,
    verdict: "loss",
  });
});

Deno.test("a figure that the earlier build lacks has today's value and the reason", async () => {
  const [result] = await run((side) => Promise.resolve([side === "today" ? 5 : NaN]), "no command");
  const today = { median: 5, min: 5, max: 5, values: [5, 5, 5, 5] };
  assert.deepEqual(result, { ...FIGURE, status: "unavailable", today, reason: "no command" });
});

Deno.test("one run that fails, or gives no positive number, fails the figure", async () => {
  const failed = { ...FIGURE, status: "failed", side: "earlier" };
  assert.deepEqual(
    await run((_, run) => run === 3 ? Promise.reject(new Error("crash")) : Promise.resolve([1])),
    [{ ...failed, reason: "crash" }],
  );
  for (const value of [0, -1, NaN, Infinity, null, undefined, "1"]) {
    assert.deepEqual(
      await run((_, run) => Promise.resolve([run === 3 ? value : 1])),
      [{ ...failed, reason: `rate came out as ${value}` }],
    );
  }
});

Deno.test("a loss fails the benchmark only if a longer series confirms it", async () => {
  const failures = async (first: number, second: number) => {
    const measure = (side, _, runs) =>
      Promise.resolve([side === "earlier" ? 100 : runs === 4 ? first : second]);
    return listFailures(
      await runConfirmedSeries({ figures: [FIGURE], runs: 4, unavailable: null, measure }),
    );
  };
  assert.deepEqual(await failures(80, 80), ["confirmed loss: rate"]);
  assert.deepEqual(await failures(80, 100), []);
  assert.deepEqual(await failures(80, NaN), ["failed: rate"]);
  assert.deepEqual(await failures(100, NaN), []);
});

testWith("a POSIX shell")(
  "a command that fails or hangs is an error, and leaves nothing behind",
  async () => {
    let folder;
    {
      using workspace = new Workspace();
      folder = workspace.folder;
      // The sleep holds the pipes open, so each call returns only if it is killed too.
      const shell = (script: string, timeoutMs = 60_000) =>
        workspace.run("sh", ["-c", `sleep 1000 & ${script}`], { timeoutMs });
      assert.equal(await shell("echo 1"), "1\n");
      await assert.rejects(shell("echo broken >&2; exit 4"), { message: "broken", code: 4 });
      await assert.rejects(shell("wait", 50), { message: "no result after 0.05 s" });
    }
    await assert.rejects(Deno.stat(folder), Deno.errors.NotFound);
  },
);

ioTest("an unknown experiment or a bad number of runs is wrong usage", async () => {
  const program = fileURLToPath(new URL("../../bench/against.ts", import.meta.url));
  for (const args of [["--only", "lock,other"], ["--runs", "0"]]) {
    const { code, stdout, stderr } = await new Deno.Command(Deno.execPath(), {
      args: ["run", "--quiet", "-A", program, ...args],
    }).output();
    assert.deepEqual([code, stdout.length], [2, 0]);
    assert.ok(new TextDecoder().decode(stderr).startsWith(`against: ${args[0]}`));
  }
});
