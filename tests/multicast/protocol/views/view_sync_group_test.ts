/** Failure scenarios reported for other group communication systems, in virtual time. */

import assert from "node:assert/strict";
import { ORDERS } from "../../../../src/base/process.ts";
import { longTest } from "../../../effort.ts";
import { World } from "./members_world.ts";
import { Scene } from "./scene.ts";

/** The orders that support view changes. */
const VIEW_SYNC_ORDERS = ORDERS.filter((order) => order !== "none");
const TOTAL_ORDERS = ["lamport", "sequencer"];

/** All live members have the same log, and the dead members' logs agree with it. */
function assertConsistentLogs(world: World): void {
  const [first, ...others] = world.alive;
  assert.equal(new Set(first!.log).size, first!.log.length, "nothing twice");
  for (const { log } of others) {
    if (TOTAL_ORDERS.includes(world.order)) assert.deepEqual(log, first!.log);
    else assert.deepEqual(log.toSorted(), first!.log.toSorted());
  }
  if (!TOTAL_ORDERS.includes(world.order)) return;
  for (const { log, isAlive } of world.peers) {
    if (!isAlive) assert.deepEqual(log, first!.log.slice(0, log.length), "delivered, then lost");
  }
}

for (const order of VIEW_SYNC_ORDERS) {
  Deno.test(`${order}: killed at full rate, each message once`, () => {
    const world = World.create(5, 200, order);
    world.schedule(100, () => world.kill(2));
    assert.ok(world.runUntil(() => world.isSettled));
    assertConsistentLogs(world);
    assert.deepEqual(world.peers[0]!.members, [0, 1, 3, 4]);
    const view = world.peers[0]!.events.at(-1)!;
    assert.ok(
      view.type === "view" && view.departures[0]!.member.id === 2 &&
        view.departures[0]!.why === "silent",
    );
  });

  Deno.test(`${order}: split in two and three, then healed: the three continue, and the two rejoin`, () => {
    const world = World.create(5, 300, order);
    for (const peer of world.peers) peer.intervalMs = 30;
    world.schedule(300, () => world.filter = (from, to) => (from.id < 2) === (to.id < 2));
    assert.ok(world.runUntil(() => world.peers[3]!.members.length === 3));
    const minority = world.peers[0]!;
    const majority = world.peers[3]!;
    assert.ok(world.runUntil(() => minority.events.at(-1)!.type === "halted"));
    const lastEvent = minority.events.at(-1)!;
    assert.deepEqual(lastEvent.type === "halted" && lastEvent.unreachable.map(({ id }) => id), [
      2,
      3,
      4,
    ]);
    assert.deepEqual([minority, majority].map(({ group }) => group.hasNoQuorum), [true, false]);
    const before = majority.log.length;
    assert.ok(world.runUntil(() => majority.log.length > before));
    if (TOTAL_ORDERS.includes(order)) {
      assert.deepEqual(minority.log, majority.log.slice(0, minority.log.length));
    }
    world.filter = () => true;
    assert.ok(world.runUntil(() => world.isSettled));
    assertConsistentLogs(world);
    assert.equal(world.peers[0]!.self.incarnation, 1);
    assert.ok(world.peers.every(({ group }) => !group.hasNoQuorum));
  });

  Deno.test(`${order}: a joiner gets the state at the start of its view`, () => {
    const world = World.create(3, 300, order);
    world.schedule(200, () => world.kill(2));
    world.schedule(300, () => world.restart(2, 100));
    assert.ok(world.runUntil(() => world.isSettled));
    assertConsistentLogs(world);
    assert.ok(world.peers[3]!.restoredCount > 0);
  });
}

