/** When a coordinator stops reading a client's requests. */

import assert from "node:assert/strict";
import { PendingRequests } from "../../../src/persistent/protocol/request_backpressure.ts";

Deno.test("clients share a budget until they have all their replies, or disconnect", () => {
  const budget = { maxBytes: 100, usedBytes: 0 };
  const [first, second, idle] = Array.from({ length: 3 }, () => new PendingRequests(budget));
  first.recordRequest();
  first.recordRequest();
  first.recordRead(100);
  assert.ok(!first.mustPause);
  second.recordRequest();
  second.recordRead(1);
  idle.recordRead(50);
  assert.deepEqual([first.mustPause, second.mustPause, idle.mustPause], [true, true, false]);
  first.recordReply();
  assert.equal(budget.usedBytes, 101);
  first.recordReply();
  assert.equal(budget.usedBytes, 1);
  second.release();
  assert.equal(budget.usedBytes, 0);
});
