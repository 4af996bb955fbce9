import assert from "node:assert/strict";
import fc from "fast-check";
import {
  Workload,
  type WorkloadOptions,
  workloadRandom,
} from "../../../src/multicast/protocol/workload.ts";

const OPTIONS: WorkloadOptions = {
  messages: 100,
  intervalMinMs: 5,
  intervalMaxMs: 20,
  outstanding: null,
};

function makeWorkload(options: Partial<WorkloadOptions> = {}, seed = 1, process = 0): Workload {
  return new Workload({ ...OPTIONS, ...options }, workloadRandom(seed, process));
}

/** When each message is due, for a process that is always in time. */
function schedule(options: Partial<WorkloadOptions> = {}, seed = 1, process = 0): number[] {
  const workload = makeWorkload(options, seed, process);
  workload.start(0);
  const times: number[] = [];
  while (workload.remainingCount > 0) {
    times.push(workload.nextAt);
    workload.recordMulticast(workload.nextAt);
  }
  return times;
}

function pauses(times: readonly number[]): number[] {
  return times.map((time, i) => time - (times[i - 1] ?? 0));
}

Deno.test("nothing is due before the group is ready, and nothing after the last message", () => {
  const workload = makeWorkload({ messages: 2 });
  assert.equal(workload.nextAt, Infinity);
  workload.start(1000);
  assert.ok(workload.nextAt >= 1005 && workload.nextAt <= 1020);
  workload.recordMulticast(1020);
  assert.equal(workload.remainingCount, 1);
  assert.ok(workload.nextAt < Infinity);
  workload.recordMulticast(1040);
  assert.equal(workload.remainingCount, 0);
  assert.equal(workload.nextAt, Infinity);
});

Deno.test("zero messages are never due", () => {
  const workload = makeWorkload({ messages: 0 });
  workload.start(0);
  assert.equal(workload.remainingCount, 0);
  assert.equal(workload.nextAt, Infinity);
});

Deno.test("each pause lies in its range, and they fill it", () => {
  const all = pauses(schedule({ messages: 2000 }));
  assert.equal(all.length, 2000);
  assert.ok(all.every((pause) => pause > 5 - 1e-6 && pause < 20 + 1e-6));
  const mean = all.reduce((sum, pause) => sum + pause) / all.length;
  // The mean of 2000 pauses has a deviation of 0.1 ms.
  assert.ok(Math.abs(mean - 12.5) < 0.6, `mean pause ${mean} ms`);
  assert.ok(Math.min(...all) < 5.2 && Math.max(...all) > 19.8);
});

Deno.test("a seed and a process always have the same schedule, and no other has it", () => {
  assert.deepEqual(schedule(), schedule());
  const different = [schedule(), schedule({}, 2), schedule({}, 1, 1)];
  assert.equal(new Set(different.map((times) => times[0])).size, 3);
});

Deno.test("a fixed interval is kept exactly, and without one all is due at once", () => {
  const fixed = schedule({ messages: 5, intervalMinMs: 10, intervalMaxMs: 10 });
  assert.deepEqual(fixed, [10, 20, 30, 40, 50]);
  assert.deepEqual(schedule({ messages: 3, intervalMinMs: 0, intervalMaxMs: 0 }), [0, 0, 0]);
});

Deno.test("a short delay is caught up on, so the mean rate is kept", () => {
  const workload = makeWorkload({ intervalMinMs: 10, intervalMaxMs: 10 });
  workload.start(0);
  workload.recordMulticast(40); // due at 10
  assert.equal(workload.nextAt, 20);
  workload.recordMulticast(40);
  assert.equal(workload.nextAt, 30);
});

Deno.test("after a long pause the catch-up burst covers at most 50 ms", () => {
  const workload = makeWorkload({ intervalMinMs: 10, intervalMaxMs: 10 });
  workload.start(0);
  let burst = 0;
  for (; workload.nextAt <= 10_000; burst++) workload.recordMulticast(10_000);
  assert.equal(burst, 6);
});

Deno.test("a schedule never exceeds its message count, however late the process is", () => {
  const delays = fc.infiniteStream(fc.nat(200));
  fc.assert(fc.property(fc.nat(30), delays, (messages, lateness) => {
    const workload = makeWorkload({ messages });
    workload.start(0);
    let taken = 0;
    let now = 0;
    while (workload.nextAt < Infinity) {
      now = Math.max(now, workload.nextAt) + lateness.next().value!;
      workload.recordMulticast(now);
      taken++;
    }
    assert.equal(taken, messages);
    assert.equal(workload.remainingCount, 0);
  }));
});

Deno.test("with a limit, nothing is due while that many own messages are undelivered", () => {
  const limited = { messages: 4, intervalMinMs: 0, intervalMaxMs: 0, outstanding: 2 };
  const workload = makeWorkload(limited);
  workload.start(0);
  workload.recordMulticast(0);
  assert.equal(workload.nextAt, 0);
  workload.recordMulticast(0);
  assert.equal(workload.nextAt, Infinity);
  assert.equal(workload.remainingCount, 2);
  workload.recordDelivery(7, 50);
  assert.equal(workload.nextAt, 0);
  workload.recordMulticast(7);
  assert.equal(workload.nextAt, Infinity);
});

Deno.test("with a limit, an immediately delivered message counts for a round trip", () => {
  const limited = { messages: 4, intervalMinMs: 0, intervalMaxMs: 0, outstanding: 2 };
  const workload = makeWorkload(limited);
  workload.start(0);
  for (const now of [0, 10]) {
    assert.ok(workload.nextAt <= now);
    workload.recordMulticast(now);
    workload.recordDelivery(now, 80);
  }
  assert.equal(workload.nextAt, 80);
  workload.recordMulticast(80);
  workload.recordDelivery(80, 60);
  assert.equal(workload.nextAt, 90);
});

Deno.test("very many messages can be in flight at a time", () => {
  // If each arrival moved all others in an array, this would take ten seconds.
  const messages = 600_000;
  const outstanding = 300_000;
  const workload = makeWorkload({ messages, outstanding, intervalMinMs: 0, intervalMaxMs: 0 });
  workload.start(0);
  let now = 0;
  while (workload.remainingCount > 0) {
    now = Math.max(now + 0.001, workload.nextAt);
    workload.recordMulticast(now);
    workload.recordDelivery(now, 500);
  }
  assert.equal(Math.round(now), 800);
});

Deno.test("a limit that is never reached doesn't change the schedule", () => {
  const times = (outstanding: number | null) => {
    const workload = makeWorkload({ outstanding });
    workload.start(0);
    return Array.from({ length: OPTIONS.messages }, () => {
      const time = workload.nextAt;
      workload.recordMulticast(time);
      workload.recordDelivery(time, 4);
      return time;
    });
  };
  assert.deepEqual(times(1), times(null));
});
