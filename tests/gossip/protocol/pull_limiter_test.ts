import assert from "node:assert/strict";
import { PullLimiter } from "../../../src/gossip/protocol/rumor_spreader.ts";

Deno.test("a node isn't pulled again within a round trip", () => {
  const asked = new PullLimiter();
  assert.ok(asked.tryPull("ada:1", 5000));
  assert.ok(asked.tryPull("ben:1", 5400));
  assert.ok(!asked.tryPull("ada:1", 5999));
  assert.ok(asked.tryPull("ada:1", 6000));
  assert.ok(!asked.tryPull("ben:1", 6399), "the one asked later is still remembered");
  assert.ok(asked.tryPull("ben:1", 6400));
});

Deno.test("pulls from many different addresses are pulled back at a bounded rate", () => {
  const asked = new PullLimiter();
  const count = (from: number, now: number) =>
    Array.from({ length: 3000 }, (_, i) => asked.tryPull(`n${from + i}:1`, now))
      .filter(Boolean).length;
  assert.equal(count(0, 0), 1000);
  assert.equal(count(3000, 999), 0);
  assert.equal(count(6000, 1000), 1000);
});
