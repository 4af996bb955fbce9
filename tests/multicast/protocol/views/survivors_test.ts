/** A majority dies at once, and the survivors continue. */

import assert from "node:assert/strict";
import { Random } from "../../../../src/base/random.ts";
import { effort, longTest } from "../../../effort.ts";
import { World } from "./members_world.ts";

longTest("whichever members die, the survivors continue with all that the dead delivered", () => {
  for (let seed = 1; seed <= effort(100); seed++) {
    const random = new Random(seed);
    const size = random.between(2, 6);
    const world = World.create(size, 100, "lamport", true);
    const dead = world.peers.filter(() => random.chance(0.6)).slice(0, size - 1);
    for (const peer of dead) {
      const at = random.between(0, 300);
      world.schedule(at, () => world.kill(peer.id));
      world.schedule(at + random.between(0, 2000), () => {
        for (const { group } of world.alive) group.markDead(peer.self);
      });
    }
    world.runFor(3000);
    assert.ok(world.runUntil(() => world.isSettled), `seed ${seed}`);
    const { log } = world.alive[0]!;
    for (const peer of dead) {
      assert.deepEqual(peer.log, log.slice(0, peer.log.length), `seed ${seed}, process ${peer.id}`);
    }
  }
});

Deno.test("the survivors wait as long as one member may only be cut off", () => {
  const world = World.create(5, 0, "lamport", true);
  assert.ok(world.runUntil(() => world.peers.every(({ group }) => group.isReady)));
  const [first, , ...others] = world.peers;
  world.kill(2, 3, 4);
  for (const { self } of others.slice(1)) first!.group.markDead(self);
  world.runFor(5000);
  assert.deepEqual(first!.events.at(-1)!.type, "halted");
  first!.group.markDead(others[0]!.self);
  assert.ok(world.runUntil(() => world.isSettled));
  assert.deepEqual(first!.members, [0, 1]);
});
