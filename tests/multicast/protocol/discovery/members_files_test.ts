/** Processes whose members files differ end up in one group. */

import assert from "node:assert/strict";
import { MemberRoutes } from "../../../../src/multicast/protocol/discovery/member_routes.ts";
import {
  decodeViewMessage,
  encodeViewMessage,
} from "../../../../src/multicast/wire/view_messages.ts";
import { areTogether } from "../../../member/protocol/scenes.ts";
import { hasBootstrapped, Scene } from "./scene.ts";

/** Returns the last member of a group whose file still lists the other names. */
function lastMember(scene: Scene, file: string) {
  const [last, ...others] = scene.formGroup(file);
  for (const program of others) program.leave();
  scene.expect(() => areTogether(last) && others.every(({ group }) => group.hasLeft));
  return last;
}

Deno.test("a joiner that has turned to a running group no longer counts towards a new one", () => {
  const scene = new Scene("static");
  const b = lastMember(scene, "bc");
  const [a, c] = scene.launchWithFile("ac", "ac");
  // c's request reaches a. Then c learns of b's group, but its admission is delayed.
  scene.expect(() => scene.status(a).joiners.includes("c"));
  scene.expect(() => scene.status(b).joiners.includes("c"));
  scene.cut([b], [c]);
  scene.run(1000);
  assert.ok(!hasBootstrapped(a));
  scene.heal();
  scene.expect(() => areTogether(a, b, c));
  assert.deepEqual(a.list, ["from b"]);
});

Deno.test("processes with a new file find a former member that is in no view either", () => {
  const scene = new Scene("static");
  const [a, b, c] = scene.formGroup("abc");
  scene.exclude(c, [a, b]);
  for (const program of [a, b]) scene.kill(program);
  scene.heal();
  const restarted = scene.launchWithFile("abd", "abcd");
  scene.run(5000);
  assert.deepEqual(scene.status(c).joiners.toSorted(), ["a", "b", "d"]);
  assert.equal(scene.status(c).reason, "outdated");
  for (const name of ["a", "b"]) scene.remove(name, [c]);
  scene.expect(() => areTogether(c, ...restarted));
  for (const { list } of restarted) assert.deepEqual(list, ["from a"]);
});

Deno.test("joiners return to their own file when the group that they were joining has ended", () => {
  const scene = new Scene("static");
  const [a] = scene.formGroup("a");
  const joiners = scene.launchWithFile("bc", "abc");
  scene.expect(() => scene.status(a).joiners.length === 2);
  scene.kill(a);
  const [restarted] = scene.launchWithFile("a", "abc");
  scene.expect(() => areTogether(restarted, ...joiners));
});

Deno.test("a joiner with another file that gets replies only at its source doesn't flood the group", () => {
  const scene = new Scene("static");
  const [a] = scene.formGroup("a");
  const [b] = scene.launchWithFile("b", "ab");
  // b's host name is stale. Only the copies to its source arrive, which look like announcements.
  const routes = new MemberRoutes([{ ...b.self, host: "stale.example" }]);
  let copyCount = 0;
  scene.setNetworkModel((from, to, _now, bytes) => {
    const message = decodeViewMessage(bytes);
    if (from === b.self.port) routes.recordSource(message, { host: "10.0.0.2", port: from }, null);
    if (from !== a.self.port) return [1];
    const copy = routes.extraCopy(message, b.self, null);
    if (copy === null) return [];
    copyCount++;
    scene.transmit(0, to, encodeViewMessage(copy.message));
    return [];
  });
  scene.run(1000);
  assert.ok(copyCount > 0 && copyCount < 30, `${copyCount} replies`);
});
