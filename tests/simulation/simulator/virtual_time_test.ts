import assert from "node:assert/strict";
import { DeadlineTimer, VirtualTime } from "../../../src/simulation/simulator/virtual_time.ts";

Deno.test("a deferred action runs after everything that is due now, and before time advances", () => {
  const time = new VirtualTime();
  const log: string[] = [];
  time.at(2, () => log.push("later"));
  time.at(1, () => {
    time.defer(() => log.push(`deferred at ${time.nowMs}`));
    time.after(0, () => log.push("due"));
  });
  while (time.step());
  assert.deepEqual(log, ["due", "deferred at 1", "later"]);
  assert.equal(time.events, 4);
});

Deno.test("a deadline timer fires once, at its earliest deadline, and can be set again", () => {
  const time = new VirtualTime();
  const fired: number[] = [];
  const timer = new DeadlineTimer(time, () => fired.push(time.nowMs));
  for (const atMs of [Infinity, 5, 3, 4]) timer.fireBy(atMs);
  time.at(6, () => timer.fireBy(9));
  while (time.step());
  assert.deepEqual(fired, [3, 9]);
});
