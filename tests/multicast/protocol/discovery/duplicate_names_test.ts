/** A process never stands in for another of the same name when a group is created. */

import assert from "node:assert/strict";
import type { ViewMessage } from "../../../../src/multicast/protocol/views/view_messages.ts";
import {
  hasViewMessageType,
  isViewDatagram,
} from "../../../../src/multicast/wire/view_messages.ts";
import { areTogether } from "../../../member/protocol/scenes.ts";
import { hasBootstrapped, Scene } from "./scene.ts";

/** Starts a second process with each program's name, at another address. */
function launchDuplicates(scene: Scene, ...programs) {
  return programs.map((program) => {
    const duplicate = scene.launch(program.name, 1000 + program.self.port);
    duplicate.contacts = program.contacts;
    return duplicate;
  });
}

/** Gives these programs a members file with the addresses of `listed`. */
function giveFile(programs, listed): void {
  const file = listed.map(({ self: { name, host, port } }) => ({ name, host, port }));
  for (const program of programs) program.contacts = file;
}

Deno.test("two creators with one name don't each start a group with the same others", () => {
  const scene = new Scene("static");
  const [a, b, c] = scene.launchWithFile("abc", "abc");
  const [secondA] = launchDuplicates(scene, a);
  scene.run(50);
  scene.delay([a], [c], Infinity);
  scene.delay([secondA], [b], Infinity);
  scene.cut([b], [c]);
  b.say("lock for b");
  c.say("lock for c");
  scene.run(10_000);
  assert.deepEqual([b.list, c.list], [[], []]);

  // c has voted for the second a, which may have won for all that c knows.
  scene.kill(secondA);
  scene.heal();
  scene.run(10_000);
  assert.deepEqual([scene.status(c).reason, scene.status(c).waitingFor], ["outdated", ["a"]]);
  assert.deepEqual([scene.status(a).reason, scene.status(a).waitingFor], ["admission", ["c"]]);
  assert.deepEqual(scene.remove("a", [c]), ["removed"]);
  scene.expect(() => areTogether(a, b, c) && b.list.length === 2 && c.list.length === 2);
  assert.deepEqual(b.list, c.list);
});

Deno.test("a member that has yielded doesn't recreate its group with a duplicate of the other", () => {
  const scene = new Scene("static");
  const [a, b] = scene.formGroup("ab");
  const [secondA, secondB] = launchDuplicates(scene, a, b);
  giveFile([secondA, secondB], [secondA, secondB]);
  scene.cut([a], [b, secondA, secondB]);
  scene.expect(() => areTogether(secondA, secondB) && scene.status(b).state === "cut-off");

  // b and the empty group each yield, before they learn that the other side has.
  giveFile([b], [secondA, b]);
  const { group, members } = secondA.group.view!;
  const announcement = { group, view: 0, from: secondA.self, body: { type: "inside", members } };
  scene.delay([b], [secondA, secondB], 900);
  for (let i = 0; i < 6; i++) {
    b.group.receive(announcement as ViewMessage, scene.now);
    scene.run(500);
  }
  scene.delay([b], [secondA, secondB], 1);
  assert.ok([b, secondA, secondB].every((each) => scene.status(each).state === "joining"));
  b.say("lock for b");
  scene.run(10_000);
  assert.deepEqual(b.list, ["from a"]);
  assert.deepEqual(scene.status(b).waitingFor, ["a"]);

  scene.kill(a);
  scene.kill(secondB);
  scene.run(2000);
  for (const name of ["a", "b"]) scene.remove(name);
  scene.expect(() => secondA.list.length === 2);
  assert.deepEqual(secondA.list, ["from a", "lock for b"]);
});

Deno.test("a joiner that has lost its provider starts no empty group with a duplicate of it", () => {
  const scene = new Scene("static");
  const [a, former] = scene.formGroup("ab");
  former.leave();
  scene.expect(() => areTogether(a) && former.group.hasLeft);
  const [b] = scene.launchWithFile("b", "ab");
  scene.drops = (to, bytes) => to === b.self.port && !isViewDatagram(bytes);
  scene.expect(() => scene.status(b).state === "receiving-state");
  const [secondA] = launchDuplicates(scene, a);
  scene.cut([a], [b, secondA]);
  giveFile([b], [secondA, b]);
  scene.run(20_000);
  assert.deepEqual([b, secondA].map(hasBootstrapped), [false, false]);
});

Deno.test("a voter is released when another process binds its creator's address", () => {
  const scene = new Scene("static");
  const [a, b] = scene.launchWithFile("ab", "ab");
  scene.drops = (_to, bytes) => hasViewMessageType(bytes, "accept");
  scene.run(2000);
  scene.kill(a);
  scene.drops = () => false;
  const [restarted] = scene.launchWithFile("a", "ab");
  scene.expect(() => areTogether(restarted, b), 1000);
});

Deno.test("a creator names the process that doesn't vote", () => {
  const scene = new Scene("static");
  const [a] = scene.launchWithFile("abc", "abc");
  scene.drops = (to, bytes) => to === "c".charCodeAt(0) && hasViewMessageType(bytes, "propose");
  scene.run(5000);
  const warnings = a.events.flatMap((event) => event.type === "warning" ? [event.reason] : []);
  assert.match(warnings.join("\n"), /^c hasn't agreed to start the group: .* older mpcomm$/);
});
