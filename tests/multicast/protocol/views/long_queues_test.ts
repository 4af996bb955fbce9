/** View changes behind a queue that is longer than the failure timeout. */

import assert from "node:assert/strict";
import { longTest } from "../../../effort.ts";
import { Scene } from "./scene.ts";

/** Builds up a queue slowly enough for the heartbeats to keep arriving. */
function buildQueue(scene: Scene, queueMs: number, isQueued) {
  const startedAt = scene.now;
  scene.delayOf = (from, to) =>
    1 + (isQueued(from.id, to.id) ? Math.min(queueMs, (scene.now - startedAt) / 2) : 0);
  scene.runFor(2 * queueMs + 30_000);
}

/** Waits until all live peers deliver a new message in a view of their own, and returns its number. */
function waitForProgress(scene: Scene) {
  const { alive } = scene;
  scene.waitUntil(() => alive.every(({ members }) => members.length === alive.length), 120_000);
  alive[0].remainingCount = 1;
  const message = `0:${alive[0].group.multicastCount + 1}`;
  scene.waitUntil(() => alive.every(({ log }) => log.includes(message)), 120_000);
  scene.runFor(15_000);
  return alive[0].group.view!.number;
}

const QUEUES = {
  "to the coordinator": (_from, to) => to === 0,
  "from another member": (from) => from === 1,
  "in both directions": (from, to) => from === 1 || to === 1,
};

for (const [place, isQueued] of Object.entries(QUEUES)) {
  for (const [size, queueMs] of [[3, 1400], [3, 5000], [6, 5000]]) {
    const test = size === 3 ? Deno.test : longTest;
    test(`${size} members, a queue of ${queueMs} ms ${place}: a crash takes one view change`, () => {
      const scene = new Scene(size, "lamport");
      buildQueue(scene, queueMs, isQueued);
      scene.kill(size - 1);
      assert.equal(waitForProgress(scene), 2);
    });
  }
}

Deno.test("a process joins from behind a long queue, and stays", () => {
  const scene = new Scene(3, "lamport", { failureTimeoutMs: 300 });
  scene.delayOf = (_, to) => to.id === 3 ? 5000 : 1;
  const contacts = scene.peers.map(({ self }) => self);
  scene.add().group.join(contacts);
  assert.equal(waitForProgress(scene), 2);
});

Deno.test("missing messages are fetched through a queue that nobody has measured", () => {
  const scene = new Scene(3, "fifo");
  const [, queued, sender] = scene.peers;
  buildQueue(scene, 3000, (_, to) => to === queued.id);
  scene.drop({ from: sender, to: queued });
  scene.multicast(sender);
  scene.kill(sender.id);
  assert.equal(waitForProgress(scene), 2);
  assert.deepEqual(queued.log, ["2:1", "0:1"]);
});

Deno.test("timeouts back off while each new view clogs the links, and return once a view lasts", () => {
  const scene = new Scene(3, "lamport");
  const [a, b, c] = scene.peers;
  scene.delayOf = () => {
    const installedAt = a.events.findLast(({ type }) => type === "view")!.at;
    return scene.now < installedAt + 200 ? 1 : Math.max(1, installedAt + 3500 - scene.now);
  };
  scene.runFor(30_000);
  const { number } = a.group.view!;
  assert.ok(number > 1);
  scene.runFor(60_000);
  assert.equal(a.group.view!.number, number);
  scene.kill(c.id);
  scene.waitUntil(() => b.members.length === 2, 1500);
});

Deno.test("on a short path, a member that never learns of the view is excluded in the usual time", () => {
  const scene = new Scene(4, "lamport");
  const [a, , c, d] = scene.peers;
  scene.drop({ to: c, type: "decided" });
  scene.killWithProof(d);
  scene.waitUntil(() => a.members.length === 2, 1500);
});

Deno.test("a queue that has drained no longer slows a view change", () => {
  const scene = new Scene(4, "lamport");
  const [a, b, c, d] = scene.peers;
  Object.assign(a, { remainingCount: 30, intervalMs: 2000 });
  buildQueue(scene, 2000, () => true);
  scene.runFor(20_000);
  scene.delayOf = () => 1;
  scene.runFor(10_000);
  scene.kill(c.id);
  d.group.leave();
  scene.waitUntil(() => b.members.length === 2, 1500);
});

longTest(
  "a slow ballot doesn't time out the members that answer it, however short the timeout",
  () => {
    const scene = new Scene(7, "lamport", { failureTimeoutMs: 60 });
    buildQueue(scene, 1000, (_, to) => to === 0);
    scene.kill(6);
    assert.equal(waitForProgress(scene), 2);
  },
);

Deno.test("a deaf member's stale ballot doesn't make anyone preempt a slow coordinator", () => {
  const scene = new Scene(5, "lamport");
  const [a, b, c, d, deaf] = scene.peers;
  buildQueue(scene, 4000, (_, to) => to === b.id);
  scene.drop({ to: deaf });
  const inject = (body) =>
    c.group.receive({ group: 77, view: 1, from: deaf.self, body }, scene.now);
  scene.waitUntilSent({ from: c, to: a, type: "frozen" });
  // The network has reordered the deaf member's reports, so for a moment it seems to have a quorum.
  inject({ type: "missed", silent: [1], ended: [] });
  inject({ type: "freeze", ballot: deaf.id });
  inject({ type: "missed", silent: [0, 1, 2, 3], ended: [] });
  scene.runFor(10);
  assert.equal(scene.countSent({ from: c, type: "freeze" }), 0);
  scene.waitUntil(() => [a, b, c, d].every(({ members }) => members.length === 4), 60_000);
});
