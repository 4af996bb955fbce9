/** Scenes of bugs that simulation campaigns have found. */

import assert from "node:assert/strict";
import { Random } from "../../../src/base/random.ts";
import { Acceptor, renumberedVote } from "../../../src/token_ring/protocol/acceptor.ts";
import { Election } from "../../../src/token_ring/protocol/election.ts";
import { FENCE_BLOCK } from "../../../src/token_ring/protocol/fencing.ts";
import { RoundTrips } from "../../../src/token_ring/protocol/round_trips.ts";
import { ringContext } from "./ring_context.ts";
import { assertServed, begunRing, epochsOf, hold, LEASE_MS, startedRing } from "./started_ring.ts";
import { HOP_MS, VirtualRing } from "./virtual_ring.ts";

/** Runs until the token has next arrived at a node, and has been acknowledged. */
function awaitToken(ring, node) {
  const arrivals = ring.of("arrived", node).length;
  ring.runUntil(() => ring.of("arrived", node).length > arrivals);
  ring.run(2 * HOP_MS);
}

Deno.test("an owner that waits for a lease beyond its idle time keeps the token without spinning", () => {
  const ring = startedRing(3, 100);
  awaitToken(ring, 0);
  ring.fate = (_from, _to, { type }) => type === "support" ? [] : [HOP_MS];
  const request = ring.lock(0);
  ring.run(310);
  assert.deepEqual([ring.owners, ring.grants], [[0], []]);
  assert.ok(ring.ring(0).deadline > ring.clock(0));
  ring.fate = () => [HOP_MS];
  ring.runUntilGranted([[0, request]]);
});

Deno.test("a token that leaves each node before its first heartbeat is due isn't taken for lost", () => {
  // A rotation takes longer than any election timeout.
  const ring = startedRing(9, LEASE_MS / 7);
  for (let elapsedMs = 0; elapsedMs < 3 * LEASE_MS; elapsedMs += HOP_MS) {
    ring.run(HOP_MS);
    assert.deepEqual(ring.running.filter((node) => ring.ring(node).details.isCandidate), []);
  }
  assert.deepEqual(epochsOf(ring), [1]);
});

Deno.test("a token that is refused while the lock is held is replaced before the next grant", () => {
  const ring = startedRing(3, 1000);
  awaitToken(ring, 0);
  // Node 2 votes in a campaign that fails, and can't win one itself.
  const lastToken = { epoch: 1, sequence: ring.ring(0).status.sequence };
  ring.forge(1, 2, { type: "propose", epoch: 2, incarnation: 2, lastToken });
  assert.equal(ring.of("stored", 2).at(-1)?.vote.epoch, 2);
  ring.fate = (from) => from === 2 ? [] : [HOP_MS];
  const first = hold(ring, 0);
  const second = ring.lock(0);
  ring.fate = (from, _to, { type }) =>
    from === 2 && (type === "prevote" || type === "propose") ? [] : [HOP_MS];
  ring.run(LEASE_MS);
  assert.deepEqual(ring.of("lost"), []);

  ring.fate = () => [HOP_MS];
  ring.unlock(0, first);
  ring.runUntilGranted([[0, second]]);
  assert.ok(ring.ring(0).status.epoch >= 2);
  assert.equal(ring.of("granted")[1].fence, FENCE_BLOCK + 1);
  ring.unlock(0, second);
  assertServed(ring, [2]);
});

Deno.test("candidates whose support for a lost holder expires together don't ask together", () => {
  const [first, second] = [1, 2].map((self) => {
    const vote = { epoch: 1, candidate: 0 };
    const context = ringContext(LEASE_MS, { self, vote, random: new Random(self) });
    const acceptor = new Acceptor(context, 0);
    const roundTrips = new RoundTrips(3, context.timing.roundTripMaxMs);
    const election = new Election(context, acceptor, roundTrips, () => 0, 0);
    acceptor.support(1, false, 0);
    election.tokenSuperseded(1, 100);
    assert.equal(election.advance({ epoch: 1, sequence: 1 }, 1, 100), null);
    return election.deadline;
  });
  assert.ok(Math.min(first, second) >= LEASE_MS);
  assert.notEqual(first, second);
});

