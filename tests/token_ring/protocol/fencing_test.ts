/** Scenes of fencing numbers. `VirtualRing` and `Machines` assert that each grant's is higher. */

import assert from "node:assert/strict";
import {
  clockFence,
  FENCE_BLOCK,
  MAX_FENCE,
  nextFenceLimit,
} from "../../../src/token_ring/protocol/fencing.ts";
import { Machines } from "./machines.ts";
import { assertServed, begunRing, epochsOf, REPAIR_MS, startedRing } from "./started_ring.ts";

const fencesOf = (ring) => ring.of("granted").map(({ fence }) => fence);

Deno.test("the limit is the end of the block that has the next number", () => {
  const limits = [0, 1, 9, 10, 11, MAX_FENCE - 1, MAX_FENCE].map((n) => nextFenceLimit(n, 10));
  assert.deepEqual(limits, [10, 10, 10, 20, 20, MAX_FENCE, MAX_FENCE]);
});

Deno.test("a token counts its grants across nodes and blocks", () => {
  const ring = begunRing({ size: 3, nodeOptions: () => ({ fenceBlock: () => 2 }) });
  for (const node of [0, 0, 0, 1, 2, 2, 1]) assertServed(ring, [node]);
  assert.deepEqual(fencesOf(ring), [1, 2, 3, 4, 5, 6, 7]);
  assert.deepEqual(epochsOf(ring), [1]);
});

Deno.test("a node stores one limit for all grants of a block", () => {
  const ring = startedRing(3);
  for (const node of [0, 1, 2, 0, 1, 2]) assertServed(ring, [node]);
  assert.deepEqual(ring.of("reserved", 1).map(({ fenceLimit }) => fenceLimit), [FENCE_BLOCK]);
});

Deno.test("a new token continues above a grant that its creator never heard of", () => {
  const ring = startedRing(3, 60_000);
  const [owner] = ring.owners;
  const [supporter, creator] = [0, 1, 2].filter((node) => node !== owner);
  ring.fate = (_from, to) => to === creator ? [] : [1];
  assertServed(ring, [owner]);
  ring.kill(owner);
  ring.restart(supporter);
  ring.fate = (from, _to, { type }) => from === supporter && type === "propose" ? [] : [1];
  assertServed(ring, [creator], 2 * REPAIR_MS);
  assert.deepEqual(fencesOf(ring), [1, FENCE_BLOCK + 1]);
});

Deno.test("fencing numbers grow when all nodes restart, even if the clock was set back", () => {
  const machines = Machines.running("abc");
  const { fence } = machines.grants.at(-1)!;
  machines.originUnixMs = 0;
  machines.boot("abc", "abc");
  assert.equal(machines.served(), "abc");
  assert.ok(machines.grants.at(-1)!.fence > fence);
});

Deno.test("new machines with a slow clock continue above the numbers of the earlier list", () => {
  const machines = Machines.running("a");
  const { fence } = machines.grants.at(-1)!;
  machines.originUnixMs = 0;
  machines.isDelivered = (from, _to, { type }) => from !== "a" || type === "report";
  machines.boot("abc", "abc");
  assert.equal(machines.served(), "bc");
  assert.ok(machines.grants.at(-1)!.fence > fence);
});

Deno.test("fencing numbers continue from the clock after all state files are lost", () => {
  const machines = Machines.running("abc");
  machines.erase("abc");
  machines.run(1000);
  const fenceAtRestart = clockFence(machines.originUnixMs + machines.now);
  machines.boot("abc", "abc");
  assert.equal(machines.served(), "abc");
  assert.ok(machines.grants.at(-1)!.fence > fenceAtRestart);
});

for (const unixTimeMs of [-1e18, 1e18]) {
  Deno.test(`with a clock at ${unixTimeMs} ms, 10^15 fencing numbers below 2^53 are left`, () => {
    const machines = new Machines();
    machines.originUnixMs = unixTimeMs;
    machines.boot("abc", "abc");
    assert.equal(machines.served(), "abc");
    assert.ok(machines.grants.at(-1)!.fence < 2 ** 53 - 1e15);
  });
}

Deno.test("after the last fencing number, the lock isn't granted any more", () => {
  const ring = begunRing({ size: 3, nodeOptions: () => ({ fenceLimit: MAX_FENCE - 1 }) });
  ring.lock(0, 1);
  ring.lock(0, 1);
  ring.run(REPAIR_MS);
  assert.deepEqual(fencesOf(ring), [MAX_FENCE]);
});
