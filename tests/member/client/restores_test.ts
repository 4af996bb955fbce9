/** The three clients check that a program's snapshots restore exactly. */

import assert from "node:assert/strict";
import { setTimeout } from "node:timers/promises";
import { type MockMember, record, testEachClient } from "./mock_member.ts";

function restore(member: MockMember, state: object): void {
  member.restoreFile(`${JSON.stringify(record([], state))}\n`);
}

async function assertWarnedOnce(member: MockMember, field: RegExp): Promise<void> {
  await member.settle();
  const lines = await member.finish();
  assert.equal(lines.length, 1, lines.join("\n"));
  assert.match(lines[0], /warning.*snapshot/);
  assert.match(lines[0], field);
}

/** No early check follows the next three messages. */
const FOUR_PUTS = ["put d", "put c", "put b", "put a"];

testEachClient("restores", {
  async "a lossy snapshot is refused by field, before the member asks for one"(start) {
    await using member = await start("plain");
    const { text, outcome } = await member.beginCall("put a");
    member.deliver("lossy");
    member.deliverOwn(text);
    assert.deepEqual(await outcome, { code: "other" });
    await member.assertEnded(/snapshot.*balances/i);
    assert.match(`${(await member.replica.event("failed")).reason}`, /snapshot.*balances/i);
  },

  async "a snapshot that becomes lossy later is never given"(start) {
    await using member = await start("plain");
    member.deliver(...FOUR_PUTS);
    await member.snapshotFile();
    member.deliver("lossy");
    await member.assertEnded(/snapshot.*balances/i);
  },

  async "a correct program keeps its state, and nothing is printed"(start) {
    await using member = await start("converting");
    member.deliver("lossy", ...FOUR_PUTS, "delete d", "delete c", "delete b");
    const content = await member.snapshotFile();
    const { state } = JSON.parse(content);
    assert.deepEqual([state.items, state.changes], [{ a: 1 }, 8]);
    member.deliver("put e");
    member.restoreFile(content);
    assert.deepEqual(await member.snapshot(), state);
    restore(member, { changes: 9, items: { z: 1, y: 1 } });
    member.send({ event: "restore", snapshot: null, own: 0 });
    assert.deepEqual(await member.snapshot(), { items: {}, changes: 0 });
    assert.deepEqual(await member.finish(), []);
  },

  async "a restore that forgets a field is refused, given a fresh copy"(start, language) {
    await using member = await start("forgetful");
    member.deliver("put a");
    if (language === "TypeScript") await assertWarnedOnce(member, /changes/i);
    else await member.assertEnded(/snapshot.*changes/i);
  },

  async "a field that never goes back only causes a warning"(start) {
    await using member = await start("monotonic");
    member.deliver(...FOUR_PUTS);
    assert.equal(JSON.parse(await member.snapshotFile()).state.changes, 4);
    await assertWarnedOnce(member, /changes/i);
  },

  async "a timestamp in whole seconds makes the snapshot unchecked"(start) {
    await using member = await start("timestamped");
    await member.call("put a");
    await setTimeout(1100); // The next trial goes back to another second.
    member.deliver(...FOUR_PUTS);
    await member.snapshotFile({ digest: null });
    restore(member, { items: {}, changes: 9, seconds: 1 });
    assert.deepEqual(await member.call("put b"), { result: 10 });
    await assertWarnedOnce(member, /seconds/i);
  },

  async "a merging restore only causes a warning while the state grows"(start) {
    await using member = await start("merging");
    member.deliver(...FOUR_PUTS);
    assert.deepEqual(await member.snapshot(), { items: { a: 1, b: 1, c: 1, d: 1 }, changes: 4 });
    await assertWarnedOnce(member, /items/i);
  },

  async "a merging restore is refused once the program deletes"(start) {
    await using member = await start("merging");
    member.deliver(...FOUR_PUTS, "delete a");
    await member.assertEnded(/snapshot.*items\W+a\b/i);
  },

  async "without trial restores, a real restore is still checked"(start) {
    await using member = await start("merging-untried");
    member.deliver("put stale");
    await member.call("put b");
    assert.deepEqual(member.replica.events("loading"), []);
    restore(member, { items: { b: 1 }, changes: 3 });
    await member.assertEnded(/snapshot.*items\W+stale/i);
  },

  async "a fresh program may migrate an older snapshot"(start) {
    await using member = await start("plain");
    restore(member, { items: { a: 1 } });
    assert.deepEqual(await member.call("put b"), { result: 1 });
    await assertWarnedOnce(member, /changes/i);
  },

  async "a list whose order changes makes the snapshot unchecked"(start) {
    await using member = await start("unordered");
    member.deliver(...FOUR_PUTS);
    await member.snapshotFile({ digest: null });
    await assertWarnedOnce(member, /tags/i);
  },

  async "the program's own digest decides what is equal"(start) {
    await using member = await start("unordered-digest");
    member.deliver(...FOUR_PUTS);
    member.restoreFile(await member.snapshotFile({ digest: "4" }));
    await member.snapshotFile({ digest: "4" });
    assert.deepEqual(await member.finish(), []);
  },

  async "an opaque snapshot stores its digest, which a restore must reproduce"(start) {
    await using member = await start("plain-file-digest");
    member.deliver(...FOUR_PUTS);
    const content = await member.snapshotFile({ digest: "4" });
    member.deliver("put e");
    member.restoreFile(content);
    await member.snapshotFile({ digest: "4" });
    member.restoreFile(content.replace('"digest":"4"', '"digest":"5"'));
    await member.assertEnded(/snapshot.*digest/i);
  },

  async "an opaque snapshot with a digest is tried early"(start) {
    await using member = await start("forgetful-file-digest");
    member.deliver("put a");
    await member.assertEnded(/snapshot.*digest/i);
  },

  async "the applied position is reported only when the snapshot has loaded"(start) {
    await using member = await start("plain");
    member.send({ event: "applied-wanted" });
    assert.deepEqual(await member.read(), { applied: 0 });
    const hold = member.file.replace(/snapshot$/, "hold");
    Deno.writeTextFileSync(hold, "");
    member.send({ event: "restore", snapshot: { items: {}, changes: 7 }, own: 0, position: 7 });
    member.send({ event: "deliver", sender: "b", seq: 1, text: "put a", position: 8 });
    member.send({ event: "ready", start: "joined" });
    member.send({ event: "applied-wanted" });
    let isLoading = true;
    const answer = member.read().then((line) => ({ ...line, isLoading }));
    await member.replica.event("loading");
    isLoading = false;
    Deno.removeSync(hold);
    assert.deepEqual(await answer, { applied: 8, isLoading: false });
  },
});
