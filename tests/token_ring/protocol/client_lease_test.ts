import assert from "node:assert/strict";
import { ClientLease } from "../../../src/token_ring/protocol/client_lease.ts";

const LEASE_MS = 1000;

Deno.test("a lease is converted to the client's clock by the heartbeat with the least delay", () => {
  // The client's clock is 5000 ms behind, and its messages take 30, 10 and 200 ms.
  const lease = new ClientLease(LEASE_MS, 0, 5030);
  assert.equal(lease.grant(5800), 770);
  lease.receiveHeartbeat(100, 5110);
  lease.receiveHeartbeat(200, 5400);
  assert.equal(lease.extend(6200, 5400), 1190);
});

Deno.test("a silent client keeps the lock until the last expiry that it was sent", () => {
  const lease = new ClientLease(LEASE_MS, 0, 0);
  lease.grant(800);
  assert.equal(lease.extend(1800, 1000), 1800);
  assert.equal(lease.extend(1801, 1001), "silent");
  assert.equal(lease.end(), 1800);
  lease.receiveHeartbeat(1100, 1100);
  assert.equal(lease.extend(1900, 1100), "ended");
});

Deno.test("a request that wasn't granted can be released at once", () => {
  assert.equal(new ClientLease(LEASE_MS, 0, 0).end(), -Infinity);
});