Deno.test("a coordinator is killed between freezing the others and deciding: another one takes over", () => {
  const world = World.create(5, 300);
  world.schedule(200, () => world.kill(4));
  let proposals = 0;
  world.filter = (from, _to, message) => {
    if (message?.body.type !== "propose" || from.id !== 0) return from.isAlive;
    // One member accepts a proposal that the others never receive.
    if (proposals++ === 0) return true;
    world.kill(0);
    return false;
  };
  assert.ok(world.runUntil(() => !world.peers[0]!.isAlive));
  assert.ok(world.runUntil(() => world.isSettled));
  assertConsistentLogs(world);
  assert.deepEqual(world.peers[1]!.members, [1, 2, 3]);
});

Deno.test("a coordinator is killed when one member has installed the next view: all install the same", () => {
  const world = World.create(5, 300);
  world.schedule(200, () => world.kill(4));
  let events = 0;
  world.filter = (from, _to, message) => {
    if (message?.body.type !== "decided" || from.id !== 0) return from.isAlive;
    if (events++ === 0) return true;
    world.kill(0);
    return false;
  };
  assert.ok(world.runUntil(() => !world.peers[0]!.isAlive));
  assert.ok(world.runUntil(() => world.isSettled));
  assertConsistentLogs(world);
  const second = world.alive.map(({ events }) =>
    events.find((n) => n.type === "view" && n.number === 2)
  );
  for (const view of second) {
    assert.ok(view === undefined || (view.type === "view" && view.members.length === 4));
  }
});

Deno.test("two join during each other's state transfer: both get the state of their own boundary", () => {
  const world = World.create(3, 400);
  world.schedule(200, () => {
    world.add().remainingCount = 50;
    world.peers[3]!.group.join(world.peers.slice(0, 3).map(({ self }) => self));
  });
  world.runUntil(() => world.peers[0]!.members.includes(3));
  assert.equal(world.peers[3]!.restoredCount, -1, "its state is still in transit");
  world.add().remainingCount = 50;
  world.peers[4]!.group.join(world.peers.slice(0, 3).map(({ self }) => self));
  assert.ok(world.runUntil(() => world.isSettled));
  assertConsistentLogs(world);
  for (const { events, restoredCount, log } of world.peers.slice(3)) {
    assert.ok(restoredCount > 0 && restoredCount < log.length);
    assert.equal(events[0]!.type, "view");
  }
});

longTest("all cores are busy for a minute: nobody is excluded", () => {
  const world = World.create(5, 500);
  for (const peer of world.peers) peer.intervalMs = 240;
  let random = 1;
  const busy = () => {
    for (const peer of world.peers) {
      random = random * 48271 % 0x7fffffff;
      // Most wait for a moment, some for half a second.
      peer.pausedUntil = world.now + (random % 20 === 0 ? 500 : random % 60);
    }
    if (world.now < 60_000) world.schedule(world.now + 70, busy);
  };
  world.schedule(0, busy);
  world.runFor(60_000);
  for (const { events, members } of world.peers) {
    assert.deepEqual([events.length, members.length], [1, 5]);
  }
});

Deno.test("crashed and joined again, fifty times: the fiftieth joins as quickly as the first", () => {
  const world = World.create(3, 0);
  const joins: number[] = [];
  for (let i = 0; i < 50; i++) {
    const last = world.peers.length - 1;
    world.kill(last);
    const peer = world.restart(last, 3);
    const since = world.now;
    assert.ok(world.runUntil(() => peer.members.length === 3));
    joins.push(world.now - since);
    assert.ok(world.runUntil(() => world.isSettled));
  }
  assertConsistentLogs(world);
  assert.ok(Math.max(...joins.slice(-10)) <= 1.5 * Math.max(...joins.slice(0, 10)), joins.join());
});

longTest("a slow member restarts repeatedly: the others keep delivering", () => {
  const world = World.create(4, 700);
  for (const peer of world.peers) peer.intervalMs = 80;
  let slow = 3;
  const restart = () => {
    world.kill(slow);
    const peer = world.restart(slow, 20);
    slow = peer.id;
    if (world.now < 25_000) world.schedule(world.now + 5000, restart);
  };
  world.schedule(3000, restart);
  let longest = 0;
  let since = 0;
  let count = 0;
  world.runUntil(() => {
    const length = world.peers[0]!.log.length;
    if (length > count) {
      longest = Math.max(longest, world.now - since);
      since = world.now;
      count = length;
    }
    return false;
  }, 28_000);
  assert.ok(longest < 300, `a delivery took ${longest} ms`);
});

