import assert from "node:assert/strict";
import { Backoff, RetryTimer } from "../../src/base/backoff.ts";

Deno.test("a backoff doubles up to its maximum, and starts over after a reset", () => {
  const backoff = new Backoff(50, 300);
  assert.deepEqual(Array.from({ length: 5 }, () => backoff.next()), [50, 100, 200, 300, 300]);
  backoff.reset();
  assert.equal(backoff.delayMs, 50);
});

Deno.test("a retry timer is due immediately, then after each delay", () => {
  const timer = new RetryTimer(2, 5);
  const times = Array.from({ length: 17 }, (_, now) => now);
  assert.deepEqual(times.filter((now) => timer.fireIfDue(now)), [0, 2, 6, 11, 16]);
  timer.restart();
  assert.ok(timer.fireIfDue(17));
  assert.equal(timer.dueAt, 19);
});
