/** What the other processes report when one refuses to start the group with an empty state. */

import assert from "node:assert/strict";
import { BootstrapGuard } from "../../../src/member/protocol/bootstrap_guard.ts";
import { GroupExistence } from "../../../src/multicast/protocol/discovery/group_existence.ts";
import { LIST_ID } from "../../multicast/protocol/discovery/virtual_named_group.ts";
import { areTogether, begin } from "./scenes.ts";
import { type VirtualProgram, VirtualPrograms } from "./virtual_programs.ts";

/** Collects the empty starts that a restarted member reports because of other processes. */
function watchEmptyStarts({ group, self }: VirtualProgram) {
  const origins: string[] = [];
  const guard = new BootstrapGuard({
    policy: "always",
    hasRunBefore: true,
    onEmptyStart: (origin) => origins.push(origin),
  });
  const existence = new GroupExistence({
    selfId: self.id,
    listId: LIST_ID,
    settingsHash: 1,
    onPeerBootstrap: (hasExisted) => guard.handlePeerBootstrap(hasExisted),
  });
  const receive = group.receive.bind(group);
  group.receive = (message, now) => {
    existence.recordMessage(message);
    return receive(message, now);
  };
  return origins;
}

/** While `a` is paused with the state and the manager has forgotten it, `b` refuses to start empty. */
function refuseSecondStart() {
  const world = new VirtualPrograms({ kind: "open" });
  const [a] = begin(world, "a");
  a.say("kept");
  world.run(100);
  a.isStopped = true;
  world.forget();
  const b = world.start("b");
  b.refusesBootstrap = true;
  const joiner = world.start("c");
  const origins = watchEmptyStarts(joiner);
  assert.ok(world.runUntil(() => b.group.hasLeft));
  world.run(5000);
  world.forget();
  return { world, a, joiner, origins };
}

Deno.test("after a refused start, a joiner that finds the old group reports no loss", () => {
  const { world, a, joiner, origins } = refuseSecondStart();
  a.isStopped = false;
  world.register(a, joiner);
  assert.ok(world.runUntil(() => areTogether(a, joiner)));
  assert.deepEqual(joiner.list, ["kept"]);
  assert.deepEqual(origins, []);
});

Deno.test("after a refused start, a joiner reports the loss once another process starts empty", () => {
  const { world, a, joiner, origins } = refuseSecondStart();
  world.kill(a);
  const d = world.start("d");
  world.register(joiner);
  assert.ok(world.runUntil(() => areTogether(d, joiner)));
  assert.deepEqual(joiner.list, []);
  assert.deepEqual(origins, ["after-loss"]);
});

for (const name of "abc") {
  Deno.test(`with a members file, no group starts while ${name} refuses`, () => {
    const world = new VirtualPrograms({ names: ["a", "b", "c"] });
    const refusing = world.start(name);
    refusing.refusesBootstrap = true;
    const others = [..."abc"].filter((other) => other !== name).map((other) => world.start(other));
    assert.ok(world.runUntil(() => refusing.group.hasLeft));
    world.run(10_000);
    assert.ok(others.every(({ events }) => events.every(({ type }) => type !== "view")));
    const agreeing = world.start(name);
    assert.ok(world.runUntil(() => areTogether(agreeing, ...others)));
  });
}
