import assert from "node:assert/strict";
import { begunRing, epochsOf } from "./started_ring.ts";
import { VirtualRing } from "./virtual_ring.ts";

for (const size of [1, 2, 5, 20, 64]) {
  Deno.test(`an idle ring of ${size} sends little`, () => {
    const ring = begunRing({ size });
    ring.run(3000);
    const before = ring.datagrams;
    ring.run(20_000);
    const perSecond = (ring.datagrams - before) / 20;
    // A hop and its ack, and two or three heartbeats that all other nodes answer.
    const tokenTraffic = 2 + 3 * 2 * (size - 1);
    // In each lease, a node probes half of the ring, or fewer than five nodes on average.
    const bound = tokenTraffic + size * 2 * Math.min(size >> 1, 4) / 1.5;
    assert.ok(perSecond <= bound, `${perSecond} datagrams a second`);
    assert.equal(epochsOf(ring).length, 1);
  });
}

Deno.test("before a start, nodes only send hello", () => {
  const ring = new VirtualRing({ size: 5 });
  ring.run(60_000);
  assert.deepEqual([...ring.sent.keys()], ["hello"]);
  assert.ok(ring.datagrams <= 60 * 2 * 5 * 4 + 20, `${ring.datagrams}`);
});

Deno.test("nodes that wait for a majority don't flood the network", () => {
  const ring = new VirtualRing({ size: 5, absent: [0, 1, 2] });
  ring.start(3);
  ring.start(4);
  ring.lock(3);
  ring.run(5000);
  const before = ring.datagrams;
  ring.run(60_000);
  const perSecond = (ring.datagrams - before) / 60;
  assert.ok(perSecond < 100, `${perSecond} datagrams a second`);
});

Deno.test("a token that is at its node for a long time is known to be there", () => {
  const ring = begunRing({ size: 3, idleHoldMs: 3_600_000 }, 1);
  ring.run(600_000);
  assert.deepEqual(ring.owners, [1]);
  assert.deepEqual([0, 2].map((node) => ring.ring(node).status.owner), [1, 1]);
});

Deno.test("at full speed the token moves on with each arrival, without needless ticks", () => {
  const ring = begunRing({ size: 5, idleHoldMs: 0 });
  ring.run(100);
  const before = ring.of("arrived").length;
  ring.run(1000);
  const hops = ring.of("arrived").length - before;
  assert.ok(hops >= 990, `${hops} hops in 1000 times the time of one`);
});

Deno.test("at full speed, with periodic heartbeats, the epoch stays the same", () => {
  for (const size of [2, 5, 20]) {
    const ring = begunRing({ size, idleHoldMs: 0 });
    ring.run(10_000);
    assert.equal(epochsOf(ring).length, 1);
  }
});

Deno.test("at any pace and ring size, a token that isn't lost isn't replaced", () => {
  for (const idleHoldMs of [1, 20, 100, 240, 260, 500, 2000]) {
    for (const size of [3, 30]) {
      const ring = begunRing({ size, idleHoldMs });
      ring.run(6000);
      const epochs = epochsOf(ring).length;
      assert.equal(epochs, 1, `${size} nodes, ${idleHoldMs} ms`);
    }
  }
});
