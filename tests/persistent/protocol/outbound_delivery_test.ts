/** When a participant falls back to an outbound connection, and where and when it connects. */

import assert from "node:assert/strict";
import { CoordinatorSelector } from "../../../src/persistent/protocol/failover.ts";
import { Outage } from "../../../src/persistent/protocol/outage.ts";
import { OutboundSchedule } from "../../../src/persistent/protocol/outbound_delivery.ts";

Deno.test("only a blocked port that the coordinator knows and can do without is given up", () => {
  const decide = (route) => {
    const outage = new Outage({ hasConnected: false, mayFallBack: true });
    outage.startPoll();
    return outage.decideFallback({
      isOutbound: false,
      hasNewPort: false,
      acceptsReceive: true,
      ...route,
    });
  };
  assert.ok(decide({}));
  assert.ok(!decide({ isOutbound: true }));
  assert.ok(!decide({ hasNewPort: true }));
  assert.ok(!decide({ acceptsReceive: false }));
});

Deno.test("outbound attempts try every coordinator, and back off until a connection lasts", () => {
  const [a, b] = [{ host: "a", port: 1 }, { host: "b", port: 1 }];
  const schedule = new OutboundSchedule(CoordinatorSelector.of([a, b]), () => 1);
  assert.deepEqual([schedule.startAttempt(), schedule.failed(a)], [a, 0]);
  assert.deepEqual([schedule.startAttempt(), schedule.failed(b)], [b, 50]);
  assert.deepEqual([schedule.startAttempt(), schedule.closed(a, "invalid", 10)], [a, 100]);
  assert.deepEqual([schedule.startAttempt(), schedule.closed(a, null, 1000)], [a, 50]);
  assert.equal(schedule.startAttempt(), b);
});
