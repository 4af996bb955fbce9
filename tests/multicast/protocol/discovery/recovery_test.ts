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
