/** View changes whose flush or ballot takes longer than the failure timeout. */

import assert from "node:assert/strict";
import type { Peer } from "./members_world.ts";
import { Scene } from "./scene.ts";

/** Gives each link a queue, which drains at this rate. */
function limitRate(scene: Scene, bytesPerMs: number): void {
  const busyUntil = new Map<string, number>();
  scene.delayOf = (from, to, sizeBytes) => {
    const link = `${from.id}>${to.id}`;
    const sentAt = Math.max(scene.now, busyUntil.get(link) ?? 0) + sizeBytes / bytesPerMs;
    busyUntil.set(link, sentAt);
    return 1 + sentAt - scene.now;
  };
}

/** Lets each sender multicast a message that nobody receives, and then freezes all members. */
function freezeWithLostMessages(scene: Scene, senders: Peer[], sizeBytes: number): void {
  const { peers } = scene;
  scene.drop({ type: "frame" }, { type: "frozen" });
  for (const { id, group } of senders) {
    group.multicast(new TextEncoder().encode(`${id}:1`.padEnd(sizeBytes)), scene.now);
  }
  peers.at(-1)!.group.leave();
  for (const from of peers.slice(1)) scene.waitUntilSent({ from, type: "frozen" });
  scene.heal();
}

for (const order of ["fifo", "causal", "sequencer"] as const) {
  Deno.test(`${order}: a coordinator fetches from all sources in the same round trip`, () => {
    const scene = new Scene(7, order);
    const [a, ...senders] = scene.peers.slice(0, -1);
    freezeWithLostMessages(scene, senders, 10);
    scene.delayOf = () => 50;
    scene.waitUntilSent({ from: a, type: "want" });
    scene.waitUntil(() => scene.countSent({ type: "propose" }) > 0, 150);
    scene.waitForView(a, ...senders);
    assert.deepEqual(a.log.toSorted(), ["1:1", "2:1", "3:1", "4:1", "5:1"]);
  });

  Deno.test(`${order}: nobody is suspected because its heartbeats are queued behind a flush`, () => {
    const scene = new Scene(4, order, { failureTimeoutMs: 200 });
    const [a, b, c] = scene.peers;
    freezeWithLostMessages(scene, [b], 5000);
    limitRate(scene, 15);
    scene.waitUntil(() => a.group.view!.number === 2, 3000);
    assert.equal(scene.countSent({ type: "missed" }), 0);
    scene.waitForView(a, b, c);
    assert.deepEqual([a.log, b.log, c.log], [["1:1"], ["1:1"], ["1:1"]]);
  });
}

Deno.test("a joiner doesn't suspect a provider whose heartbeats are queued behind the state", () => {
  const scene = new Scene(1, "fifo", { failureTimeoutMs: 200 });
  const [a] = scene.peers;
  a.log = Array.from({ length: 2000 }, (_, i) => `9:${i}`);
  limitRate(scene, 15);
  const joiner = scene.add();
  joiner.group.join([a.self]);
  scene.waitForView(a, joiner);
  assert.equal(scene.countSent({ type: "missed" }), 0);
  assert.deepEqual(joiner.log, a.log);
});

Deno.test("a stream that several members have is fetched from only one of them", () => {
  const scene = new Scene(5, "fifo");
  const [a, b, c, d] = scene.peers;
  scene.drop({ to: a, type: "frame" });
  d.group.multicast(new TextEncoder().encode("3:1".padEnd(2000)), scene.now);
  scene.runFor(5);
  freezeWithLostMessages(scene, [b, c], 10);
  let receivedBytes = 0;
  scene.delayOf = (_, to, sizeBytes) => {
    if (to === a) receivedBytes += sizeBytes;
    return 1;
  };
  scene.waitUntilSent({ type: "propose" });
  assert.ok(receivedBytes < 2 * 2000, `${receivedBytes} bytes`);
});

Deno.test("a source stops retransmitting once its answer has arrived", () => {
  const scene = new Scene(4, "fifo");
  const [a, b] = scene.peers;
  freezeWithLostMessages(scene, [b], 10);
  // The first acknowledgements are lost.
  scene.drop({ from: a, type: "frame" }, { type: "accept" });
  scene.waitUntilSent({ type: "propose" });
  scene.drop({ type: "accept" });
  scene.runFor(3000);
  const frameCount = scene.countSent({ from: b, to: a, type: "frame" });
  scene.runFor(3000);
  assert.equal(scene.countSent({ from: b, to: a, type: "frame" }), frameCount);
});

Deno.test("a fetch continues through false suspicions of its source", () => {
  const scene = new Scene(4, "fifo", { failureTimeoutMs: 100 });
  const [a, b, c] = scene.peers;
  freezeWithLostMessages(scene, [b, c], 10);
  const runs = new Set<number>();
  const { filter } = scene;
  scene.filter = (from, to, message) => {
    if (to === b && message?.body.type === "want") runs.add(message.body.run);
    return filter(from, to, message);
  };
  scene.waitUntilSent({ from: a, to: b, type: "want" });
  scene.drop({ from: b, to: a }, { type: "frame" });
  scene.waitUntilSent({ from: a, type: "missed" });
  scene.drop({ type: "frame" });
  scene.runFor(100);
  scene.heal();
  scene.waitForView(a, b, c);
  assert.equal(runs.size, 1);
});

/** The last member leaves. The coordinator a wrongly suspects b, and then proposes b again. */
function proposeAgainAfterFalseSuspicion(size: number): Scene {
  const scene = new Scene(size, "lamport", { failureTimeoutMs: 100 });
  const [a, b] = scene.peers;
  scene.drop({ type: "accept" });
  scene.peers.at(-1)!.group.leave();
  scene.waitUntilSent({ type: "propose" });
  scene.drop({ from: b, to: a }, { type: "accept" }, { type: "frozen" });
  scene.waitUntil(() => a.group.suspectedMembers.length === 1);
  scene.drop({ type: "accept" }, { type: "frozen" });
  scene.waitUntil(() => a.group.suspectedMembers.length === 0);
  scene.drop({ type: "accept" });
  const proposalCount = scene.countSent({ type: "propose" });
  scene.waitUntil(() => scene.countSent({ type: "propose" }) > proposalCount);
  return scene;
}

Deno.test("a second false suspicion of a member doesn't restart the ballot", () => {
  const scene = proposeAgainAfterFalseSuspicion(4);
  const [a, b, c] = scene.peers;
  const freezeCount = scene.countSent({ type: "freeze", view: 1 });
  scene.drop({ from: b, to: a }, { type: "accept" });
  scene.waitUntil(() => a.group.suspectedMembers.length === 1);
  scene.heal();
  scene.waitForView(a, b, c);
  assert.equal(scene.countSent({ type: "freeze", view: 1 }), freezeCount);
});

Deno.test("a second suspicion restarts the ballot if the next view would have no majority", () => {
  const scene = proposeAgainAfterFalseSuspicion(3);
  const [a, b] = scene.peers;
  scene.kill(b.id);
  scene.runFor(300);
  scene.heal();
  scene.waitForView(a);
});
