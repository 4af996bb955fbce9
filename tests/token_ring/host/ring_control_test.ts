import assert from "node:assert/strict";
import type { TcpConnection } from "../../../src/net/tcp_connection.ts";
import { RingControlSession } from "../../../src/token_ring/host/ring_control.ts";

const LEASE_MS = 60_000;

/** The session of a client that holds the lock until the given time. */
function grantUntil(until: number) {
  const connection = { send: () => Promise.resolve(true) } as unknown as TcpConnection;
  const session = new RingControlSession(connection, LEASE_MS, performance.now());
  const releasedAt: number[] = [];
  const unlock = () => {
    releasedAt.push(performance.now());
    return Promise.resolve();
  };
  session.start({ lock: () => ({ unlock }) });
  session.granted(1, until);
  return { session, releasedAt };
}

for (const end of ["disconnected", "dismiss"] as const) {
  Deno.test(`after ${end}(), a lock is kept for the last fraction of a millisecond too`, async () => {
    // The expiries are close together, so one client's timer wakes the event loop for the next.
    const clients = Array.from({ length: 200 }, async (_, i) => {
      const until = performance.now() + 20 + i * 0.13;
      const { session, releasedAt } = grantUntil(until);
      await session[end]();
      assert.equal(releasedAt.length, 1);
      return until - releasedAt[0];
    });
    assert.deepEqual((await Promise.all(clients)).filter((earlyMs) => earlyMs > 0), []);
  });
}

Deno.test("a dismissed client that unlocks ends the wait for its lease", async () => {
  const until = performance.now() + LEASE_MS;
  const { session, releasedAt } = grantUntil(until);
  const dismissed = session.dismiss();
  await session.handle({ type: "unlock" });
  await Promise.all([dismissed, session.disconnected()]);
  assert.deepEqual(releasedAt.map((at) => at < until), [true]);
});
