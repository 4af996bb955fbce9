/** A joiner that has been admitted loses contact with the members that have the state. */

import assert from "node:assert/strict";
import { isViewDatagram } from "../../../../src/multicast/wire/view_messages.ts";
import { areTogether } from "../../../member/protocol/scenes.ts";
import { hasBootstrapped, Scene } from "./scene.ts";

/** Admits c to the group of a and b, and cuts it off from both before it has the state. */
function strandJoiner(scene, a, b, ...others) {
  const c = scene.kind === "open" ? scene.launch("c") : scene.launchWithFile("c", "abc")[0];
  if (scene.kind === "open") scene.list(a, b, c, ...others);
  scene.drops = (to, bytes) => to === c.self.port && !isViewDatagram(bytes);
  scene.expect(() => [a, b].every(({ members }) => members.includes("c")));
  scene.run(50);
  scene.cut([c], [a, b]);
  scene.drops = () => false;
  assert.deepEqual(c.list, []);
  return c;
}

function begin(kind) {
  const scene = new Scene(kind);
  const [a, b, former] = scene.formGroup("abc");
  scene.kill(former);
  scene.expect(() => areTogether(a, b));
  return { scene, a, b, c: strandJoiner(scene, a, b) };
}

for (const kind of ["open", "static"]) {
  Deno.test(`a joiner without the state still votes after an outage (${kind})`, () => {
    const { scene, a, b, c } = begin(kind);
    scene.kill(b);
    scene.run(30_000);
    scene.heal();
    scene.expect(() => areTogether(a, c), 3000);
    assert.deepEqual(c.list, ["from a"]);
  });

  Deno.test(`a joiner without the state starts over once its providers are removed (${kind})`, () => {
    const { scene, a, b, c } = begin(kind);
    for (const program of [a, b]) scene.kill(program);
    scene.run(10_000);
    assert.deepEqual(scene.status(c).waitingFor, ["a", "b"]);
    for (const name of ["a", "b"]) scene.remove(name, [c]);
    scene.expect(() => hasBootstrapped(c), 3000);
  });
}

Deno.test("a joiner without the state still votes after a former member has asked it to join", () => {
  const scene = new Scene("open");
  const [a, b, d] = scene.formGroup("abd");
  scene.exclude(d, [a, b]);
  const c = strandJoiner(scene, a, b, d);
  scene.kill(b);
  scene.run(10_000);
  scene.heal();
  scene.expect(() => areTogether(a, c, d), 5000);
});

Deno.test("a joiner without the state follows a group that has outlived its providers", () => {
  const { scene, a, b, c } = begin("open");
  const successors = [..."def"].map((name) => scene.launch(name));
  scene.cut([c], successors);
  scene.list(a, b, c, ...successors);
  scene.expect(() => areTogether(a, b, ...successors));
  for (const program of [a, b]) scene.kill(program);
  scene.run(10_000);
  scene.heal();
  scene.expect(() => areTogether(c, ...successors), 5000);
});

Deno.test("a joiner without the state doesn't wait for providers that have deregistered", () => {
  const { scene, a, b, c } = begin("open");
  for (const program of [a, b]) scene.kill(program);
  scene.run(10_000);
  scene.list(c);
  scene.expect(() => hasBootstrapped(c), 3000);
});

Deno.test("a joiner without the state can leave during an outage", () => {
  const { scene, c } = begin("open");
  scene.run(10_000);
  c.leave();
  scene.expect(() => c.group.hasLeft, 1000);
});

Deno.test("a joiner without the state waits for another joiner, which has the only copy", () => {
  const scene = new Scene("open");
  const [a] = scene.formGroup("a");
  const [b, c] = [..."bc"].map((name) => scene.launch(name));
  scene.list(a, b, c);
  scene.drops = (to, bytes) => to === c.self.port && !isViewDatagram(bytes);
  scene.expect(() => b.members.length === 3);
  assert.equal(b.group.view?.joiners.length, 2);
  scene.kill(a);
  scene.list(b, c);
  scene.cut([b], [c]);
  scene.run(10_000);
  scene.drops = () => false;
  scene.delay([b, c], [b, c], 100);
  scene.expect(() => areTogether(b, c), 5000);
  assert.deepEqual(c.list, ["from a"]);
});

Deno.test("a joiner that has stopped receiving releases a group of one, which needs no vote", () => {
  const scene = new Scene("open");
  const [a] = scene.formGroup("a");
  const b = scene.launch("b");
  scene.list(a, b);
  scene.expect(() => scene.status(b).state === "receiving-state");
  scene.delay([a], [b], Infinity);
  scene.expect(() => areTogether(a), 7000);
});

Deno.test("a joiner without the state doesn't follow a member that has missed its own exclusion", () => {
  const scene = new Scene("open");
  const [a, b, d] = scene.formGroup("abd");
  scene.cut([d], [a, b]);
  scene.expect(() => areTogether(a, b));
  scene.run(3000);
  const c = strandJoiner(scene, a, b, d);
  scene.kill(b);
  scene.run(10_000);
  scene.heal();
  scene.expect(() => areTogether(a, c, d), 5000);
});

Deno.test("a joiner without the state joins another group that announces itself", () => {
  const { scene, a, b, c } = begin("open");
  for (const program of [a, b]) scene.kill(program);
  const [d] = scene.formGroup("d");
  scene.run(10_000);
  scene.list(a, b, c, d);
  scene.expect(() => areTogether(c, d), 3000);
});

for (const deafCount of [1, 2]) {
  Deno.test(`two joiners release their only provider if ${deafCount} of them can't hear it`, () => {
    const scene = new Scene("open");
    const [a] = scene.formGroup("a");
    const joiners = [..."bc"].map((name) => scene.launch(name));
    scene.list(a, ...joiners);
    scene.expect(() => joiners.every((joiner) => scene.status(joiner).state === "receiving-state"));
    scene.drops = (_to, bytes) => !isViewDatagram(bytes);
    scene.delay([a], joiners.slice(0, deafCount), Infinity);
    a.say("later");
    scene.run(3000);
    scene.drops = () => false;
    scene.expect(() => a.list.length === 2, 5000);
  });
}
