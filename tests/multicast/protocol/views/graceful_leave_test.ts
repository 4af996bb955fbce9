import assert from "node:assert/strict";
import { World } from "./members_world.ts";

Deno.test("if all members leave at the same moment, none remains", () => {
  const world = World.create(4, 0);
  assert.ok(world.runUntil(() => world.peers.every(({ group }) => group.isReady)));
  for (const { group } of world.peers) group.leave();
  assert.ok(world.runUntil(() => world.peers.every(({ group }) => group.hasLeft), 1000));
});

Deno.test("a lone member can leave, although nothing else is due", () => {
  const world = World.create(1, 2);
  world.runFor(1000);
  const { group } = world.peers[0]!;
  group.leave();
  assert.ok(world.runUntil(() => group.hasLeft, 1000));
});

Deno.test("a member that leaves right after joining isn't admitted again", () => {
  const world = World.create(2, 0);
  const third = world.add();
  third.group.join(world.peers.map(({ self }) => self));
  assert.ok(world.runUntil(() => third.members.length === 3));
  // A join request that was still in flight.
  const message = { group: 77, view: 0, from: third.group.self };
  for (const { group } of world.peers.slice(0, 2)) {
    group.receive({ ...message, body: { type: "join", heard: [0, 1] } }, world.now);
  }
  third.group.leave();
  assert.ok(world.runUntil(() => third.group.hasLeft));
  world.runFor(1000);
  const views = world.peers[0]!.events.flatMap((body) =>
    body.type === "view" ? [body.members.length] : []
  );
  assert.deepEqual(views, [2, 3, 2]);
});

Deno.test("a lone member of a group in FIFO order can leave after it has multicast", () => {
  const world = World.create(1, 5, "fifo");
  assert.ok(world.runUntil(() => world.isSettled));
  world.peers[0]!.group.leave();
  assert.ok(world.runUntil(() => world.peers[0]!.group.hasLeft));
});
