import assert from "node:assert/strict";
import { Journal } from "../../../src/history/journal.ts";
import { findOverload } from "../../../src/multicast/checkers/overload.ts";

const DELAYS = [[null, 80], [80, null]];
const BUSY = { busyRates: [0.9, 1], delaysMs: DELAYS, isUnpaced: false };

/** Process 0 multicasts once a second, and process 1 receives each message after these times. */
function runWith(...transitsMs: number[]) {
  const [sender, receiver] = [new Journal(0), new Journal(1)];
  transitsMs.forEach((transitMs, i) => {
    sender.multicast(i + 1, NaN, 1000 * i, 100);
    sender.receive(0, i + 1, NaN, 1000 * i);
    receiver.receive(0, i + 1, NaN, 1000 * i + transitMs);
  });
  const journals = new Map([[0, sender], [1, receiver]]);
  return { processes: 2, journals, incomplete: new Set<number>() };
}

function overloadOf(transitsMs: number[], changes = {}) {
  return findOverload(runWith(...transitsMs), "last-delivery", { ...BUSY, ...changes });
}

Deno.test("busy processes with late messages are an overloaded machine", () => {
  assert.deepEqual(overloadOf([81, 380, 900]), { busyRate: 0.95, latenessMs: 300, delayMs: 80 });
  assert.deepEqual(
    overloadOf([30], { delaysMs: null, busyRates: [0.8, null] }),
    { busyRate: 0.8, latenessMs: 30, delayMs: 0 },
  );
});

Deno.test("late messages between idle processes are the network's doing", () => {
  assert.equal(overloadOf([380], { busyRates: [0.2, 1] }), null);
  assert.equal(overloadOf([380], { busyRates: [null, null] }), null);
});

Deno.test("busy processes aren't overloaded while most messages are punctual", () => {
  assert.equal(overloadOf([81, 99, 2000]), null);
  assert.equal(overloadOf([4], { delaysMs: null }), null);
});

Deno.test("overload isn't claimed at full speed, across clocks, or without timed receipts", () => {
  assert.equal(overloadOf([380], { isUnpaced: true }), null);
  assert.equal(findOverload(runWith(380), "own-delivery", BUSY), null);
  assert.equal(overloadOf([NaN]), null);
  assert.equal(overloadOf([380], { delaysMs: [[null, null], [null, null]] }), null);
});
