import assert from "node:assert/strict";
import { HeartbeatSchedule } from "../../../src/token_ring/protocol/heartbeat_schedule.ts";
import { computeRingTiming } from "../../../src/token_ring/protocol/ring_options.ts";

const TIMES = computeRingTiming(1500);

Deno.test("the first heartbeat soon follows the token's arrival, and the next ones are periodic", () => {
  const signs = new HeartbeatSchedule(TIMES);
  assert.equal(signs.dueAt, Infinity, "there is no token");
  signs.recordReceived(0);
  signs.tokenArrived(100);
  assert.equal(signs.dueAt, 100 + TIMES.firstHeartbeatMs);
  signs.recordSent(false, 400);
  assert.equal(signs.dueAt, 400 + TIMES.heartbeatIntervalMs);
});

Deno.test("however fast the token circulates, some node sends a heartbeat in time", () => {
  const signs = new HeartbeatSchedule(TIMES);
  signs.recordSent(false, 0);
  for (let now = 0; now < TIMES.heartbeatIntervalMs; now += 10) {
    signs.tokenArrived(now);
    assert.ok(
      signs.dueAt <= TIMES.heartbeatIntervalMs,
      `at ${now} the next one is given at ${signs.dueAt}`,
    );
  }
  signs.tokenArrived(2 * TIMES.heartbeatIntervalMs);
  assert.equal(signs.dueAt, 2 * TIMES.heartbeatIntervalMs, "that is overdue");
});

Deno.test("a lease is requested immediately, and then at the retry interval", () => {
  const signs = new HeartbeatSchedule(TIMES);
  signs.tokenArrived(1000);
  signs.scheduleLeaseRequest(1000);
  assert.equal(signs.dueAt, 1000);
  signs.recordSent(true, 1000);
  signs.scheduleLeaseRequest(1000);
  assert.equal(signs.dueAt, 1000 + TIMES.leaseRetryMs);
  signs.makeDue(1200);
  assert.equal(signs.dueAt, 1200);
});
