/** A member that leaves hands over the state, or reports that it is lost. */

import assert from "node:assert/strict";
import { Scene } from "./scene.ts";

Deno.test("the last member stays for a joiner that it admits in the turn in which it would leave", () => {
  const scene = new Scene("open");
  const [a, b] = scene.formGroup("ab");
  scene.delay([a, b], [a, b], 100);
  for (const program of [a, b]) program.leave();
  // c's request arrives after a has proposed a view of itself alone, but before b has accepted.
  scene.run(250);
  const c = scene.launch("c");
  scene.list(a, b, c);
  scene.expect(() => a.group.hasLeft);
  assert.deepEqual([c.list, a.group.leaveFailure], [["from a"], null]);
});

Deno.test("a leave fails if the member has yielded to a second group, and hasn't merged yet", () => {
  const scene = new Scene("open");
  const winners = scene.formGroup("ab");
  const [c] = scene.formGroup("c");
  scene.list(...winners, c);
  scene.expect(() => scene.status(c).state === "joining");
  scene.cut(winners, [c]);
  c.leave();
  scene.expect(() => c.group.hasLeft);
  assert.match(c.group.leaveFailure ?? "", /a second group with this name is running/);
});

Deno.test("if both members with the state leave while their joiner is cut off, the last one fails", () => {
  const scene = new Scene("open");
  const [provider, b] = scene.formGroup("ab");
  const c = scene.launch("c");
  scene.list(provider, b, c);
  scene.expect(() => provider.members.includes("c"));
  scene.cut([provider, b], [c]);
  b.say("the last word"); // Keeps b in the group for longer than the provider.
  for (const program of [provider, b]) program.leave();
  scene.expect(() => provider.group.hasLeft && b.group.hasLeft);
  assert.deepEqual([b.members, c.list], [["b"], []]);
  assert.match(b.group.leaveFailure ?? "", /state is lost, because c didn't receive it/);
});
