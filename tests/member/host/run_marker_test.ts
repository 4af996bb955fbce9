import assert from "node:assert/strict";
import { type MemberIdentity, RunMarker } from "../../../src/member/host/run_marker.ts";
import { ioTest } from "../../permissions.ts";
import { powerCutTest } from "../../power_cut.ts";
import { TemporaryFolder } from "../../temporary_folder.ts";

const MEMBER: MemberIdentity = { group: "store", name: "a", address: "127.0.0.1:5678" };

ioTest("a marker is found again, but not for another group, name or address", () => {
  using folder = new TemporaryFolder();
  const open = (other: Partial<MemberIdentity> = {}) =>
    new RunMarker({ ...MEMBER, ...other }, assert.fail, `${folder}`);
  assert.ok(!open().existed);
  assert.ok(!open().existed, "looking doesn't write");
  open().write();
  assert.ok(open().existed);
  const others = [{ group: null }, { name: null }, { name: "A" }, { address: "127.0.0.1:5679" }];
  for (const other of others) assert.ok(!open(other).existed);
  open({ name: "\u{20000}".repeat(62) }).write();
});

ioTest("a marker of format 1 is found", () => {
  using folder = new TemporaryFolder();
  Deno.mkdirSync(`${folder}/member`);
  Deno.writeTextFileSync(
    `${folder}/member/store-a-3db089ff4ef9df09.json`,
    '{"format":1,"group":"store","name":"a","address":"127.0.0.1:5678"}',
  );
  assert.ok(new RunMarker(MEMBER, assert.fail, `${folder}`).existed);
});

ioTest("a marker that can't be written causes one warning", () => {
  using folder = new TemporaryFolder();
  Deno.writeTextFileSync(`${folder}/file`, "");
  for (const place of [`${folder}/file`, null]) {
    const warnings: string[] = [];
    const marker = new RunMarker(MEMBER, (reason) => warnings.push(reason), place);
    marker.write();
    marker.write();
    assert.equal(warnings.length, 1);
    assert.match(
      warnings[0]!,
      /a later start may not notice that the group's state was lost\. .*XDG_STATE_HOME/,
    );
  }
});

powerCutTest("a marker in a new state folder is durable", (folder, disk) => {
  new RunMarker(MEMBER, assert.fail, `${folder}/state`).write();
  disk.assertDurable();
});
