/** Tests the lock between distant machines, and in large rings. */

import assert from "node:assert/strict";
import { Random } from "../../../src/base/random.ts";
import { computeGuardDeadline } from "../../../src/token_ring/protocol/guard_deadline.ts";
import { longTest } from "../../effort.ts";
import { epochsOf, hold, LEASE_MS } from "./started_ring.ts";
import { VirtualRing } from "./virtual_ring.ts";

function distantRing(size, roundTripMs, seed = 1) {
  const ring = new VirtualRing({ size, seed });
  ring.fate = () => [roundTripMs / 2];
  ring.start(0);
  ring.run(5000);
  assert.equal(ring.members(0).length, size);
  return ring;
}

/** Runs the ring, and asserts that the guard never sends SIGTERM to the holder's command. */
function assertJobSurvives(ring, holder, durationMs) {
  const endAt = ring.now + durationMs;
  while (ring.now < endAt) {
    const { termAt } = computeGuardDeadline(ring.ring(holder).details.leaseUntil, LEASE_MS);
    const remainingMs = termAt - ring.clock(holder);
    assert.ok(remainingMs > 0.001, `SIGTERM at ${ring.now} ms`);
    ring.run(remainingMs);
  }
}

/** Starts an outage at a point between node 0 (position 0) and the others (position 1). */
function scheduleOutage(ring, roundTripMs, position, startAt) {
  const endAt = startAt + LEASE_MS / 2 - roundTripMs - 1;
  ring.fate = (from) => {
    const passesAt = ring.now + (from === 0 ? position : 1 - position) * roundTripMs / 2;
    return passesAt >= startAt && passesAt < endAt ? [] : [roundTripMs / 2];
  };
}

for (const roundTripMs of [2, 70, 200, 310]) {
  Deno.test(`a job survives half a lease less a round trip of ${roundTripMs} ms`, () => {
    const ring = distantRing(3, roundTripMs);
    hold(ring, 0);
    for (const position of [0, 0.5, 1]) {
      for (let phaseMs = 0; phaseMs < 100; phaseMs += 7) {
        scheduleOutage(ring, roundTripMs, position, ring.now + roundTripMs + phaseMs);
        assertJobSurvives(ring, 0, 2 * LEASE_MS);
      }
    }
  });
}

Deno.test("a job that follows another survives an outage as soon as it starts", () => {
  for (let gapMs = 0; gapMs < 900; gapMs += 35) {
    const ring = distantRing(3, 310);
    ring.unlock(0, hold(ring, 0));
    ring.run(gapMs);
    hold(ring, 0);
    scheduleOutage(ring, 310, 0, ring.now);
    assertJobSurvives(ring, 0, LEASE_MS);
  }
});

longTest("a job survives an hour with one node down and 5 % loss", () => {
  const ring = distantRing(3, 310);
  hold(ring, 0);
  ring.kill(2);
  const random = new Random(1);
  ring.fate = () => random.chance(0.05) ? [] : [155];
  assertJobSurvives(ring, 0, 3_600_000);
});

Deno.test("retransmitted support doesn't hide that a holder can't send", () => {
  const ring = distantRing(3, 2);
  hold(ring, 0);
  ring.run(500);
  ring.fate = (from) => from === 0 ? [] : [1];
  ring.runUntil(() => ring.ring(0).status.hasQuorum === false, 0.7 * LEASE_MS);
});

Deno.test("a waiting node takes over within a lease and three and a half round trips", () => {
  for (const size of [3, 5, 9]) {
    for (let waiter = 1; waiter < size; waiter++) {
      const ring = distantRing(size, 310, waiter);
      hold(ring, 0);
      const request = ring.lock(waiter);
      ring.run(2000);
      ring.kill(0);
      ring.runUntilGranted([[waiter, request]], LEASE_MS + 3.5 * 310);
    }
  }
});

Deno.test("two distant candidates that ask at the same moment don't split the vote", () => {
  const ring = new VirtualRing({ size: 3, absent: [2] });
  ring.fate = () => [155];
  ring.start(0);
  ring.start(1);
  ring.run(311);
  assert.deepEqual(epochsOf(ring), [1]);
});

