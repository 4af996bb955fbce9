/** Program groups that have lost their majority. */

import assert from "node:assert/strict";
import {
  hasViewMessageType,
  isViewDatagram,
} from "../../../../src/multicast/wire/view_messages.ts";
import { areTogether } from "../../../member/protocol/scenes.ts";
import { Scene } from "./scene.ts";

Deno.test("a joiner with one dead member's name proves the death of another, whose port it has", () => {
  const scene = new Scene("open");
  const [a, b, c, d] = scene.formGroup("abcd");
  scene.kill(c);
  scene.kill(d);
  scene.run(3000);
  const joiners = [scene.launch("e", c.self.port), scene.launch("c", d.self.port)];
  scene.list(a, b, ...joiners);
  scene.expect(() => areTogether(a, b, ...joiners));
});

Deno.test("a member that can't fetch the end of its view says so, and an operator can resume it", () => {
  const scene = new Scene("open", "fifo");
  const [a, b, c] = scene.formGroup("abc");
  // c gets no segments, and isn't heard after its promise.
  let hasPromised = false;
  scene.setNetworkModel((from, to, _now, bytes) => {
    if (to === c.self.port) return isViewDatagram(bytes) ? [1] : [];
    if (from !== c.self.port) return [1];
    if (hasPromised) return [];
    hasPromised = hasViewMessageType(bytes, "frozen");
    return [1];
  });
  a.say("not for c");
  scene.run(10);
  b.leave();
  scene.expect(() => a.members.join() === "a,c");
  scene.run(3000);
  assert.equal(scene.status(c).state, "member", "a is alive");
  scene.kill(a);
  scene.expect(() => scene.status(c).state === "cut-off");
  for (const name of ["a", "b"]) scene.remove(name, [c]);
  scene.expect(() => c.members.join() === "c");
  assert.equal(c.list.length, 1);
});

Deno.test("a member that learns of its exclusion after the removal of all others resumes alone", () => {
  const scene = new Scene("open");
  const [a, b, c] = scene.formGroup("abc");
  const d = scene.launch("d");
  scene.kill(d);
  scene.list(a, b, c, d);
  scene.delay([a], [b, c], Infinity);
  scene.delay([b, c], [a], 10_000);
  scene.run(6000);
  for (const program of [b, c]) scene.kill(program);
  for (const name of ["b", "c"]) scene.remove(name, [a]);
  scene.expect(() => scene.status(a).state === "joining");
  scene.run(10_000);
  assert.ok(scene.status(a).waitingFor.includes("d"));
  scene.list(a); // As when the manager has proof of the deaths.
  scene.expect(() => areTogether(a));
  assert.equal(a.list.length, 1);
});

Deno.test("an excluded member never resumes alone without an operator", () => {
  const scene = new Scene("open");
  const [a, b, c] = scene.formGroup("abc");
  scene.exclude(a, [b, c]);
  scene.list(a); // As when the manager has lost its state.
  scene.run(30_000);
  assert.deepEqual([scene.status(a).state, scene.status(a).reason], ["joining", "outdated"]);
});

Deno.test("an excluded member asks its group before it acts on a wrong removal", () => {
  const scene = new Scene("open");
  const [a, b, c] = scene.formGroup("abc");
  const { group } = scene.status(a).view!;
  const [d, e] = [scene.launch("d"), scene.launch("e")];
  scene.kill(e);
  scene.list(a, b, c, d, e);
  scene.cut([a, d], [b, c]);
  scene.delay([b, c], [a], 10_000);
  scene.expect(() => areTogether(b, c));
  scene.run(10);
  scene.cut([a], [b, c]);
  scene.run(6000);
  for (const name of ["b", "c"]) scene.remove(name, [a]);
  scene.expect(() => scene.status(a).state === "joining");
  scene.remove("e", [a]);
  scene.run(550);
  assert.equal(scene.status(a).state, "joining");
  scene.heal();
  scene.expect(() => areTogether(a, b, c, d));
  assert.equal(scene.status(a).view!.group, group);
});

Deno.test("a dead joiner isn't admitted together with its replacement", () => {
  const scene = new Scene("open");
  const [a, b] = scene.formGroup("ab");
  scene.delay([b], [a], 300); // Both request to join during one view change.
  const dead = scene.launch("c");
  scene.list(a, b, dead);
  scene.run(100);
  scene.kill(dead);
  const replacement = scene.launch("c", 1000);
  scene.list(a, b, replacement);
  scene.expect(() => a.members.length > 2);
  assert.deepEqual(a.members, ["a", "b", "c"]);
  scene.expect(() => areTogether(a, b, replacement));
});

for (const unwatched of ["a", "b"]) {
  Deno.test(`b joins a later if ${unwatched} can't be watched`, () => {
    const scene = new Scene("open");
    scene.settings = { isWatched: ({ name }) => name !== unwatched };
    const [a] = scene.formGroup("a");
    const b = scene.launch("b");
    scene.list(a, b);
    assert.ok(!scene.runUntil(() => a.members.length > 1, 400));
    scene.expect(() => areTogether(a, b), 1000);
  });
}

Deno.test("a joiner that dies before it is watched is never admitted", () => {
  const scene = new Scene("open");
  scene.settings = { isWatched: ({ name }) => name !== "b" };
  const [a] = scene.formGroup("a");
  const b = scene.launch("b");
  scene.list(a, b);
  scene.run(100);
  scene.kill(b);
  scene.run(6000);
  assert.deepEqual([a.members, a.group.prospectiveMembers], [["a"], []]);
});

Deno.test("removing one dead member doesn't cover another, whose successor may run a later view", () => {
  const scene = new Scene("open");
  const [a, b] = [..."ab"].map((name) => scene.launch(name));
  const c = scene.add({ name: "c", host: "10.0.0.2", port: 99, id: 3, incarnation: 0 });
  scene.list(a, b, c);
  scene.expect(() => areTogether(a, b, c));
  scene.cut([c], [a, b]);
  scene.run(5000);
  for (const program of [a, b]) scene.kill(program);
  c.group.markDead(a.self);
  scene.remove("b", [c]);
  scene.run(5000);
  assert.deepEqual(scene.status(c).waitingFor, ["a"]);
  scene.remove("a", [c]);
  scene.expect(() => c.members.join() === "c");
});

Deno.test("a process enters a first view only once it watches the creator, or has given up", () => {
  const scene = new Scene("static");
  scene.settings = { isWatched: ({ name }) => name !== "a" };
  const [a, b] = ["a", "b"].map((name) => scene.launch(name));
  scene.list(a, b);
  scene.drops = (to, bytes) => to === b.self.port && !hasViewMessageType(bytes, "propose");
  scene.expect(() => a.members.length === 2);
  scene.drops = () => false;
  scene.run(499); // Long enough for one join request and its reply.
  assert.deepEqual(b.members, []);
  scene.expect(() => b.members.length === 2, 2000);
});

Deno.test("an excluded member passes the decision on to the only member of the next view", () => {
  const scene = new Scene("open");
  const [a, b, c] = scene.formGroup("abc");
  // a coordinates its own leave and b's exclusion. c accepts, but misses the decision.
  scene.delay([b], [a, c], Infinity);
  scene.drops = (to, bytes) => to === c.self.port && hasViewMessageType(bytes, "decided");
  scene.run(500);
  a.leave();
  scene.expect(() => scene.status(b).state === "joining");
  scene.kill(a);
  scene.run(3000);
  assert.equal(c.members.length, 3);
  scene.drops = () => false;
  scene.heal();
  scene.expect(() => areTogether(b, c));
});
