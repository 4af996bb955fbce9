import assert from "node:assert/strict";
import { type MemberIdentity, RunMarker } from "../../../src/member/host/run_marker.ts";
import { ioTest } from "../../permissions.ts";
import { powerCutTest } from "../../power_cut.ts";
import { TemporaryFolder } from "../../temporary_folder.ts";

const MEMBER: MemberIdentity = { group: "store", name: "a", address: "127.0.0.1:5678" };
const OTHER_ADDRESS = "127.0.0.1:5679";

/** Writes a member's marker, and returns a function that opens the marker of a changed member. */
function mark(folder: TemporaryFolder, member: MemberIdentity) {
  const open = (change: Partial<MemberIdentity> = {}) =>
    new RunMarker({ ...member, ...change }, `${folder}/state`);
  assert.ok(!open().existed);
  assert.deepEqual([...Deno.readDirSync(`${folder}`)], [], "looking leaves nothing behind");
  assert.equal(open().write(), undefined);
  assert.ok(open().existed);
  return open;
}

ioTest("a marker is found under another name, but not for another group or manager", () => {
  using folder = new TemporaryFolder();
  const open = mark(folder, MEMBER);
  for (const name of [null, "b"]) assert.ok(open({ name }).existed);
  for (const change of [{ group: null }, { address: OTHER_ADDRESS }]) {
    assert.ok(!open(change).existed);
  }
  assert.equal(open({ name: "\u{20000}".repeat(62) }).write(), undefined);
});

ioTest("a marker is found after the address has changed in the members file", () => {
  using folder = new TemporaryFolder();
  const open = mark(folder, { ...MEMBER, machines: "/etc/machines.txt" });
  assert.ok(open({ address: OTHER_ADDRESS }).existed);
  assert.ok(!open({ address: OTHER_ADDRESS, machines: "/etc/other.txt" }).existed);
});

ioTest("a durable member's marker is found by its directory, or by its name and address", () => {
  using folder = new TemporaryFolder();
  const open = mark(folder, { ...MEMBER, directory: "/volume/a" });
  assert.ok(open({ group: null, name: "b", address: OTHER_ADDRESS }).existed);
  assert.ok(!open({ name: "b", directory: "/volume/b" }).existed);
  assert.ok(!open({ address: OTHER_ADDRESS, directory: "/drill/a" }).existed);
  assert.equal(open({ directory: "/moved/a" }).earlierDirectory, "/volume/a");
  open({ directory: "/moved/a" }).write();
  assert.equal(open().earlierDirectory, "/moved/a");
});

ioTest("a marker of format 1 is found, and so is a damaged one", () => {
  using folder = new TemporaryFolder();
  Deno.mkdirSync(`${folder}/member`);
  for (const text of ['{"format":1,"group":"store","name":"a","address":"127.0.0.1:5678"}', ""]) {
    Deno.writeTextFileSync(`${folder}/member/store-a-3db089ff4ef9df09.json`, text);
    assert.ok(new RunMarker(MEMBER, `${folder}`).existed);
    assert.ok(new RunMarker({ ...MEMBER, directory: "/volume/a" }, `${folder}`).existed);
  }
});

ioTest("a marker that can't be written has a problem from the start", () => {
  using folder = new TemporaryFolder();
  Deno.writeTextFileSync(`${folder}/file`, "");
  for (const place of [`${folder}/file`, null]) {
    const marker = new RunMarker(MEMBER, place);
    assert.match(marker.problem!, /set XDG_STATE_HOME/);
    assert.match(marker.write()!, /set XDG_STATE_HOME/);
  }
});

ioTest("a marker goes beside the members file if the state folder can't be written", () => {
  using folder = new TemporaryFolder();
  const member = { ...MEMBER, machines: `${folder}/machines.txt` };
  Deno.writeTextFileSync(member.machines, "");
  const marker = new RunMarker(member, member.machines);
  assert.deepEqual([marker.existed, marker.problem, marker.write()], [false, undefined, undefined]);
  assert.ok(new RunMarker(member, `${folder}/repaired`).existed);
});

powerCutTest("a marker in a new state folder is durable", (folder, disk) => {
  new RunMarker(MEMBER, `${folder}/state`).write();
  disk.assertDurable();
});
