/** Members that are missing segments when their view ends. */

import assert from "node:assert/strict";
import type { Order } from "../../../../src/base/process.ts";
import {
  isTransferRunNumber,
  transferRunNumber,
} from "../../../../src/multicast/protocol/views/view.ts";
import { Scene } from "./scene.ts";

/** Of four members, the coordinator a starts to leave while d is missing a message of b. */
function leaveWhileOneLags(order: Order, failureTimeoutMs = 1000): Scene {
  const scene = new Scene(4, order, { failureTimeoutMs });
  const [a, b, , d] = scene.peers;
  scene.drop({ to: d, type: "frame" });
  scene.multicast(b);
  a.group.leave();
  scene.waitUntilSent({ from: a, type: "propose" });
  return scene;
}

/** Two processes ask to join a group of three, while b lacks a message of a and can't fetch it. */
function joinWhileOneLags(order: Order): Scene {
  const scene = new Scene(3, order);
  const [a, b] = scene.peers;
  scene.drop({ from: a, to: b, type: "frame" }, { from: b, type: "want" });
  scene.multicast(a);
  for (const { group } of [scene.add(), scene.add()]) group.join([a.self]);
  scene.waitUntilSent({ from: a, type: "propose" });
  return scene;
}

for (const order of ["fifo", "causal", "sequencer"] as const) {
  Deno.test(`${order}: a leaving coordinator fetches the messages of its cut, for the others`, () => {
    const scene = new Scene(3, order);
    const [a, b, c] = scene.peers;
    scene.drop({ from: b, type: "frame" });
    scene.multicast(b);
    a.group.leave();
    scene.waitUntilSent({ from: b, type: "frozen" });
    scene.heal();
    scene.waitForView(b, c);
    assert.deepEqual(c.log, ["1:1"]);
  });

  Deno.test(`${order}: once a view is decided, a member stops asking the coordinator that left`, () => {
    const scene = leaveWhileOneLags(order);
    const [a, b, c, d] = scene.peers;
    scene.drop({ to: a, type: "want" });
    scene.waitUntil(() => d.group.view?.number === 2, 200);
    scene.waitForView(b, c, d);
    assert.deepEqual(d.log, ["1:1"]);
  });

  Deno.test(`${order}: a member fetches from those that are silent because they have moved on`, () => {
    const scene = leaveWhileOneLags(order);
    const [a, b, c, d] = scene.peers;
    const exclusion = { type: "freeze", view: 2 } as const;
    scene.drop({ to: d }, exclusion);
    scene.waitUntil(() => a.group.hasLeft && d.group.suspectedMembers.length === 3);
    scene.drop(exclusion);
    scene.waitUntil(() => d.group.view?.number === 2);
    assert.deepEqual([b.log, c.log, d.log], [["1:1"], ["1:1"], ["1:1"]]);
  });

  Deno.test(`${order}: a member rejoins if the others have discarded what it is missing`, () => {
    const scene = leaveWhileOneLags(order);
    const [, b, c, d] = scene.peers;
    scene.drop({ type: "want" });
    scene.waitForView(b, c);
    scene.heal();
    scene.waitForView(b, c, d);
    assert.deepEqual([d.self.incarnation, d.log], [1, ["1:1"]]);
  });

  Deno.test(`${order}: a member whose first source has crashed asks another, whatever their order`, () => {
    const scene = leaveWhileOneLags(order);
    const [a, b, c, d] = scene.peers;
    // The member that announced the decision last comes first among the sources: b, and later c.
    scene.drop({ type: "want" }, { to: d, type: "decided", from: a }, { to: d, from: c });
    scene.waitUntilSent({ from: d, to: b, type: "want" });
    scene.kill(b.id);
    scene.heal();
    scene.waitUntil(() => d.log.length === 1, 1500);
  });

  Deno.test(`${order}: a slow member and two joiners continue if the other members crash`, () => {
    const scene = joinWhileOneLags(order);
    const [a, b, c, d, e] = scene.peers;
    const healsAt = scene.now + 500;
    const areAdmitted = () => [d, e].every(({ group }) => group.view?.members.length === 5);
    scene.waitUntil(() => areAdmitted() || scene.now >= healsAt);
    if (!areAdmitted()) scene.heal();
    scene.waitUntil(areAdmitted);
    scene.kill(a.id, c.id);
    scene.heal();
    scene.waitForView(b, d, e);
    assert.deepEqual([b.log, d.log, e.log], [["0:1"], ["0:1"], ["0:1"]]);
  });

  Deno.test(`${order}: a member that can never fetch its segments doesn't keep joiners out`, () => {
    const scene = joinWhileOneLags(order);
    const [, , , d, e] = scene.peers;
    scene.waitUntil(() => d.log.length === 1 && e.log.length === 1, 3000);
  });
}

Deno.test("a transfer's run number is recognized, also where run numbers wrap around", () => {
  for (const group of [1, 2 ** 48 - 300 * 2 ** 32, 2 ** 48 - 1]) {
    const view = { group, number: 3, members: [], joiners: [] };
    for (const receiver of [0, 1, 199]) {
      for (const attempt of [1, 2, 255, 256, 257]) {
        const run = transferRunNumber(view, receiver, attempt);
        assert.ok(isTransferRunNumber(run, view, receiver));
        assert.ok(!isTransferRunNumber(run, view, receiver + 1));
        assert.ok(!isTransferRunNumber(run, { ...view, number: 4 }, receiver));
      }
    }
  }
});

Deno.test("a member that is fetching isn't sent the decision again for each heartbeat", () => {
  const scene = leaveWhileOneLags("fifo", 100);
  const [, b, c, d] = scene.peers;
  const exclusion = { type: "freeze", view: 2 } as const;
  scene.drop({ to: d, type: "frame" }, exclusion);
  scene.runFor(1000);
  const heartbeats = scene.countSent({ from: d, to: b, type: "alive" });
  const decisions = scene.countSent({ from: b, to: d, type: "decided" });
  assert.ok(heartbeats > 100 && decisions < 30, `${decisions} for ${heartbeats} heartbeats`);
  scene.heal();
  scene.waitForView(b, c, d);
  assert.deepEqual(d.log, ["1:1"]);
});
