import assert from "node:assert/strict";
import { EMPTY_FAULT_PLAN } from "../../../src/base/fault_plan.ts";
import { RunDeadline } from "../../../src/compare/host/run_deadline.ts";
import { runHere } from "../../cli/run_here.ts";
import { ioTest } from "../../permissions.ts";
import { inFolder } from "../../cli/reports.ts";
import { Group } from "./group.ts";

const SPEC = {
  timeoutMs: undefined,
  intervalMaxMs: 20,
  plan: EMPTY_FAULT_PLAN,
  failureTimeoutMs: 1,
};

Deno.test("by default, only two minutes without progress end a run", () => {
  const deadline = new RunDeadline(SPEC, 0);
  deadline.recordProgress(5, 100_000);
  deadline.recordProgress(5, 200_000);
  assert.equal(deadline.at, 220_020);
  assert.equal(new RunDeadline({ ...SPEC, intervalMaxMs: 600_000 }, 0).at, 720_000);
});

Deno.test("progress doesn't extend a given timeout", () => {
  const deadline = new RunDeadline({ ...SPEC, timeoutMs: 3000 }, 0);
  deadline.recordProgress(5, 2000);
  assert.equal(deadline.at, 3000);
});

ioTest(
  "a run that was cut short names the time limit first, as do its logs",
  () =>
    inFolder(async (folder) => {
      await using group = await Group.start([], ["--link", "delay=100ms"]);
      const { code, stderr } = await group.compare(
        "--messages",
        "10000",
        "--timeout",
        "1s",
        "--out",
        folder,
      );
      const expected = "lamport: the run was cut short by the time limit of 1 s (--timeout).";
      assert.deepEqual([code, stderr.split("\n")[1]], [1, expected]);
      assert.doesNotMatch(stderr, /disagreed/);
      assert.equal((await runHere(["compare", "--logs", folder])).stdout.split("\n")[0], expected);
    }),
);
