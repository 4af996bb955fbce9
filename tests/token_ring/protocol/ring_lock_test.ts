import assert from "node:assert/strict";
import type { Millis, ProcessId } from "../../../src/base/process.ts";
import { safeLeaseMs } from "../../../src/token_ring/protocol/ring_options.ts";
import { effort } from "../../effort.ts";
import { epochsOf, hold, LEASE_MS, startedRing } from "./started_ring.ts";
import { HOP_MS, VirtualRing } from "./virtual_ring.ts";

/** A user that requests the lock again as soon as it has released it. */
function relockForever(ring: VirtualRing, node: ProcessId, holdMs: number): void {
  const request = ring.lock(node, holdMs);
  const look = () => {
    const isOver = ring.of("unlocked", node).some((event) => event.request === request);
    if (isOver) relockForever(ring, node, holdMs);
    else ring.after(0.1, look);
  };
  look();
}

/** Makes every node lock in a loop until `endAt`, pausing briefly after each release. */
function lockInLoops(ring: VirtualRing, endAt: Millis): void {
  const loop = (node: ProcessId) => {
    const request = ring.lock(node);
    const look = () => {
      if (!ring.isGranted(node, request)) return ring.after(0.5, look);
      ring.unlock(node, request);
      if (ring.now < endAt) ring.after(0.2, () => loop(node));
    };
    look();
  };
  for (const node of ring.running) loop(node);
}

Deno.test("nodes that lock in a loop take turns without requesting the token", () => {
  for (const size of [2, 5, 20]) {
    const ring = startedRing(size, 60_000);
    lockInLoops(ring, Infinity);
    ring.run(200);
    const [wantsBefore, grantsBefore] = [ring.sent.get("want"), ring.grants.length];
    ring.run(100);
    const grants = ring.grants.slice(grantsBefore);
    assert.equal(ring.sent.get("want"), wantsBefore);
    assert.ok(grants.length >= 50, `${grants.length} grants`);
    assert.deepEqual(grants, grants.map((_, i) => (grants[0]! + i) % size));
  }
});

Deno.test("the token comes to rest within a rotation after the loops have ended", () => {
  const ring = startedRing(5, 60_000);
  lockInLoops(ring, ring.now + 100);
  ring.run(1000);
  const lastGrantAt = ring.of("granted").at(-1)!.at;
  const idleHops = ring.of("arrived").filter(({ at }) => at > lastGrantAt).length;
  assert.ok(idleHops <= 5, `${idleHops} hops`);
});

Deno.test("a node that locks only now and then doesn't get the token back", () => {
  const ring = startedRing(3, 60_000);
  const first = hold(ring, 1);
  const second = ring.lock(2, 1);
  ring.run(100);
  ring.unlock(1, first);
  ring.run(1000);
  assert.ok(ring.isGranted(2, second));
  assert.deepEqual(ring.owners, [2]);
});

Deno.test("a waiter's request wakes an idle ring: it has the lock within a rotation of hops", () => {
  for (const size of [1, 2, 5, 20]) {
    for (let node = 0; node < size; node++) {
      const ring = startedRing(size, 60_000);
      ring.run(777);
      const since = ring.now;
      hold(ring, node);
      // The request, a whole rotation, and the lease request.
      assert.ok(ring.now - since <= (1 + size + 2) * HOP_MS, `${ring.now - since} ms`);
    }
  }
});

Deno.test("a waiting node is served before any other node is served twice", () => {
  const size = 5;
  const ring = startedRing(size, 1000);
  for (let node = 0; node < size; node++) relockForever(ring, node, 3);
  ring.run(500);
  const { grants } = ring;
  assert.ok(grants.length > 50, `${grants.length} grants`);
  for (let i = 0; i + size <= grants.length; i++) {
    const rotation = grants.slice(i, i + size);
    assert.equal(new Set(rotation).size, size, `${rotation} at ${i}`);
  }
});

Deno.test("a node whose users always want the lock still lets the others have it", () => {
  const ring = startedRing(3, 1000);
  for (let user = 0; user < 3; user++) relockForever(ring, 0, 2);
  ring.run(100);
  const before = ring.of("granted", 0).length;
  assert.ok(before > 20, "alone, they go on without a pause");
  const request = ring.lock(2, 1);
  ring.runUntil(() => ring.isGranted(2, request), 50);
  assert.ok(ring.of("granted", 0).length - before <= 2 * 3);
});

