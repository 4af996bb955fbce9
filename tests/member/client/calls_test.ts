/**
 * The three clients follow "Calls of the clients" in docs/reference/member-channel.md. Each takes
 * the same tests, in which the test plays the member.
 */

import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { envelope, type MockMember, record, row, testEachClient } from "./mock_member.ts";

testEachClient("calls", {
  async "without IDs, messages and snapshots are those of any other program"(start) {
    await using member = await start();
    member.send({ event: "restore", snapshot: 7, own: 0 });
    const { text, outcome } = await member.beginCall("é");
    assert.equal(text, "é");
    member.deliver("other");
    member.deliverOwn(text);
    assert.deepEqual(await outcome, { result: [9, "é", 2] });
    assert.equal(member.replica.events("answer")[0]!.position, 2);
    assert.deepEqual(await member.call("refuse"), { code: "refused" });
    assert.equal(await member.snapshot(), 9);
    member.send({ event: "restore", snapshot: null, own: 0 });
    assert.equal(await member.snapshot(), 0);
  },

  async "a retry gets the first outcome, and another request with its ID is rejected"(start) {
    await using member = await start();
    const { text, outcome } = await member.beginCall("add", "x");
    member.deliver(envelope("x", "add"));
    member.deliverOwn(text);
    assert.deepEqual(await outcome, { result: [1, "add", 1] });
    // The client answers a known ID by itself.
    assert.deepEqual(await member.replica.call("add", "x"), { result: [1, "add", 1] });
    assert.deepEqual(await member.replica.call("other", "x"), { code: "id-reused" });
    assert.deepEqual(await member.call("refuse", "y"), { code: "refused" });
    assert.deepEqual(await member.replica.call("refuse", "y"), { code: "refused" });
    const calls = [row("x", "add", { result: [1, "add", 1] }), row("y", "refuse", { error: "no" })];
    assert.deepEqual(await member.snapshot(), record(calls, 1));
  },

  async "a binary request is deduplicated by its bytes"(start) {
    await using member = await start();
    const request = Buffer.from([0xff, 0]);
    const calls = [row("x", request, { result: 1 })];
    member.send({ event: "restore", snapshot: record(calls, 1), own: 0 });
    const base64 = Buffer.concat([Buffer.from(envelope("x", "")), request]).toString("base64");
    member.send({ event: "deliver", sender: "b", seq: 1, base64 });
    assert.deepEqual(await member.snapshot(), record(calls, 1));
  },

  async "an invalid call is rejected without using a number"(start) {
    await using member = await start();
    for (const id of ["é", "a\n", "x".repeat(256)]) {
      assert.deepEqual(await member.replica.call("add", id), { code: "other" });
    }
    assert.deepEqual(await member.replica.call("x".repeat(1_000_000), "x"), { code: "other" });
    assert.deepEqual(await member.call("add", "x".repeat(255)), { result: [1, "add", 1] });
  },

  async "messages and states that look like the client's own are passed on intact"(start) {
    await using member = await start();
    const text = envelope("x", "add");
    assert.deepEqual(await member.call(text), { result: [1, text, 1] });
    assert.deepEqual(await member.call(text), { result: [2, text, 2] });
    member.deliver("\0mpcomm-call:no end");
    assert.equal(await member.snapshot(), 3);
    const state = record([], 5);
    await member.call(`set ${JSON.stringify(state)}`);
    const snapshot = await member.snapshot();
    assert.deepEqual(snapshot, record([], state));
    member.send({ event: "restore", snapshot, own: 0 });
    assert.deepEqual(await member.snapshot(), snapshot);
  },

  async "beyond 16 MiB, the oldest results are dropped but their IDs stay"(start) {
    await using member = await start();
    member.deliver(envelope("old", "add"));
    member.deliver(envelope("a", "big 9000000"));
    member.deliver(envelope("kept", "add"));
    member.deliver(envelope("b", "big 9000000"));
    member.deliver(envelope("huge", "big 17000000"));
    await member.call("refuse");
    assert.deepEqual(await member.replica.call("add", "old"), { code: "result-unknown" });
    assert.deepEqual(await member.replica.call("big 17000000", "huge"), { code: "result-unknown" });
    assert.deepEqual(await member.replica.call("add", "kept"), { result: [2, "add", 3] });
  },

  async "calls outlast a cut-off, and a snapshot that includes them settles them"(start) {
    await using member = await start();
    const known = await member.beginCall("add", "x");
    const reused = await member.beginCall("add", "y");
    const unknown = await member.beginCall("add");
    const later = await member.beginCall("later");
    member.send({ event: "cut-off", from: ["b"], reason: "unreachable" });
    const calls = [row("x", "add", { result: "first" }), row("y", "other", null)];
    member.send({ event: "restore", snapshot: record(calls, 3), own: 3 });
    member.deliverOwn(later.text);
    assert.deepEqual(await known.outcome, { result: "first" });
    assert.deepEqual(await reused.outcome, { code: "id-reused" });
    assert.deepEqual(await unknown.outcome, { code: "result-unknown" });
    assert.deepEqual(await later.outcome, { result: [4, "later", 1] });
  },

  async "a call ends at its timeout, or when the member exits"(start) {
    await using member = await start();
    assert.deepEqual(await member.replica.call("add", "x", 200), { code: "other" });
    const { outcome } = await member.beginCall("add");
    member.exit();
    assert.deepEqual(await outcome, { code: "other" });
    await member.replica.count("failed", 1);
    assert.deepEqual(await member.replica.call("add"), { code: "other" });
  },

  async "a call made during a pause is sent after it"(start) {
    await using member = await start();
    member.send({ event: "pause" });
    await member.snapshot();
    const outcome = member.call("add");
    await member.replica.call("add", "\n"); // Its rejection shows that the first line was read.
    member.send({ event: "resume" });
    assert.deepEqual(await outcome, { result: [1, "add", 1] });
  },

  async "a snapshot goes through the offered file"(start) {
    for (const usesFiles of [false, true]) {
      await using member = await start(usesFiles ? "count-file" : "count");
      const contentOf = (calls: string[][], state: number) =>
        usesFiles
          ? `${JSON.stringify(record(calls))}\nraw\n${state}`
          : `${JSON.stringify(record(calls, state))}\n`;
      assert.equal(await member.snapshotFile(), contentOf([], 0));
      // The first line is longer than any buffer.
      const calls = [row("x", "add", { result: "x".repeat(3_000_000) }), row("y", "add", null)];
      member.restoreFile(contentOf(calls, 5));
      assert.deepEqual(await member.call("add"), { result: [6, "add", 1] });
      assert.deepEqual(await member.replica.call("add", "y"), { code: "result-unknown" });
      assert.ok(await member.snapshotFile() === contentOf(calls, 6));
    }
  },

  async "a snapshot that the client can't read or write ends the replica"(start) {
    const restore = { event: "restore", own: 0 };
    const faults: readonly (readonly [(member: MockMember) => void, RegExp])[] = [
      [(member) => member.send({ ...restore, base64: "AA==" }), /binary snapshots/],
      [(member) => member.send({ ...restore, snapshot: { "mpcomm-snapshot": 2 } }), /format 2/],
      [(member) => member.send({ ...restore, snapshot: { "mpcomm-snapshot": 1 } }), /of calls/],
      [(member) => member.send({ ...restore, file: `${member.file}.none` }), /no such file/i],
      [(member) => member.restoreFile("5\n"), /wasn't written by an mpcomm client/],
      [(member) => member.restoreFile(`${JSON.stringify(record([]))}\nraw`), /binary/],
      [(member) => member.send({ event: "snapshot-wanted", file: "/dev/full" }), /no space/i],
    ];
    for (const [cause, reason] of faults) {
      await using member = await start();
      const { text, outcome } = await member.beginCall("add");
      cause(member);
      member.deliverOwn(text);
      assert.deepEqual(await outcome, { code: "other" });
      await member.replica.count("failed", 1);
      assert.match(String(member.replica.events("failed")[0]!.reason), reason);
      await member.replica.complaint(reason);
    }
  },

  async "an exception in apply ends the member, and names the message"(start) {
    await using member = await start();
    member.send({ event: "deliver", sender: "ben", seq: 77, text: "crash", position: 1234 });
    await member.assertEnded(
      /a bug/,
      /\bben\b/,
      /\b77\b/,
      /mpcomm member inspect a.data --position 1234/,
    );
  },

  async "a paused call isn't sent if it is cancelled, nor applied after a retry elsewhere"(start) {
    await using member = await start();
    const { outcome } = await member.callDuringPause("x");
    member.deliver(envelope("x", "add"));
    member.send({ event: "resume" });
    member.deliverOwn(await member.readMulticast());
    assert.deepEqual(await outcome, { result: [1, "add", 1] });
    assert.deepEqual(await member.call("next"), { result: [2, "next", 3] });
  },

  async "a divergence is passed on to the program"(start) {
    await using member = await start();
    const event = { event: "diverged", members: ["c"], from: 3, to: 9 };
    member.send(event);
    assert.deepEqual(await member.replica.event("diverged"), event);
  },
});
