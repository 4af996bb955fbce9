import assert from "node:assert/strict";
import type { Arrival } from "../../../src/gossip/protocol/messages.ts";
import { ReceiptTracker } from "../../../src/gossip/protocol/receipts.ts";

function arrival(seq: number, hops: number, isByMongering = true, ageMs = 0): Arrival {
  return { seq, hops, isByMongering, ageMs };
}

Deno.test("the last receipt gives a rumor's delay and the nodes that it missed", () => {
  const tracker = new ReceiptTracker();
  tracker.track(1, ["bob", "cem", "dan"], 100);
  assert.deepEqual(tracker.spreadStats, [
    { peerCount: 3, reached: 0, missed: 3, lastMs: null, lastHops: 0 },
  ]);
  tracker.recordReceipt("cem", arrival(1, 2), 110);
  tracker.recordReceipt("bob", arrival(1, 1), 125);
  tracker.recordReceipt("bob", arrival(1, 7), 900); // A duplicate receipt changes nothing.
  assert.deepEqual(tracker.spreadStats, [
    { peerCount: 3, reached: 2, missed: 1, lastMs: 25, lastHops: 2 },
  ]);
  tracker.recordReceipt("dan", arrival(1, 3, false), 5100);
  assert.deepEqual(tracker.spreadStats, [
    { peerCount: 3, reached: 3, missed: 1, lastMs: 5000, lastHops: 3 },
  ]);
  // Rumor mongering was slower than anti-entropy there, but missed no node.
  tracker.recordReceipt("dan", arrival(1, 3), 6000);
  assert.deepEqual(tracker.spreadStats, [
    { peerCount: 3, reached: 3, missed: 0, lastMs: 5000, lastHops: 3 },
  ]);
});

Deno.test("receipts from later joiners and for untracked rumors don't count", () => {
  const tracker = new ReceiptTracker();
  tracker.track(1, ["bob"], 0);
  tracker.recordReceipt("eve", arrival(1, 1), 5);
  tracker.recordReceipt("bob", arrival(2, 1), 5);
  assert.deepEqual(tracker.spreadStats, [
    { peerCount: 1, reached: 0, missed: 1, lastMs: null, lastHops: 0 },
  ]);
});

Deno.test("the latest hundred rumors are tracked", () => {
  const tracker = new ReceiptTracker();
  for (let seq = 1; seq <= 150; seq++) tracker.track(seq, seq === 51 ? ["bob"] : [], seq);
  assert.equal(tracker.spreadStats.length, 100);
  assert.equal(tracker.spreadStats[0]!.peerCount, 1);
});

Deno.test("a missing receipt is requested with backoff, and the answer counts", () => {
  const tracker = new ReceiptTracker();
  assert.equal(tracker.deadline, Infinity);
  tracker.track(1, ["bob", "cem"], 0);
  tracker.track(2, ["bob", "cem", "dan"], 500);
  tracker.recordReceipt("bob", arrival(1, 1), 20);
  assert.equal(tracker.deadline, 1000);
  assert.deepEqual([...tracker.takeInquiries(1000)], [["cem", [1]]]);
  assert.equal(tracker.deadline, 1500);
  assert.deepEqual([...tracker.takeInquiries(1500)], [["bob", [2]], ["cem", [2]], ["dan", [2]]]);
  // The node got the rumor long ago, but its receipt was lost.
  tracker.recordReceipt("cem", arrival(1, 3, true, 1480), 1510);
  assert.deepEqual(tracker.spreadStats[0], {
    peerCount: 2,
    reached: 2,
    missed: 0,
    lastMs: 30,
    lastHops: 3,
  });
  let asked = 0;
  for (let now = 0; now < Infinity; now = tracker.deadline) {
    asked += tracker.takeInquiries(now).size;
  }
  assert.equal(asked, 3 * 7, "of the second one, so often at most");
});
