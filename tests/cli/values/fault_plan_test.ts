import assert from "node:assert/strict";
import { EMPTY_FAULT_PLAN } from "../../../src/base/fault_plan.ts";
import {
  checkPlan,
  intervalFaults,
  parseIntervalFaults,
  parsePartitions,
  parsePointFaults,
  plannedPartitions,
  pointFaults,
  shapedPartitions,
} from "../../../src/cli/values/fault_plan.ts";
import { refuses } from "./refuses.ts";

Deno.test("a crash has a process and a time", () => {
  const crash = (process: number, atMs: number) => ({ process, atMs });
  assert.deepEqual(parsePointFaults("2@3s"), [crash(2, 3000)]);
  assert.deepEqual(parsePointFaults("2,3@3s"), [crash(2, 3000), crash(3, 3000)]);
  assert.deepEqual(parsePointFaults("4@5s,0,1@250ms"), [
    crash(0, 250),
    crash(1, 250),
    crash(4, 5000),
  ]);
});

Deno.test("a stop has a process, a beginning and an end", () => {
  assert.deepEqual(parseIntervalFaults("2@3s-5s"), [{ process: 2, fromMs: 3000, untilMs: 5000 }]);
  assert.deepEqual(parseIntervalFaults("2@3-5s,1@500ms-1s"), [
    { process: 1, fromMs: 500, untilMs: 1000 },
    { process: 2, fromMs: 3000, untilMs: 5000 },
  ]);
});

Deno.test("a cut has parts", () => {
  assert.deepEqual(parsePartitions("0,1/2,3,4@2s-8s"), [
    { parts: [[0, 1], [2, 3, 4]], fromMs: 2000, untilMs: 8000 },
  ]);
  assert.deepEqual(parsePartitions("0/1@3s-4s,0/1/2,3@1s-2s"), [
    { parts: [[0], [1], [2, 3]], fromMs: 1000, untilMs: 2000 },
    { parts: [[0], [1]], fromMs: 3000, untilMs: 4000 },
  ]);
});

Deno.test("a formatted plan reads back as the same one", () => {
  for (
    const [kind, text] of [
      [pointFaults(), "2@3s,3@3s,0@70.5s"],
      [intervalFaults(), "2@500ms-1s,2@3s-5s"],
      [plannedPartitions(), "0,1/2,3,4@2s-8s,0/1@9s-1m"],
      [shapedPartitions(), "one-way:2/0,1@1s-2s,0/1@2s-3s,ring:3,0,2,1@3s-4s"],
    ] as const
  ) {
    const value = kind.parse(text);
    assert.ok(value.success);
    assert.equal(kind.format(value.value as never), text);
  }
});

Deno.test("what is not a plan is refused with the reason", () => {
  refuses(parsePointFaults, {
    "": 'expected processes and a time such as 2@3s, got ""',
    "2": 'expected processes and a time such as 2@3s, got "2"',
    "@3s": 'expected processes and a time such as 2@3s, got "@3s"',
    "2@3s,": 'expected processes and a time such as 2@3s, got "2@3s,"',
    "2@3s,4": 'expected processes and a time such as 2@3s, got "2@3s,4"',
    "b@3s": 'expected processes and a time such as 2@3s, got "b@3s"',
    "2@3": '"3" has no unit: write 3ms or 3s',
    "2,@3s": '"" in "2," is not the number of a process',
  });
  refuses(parseIntervalFaults, {
    "2@3s": '"3s" is a single point in time: write a range such as 3s-5s',
    "2@3s-3s": '"3s-3s" is a single point in time: write a range such as 3s-5s',
  });
  refuses(parsePartitions, {
    "0,1@2s-3s": '"0,1" has only one side: specify two, such as 0,1/2,3,4@2s-8s',
    "0/1,0@2s-3s": 'Process 0 appears twice in "0/1,0"',
    "ring:0,1,2,1@2s-3s": 'Process 1 appears twice in "ring:0,1,2,1"',
    "ring:0,1,2@2s-3s":
      '"ring:0,1,2" needs one list of at least 4 processes, such as ring:0,1,2,3,4@2s-8s',
    "one-way:0/1/2@2s-3s":
      '"one-way:0/1/2" needs two sides, senders and receivers, such as one-way:0/1,2@2s-8s',
    "bridge:0/2@2s-3s": 'unknown shape "bridge": expected one-way or ring; for a bridge, leave a ' +
      "process out, as in 0,1/3,4@2s-8s",
  });
});

Deno.test("commands that only cut between sides refuse the other shapes", () => {
  for (const text of ["0/1@1s-2s,one-way:0/1@2s-3s", "ring:0,1,2,3@2s-3s"]) {
    assert.match(JSON.stringify(plannedPartitions().parse(text)), /only 'mpcomm test' makes/);
  }
});

Deno.test("a plan must fit the group", () => {
  const check = (crashes: string, restarts: string, processes: number) =>
    checkPlan({
      ...EMPTY_FAULT_PLAN,
      crashes: parsePointFaults(crashes),
      restarts: restarts === "" ? [] : parsePointFaults(restarts),
    }, processes);
  check("2@3s,2@7s", "2@6s", 3);
  const refused = (crashes: string, restarts: string, message: string) =>
    assert.throws(() => check(crashes, restarts, 3), { name: "RangeError", message });
  refused(
    "3@1s",
    "",
    "--crash: there is no process 3, only 0 to 2; a restarted process keeps its number here",
  );
  refused("2@3s,2@4s", "", "--crash: process 2 is dead at 4s: use --restart before that");
  refused("2@3s", "2@2s", "--restart: process 2 is alive at 2s: use --crash before that");
  refused("2@3s", "1@4s", "--restart: process 1 is alive at 4s: use --crash before that");
  const stops = parseIntervalFaults("2@2s-4s,1@5s-6s");
  checkPlan({ ...EMPTY_FAULT_PLAN, crashes: parsePointFaults("2@3s"), stops }, 3);
  assert.throws(
    () => checkPlan({ ...EMPTY_FAULT_PLAN, crashes: parsePointFaults("1@3s"), stops }, 3),
    {
      name: "RangeError",
      message: "--stop: process 1 is dead at 5s: use --restart before that",
    },
  );
});
