/** Which processes the liveness check excuses, because nobody that they know can help them. */

import assert from "node:assert/strict";
import { hasNoReachableContacts } from "../../../src/multicast/simulator/simulated_node.ts";

function node(group: object, hasExited = false): never {
  return { hasExited, isIsolated: false, process: { group } } as never;
}

const joiner = (...contacts: number[]) => node({ isNonMember: true, waitingFor: contacts });
const member = (...ids: number[]) =>
  node({ isNonMember: false, view: { members: ids.map((id) => ({ id })) } });
const exited = () => node({ isNonMember: false }, true);

Deno.test("joiners that know only each other and exited processes needn't finish", () => {
  const nodes = [exited(), joiner(0, 2), joiner(0, 1), member(3)];
  assert.ok(hasNoReachableContacts(1, nodes));
  assert.ok(hasNoReachableContacts(2, nodes));
});

Deno.test("a joiner must finish if it knows a member, or a joiner that does", () => {
  const nodes = [exited(), joiner(0, 2), joiner(0, 1, 3), member(3)];
  assert.ok(!hasNoReachableContacts(1, nodes));
  assert.ok(!hasNoReachableContacts(2, nodes));
});

Deno.test("a member needn't finish only if it is the last of three or more", () => {
  assert.ok(hasNoReachableContacts(0, [member(0, 1, 2), exited(), exited()]));
  assert.ok(!hasNoReachableContacts(0, [member(0, 1), exited()]));
  assert.ok(!hasNoReachableContacts(0, [member(0, 1, 2), joiner(0), exited()]));
});
