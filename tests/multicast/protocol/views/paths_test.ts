/** Paths that fail in one direction, and long ones. */

import assert from "node:assert/strict";
import { ORDERS } from "../../../../src/base/process.ts";
import { Random } from "../../../../src/base/random.ts";
import { isSampled, longTest } from "../../../effort.ts";
import { World } from "./members_world.ts";
import { Scene } from "./scene.ts";

for (const size of [3, 5, 9]) {
  for (const sendOnlyId of [0, size - 1]) {
    if (!isSampled(size < 9 || sendOnlyId === 0)) continue;
    longTest(
      `${size} members: ${sendOnlyId} can send but not receive: the others soon continue`,
      () => {
        const world = World.create(size, 300);
        for (const peer of world.peers) peer.intervalMs = 40;
        world.schedule(200, () => world.filter = (_, to) => to.id !== sendOnlyId);
        world.runFor(500);
        const other = world.peers[1]!;
        assert.ok(
          world.runUntil(() => other.members.length === size - 1, 4000),
          "a view without it",
        );
        const views = other.events.length;
        world.runFor(3000);
        assert.equal(other.events.length, views, "the membership is stable");
        world.filter = () => true;
        assert.ok(world.runUntil(() => world.isSettled, 60_000));
      },
    );
  }
}

for (const [from, to] of [[0, 1], [1, 0], [2, 3]] as const) {
  longTest(`the link from ${from} to ${to} fails in one direction: a majority continues`, () => {
    const world = World.create(4, 300);
    for (const peer of world.peers) peer.intervalMs = 40;
    world.schedule(200, () => world.filter = (a, b) => a.id !== from || b.id !== to);
    const others = world.peers.filter(({ id }) => id !== from && id !== to);
    assert.ok(world.runUntil(() => others.every(({ members }) => members.length === 3), 5000));
    const views = others[0]!.events.length;
    world.runFor(5000);
    assert.equal(others[0]!.events.length, views, "the membership is stable");
    world.filter = () => true;
    assert.ok(world.runUntil(() => world.isSettled, 60_000));
  });
}

for (const [i, order] of ORDERS.entries()) {
  if (order === "none") continue;
  longTest(
    `${order}: of five, two don't monitor each other, and one doesn't hear the other`,
    () => {
      for (const [j, [from, to]] of [[0, 4], [1, 0], [2, 1], [4, 3]].entries()) {
        if (!isSampled(j === i % 4)) continue;
        const world = World.create(5, 200, order);
        for (const peer of world.peers) peer.intervalMs = 40;
        world.schedule(500, () => world.filter = (a, b) => a.id !== from || b.id !== to);
        const others = world.peers.filter(({ id }) => id !== from && id !== to);
        const haveContinued = () => others.every(({ members }) => members.length === 4);
        assert.ok(world.runUntil(haveContinued, 5000), `from ${from} to ${to}`);
        world.filter = () => true;
        assert.ok(world.runUntil(() => world.isSettled, 60_000));
      }
    },
  );
}

longTest("a path that becomes slower and jittery is soon measured again", () => {
  const world = World.create(3, 1000);
  for (const peer of world.peers) peer.intervalMs = 100;
  world.runFor(5000);
  const random = new Random(1);
  world.delayOf = (from, to) => from.id * to.id === 0 ? random.between(160, 240) : 1;
  world.runFor(20_000);
  const before = world.peers[2]!.group.retransmittedCount;
  world.runFor(20_000);
  assert.ok(world.peers[2]!.group.retransmittedCount < before + 20, "nothing is lost");
});

for (const delayMs of [300, 900]) {
  longTest(`each way takes ${delayMs} ms: everything is delivered, and the members stay`, () => {
    const world = World.create(3, 20);
    for (const peer of world.peers) peer.intervalMs = 100;
    world.delayOf = () => delayMs;
    assert.ok(world.runUntil(() => world.isSettled, 60_000));
    assert.deepEqual(world.peers.map(({ events }) => events.length), [1, 1, 1]);
    world.kill(1);
    assert.ok(world.runUntil(() => world.peers[0]!.members.length === 2, 10_000 + 10 * delayMs));
    const peer = world.restart(1, 3);
    assert.ok(world.runUntil(() => world.isSettled, 10_000 + 20 * delayMs));
    assert.equal(peer.members.length, 3);
  });
}

longTest(
  "far from each other, the others get what a killed member had sent to some of them",
  () => {
    const world = World.create(4, 100, "sequencer");
    for (const peer of world.peers) peer.intervalMs = 30;
    world.delayOf = () => 900;
    world.schedule(4000, () => world.filter = (from, to) => from.id !== 2 || to.id === 3);
    world.schedule(5000, () => {
      world.kill(2);
      for (const { group } of world.alive) group.markDead(world.peers[2]!.self);
    });
    world.runFor(5000);
    assert.ok(world.runUntil(() => world.isSettled, 30_000));
    assert.deepEqual(world.peers[0]!.log, world.peers[3]!.log);
  },
);

Deno.test("a sender whose window is closed by a broken link starts a view change", () => {
  // c doesn't monitor d, and needs nothing from it but acknowledgements.
  const scene = new Scene(5, "fifo", { limits: { sharedBufferBytes: 1024 } });
  const [a, , c, d] = scene.peers;
  scene.drop({ from: d, to: c });
  c.remainingCount = 100;
  scene.waitUntil(() => a.log.length === 100);
  assert.ok(a.group.view!.number > 1);
});