Deno.test("one link of three is cut: a majority continues in a stable view", () => {
  const world = World.create(3, 300);
  for (const peer of world.peers) peer.intervalMs = 40;
  world.schedule(
    200,
    () => world.filter = (from, to) => from.id + to.id !== 1 || from.id === to.id,
  );
  assert.ok(world.runUntil(() => world.peers[2]!.members.length === 2));
  const members = [...world.peers[2]!.members];
  const views = world.peers[2]!.events.length;
  world.runFor(5000);
  assert.deepEqual(world.peers[2]!.members, members);
  assert.equal(world.peers[2]!.events.length, views, "the membership is stable");
  world.filter = () => true;
  assert.ok(world.runUntil(() => world.isSettled, 60_000));
  assertConsistentLogs(world);
});

longTest(
  "two members that can't reach each other suspect a third: one soon yields to the other",
  () => {
    const world = World.create(5, 300);
    for (const peer of world.peers) peer.intervalMs = 40;
    world.schedule(200, () => {
      world.filter = (from, to) => from.id + to.id !== 1 || from.id === to.id;
      world.peers[2]!.pausedUntil = 10_000;
    });
    assert.ok(world.runUntil(() => world.peers[3]!.members.length === 3, 3000));
    world.filter = () => true;
    assert.ok(world.runUntil(() => world.isSettled, 60_000));
    assertConsistentLogs(world);
  },
);

Deno.test("of two members, one blocks when the other is silent, and continues when it is dead", () => {
  const world = World.create(2, 500);
  world.schedule(100, () => world.kill(1));
  const survivor = world.peers[0]!;
  const other = world.peers[1]!;
  assert.ok(world.runUntil(() => survivor.events.at(-1)!.type === "halted"));
  const length = survivor.log.length;
  world.runFor(5000);
  assert.equal(survivor.log.length, length);
  survivor.group.markDead(other.self);
  assert.ok(world.runUntil(() => world.isSettled));
  assert.deepEqual(survivor.members, [0]);
});

Deno.test("a paused process wakes up excluded, delivers nothing meanwhile, and rejoins", () => {
  const world = World.create(3, 1000);
  world.schedule(200, () => world.peers[1]!.pausedUntil = 5000);
  assert.ok(world.runUntil(() => world.peers[0]!.members.length === 2));
  const length = world.peers[1]!.log.length;
  assert.ok(world.runUntil(() => world.peers[1]!.events.at(-1)!.type === "outside"));
  assert.equal(world.peers[1]!.log.length, length);
  assert.ok(world.runUntil(() => world.isSettled, 60_000));
  assertConsistentLogs(world);
});

Deno.test("a leaving member is removed immediately, and all its messages are delivered", () => {
  const world = World.create(4, 50);
  assert.ok(world.runUntil(() => world.isSettled));
  const { group, events } = world.peers[0]!;
  const since = world.now;
  group.leave();
  assert.ok(world.runUntil(() => group.hasLeft));
  assert.ok(world.runUntil(() => world.peers[1]!.members.length === 3));
  assert.ok(world.now - since < 100);
  const view = world.peers[1]!.events.at(-1)!;
  assert.ok(view.type === "view" && view.departures[0]!.why === "left" && events.length === 1);
});

Deno.test("a sender whose last message fills its queue sends its stop marker a little later", () => {
  const scene = new Scene(2, "lamport", { limits: { holdbackLimit: 8 } });
  const [a, b] = scene.peers;
  a.group.multicast(new TextEncoder().encode("0:1".padEnd(800)), scene.now); // Eight fragments.
  for (const { group } of [a, b]) group.stop(scene.now);
  scene.waitUntil(() => b.group.areAllFinished);
  assert.deepEqual(b.log, ["0:1"]);
});