Deno.test("all requests of a node that waited when the token came are served in their order", () => {
  const ring = startedRing(3, 1000);
  ring.lock(1, 20);
  ring.runUntil(() => ring.of("granted", 1).length === 1);
  const first = ring.lock(2, 1);
  const second = ring.lock(2, 1);
  const third = ring.lock(2, 1);
  ring.lock(0, 1);
  ring.runUntil(() => ring.of("unlocked").length === 5);
  assert.deepEqual(ring.grants, [1, 2, 2, 2, 0]);
  const served = ring.of("granted", 2).map(({ request }) => request);
  assert.deepEqual(served, [first, second, third]);
});

Deno.test("the next waiter gets the lock as soon as it is released", () => {
  const ring = startedRing(5, 1000);
  const held = hold(ring, 0);
  const request = ring.lock(3);
  ring.run(4000);
  assert.equal(ring.isGranted(3, request), false);
  const since = ring.now;
  ring.unlock(0, held);
  ring.runUntil(() => ring.isGranted(3, request));
  assert.ok(ring.now - since <= (3 + 2) * HOP_MS, `${ring.now - since} ms`);
});

Deno.test("a lock that is held for longer than the lease is kept, with a majority that answers", () => {
  const ring = startedRing(5, 1000);
  hold(ring, 2);
  ring.kill(0);
  ring.kill(4);
  ring.lock(1);
  ring.run(20 * LEASE_MS);
  assert.deepEqual(ring.of("lost"), []);
  assert.deepEqual(ring.grants, [2]);
  assert.equal(epochsOf(ring).length, 1);
});

Deno.test("a lease counts from when the request was sent, however late the answer arrives", () => {
  const ring = startedRing(3, 60_000);
  const owner = ring.owners[0]!;
  ring.fate = (_from, _to, { type }) => [type === "support" ? 800 : HOP_MS];
  const asked = ring.clock(owner);
  hold(ring, owner);
  const { leaseUntil } = ring.of("granted", owner)[0]!;
  assert.ok(ring.clock(owner) - asked >= 800);
  assert.equal(leaseUntil, ring.clock(owner) - 800 - HOP_MS + safeLeaseMs(LEASE_MS));
});

Deno.test("a node whose answers arrive too late to leave any lease isn't granted the lock", () => {
  const ring = startedRing(3, 60_000);
  const owner = ring.owners[0]!;
  ring.fate = (_from, _to, { type }) => [type === "support" ? 1200 : HOP_MS];
  ring.lock(owner);
  ring.run(10_000);
  assert.deepEqual(ring.grants, []);
});

Deno.test("a holder whose machine has slept for longer than its lease has lost the lock", () => {
  for (
    const [sleptMs, isLost] of [[LEASE_MS / 4, false], [LEASE_MS, true], [3.6e6, true]] as const
  ) {
    const ring = startedRing(3, 1000);
    hold(ring, 1);
    ring.ring(1).slept(sleptMs, ring.clock(1));
    assert.equal(ring.of("lost", 1).length === 1, isLost, `${sleptMs}`);
  }
});

Deno.test("a waiting node is notified of the holder", () => {
  const ring = startedRing(3, 1000);
  ring.lock(0);
  ring.runUntil(() => ring.of("granted").length === 1);
  const { fence } = ring.of("granted")[0]!;
  ring.lock(2);
  ring.runUntil(() => ring.of("busy", 2).length > 0, 5);
  assert.deepEqual(ring.of("busy", 2).map((event) => [event.holder, event.fence])[0], [0, fence]);
  assert.equal(ring.ring(2).status.fence, fence);
  assert.equal(ring.ring(2).status.owner, 0);
  assert.equal(ring.ring(2).status.waiting, 1);
});

Deno.test("a cancelled request is not served, and the others are", () => {
  const ring = startedRing(3, 1000);
  const held = hold(ring, 0);
  const given = ring.lock(1);
  const kept = ring.lock(1, 1);
  const other = ring.lock(2, 1);
  ring.run(30);
  ring.unlock(1, given);
  ring.unlock(0, held);
  ring.runUntil(() => ring.isGranted(2, other));
  assert.ok(ring.isGranted(1, kept));
  assert.equal(ring.isGranted(1, given), false);
});