Deno.test("a holder that has been silent for a lease is no longer reported", () => {
  const ring = distantRing(3, 70);
  hold(ring, 0);
  ring.run(500);
  assert.equal(ring.ring(1).status.owner, 0);
  ring.kill(0);
  ring.kill(2);
  ring.run(1.5 * LEASE_MS);
  const { owner, fence } = ring.ring(1).status;
  assert.deepEqual([owner, fence], [null, null]);
});

Deno.test("in a ring of 30, a free lock takes one hop and three round trips", () => {
  const ring = distantRing(30, 310);
  ring.unlock(29, hold(ring, 29));
  for (const node of [28, 13, 12]) {
    ring.run(500);
    const hopsBefore = ring.of("arrived").length;
    ring.runUntilGranted([[node, ring.lock(node, 1)]], 3 * 310 + 1);
    assert.equal(ring.of("arrived").length, hopsBefore + 1);
  }
});

Deno.test("in a large ring, a node that the busy nodes can't hear doesn't starve", () => {
  const ring = distantRing(12, 2);
  ring.fate = (from, to) => from === 6 && to < 2 ? [] : [1];
  let held = hold(ring, 0);
  const unheard = ring.lock(6, 1);
  for (let turn = 0; turn < 4; turn++) {
    const [holder, waiter] = [turn % 2, 1 - turn % 2];
    const next = ring.lock(waiter);
    ring.run(200);
    ring.unlock(holder, held);
    ring.runUntilGranted([[waiter, held = next]]);
  }
  assert.ok(ring.isGranted(6, unheard));
});

Deno.test("in a large ring, idle members admit a node that the busy ones can't hear", () => {
  const ring = distantRing(10, 2);
  ring.fate = (from, to) => from === 6 && (to === 5 || to === 7) ? [] : [1];
  let held = hold(ring, 5);
  let unheard;
  for (let turn = 0; turn < 60; turn++) {
    if (turn === 30) unheard = ring.lock(6, 1);
    const [holder, waiter] = turn % 2 === 0 ? [5, 7] : [7, 5];
    const next = ring.lock(waiter);
    ring.run(100);
    ring.unlock(holder, held);
    ring.runUntilGranted([[waiter, held = next]]);
  }
  assert.ok(ring.isGranted(6, unheard));
});

Deno.test("the token doesn't skip members over a broken link", () => {
  const ring = distantRing(12, 2);
  ring.runUntil(() => ring.ring(1).details.hasToken, 20_000);
  ring.runUntil(() => ring.ring(2).details.hasToken);
  ring.fate = (from, to) => from === 2 && to === 8 ? [] : [1];
  hold(ring, 8);
  assert.deepEqual(epochsOf(ring), [1]);
});

Deno.test("after an outage, no job starts on a lease that is almost spent", () => {
  for (let outageMs = 400; outageMs < 800; outageMs += 25) {
    const ring = distantRing(3, 310);
    ring.unlock(0, hold(ring, 0));
    ring.run(400);
    const startAt = ring.now + 90;
    ring.fate = () => ring.now >= startAt && ring.now < startAt + outageMs ? [] : [155];
    hold(ring, 0);
    assertJobSurvives(ring, 0, LEASE_MS);
  }
});

Deno.test("short typed locks share a lease, which a command after them doesn't rely on", () => {
  const ring = distantRing(3, 70);
  const lockBriefly = () => {
    ring.runUntilGranted([[0, ring.lock(0, 1, false)]]);
    ring.run(10);
  };
  lockBriefly();
  const heartbeatsBefore = ring.sent.get("renew")!;
  for (let i = 0; i < 30; i++) lockBriefly();
  assert.ok(ring.sent.get("renew")! - heartbeatsBefore <= 4);
  hold(ring, 0);
  scheduleOutage(ring, 70, 0, ring.now);
  assertJobSurvives(ring, 0, LEASE_MS);
});
