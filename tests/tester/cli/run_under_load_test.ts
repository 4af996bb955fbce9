import assert from "node:assert/strict";
import { once } from "node:events";
import process from "node:process";
import { UsageMeter } from "../../../src/os/usage_meter.ts";
import { runUnderLoad } from "../../../src/tester/cli/run_under_load.ts";
import { testWith } from "../../requirements.ts";

const test = testWith("a POSIX shell");
const TWO_AT_ONCE = { minJobs: 2, maxJobs: 2 };
const NEVER = new AbortController().signal;

test("the meter attributes a grandchild's processor time and memory to the child", async () => {
  const script = "(while kill -0 $$; do :; done) 2>/dev/null & read -r _";
  await using child = new Deno.Command("sh", { args: ["-c", script], stdin: "piped" }).spawn();
  const meter = new UsageMeter();
  for (;;) {
    const rows = (await meter.sample()).filter((row) => row.child === child.pid);
    assert.ok(rows.every(({ running, runnable }) => running <= runnable));
    if (rows.length === 2 && rows.some((row) => row.running > 0 && row.residentBytes > 0)) break;
  }
  await child.stdin.close();
});

test("a test that is aborted for lack of memory runs again, and only that counts", async () => {
  const { availableMemory } = process;
  const shedding = Promise.withResolvers<void>();
  const results: unknown[] = [];
  let starts = 0;
  try {
    await runUnderLoad(
      [0, 1],
      TWO_AT_ONCE,
      async (_, stop) => {
        if (++starts === 2) process.availableMemory = () => 0;
        stop.addEventListener("abort", () => shedding.resolve());
        await shedding.promise;
        return { verdict: stop.aborted ? "inconclusive" : "right" };
      },
      (_, { verdict }, repeats) => results.push([verdict, repeats]),
      NEVER,
    );
  } finally {
    process.availableMemory = availableMemory;
  }
  assert.deepEqual(results, [["right", 0], ["right", 1]]);
});

test("an error stops the other tests, waits for them, and starts no more", async () => {
  const ended: number[] = [];
  const grading = runUnderLoad(
    [0, 1, 2],
    TWO_AT_ONCE,
    async (item, stop) => {
      if (item === 1) throw new Error("broken");
      await once(stop, "abort");
      ended.push(item);
      return { verdict: "inconclusive" };
    },
    () => assert.fail("an aborted test has no result"),
    NEVER,
  );
  await assert.rejects(grading, /broken/);
  assert.deepEqual(ended, [0]);
});
