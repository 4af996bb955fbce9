/** Members that are excluded while they are ahead of their group, and then rejoin. */

import assert from "node:assert/strict";
import { ORDER_TRAITS } from "../../../../src/base/order_traits.ts";
import { type Order, ORDERS } from "../../../../src/base/process.ts";
import { World } from "./members_world.ts";
import { Scene } from "./scene.ts";

/** Of five members, d and e are excluded together, after e has delivered a message of d. */
function excludeTwo(order: Order): Scene {
  const scene = new Scene(5, order);
  const [a, b, c, d, e] = scene.peers;
  scene.separate(d, e);
  scene.multicast(d);
  assert.deepEqual([a.log, e.log], [[], ["3:1"]]);
  scene.waitForView(a, b, c);
  return scene;
}

for (const order of ["fifo", "causal"] as const) {
  Deno.test(`${order}: a member that is excluded twice delivers nothing twice`, () => {
    const scene = excludeTwo(order);
    const [a, b, c, d, e] = scene.peers;
    scene.separate(d);
    scene.waitForView(a, b, c, e);
    scene.drop({ from: e }, { to: e });
    scene.waitForView(a, b, c);
    scene.drop();
    scene.waitForView(a, b, c, e);
    scene.heal();
    scene.waitUntil(() => a.log.length > 0);
    scene.runFor(100);
    assert.deepEqual(e.log, ["3:1"]);
  });

  Deno.test(`${order}: a joiner delivers nothing twice if its provider is ahead of the group`, () => {
    const scene = excludeTwo(order);
    const [a, b, c, d, e] = scene.peers;
    scene.separate(d);
    scene.waitForView(a, b, c, e);
    for (const { group } of [a, b, c]) group.leave();
    scene.waitForView(e);
    const joiner = scene.add();
    joiner.group.join([e.self]);
    scene.waitForView(e, joiner);
    assert.deepEqual(joiner.log, ["3:1"]);
    scene.heal();
    scene.waitForView(d, e, joiner);
    scene.multicast(d);
    assert.deepEqual(joiner.log, ["3:1", "3:2"]);
  });
}

// The checker's side of this scene is in ../../checkers/views_test.ts.
Deno.test("causal: a reply's sender may rejoin before the question's", () => {
  const scene = excludeTwo("causal");
  const [a, b, c, d, e] = scene.peers;
  scene.separate(d);
  scene.waitForView(a, b, c, e);
  scene.multicast(e);
  scene.heal();
  scene.waitUntil(() => scene.isSettled);
  assert.deepEqual([a.log, e.log], [["4:1", "3:1"], ["3:1", "4:1"]]);
});

Deno.test("a rejoining member's clock doesn't go back", () => {
  const scene = new Scene(3, "lamport");
  const [a, b, c] = scene.peers;
  scene.separate(c);
  for (let i = 0; i < 10; i++) scene.multicast(c);
  scene.waitForView(a, b);
  assert.deepEqual([a, c].map(({ group }) => group.inspect()!.time), [0, 10]);
  scene.heal();
  scene.waitUntil(() => c.self.incarnation === 1 && !c.group.isNonMember);
  assert.equal(c.group.inspect()!.time, 10);
});

for (const order of ORDERS.filter((order) => ORDER_TRAITS[order].isReliable)) {
  for (const when of ["before", "after"]) {
    Deno.test(`${order}: a member that starts to leave ${when} its exclusion rejoins with its messages`, () => {
      const scene = new Scene(3, order);
      const [a, b, c] = scene.peers;
      scene.separate(c);
      scene.multicast(c);
      if (when === "before") c.group.leave();
      scene.waitForView(a, b);
      scene.heal();
      scene.waitUntil(() => c.group.isNonMember);
      if (when === "after") c.group.leave();
      scene.waitUntil(() => c.group.hasLeft);
      assert.deepEqual([a.log, b.log], [["2:1"], ["2:1"]]);
    });
  }
}

Deno.test("a member list with a process's former incarnation triggers no join request", () => {
  const scene = new Scene(3, "lamport");
  const [a, b, c] = scene.peers;
  const { group, number: view, members } = a.group.view!;
  scene.drop({ from: c });
  scene.waitUntil(() => c.group.isNonMember);
  scene.runFor(1000);
  const { deadline } = c.group;
  c.group.receive({ group, view, from: b.self, body: { type: "inside", members } }, scene.now);
  assert.equal(c.group.deadline, deadline, "or requests and replies would trigger each other");
});

Deno.test("a member that was wrongly declared dead rejoins, although its own view has another size", () => {
  const world = World.create(3, 0, "lamport", true);
  const [a, b, c] = world.peers;
  world.runFor(50);
  // An operator lets c continue alone during a partition, so the group has two views numbered 2.
  world.filter = (from, to) => [a, b].includes(from) === [a, b].includes(to);
  for (const { self } of [a, b]) c.group.markDead(self);
  assert.ok(world.runUntil(() => a.members.length === 2 && c.members.length === 1));
  const d = world.add();
  d.group.join([c.self]);
  assert.ok(world.runUntil(() => d.group.isReady));
  // Without a quorum, a contacts c, which replies with the decision that ended its own view 2.
  world.kill(b.id);
  world.filter = () => true;
  assert.ok(world.runUntil(() => a.members.join() === [c.id, d.id, a.id].join()));
});

Deno.test("a rejoining member doesn't bring along its suspicions from before its exclusion", () => {
  const scene = new Scene(3, "lamport");
  const [a, b, c] = scene.peers;
  scene.separate(c);
  c.group.suspect(b.self);
  scene.waitForView(a, b);
  scene.heal();
  scene.waitForView(a, b, c);
  scene.runFor(2000);
  assert.deepEqual([a.group.view!.number, b.self.incarnation], [3, 0]);
});
