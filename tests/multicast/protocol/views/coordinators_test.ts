/** View changes whose members fail between two phases. */

import assert from "node:assert/strict";
import { Scene } from "./scene.ts";

Deno.test("a decision that arrives after its view has ended gets no reply", () => {
  const scene = new Scene(3, "lamport");
  const [a, b, c] = scene.peers;
  scene.killWithProof(c);
  scene.waitForView(a, b);
  const { group, members } = a.group.view!;
  const successor = { members, joiners: [], left: [], cut: [0, 0, 0], time: 0 };
  const sentBefore = scene.countSent({ type: "decided" });
  b.group.receive(
    { group, view: 1, from: a.self, body: { type: "decided", successor } },
    scene.now,
  );
  scene.runFor(100);
  assert.equal(scene.countSent({ type: "decided" }), sentBefore);
});

Deno.test("the last member can leave, although the one that was to stay has died", () => {
  const scene = new Scene(2, "lamport");
  const [a, b] = scene.peers;
  b.group.leave();
  scene.waitUntilSent({ from: b, type: "accept" });
  scene.killWithProof(a);
  scene.waitUntil(() => b.group.hasLeft);
});

Deno.test("a coordinator replaces its proposal if a member of it has died since", () => {
  const scene = new Scene(3, "lamport");
  const [a, b, c] = scene.peers;
  scene.separate(c);
  scene.waitUntilSent({ from: a, type: "propose" });
  scene.kill(b.id);
  scene.waitUntil(() => a.group.suspectedMembers.length === 2);
  scene.separate();
  scene.drop({ from: c, type: "freeze" }); // Any other coordinator would have to repeat it.
  scene.waitForView(a, c);
});

/** b proposes to go on with c, and with a message that a has missed. c accepts, and b vanishes. */
function loseCoordinator(): Scene {
  const scene = new Scene(3, "lamport");
  const [a, b, c] = scene.peers;
  scene.separate(a);
  scene.multicast(b);
  scene.waitUntilSent({ from: c, to: b, type: "accept" });
  scene.kill(b.id);
  scene.heal();
  return scene;
}

Deno.test("a view ends although half of the next one's members have vanished", () => {
  const scene = loseCoordinator();
  const [, b, c] = scene.peers;
  scene.waitUntil(() => c.group.view!.number === 2);
  assert.deepEqual(c.members, [b.id, c.id]);
});

Deno.test("an excluded coordinator ends the view without the messages that nobody retains", () => {
  const scene = loseCoordinator();
  const [a, , c] = scene.peers;
  scene.drop({ from: c, type: "freeze" }); // So only a can coordinate.
  scene.waitUntil(() => c.group.view!.number === 2);
  assert.deepEqual([a.log, c.log], [[], ["1:1"]]);
});

Deno.test("a member that stops receiving during a view change doesn't block it", () => {
  // e loses its quorum before it would take over as coordinator, and it doesn't monitor a.
  const scene = new Scene(5, "fifo", { failureTimeoutMs: 200 });
  const [a, b, c, d, e] = scene.peers;
  scene.drop({ from: e, type: "frozen" });
  scene.killWithProof(d);
  scene.waitUntilSent({ from: e, type: "frozen" });
  scene.drop({ to: e });
  scene.waitForView(a, b, c);
});

Deno.test("a member that only fails to hear the coordinator doesn't block a view change", () => {
  // e doesn't monitor a. Only a suspects d, so e learns of no suspicion, and never freezes.
  const scene = new Scene(5, "fifo");
  const [a, b, c, d, e] = scene.peers;
  scene.drop({ from: a, to: e }, { from: d, to: a });
  scene.waitUntilSent({ from: a, type: "freeze" });
  scene.drop({ from: a, to: e });
  scene.runFor(12_000);
  assert.equal(scene.countSent({ type: "propose" }), 0, "e's promise may be in a long queue");
  scene.waitForView(a, b, c, d);
});
