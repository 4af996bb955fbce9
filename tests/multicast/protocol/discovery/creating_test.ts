/** A program group is created once, and only if no other group of its name can be running. */

import assert from "node:assert/strict";
import { hasViewMessageType } from "../../../../src/multicast/wire/view_messages.ts";
import { areTogether } from "../../../member/protocol/scenes.ts";
import { hasBootstrapped, Scene } from "./scene.ts";

Deno.test("two processes that each are first on the manager's list create only one group", () => {
  const scene = new Scene("open");
  const [a, b] = [scene.launch("a"), scene.launch("b")];
  // a has registered again between its own reading of the list and b's.
  a.contacts = [a.self, b.self];
  b.contacts = [b.self, a.self];
  scene.delay([a, b], [a, b], 150);
  scene.expect(() => areTogether(a, b));
  assert.deepEqual([a, b].map(hasBootstrapped), [true, false]);
});

Deno.test("a replacement isn't taken for the listed predecessor that has its name and address", () => {
  const scene = new Scene("open");
  const [a, replacement] = [scene.launch("a"), scene.launch("b")];
  const predecessor = { ...replacement.self, id: 99 };
  a.contacts = replacement.contacts = [predecessor, a.self];
  scene.run(10_000);
  assert.deepEqual([a, replacement].map(hasBootstrapped), [false, false]);
  assert.deepEqual(scene.status(a).waitingFor, ["b"]);
});

Deno.test("a predecessor's death says nothing about the replacement at its address", () => {
  const scene = new Scene("open");
  const [replacement] = scene.formGroup("b");
  const predecessor = { ...replacement.self, id: 99, isSuperseded: true };
  const a = scene.launch("a");
  a.contacts = [predecessor, replacement.self, a.self];
  scene.cut([a], [replacement]);
  scene.run(100);
  a.group.markContactDead(predecessor);
  scene.run(10_000);
  assert.ok(!hasBootstrapped(a));
});

for (const fate of ["excluded", "cut off"]) {
  Deno.test(`a removal doesn't let a member that was ${fate} continue from an old list`, () => {
    const scene = new Scene("open");
    const [a, b, c] = scene.formGroup("abc");
    c.isCutOffFromManager = true;
    if (fate === "excluded") scene.exclude(c, [a, b]);
    // The group moves on to d, of which c knows nothing.
    const d = scene.launch("d");
    scene.cut([c], [a, b, d]);
    scene.list(a, b, d);
    scene.expect(() => areTogether(a, b, d));
    for (const program of [a, b]) program.leave();
    scene.run(5000);

    for (const name of ["a", "b"]) assert.deepEqual(scene.remove(name, [c]), ["removed"]);
    c.say("lock for c");
    scene.run(10_000);
    assert.deepEqual(c.list, ["from a"]);
  });
}

Deno.test("a member that a joiner shows to be outdated starts over once, without a flood", () => {
  const scene = new Scene("static");
  const [a, b, c, d] = scene.formGroup("abcd");
  scene.cut([d], [a, b, c]);
  scene.expect(() => areTogether(a, b, c) && scene.status(d).state === "cut-off");
  scene.exclude(c, [a, b]);
  scene.delay([c, d], [c, d], 1);
  scene.run(3000);
  assert.deepEqual([scene.status(d).state, d.group.self.incarnation], ["joining", 1]);
});

for (const [order, warns] of [["sequencer", true], ["lamport", false]] as const) {
  Deno.test(`half of a view continues ${warns ? "with" : "without"} a warning: ${order}`, () => {
    const scene = new Scene("static", order);
    const [a, b, c, d] = scene.formGroup("abcd");
    for (const dead of [a, b]) {
      scene.kill(dead);
      for (const { group } of [c, d]) group.markDead(dead.self);
    }
    scene.expect(() => areTogether(c, d));
    assert.equal(c.events.some((event) => event.type === "warning" && event.isMinority), warns);
  });
}

Deno.test("a process that returns to the list creates no group while others may have the old list", () => {
  const scene = new Scene("open");
  const [a, b] = [..."ab"].map((name) => scene.launch(name));
  // b's requests reach a only because a has taken over the address of a listed process.
  const predecessor = { ...a.self, id: 99 };
  a.contacts = b.contacts = [predecessor, b.self];
  scene.delay([a], [b], Infinity);
  scene.run(3000);
  scene.delay([a], [b], 300);
  a.contacts = [a.self, b.self];
  b.contacts = [b.self];
  scene.run(1000);
  scene.list(a, b);
  scene.expect(() => areTogether(a, b));
  assert.equal([a, b].filter(hasBootstrapped).length, 1);
});

Deno.test("a process doesn't enter a first view that it knows to have ended", () => {
  const scene = new Scene("static");
  const [a, b, c] = scene.launchWithFile("abc", "abc");
  // Nothing after the proposal reaches c in time.
  scene.drops = (_to, bytes) => {
    if (hasViewMessageType(bytes, "accept")) scene.delay([a, b], [c], 20_000);
    return false;
  };
  scene.expect(() => a.members.length === 3);
  scene.drops = () => false;
  scene.delay([c], [a, b], Infinity);
  scene.expect(() => areTogether(a, b));
  // The announcements of the second view overtake the first view.
  scene.delay([a, b], [c], 1);
  scene.run(25_000);
  scene.heal();
  scene.expect(() => areTogether(a, b, c));
  assert.equal(hasBootstrapped(c), false);
});

Deno.test("a join request that has waited through a pause doesn't show that no group exists", () => {
  const scene = new Scene("open");
  const [a, b] = [..."ab"].map((name) => scene.launch(name));
  const [c] = scene.formGroup("c");
  a.contacts = [a.self, b.self, c.self];
  scene.cut([a], [b, c]);
  scene.run(2000);
  a.isStopped = true;
  scene.delay([b], [a], 5000); // The time in a's socket.
  b.contacts = c.contacts = a.contacts;
  scene.expect(() => areTogether(b, c));
  scene.cut([a], [b]);
  c.leave();
  scene.run(4800);
  scene.list(a, b);
  a.isStopped = false;
  scene.run(5000);
  assert.equal(hasBootstrapped(a), false);
  scene.heal();
  scene.expect(() => areTogether(a, b));
});

for (const kind of ["open", "static"] as const) {
  Deno.test(`a replacement's removal of its predecessor doesn't apply to itself (${kind})`, () => {
    const scene = new Scene(kind);
    const [a, b] = scene.launchWithFile("ab", "ab");
    if (kind === "open") scene.list(a, b);
    scene.cut([a], [b]);
    scene.run(100);
    b.group.remove("a", scene.now, a.self.id);
    scene.run(5000);
    assert.equal(hasBootstrapped(b), false);
  });
}
