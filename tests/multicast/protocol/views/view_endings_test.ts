/** Views that end at a bad moment, in virtual time. */

import assert from "node:assert/strict";
import type { Order } from "../../../../src/base/process.ts";
import { longTest } from "../../../effort.ts";
import { type MessageFilter, type Peer, World } from "./members_world.ts";

/** Drops frames from one process to the other, but not membership messages. */
function withoutFrames(from: Peer, to: Peer): MessageFilter {
  return (sender, receiver, message) => message !== null || sender !== from || receiver !== to;
}

/** A group of two, and a joiner that is waiting for a large state. */
function startWithJoiner(order: Order): { world: World; peers: [Peer, Peer, Peer] } {
  const world = World.create(2, 400, order);
  const [first, second] = world.peers as [Peer, Peer];
  first.saveState = () => new TextEncoder().encode(first.log.join(" ").padEnd(1_000_000));
  const joiner = world.add();
  joiner.group.join([first.self, second.self]);
  assert.ok(world.runUntil(() => first.members.includes(joiner.id) && first.group.isReady));
  return { world, peers: [first, second, joiner] };
}

/** Asserts that the dead member's log is a prefix of the others'. */
function assertDeadLogsArePrefixes({ peers, alive }: World): void {
  const { log } = alive[0]!;
  for (const dead of peers.filter(({ isAlive }) => !isAlive)) {
    assert.deepEqual(dead.log, log.slice(0, dead.log.length), `${dead.id} delivered more`);
  }
}

Deno.test("a joiner that is missing a message still joins, if its view ends before it has the state", () => {
  const { world, peers: [first, second, joiner] } = startWithJoiner("lamport");
  world.filter = withoutFrames(first, joiner);
  world.runFor(8);
  assert.equal(joiner.restoredCount, -1, "its state is still in transit");
  world.killWithProof(second);
  world.runFor(20);
  world.filter = () => true;
  assert.ok(world.runUntil(() => world.isSettled));
  assertDeadLogsArePrefixes(world);
});

Deno.test("sequencer: a dead member's deliveries aren't lost if only a joiner has them", () => {
  const { world, peers: [first, second, joiner] } = startWithJoiner("sequencer");
  world.filter = withoutFrames(first, second);
  world.runFor(8);
  assert.equal(joiner.restoredCount, -1, "its state is still in transit");
  world.killWithProof(first);
  assert.ok(world.runUntil(() => world.isSettled));
  assertDeadLogsArePrefixes(world);
});

Deno.test("sequencer: a dead member's deliveries aren't lost if only a leaving member has them", () => {
  const world = World.create(3, 400, "sequencer");
  const [first, second, third] = world.peers as [Peer, Peer, Peer];
  third.remainingCount = 0;
  world.runFor(100);
  world.filter = withoutFrames(first, second);
  world.runFor(20);
  world.killWithProof(first);
  third.group.leave();
  assert.ok(world.runUntil(() => third.group.hasLeft));
  world.kill(third.id);
  assert.ok(world.runUntil(() => world.isSettled));
  assertDeadLogsArePrefixes(world);
});

Deno.test("a member vanishes with messages that only it has, after reporting them", () => {
  const world = World.create(5, 400, "causal");
  const fourth = world.peers[3]!;
  world.schedule(200, () => world.kill(4));
  world.filter = (from, _to, message) => {
    if (from !== fourth) return true;
    if (message?.body.type === "frozen") fourth.isAlive = false;
    return message !== null || world.now < 200;
  };
  assert.ok(world.runUntil(() => !fourth.isAlive));
  const since = world.now;
  assert.ok(world.runUntil(() => world.peers[0]!.members.length === 3));
  assert.ok(
    world.now - since < 1.5 * world.failureTimeoutMs,
    "the wait is limited by the failure timeout",
  );
});

Deno.test("most members leave at once, and their decision is lost: the last one continues", () => {
  const world = World.create(3, 0);
  const [first, second, third] = world.peers as [Peer, Peer, Peer];
  assert.ok(world.runUntil(() => world.peers.every(({ group }) => group.isReady)));
  let lost = 0;
  world.filter = (_from, to, message) =>
    message?.body.type !== "decided" || to !== third || ++lost > 2;
  first.group.leave();
  second.group.leave();
  assert.ok(world.runUntil(() => third.members.length === 1));
  assert.ok(world.runUntil(() => first.group.hasLeft && second.group.hasLeft));
});

Deno.test("a late request from an earlier incarnation changes nothing", () => {
  const world = World.create(3, 0);
  const [first, second, third] = world.peers as [Peer, Peer, Peer];
  world.schedule(100, () => third.pausedUntil = 3000);
  assert.ok(world.runUntil(() => first.members.length === 2));
  assert.ok(world.runUntil(() => world.isSettled));
  const length = first.events.length;
  const from = { ...third.self, incarnation: 0 };
  for (const { group } of [first, second]) {
    group.receive({ group: 77, view: 0, from, body: { type: "join", heard: [0, 1] } }, world.now);
  }
  world.runFor(2000);
  assert.equal(first.events.length, length);
});

longTest(
  "two halves that couldn't reach each other continue together, and no member is excluded",
  () => {
    const world = World.create(8, 100);
    for (const peer of world.peers) peer.intervalMs = 100;
    world.schedule(300, () => world.filter = (from, to) => (from.id < 4) === (to.id < 4));
    world.runFor(10_000);
    world.filter = () => true;
    assert.ok(world.runUntil(() => world.isSettled));
    assert.ok(world.peers.every(({ self }) => self.incarnation === 0));
  },
);

Deno.test("the only member with the state stays until the joiners have it", () => {
  const world = World.create(1, 3);
  const first = world.peers[0]!;
  world.delayOf = () => 1; // So all join requests arrive at the same moment.
  for (let i = 0; i < 4; i++) world.add().group.join([first.self]);
  // Only one joiner learns of its admission, and it doesn't get the state yet.
  world.filter = (_from, to, message) =>
    message !== null && (message.body.type !== "decided" || to.id < 2);
  assert.ok(world.runUntil(() => first.members.length === 5));
  world.runFor(1.5 * world.failureTimeoutMs);
  world.filter = () => true;
  assert.ok(world.runUntil(() => world.isSettled));
});

Deno.test("a member that was cut off until all members of its last view were gone finds the group", () => {
  const world = World.create(4, 0);
  const [lost, first, second, last] = world.peers;
  const cutOff = (...ids: number[]) =>
    world.filter = (from, to) => ids.includes(from.id) === ids.includes(to.id);
  cutOff(last!.id);
  assert.ok(world.runUntil(() => lost!.members.length === 3));
  cutOff(lost!.id);
  assert.ok(world.runUntil(() => last!.members.length === 3 && !last!.members.includes(lost!.id)));
  for (const { id, self } of [first!, second!]) {
    world.kill(id);
    last!.group.markDead(self);
    assert.ok(world.runUntil(() => !last!.members.includes(id)));
  }
  world.filter = () => true;
  assert.ok(world.runUntil(() => world.isSettled));
  assert.deepEqual(lost!.members.toSorted(), [lost!.id, last!.id]);
});
