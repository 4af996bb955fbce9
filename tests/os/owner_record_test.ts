import assert from "node:assert/strict";
import { type Owner, ownerState, parseOwner } from "../../src/os/owner_record.ts";
import { ioTest } from "../permissions.ts";

const SELF: Owner = {
  format: "mpcomm owner 1",
  id: "1",
  host: "one",
  machine: "m1",
  scope: "boot1 pid:[1]",
  pid: 7,
  startTicks: 70,
  isLocal: false,
  device: 40,
};
const FILE = { ino: 5, ctimeMs: 1000 };
const ELSEWHERE = { host: "two", machine: "m2", scope: "boot2 pid:[1]" };

function stateOf(owner: Partial<Owner>, self: Partial<Owner> = {}, file = FILE) {
  return ownerState({ ...SELF, inode: 5, createdAt: 1000, ...owner }, { ...SELF, ...self }, file);
}

ioTest("on a local disk, the lock decides, whatever machine or container had it before", () => {
  assert.equal(stateOf({ ...ELSEWHERE, isLocal: true }, { isLocal: true }), "same-locks");
  assert.equal(ownerState(null, { ...SELF, isLocal: true }, FILE), "same-locks");
});

ioTest("containers that share a mount of a network folder share its locks", () => {
  assert.equal(stateOf({ host: "other", scope: "boot1 pid:[2]" }), "same-locks");
  assert.equal(stateOf({ scope: "boot1 pid:[2]", device: 41 }), "unknown");
});

ioTest("an owner on another machine may be running, also if either one is the file server", () => {
  assert.equal(stateOf(ELSEWHERE), "unknown");
  assert.equal(stateOf({ ...ELSEWHERE, isLocal: true }), "unknown");
  assert.equal(stateOf(ELSEWHERE, { isLocal: true }), "unknown");
  assert.equal(stateOf({ ...ELSEWHERE, host: "one" }), "unknown");
  assert.equal(stateOf({ ...ELSEWHERE, machine: "m1" }), "unknown");
  assert.equal(ownerState(null, SELF, FILE), "unknown");
});

ioTest("an owner is presumed gone after a reboot, and in a copy of its folder", () => {
  assert.equal(stateOf({ scope: "boot0 pid:[1]" }), "presumed-gone");
  assert.equal(stateOf(ELSEWHERE, {}, { ino: 6, ctimeMs: 9000 }), "presumed-gone");
  assert.equal(stateOf(ELSEWHERE, {}, { ino: 6, ctimeMs: 1000 }), "unknown");
  assert.equal(stateOf(ELSEWHERE, {}, { ino: 5, ctimeMs: 9000 }), "unknown");
});

Deno.test("a torn owner file is told from a user's file", () => {
  const text = JSON.stringify(SELF);
  assert.deepEqual(parseOwner(text), SELF);
  for (let length = 0; length < text.length; length++) {
    assert.equal(parseOwner(text.slice(0, length)), null);
  }
  assert.equal(parseOwner("\0".repeat(200)), null);
  assert.equal(parseOwner("Ada\n"), "foreign");
});
