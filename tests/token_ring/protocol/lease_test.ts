import assert from "node:assert/strict";
import fc from "fast-check";
import { Lease } from "../../../src/token_ring/protocol/lease.ts";
import { MAX_DRIFT } from "../../../src/token_ring/protocol/ring_options.ts";

const LEASE_MS = 1000;
/** The part of the lease that the holder relies on. */
const SPAN_MS = LEASE_MS * (1 - MAX_DRIFT);

Deno.test("a lease starts when a majority supports it, and counts from when the request was sent", () => {
  const lease = new Lease(LEASE_MS, 5);
  assert.equal(lease.recordSupport(1, 0, 100), false);
  assert.equal(lease.recordSupport(1, 3, 100), false);
  assert.equal(lease.expiresAt(1), -Infinity);
  assert.equal(lease.recordSupport(1, 1, 90), true, "that is three of five");
  assert.equal(lease.expiresAt(1), 90 + SPAN_MS);
});

Deno.test("a lease lasts as long as the slowest of the fastest majority", () => {
  const lease = new Lease(LEASE_MS, 5);
  for (const [node, sentAt] of [[0, 300], [1, 100], [2, 200], [3, 50]] as const) {
    lease.recordSupport(1, node, sentAt);
  }
  assert.equal(lease.expiresAt(1), 100 + SPAN_MS);
  assert.equal(lease.recordSupport(1, 3, 250), true);
  assert.equal(lease.expiresAt(1), 200 + SPAN_MS);
});

Deno.test("a node that answers twice counts once", () => {
  const lease = new Lease(LEASE_MS, 3);
  assert.equal(lease.recordSupport(1, 0, 100), false);
  assert.equal(lease.recordSupport(1, 0, 100), false);
  assert.equal(lease.recordSupport(1, 0, 200), false);
  assert.equal(lease.expiresAt(1), -Infinity);
});

Deno.test("an answer that comes late, after a newer one, changes nothing", () => {
  const lease = new Lease(LEASE_MS, 3);
  lease.recordSupport(1, 0, 200);
  lease.recordSupport(1, 1, 200);
  assert.equal(lease.recordSupport(1, 1, 100), false);
  assert.equal(lease.expiresAt(1), 200 + SPAN_MS);
});

Deno.test("an answer that doesn't extend the lease returns false", () => {
  const lease = new Lease(LEASE_MS, 3);
  lease.recordSupport(1, 0, 200);
  assert.equal(lease.recordSupport(1, 1, 200), true);
  assert.equal(lease.recordSupport(1, 2, 200), false, "a third one is not needed");
  assert.equal(
    lease.recordSupport(1, 2, 300),
    false,
    "a majority has not heard the second question",
  );
  assert.equal(lease.recordSupport(1, 0, 300), true);
});

Deno.test("support for one epoch doesn't count for another", () => {
  const lease = new Lease(LEASE_MS, 3);
  lease.recordSupport(1, 0, 100);
  lease.recordSupport(1, 1, 100);
  assert.equal(lease.expiresAt(2), -Infinity);
  lease.recordSupport(2, 2, 110);
  assert.equal(lease.expiresAt(1), -Infinity, "that of the older one is forgotten");
  assert.equal(lease.expiresAt(2), -Infinity);
  lease.recordSupport(2, 0, 110);
  assert.equal(lease.expiresAt(2), 110 + SPAN_MS);
});

Deno.test("a lease that was ended is over", () => {
  const lease = new Lease(LEASE_MS, 1);
  lease.recordSupport(1, 0, 100);
  lease.release();
  assert.equal(lease.expiresAt(1), -Infinity);
});

Deno.test("a sleep shortens the lease, and requests from before it don't count", () => {
  const lease = new Lease(LEASE_MS, 3);
  for (const node of [0, 1]) lease.recordSupport(1, node, 100);
  lease.subtractSleep(300, 200);
  assert.equal(lease.expiresAt(1), 100 - 300 + SPAN_MS);
  assert.equal(lease.recordSupport(1, 2, 150), false, "that answer may be hours old");
  for (const node of [0, 2]) lease.recordSupport(1, node, 210);
  assert.equal(lease.expiresAt(1), 210 + SPAN_MS);
});

Deno.test("of one node and of two, all must support", () => {
  assert.equal(new Lease(LEASE_MS, 1).recordSupport(1, 0, 0), true);
  const two = new Lease(LEASE_MS, 2);
  assert.equal(two.recordSupport(1, 0, 0), false);
  assert.equal(two.recordSupport(1, 1, 0), true);
});

Deno.test("whatever the clocks do within the drift, support outlives the lease of a majority", () => {
  const rate = fc.double({ min: 1 - MAX_DRIFT / 2, max: 1 + MAX_DRIFT / 2, noNaN: true });
  const supporter = fc.record({ rate, delayMs: fc.double({ min: 0, max: 500, noNaN: true }) });
  const group = fc.array(supporter, { minLength: 2, maxLength: 8 });
  fc.assert(fc.property(rate, group, (ownRate, supporters) => {
    const lease = new Lease(LEASE_MS, supporters.length);
    for (const node of supporters.keys()) lease.recordSupport(1, node, 0);
    // All began at true time 0. Support runs by the supporter's clock, from when it was asked.
    const leaseEnds = lease.expiresAt(1) / ownRate;
    for (const { rate, delayMs } of supporters) {
      assert.ok(delayMs + LEASE_MS / rate >= leaseEnds);
    }
  }));
});
