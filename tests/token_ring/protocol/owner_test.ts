import assert from "node:assert/strict";
import { HeartbeatSchedule } from "../../../src/token_ring/protocol/owner.ts";
import { ringTimes } from "../../../src/token_ring/protocol/ring_options.ts";

const TIMES = ringTimes(1500);

Deno.test("the first heartbeat soon follows the token's arrival, and the next ones are periodic", () => {
  const signs = new HeartbeatSchedule(TIMES);
  assert.equal(signs.at, Infinity, "there is no token");
  signs.received(0);
  signs.tokenArrived(100);
  assert.equal(signs.at, 100 + TIMES.firstHeartbeatMs);
  signs.sent(false, 400);
  assert.equal(signs.at, 400 + TIMES.renewMs);
});

Deno.test("however fast the token circulates, some node sends a heartbeat in time", () => {
  const signs = new HeartbeatSchedule(TIMES);
  signs.sent(false, 0);
  for (let now = 0; now < TIMES.renewMs; now += 10) {
    signs.tokenArrived(now);
    assert.ok(signs.at <= TIMES.renewMs, `at ${now} the next one is given at ${signs.at}`);
  }
  signs.tokenArrived(2 * TIMES.renewMs);
  assert.equal(signs.at, 2 * TIMES.renewMs, "that is overdue");
});

Deno.test("a lease is requested immediately, then frequently, and periodically once there is enough", () => {
  const signs = new HeartbeatSchedule(TIMES);
  signs.tokenArrived(1000);
  signs.leaseNeeded(0, 1000);
  assert.equal(signs.at, 1000);
  signs.sent(true, 1000);
  signs.leaseNeeded(0, 1000);
  assert.equal(signs.at, 1000 + TIMES.leaseRetryMs);
  signs.sent(true, 1100);
  signs.leaseNeeded(TIMES.leaseLowMs + 1, 1100);
  assert.equal(signs.at, 1100 + TIMES.renewMs);
  signs.sendNow(1200);
  assert.equal(signs.at, 1200);
});
