/** The sequencer's place across view changes. */

import assert from "node:assert/strict";
import { longTest } from "../../../effort.ts";
import { World } from "./members_world.ts";

/** Creates a group whose processes stand on a line, 20 ms apart. Joiners continue the line. */
function createWorld(preferences: readonly (string | undefined)[], messages = 400): World {
  const world = new World("sequencer");
  world.preferenceOf = (id) => preferences[id];
  world.delayOf = (from, to) => 20 * Math.abs(from.id - to.id);
  for (const _ of preferences) world.add().remainingCount = messages;
  const members = world.peers.map(({ self }) => self);
  for (const { group } of world.peers) group.create(77, members, 0);
  return world;
}

/** Runs until the group has settled, and returns the sequencers that process `id` had meanwhile. */
function watchSequencers(world: World, id: number): string[] {
  const names: string[] = [];
  const record = () => {
    const name = world.peers[id]!.group.sequencer?.name;
    if (name !== undefined && name !== names.at(-1)) names.push(name);
    return false;
  };
  world.runUntil(record, 8000);
  assert.ok(world.isSettled);
  for (const { log, group } of world.alive) {
    assert.deepEqual(log, world.peers[id]!.log);
    assert.equal(group.sequencer?.name, names.at(-1));
  }
  return names;
}

longTest("one member's auto moves the sequencer to the middle, while messages flow", () => {
  const world = createWorld([undefined, undefined, undefined, undefined, "auto"]);
  assert.deepEqual(watchSequencers(world, 0), ["p0", "p2"]);
  assert.equal(world.peers[0]!.log.length, 5 * 400);
});

longTest("the sequencer keeps its role without interruption when others crash or join", () => {
  const world = createWorld(Array(5).fill("auto"));
  watchSequencers(world, 1);
  world.kill(0);
  world.restart(0, 50);
  assert.deepEqual(watchSequencers(world, 1), ["p2"]);
  assert.deepEqual(world.peers[1]!.members, [2, 1, 3, 4, 5]);
});

longTest("members that prefer each other don't pass the role back and forth", () => {
  const world = createWorld([undefined, "p2", "p1", undefined, undefined]);
  assert.deepEqual(watchSequencers(world, 0), ["p0", "p1"]);
  world.kill(4);
  assert.deepEqual(watchSequencers(world, 0), ["p1"]);
});

Deno.test("a named sequencer takes over when it joins", () => {
  const world = createWorld(["p3", "p3", "p3"]);
  assert.deepEqual(watchSequencers(world, 0), ["p0"]);
  const joiner = world.add();
  joiner.remainingCount = 100;
  joiner.group.join(world.peers.map(({ self }) => self));
  assert.deepEqual(watchSequencers(world, 0), ["p0", "p3"]);
});

longTest(
  "if the old or the new sequencer crashes around the appointment, nothing delivered is lost",
  () => {
    for (const victim of [0, 2]) {
      for (let delayMs = 0; delayMs <= 150; delayMs += 25) {
        const world = createWorld(["p2", "p2", "p2"], 250);
        const { group } = world.peers[0]!;
        assert.ok(world.runUntil(() => group.isReady && group.unreportedMembers.length === 0));
        world.runFor(delayMs);
        world.kill(victim);
        assert.equal(watchSequencers(world, 1).at(-1), victim === 0 ? "p2" : "p0");
        const { log } = world.peers[victim]!;
        assert.deepEqual(world.peers[1]!.log.slice(0, log.length), log);
      }
    }
  },
);
