import assert from "node:assert/strict";
import { fileURLToPath } from "node:url";
import { LAST_RELEASE } from "../../bench/against/build.ts";
import {
  type Experiment,
  type ExperimentName,
  EXPERIMENTS,
} from "../../bench/scorecard/experiments.ts";
import { type Row, ROWS } from "../../bench/scorecard/rows.ts";
import { experimentsOf, type Outcome, runInTurns, scoreOf } from "../../bench/scorecard/scores.ts";
import { ioTest } from "../permissions.ts";

/** Scores the first row with this name and figure. The cells leave out the row's description. */
function score(name: string, outcomes: Record<string, Outcome[]>, figure?: Row["figure"]) {
  const row = ROWS.find((each) => each.name === name && each.figure === (figure ?? each.figure))!;
  const { cells, isComplete } = scoreOf(
    row,
    new Map(Object.entries(outcomes) as [ExperimentName, Outcome[]][]),
  );
  return { line: cells.slice(1).join(" | "), isComplete };
}

function rates(...values: number[]): Outcome[] {
  return values.map((perSecond) => ({ perSecond }));
}

Deno.test("a row compares mpcomm's median with that of the best configuration", () => {
  const outcomes = {
    "loopback-1000": rates(90, 30, 60),
    "loopback-1000-corosync": rates(10, 99, 20),
    "loopback-1000-corosync-windows": rates(25, 24, 26),
  };
  assert.deepEqual(score("loopback-1000", outcomes), {
    line: "60 (30-90) | corosync, largest windows | 25 (24-26) | 2.40 | over 2 | yes",
    isComplete: true,
  });
});

Deno.test("a ratio of times is below 1 if mpcomm is faster", () => {
  const line = (p50Us: number) =>
    score("latency", { "latency": [{ p50Us }], "latency-release": [{ p50Us: 100 }] }).line;
  assert.equal(line(70), `70 | mpcomm ${LAST_RELEASE} | 100 | 0.70 | under 1.1 | yes`);
  assert.equal(line(110), `110 | mpcomm ${LAST_RELEASE} | 100 | 1.10 | under 1.1 | **no**`);
});

Deno.test("without a reference, the target is for the figure itself", () => {
  const line = (peakMiB: number) =>
    score("bridge", { "bridge-1000": [{ peakMiB }] }, "peakMiB").line;
  assert.equal(line(140), "140 | - | - | - | under 160 | yes");
  assert.equal(line(300), "300 | - | - | - | under 160 | **no**");
});

Deno.test("a run that fails or lacks its figure is shown, and leaves the row without a verdict", () => {
  for (const bad of ["failed", {}, { perSecond: NaN }, { perSecond: 0 }] as const) {
    assert.deepEqual(
      score("member", { "bridge-1000-member": [...rates(9), bad], "bridge-1000": rates(3, 3) }),
      {
        line: "9, failed runs: 1 | mpcomm peer, open | 3 (3-3) | 3.00 | - | **incomplete**",
        isComplete: false,
      },
    );
  }
});

Deno.test("a configuration that failed is shown beside the best one", () => {
  const { line } = score("loopback-64", {
    "loopback-64": rates(90),
    "loopback-64-corosync": ["failed"],
    "loopback-64-corosync-windows": rates(30),
  });
  assert.match(line, /30; corosync, default windows: failed runs: 1 .* \*\*incomplete\*\*$/);
});

Deno.test("a system that isn't installed is shown", () => {
  assert.deepEqual(score("loss", { "loss": [{ p50Us: 5 }], "loss-corosync": ["not installed"] }), {
    line: "5 | corosync | not installed | - | - | **incomplete**",
    isComplete: false,
  });
});

Deno.test("rows share their experiments, which take turns in alternating directions", async () => {
  const experiments = experimentsOf(ROWS.filter(({ name }) => name === "latency"));
  const turns: string[] = [];
  const runsOf = (name: string) => name === "latency-jgroups" ? 1 : 2;
  const outcomes = await runInTurns(experiments, runsOf, (name, run) => {
    turns.push(name);
    return Promise.resolve({ p50Us: run });
  });
  const fast = ["latency", "latency-release", "latency-corosync"];
  assert.deepEqual(turns, [...fast, "latency-jgroups", ...fast.toReversed()]);
  assert.deepEqual(outcomes.get("latency"), [{ p50Us: 1 }, { p50Us: 2 }]);
});

Deno.test("every experiment belongs to a row", () => {
  const used = new Set(experimentsOf(ROWS));
  assert.deepEqual(used, new Set(Object.keys(EXPERIMENTS)));
});

Deno.test("a row that is compared with the last release gives both the same experiment", () => {
  for (const { ours, references } of ROWS) {
    for (const { experiment } of references) {
      const { isRelease = false, measure }: Experiment = EXPERIMENTS[experiment];
      assert.equal(isRelease, experiment.endsWith("-release"), experiment);
      if (isRelease) assert.equal(measure, EXPERIMENTS[ours].measure, experiment);
    }
  }
});

ioTest("an unknown row or a bad number of runs is wrong usage", async () => {
  const program = fileURLToPath(new URL("../../bench/scorecard.ts", import.meta.url));
  for (const args of [["--only", "loss,other"], ["--runs", "0"]]) {
    const { code, stdout, stderr } = await new Deno.Command(Deno.execPath(), {
      args: ["run", "--quiet", "-A", program, ...args],
    }).output();
    assert.deepEqual([code, stdout.length], [2, 0]);
    assert.ok(new TextDecoder().decode(stderr).startsWith(`scorecard: ${args[0]}`));
  }
});