Deno.test("a node whose only request was cancelled just passes the token on", () => {
  const ring = startedRing(3, 200);
  const request = ring.lock(1);
  ring.unlock(1, request);
  ring.run(3000);
  assert.deepEqual(ring.grants, []);
  assert.equal(ring.owners.length, 1);
});

Deno.test("a request cancelled during the lease request is not served", () => {
  const ring = startedRing(3, 60_000);
  const owner = ring.owners[0]!;
  const request = ring.lock(owner);
  ring.unlock(owner, request);
  const next = ring.lock(owner, 1);
  ring.runUntil(() => ring.isGranted(owner, next));
  assert.equal(ring.isGranted(owner, request), false);
});

Deno.test("releasing a lock that isn't held neither creates nor removes a token", () => {
  const ring = startedRing(3, 200);
  hold(ring, 1);
  const arrived = ring.of("arrived").length;
  for (const node of [0, 1, 2]) ring.ring(node).unlock(4711, ring.clock(node));
  ring.run(3000);
  assert.equal(ring.of("arrived").length, arrived);
  assert.deepEqual(ring.owners, [1]);
});

Deno.test("releasing a lock twice has the effect of releasing it once", () => {
  const ring = startedRing(3, 60_000);
  const first = hold(ring, 1);
  const second = ring.lock(1);
  ring.unlock(1, first);
  ring.runUntil(() => ring.isGranted(1, second));
  ring.unlock(1, first);
  ring.lock(2);
  ring.run(3000);
  assert.deepEqual(ring.grants, [1, 1]);
});

Deno.test("a holder that can't renew its lease is notified in time, and then another node gets the lock", () => {
  const ring = startedRing(5, 1000);
  hold(ring, 2);
  ring.run(700);
  ring.fate = (from, to) => from === 2 || to === 2 ? [] : [HOP_MS];
  const since = ring.now;
  const request = ring.lock(4);
  ring.runUntil(() => ring.of("lost", 2).length === 1);
  assert.ok(ring.now - since < LEASE_MS);
  assert.equal(ring.isGranted(4, request), false);
  ring.runUntil(() => ring.isGranted(4, request), 2000);
});

Deno.test("a holder paused beyond its lease learns of the loss when it resumes", () => {
  const ring = startedRing(5, 1000);
  hold(ring, 2);
  ring.pause(2);
  const request = ring.lock(4);
  ring.runUntil(() => ring.isGranted(4, request), 4000);
  assert.deepEqual(ring.of("lost"), []);
  ring.resume(2);
  ring.runUntil(() => ring.of("lost", 2).length === 1, HOP_MS);
  ring.run(5000);
  assert.deepEqual(ring.owners, [4], "and the old token is dropped");
});

Deno.test("after a crash of the holder the next one has the lock within two seconds", () => {
  for (let seed = 1; seed <= effort(20); seed++) {
    const ring = new VirtualRing({ size: 5, seed });
    ring.start(0);
    hold(ring, 1);
    ring.run(seed * 111);
    const requests = [0, 2, 3, 4].map((node) => [node, ring.lock(node, 1)] as const);
    ring.run(seed * 29);
    ring.kill(1);
    ring.runUntil(() => ring.of("granted").length >= 2, 2000);
    ring.runUntilGranted(requests, 500);
  }
});

Deno.test("many concurrent users at all nodes are all served", () => {
  const ring = startedRing(20, 1000);
  const requests = Array.from({ length: 200 }, (_, i) => [i % 20, ring.lock(i % 20, 1)] as const);
  ring.runUntilGranted(requests, 2000);
});

Deno.test("a node is needed while another one holds or awaits the lock", () => {
  const ring = startedRing(3);
  const needed = () => ring.running.filter((node) => ring.ring(node).isNeeded(ring.clock(node)));
  assert.deepEqual(needed(), []);
  const first = hold(ring, 0);
  ring.run(3 * LEASE_MS);
  assert.deepEqual(needed(), [1, 2]);
  const second = ring.lock(1);
  ring.run(3 * LEASE_MS);
  assert.deepEqual(needed(), [0, 1, 2]);
  ring.unlock(0, first);
  ring.runUntilGranted([[1, second]]);
  assert.deepEqual(needed().filter((node) => node !== 1), [0, 2]);
  ring.unlock(1, second);
  ring.run(LEASE_MS);
  assert.deepEqual(needed(), []);
  hold(ring, 2);
  ring.kill(2);
  ring.run(2 * LEASE_MS);
  assert.deepEqual(needed(), []);
});
