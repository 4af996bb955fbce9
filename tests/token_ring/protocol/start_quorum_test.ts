import assert from "node:assert/strict";
import { assertServed, epochsOf } from "./started_ring.ts";
import { VirtualRing } from "./virtual_ring.ts";

const ALL = { startQuorum: "all" } as const;
const NEW_HISTORY = { ids: [], previous: [], floor: 0, isUsed: false, deadIds: [] };

/** Returns nodes 0 and 1 of three, ten seconds after `start` at node 0. */
function startWithoutLastNode(nodeOptions) {
  const ring = new VirtualRing({ size: 3, absent: [2], nodeOptions });
  ring.start(0);
  ring.run(10_000);
  return ring;
}

Deno.test("the first token waits for every machine, and later ones only for a majority", () => {
  const ring = startWithoutLastNode(() => ALL);
  assert.deepEqual(ring.of("stored"), []);
  assert.deepEqual(ring.ring(0).startWait, [2]);
  assert.equal(ring.ring(0).status.hasQuorum, false);
  ring.boot(2);
  assertServed(ring, [0, 1, 2]);
  assert.deepEqual(ring.ring(0).startWait, []);
  ring.kill(2);
  ring.restart(0);
  ring.restart(1);
  assertServed(ring, [0, 1]);
});

Deno.test("a node with the start quorum all doesn't vote for a candidate without it", () => {
  assert.deepEqual(startWithoutLastNode((node) => node === 1 ? ALL : {}).of("stored"), []);
});

Deno.test("the epochs of another ring on the machines don't count as a start", () => {
  const ring = startWithoutLastNode(() => ({ ...ALL, history: { ...NEW_HISTORY, floor: 7 } }));
  assert.deepEqual(ring.of("stored"), []);
});

Deno.test("a node that has never voted helps to replace a token while a machine is down", () => {
  const ring = startWithoutLastNode((node) => node === 2 ? ALL : {});
  ring.kill(0);
  ring.restart(1);
  ring.boot(2);
  assertServed(ring, [1, 2]);
});

Deno.test("new machines continue above the epochs of the machine that they join", () => {
  const oldHistory = { ...NEW_HISTORY, ids: [2], previous: [[2]], floor: 7 };
  const ring = startWithoutLastNode((node) => node === 2 ? { history: oldHistory } : ALL);
  ring.fate = (from, _, { type }) => from === 2 && type !== "report" ? [] : [1];
  ring.boot(2);
  assertServed(ring, [0]);
  assert.ok(epochsOf(ring)[0] > 7);
});

Deno.test("a start by a majority names the absent machines, once on each voter", () => {
  const ring = startWithoutLastNode(() => ({ firstTokenDelayMs: 1000 }));
  ring.restart(0);
  ring.restart(1);
  assertServed(ring, [0, 1]);
  const warnings = ring.of("started without").map(({ node, absent }) => [node, absent]);
  assert.deepEqual(warnings, [[0, [2]], [1, [2]]]);
});

Deno.test("a minority casts no first vote, so that its list can still be shortened", () => {
  const nodeOptions = () => ({ firstTokenDelayMs: 1000, history: NEW_HISTORY });
  const ring = new VirtualRing({ size: 6, absent: [3, 4, 5], nodeOptions });
  ring.start(0);
  ring.run(10_000);
  assert.deepEqual([ring.of("stored"), ring.of("started without")], [[], []]);
  assert.deepEqual([ring.ring(0).status.hasQuorum, ring.of("quorum")[0].reached], [false, 3]);
  assert.deepEqual([ring.ring(1).isStarted, ring.ring(1).status.hasQuorum], [true, false]);
  ring.boot(3);
  assertServed(ring, [0, 1, 2, 3]);
  assert.deepEqual(ring.of("started without")[0].absent, [4, 5]);
});

Deno.test("a vote that leads to no token isn't reported as a start", () => {
  const ring = new VirtualRing({
    size: 3,
    absent: [2],
    nodeOptions: () => ({ firstTokenDelayMs: 1000 }),
  });
  ring.fate = (_from, _to, { type }) => type === "promise" ? [] : [1];
  ring.start(0);
  ring.run(10_000);
  assert.notDeepEqual(ring.of("stored"), []);
  assert.deepEqual(ring.of("started without"), []);
});

Deno.test("a change from a list that never had a token doesn't count as a start", () => {
  const ring = startWithoutLastNode((node) => ({
    ...ALL,
    history: { ...NEW_HISTORY, ids: [node], previous: [[0, 1, 9]] },
  }));
  assert.equal(ring.ring(0).listWait, null);
  assert.deepEqual(ring.of("stored"), []);
});

Deno.test("a vote request that arrives during the wait needn't be repeated", () => {
  const ring = new VirtualRing({ size: 3, absent: [2], leaseMs: 60_000, nodeOptions: () => ALL });
  ring.run(1100);
  ring.boot(2);
  ring.start(2);
  assertServed(ring, [2], 1000);
});

Deno.test("nodes that wait for the start quorum keep hearing from each other", () => {
  const ring = startWithoutLastNode(() => ALL);
  ring.start(1);
  ring.run(10_000);
  const receivers = new Set();
  ring.fate = (_, to) => (receivers.add(to), [1]);
  ring.run(1000);
  assert.deepEqual(receivers, new Set([0, 1, 2]));
});

Deno.test("a node that has been in the ring without voting doesn't report a first start", () => {
  const history = { ...NEW_HISTORY, isUsed: true };
  const ring = startWithoutLastNode(() => ({ history, firstTokenDelayMs: 1000 }));
  assertServed(ring, [0, 1]);
  assert.deepEqual(ring.of("started without"), []);
});
