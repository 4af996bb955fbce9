import assert from "node:assert/strict";
import { parseOptions } from "../../../src/cli/parse_options.ts";
import type { CheckedRun } from "../../../src/tester/cli/checked_run.ts";
import { shrink } from "../../../src/tester/cli/shrink.ts";
import { generateSmallerTests } from "../../../src/tester/cli/smaller_tests.ts";
import { command } from "../../../src/tester/cli/test_command.ts";
import { formatFlags, type TestSpec } from "../../../src/tester/cli/test_options.ts";
import { checkTest, resolveTestSize, withSeed } from "../../../src/tester/cli/test_settings.ts";
import { injectedFaults } from "../../../src/tester/history/run_history.ts";
import type { RunRecord } from "../../../src/tester/protocol/run_record.ts";
import { effort } from "../../effort.ts";

function testOf(options: string, seed = 1) {
  return withSeed(
    parseOptions(command, [...options.split(" "), "--", "node"]) as unknown as TestSpec,
    seed,
  );
}

/** Shrinks a test whose runs fail as `violated` decides: it returns the property, if any. */
async function shrunk(options: string, violated: (test) => string | false, mayResolve = false) {
  const run = (test) => {
    checkTest(test);
    const property = violated(test);
    const reason = property &&
      { property, mayResolve, witness: { nodes: [], at: resolveTestSize(test).timeMs } };
    const verdict = reason ? "wrong" : "right";
    return { test, verdict, reason, record: { nodeError: null } } as unknown as CheckedRun;
  };
  const result = await shrink(run(testOf(options)), {
    run: (test) => Promise.resolve(run(test)),
    jobs: 2,
    stop: new AbortController().signal,
    onProgress: () => {},
  });
  return result && formatFlags(result.smallest.test).join(" ");
}

const requests = (test) => resolveTestSize(test).rate * resolveTestSize(test).timeMs / 1000;

Deno.test("shrinking keeps only what is needed to fail", async () => {
  const options = "g-set --topology lan --link delay=5ms,loss=1%,duplicate=1% --stop 0@1s-2s " +
    "--cut 0,1/2,3,4@2s-3s,1/2@4s-5s --crash 4@1s --restart 4@2s";
  const args = await shrunk(
    options,
    (test) =>
      test.cuts.length > 0 && test.link?.duplicateRate > 0 && requests(test) >= 4 && "validity",
  );
  assert.match(
    args!,
    /^--peers 2 (--rate \d+ )?--time \d+ms --link duplicate=1% --cut 0\/1@\S+ --seed 1$/,
  );
  assert.ok(requests(testOf(`g-set ${args!.replace(" --seed 1", "")}`)) < 8);
});

Deno.test("a smaller run that fails in another way doesn't count", async () => {
  const args = await shrunk(
    "g-set",
    (test) => resolveTestSize(test).nodes >= 3 ? "validity" : "integrity",
  );
  assert.match(args!, /^--peers 3 /);
});

Deno.test("a run that only fails for lack of time to settle doesn't count", async () => {
  const args = await shrunk(
    "g-set --link loss=1%",
    (test) => (test.link !== undefined || test.settleMs !== undefined) && "validity",
    true,
  );
  assert.match(args!, /--link loss=1%/);
  assert.doesNotMatch(args!, /--settle/);
});

Deno.test("a seed's faults can be written as options, include each kind, and leave a majority", () => {
  for (let seed = 0; seed < effort(200); seed++) {
    const nodes = 1 + seed % 7;
    const time = ["20ms", "2s", "5m"][seed % 3];
    const test = testOf(
      `g-set --peers ${nodes} --time ${time} --faults cut,stop,crash,restart`,
      seed,
    );
    checkTest(test);
    assert.deepEqual(parseOptions(command, ["g-set", ...formatFlags(test), "--", "node"]), test);
    const gone = test.crashes.length - test.restarts.length;
    assert.ok(2 * gone < nodes || nodes === 2 && gone === 1);
    if (time === "5m" && nodes > 2) {
      assert.ok(gone && test.stops[0] && test.cuts[0] && test.restarts[0]);
    }
  }
});

Deno.test("a crash ends with its own restart, in whatever order the options come", () => {
  const test = testOf("g-set --crash 2@1s --crash 2@5s --restart 2@6s --restart 2@2s");
  const record = { plan: test, requests: [], endedAt: 7000, nodeError: null };
  const faults = injectedFaults(record as unknown as RunRecord);
  assert.deepEqual(faults.map(({ at, end }) => [at, end]), [[1000, 2000], [5000, 6000]]);
  const smaller = generateSmallerTests(test, { nodes: [], at: 7000 });
  assert.deepEqual(smaller.get("crash 0")!.restarts, [{ process: 2, atMs: 6000 }]);
});