Deno.test("two waiting nodes whose vote requests cross need no second election", () => {
  const ring = startedRing(3);
  hold(ring, 0);
  const requests = [1, 2].map((node) => [node, ring.lock(node, 1)] as const);
  // The holder is cut off, and vote requests are delayed until both nodes have sent one.
  const delayed = new Map();
  ring.fate = (from, to, message) => {
    if (from === 0 || to === 0) return [];
    if (delayed.size === 2 || message.type !== "propose") return [HOP_MS];
    delayed.set(from, message);
    return [];
  };
  ring.runUntil(() => delayed.size === 2);
  ring.forge(1, 2, delayed.get(1));
  ring.forge(2, 1, delayed.get(2));
  ring.runUntilGranted(requests);
  assert.deepEqual(epochsOf(ring), [1, 2]);
});

Deno.test("the last node to leave doesn't announce a view without members", () => {
  const ring = startedRing(2);
  awaitToken(ring, 0);
  ring.fate = (_from, _to, message) => {
    if (message.type === "renew") assert.notDeepEqual(message.view.members, []);
    return [HOP_MS];
  };
  // Node 1 is already leaving when the token arrives with a view of node 1 alone.
  ring.leave(0);
  ring.leave(1);
  awaitToken(ring, 1);
  ring.runUntil(() => ring.running.length === 0);
});

Deno.test("a node that leaves with the token isn't added again because of its late hello", () => {
  const ring = startedRing(3);
  assertServed(ring, [1]); // Node 0 has now replied to node 1, as a joining node must.
  awaitToken(ring, 0);
  ring.forge(0, 1, { type: "hello", incarnation: 1, next: null });
  ring.leave(0);
  awaitToken(ring, 1);
  assert.deepEqual(ring.members(1), [1, 2]);
  ring.run(3 * LEASE_MS);
  assert.deepEqual(epochsOf(ring), [1]);
});

Deno.test("after its file is reordered, a node doesn't vote again for its candidate's old number", () => {
  let vote = { epoch: 0, candidate: 0 };
  const ring = new VirtualRing({ size: 3, absent: [1, 2], nodeOptions: () => ({ vote }) });
  const proposal = { type: "propose", epoch: 1, lastToken: { epoch: 0, sequence: 0 } } as const;
  ring.forge(1, 0, { ...proposal, incarnation: 11 });
  ring.kill(0);
  ring.run(LEASE_MS);
  // The other two machines swap their lines, so that number 1 is a rival of the first candidate.
  vote = renumberedVote(ring.of("stored")[0].vote, 0);
  ring.boot(0);
  ring.forge(1, 0, { ...proposal, incarnation: 22 });
  assert.deepEqual([ring.sent.get("promise"), ring.sent.get("refuse")], [1, 1]);
});

Deno.test("of two candidates in one epoch, the one that has seen an older token yields", () => {
  // The restarted node gets the lowest incarnation, which breaks other ties.
  let incarnation = 100;
  const ring = begunRing({
    size: 3,
    leaseMs: LEASE_MS,
    nodeOptions: () => ({ incarnation: incarnation-- }),
  });
  hold(ring, 2);
  ring.run(LEASE_MS);
  ring.kill(2);
  ring.restart(0);
  const candidates = new Set<number>();
  ring.fate = (from, _to, message) => {
    if (message.type !== "propose") return [HOP_MS];
    candidates.add(from);
    return from === 1 && candidates.size === 2 ? [HOP_MS] : [];
  };
  ring.runUntil(() => ring.owners.length > 0);
  assert.deepEqual([ring.owners, epochsOf(ring)], [[1], [1, 2]]);
});
