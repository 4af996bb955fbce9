/** Whole groups in each of the reliable orders, in virtual time. */

import assert from "node:assert/strict";
import { ORDERS } from "../../../../src/base/process.ts";
import { INITIAL_SEQUENCER as SEQUENCER } from "../../../../src/multicast/protocol/ordering/sequencer_choice.ts";
import {
  deliveries,
  faultyNetwork,
  type NetworkModel,
  PERFECT_NETWORK,
  readyGroup,
  runAndCheck,
  VirtualGroup,
} from "../virtual_group.ts";

const RELIABLE = ORDERS.filter((order) => order !== "none");

for (const order of RELIABLE) {
  Deno.test(`${order}: groups of one and two, one sender, and no message terminate`, () => {
    for (const size of [1, 2, 3]) {
      for (const senders of [[], [0], [size - 1]]) {
        for (
          const networkModel of [
            PERFECT_NETWORK,
            faultyNetwork(size, { delayMs: [1, 20], loss: 0.2 }),
          ]
        ) {
          const group = runAndCheck({ size, order, networkModel }, {
            messages: 7,
            senders,
          }, order);
          for (const log of deliveries(group)) assert.equal(log.length, 7 * senders.length);
        }
      }
    }
  });

  Deno.test(`${order}: messages of many fragments arrive whole, on a network that loses a tenth`, () => {
    const networkModel = faultyNetwork(3, { delayMs: [1, 30], loss: 0.1, duplicate: 0.1 });
    const payload = (sender: number, seq: number) => {
      const length = [0, 1, 1400, 10_000, 50_000][(sender + seq) % 5]!;
      return Uint8Array.from({ length }, (_, i) => i * 31 + sender + seq);
    };
    runAndCheck({ size: 4, order, networkModel }, { messages: 10, payload }, order);
  });

  Deno.test(`${order}: a burst far beyond the window is delivered by all processes`, () => {
    const group = runAndCheck({ size: 3, order, networkModel: PERFECT_NETWORK }, {
      messages: 3000,
      intervalMs: [0, 0],
    }, order);
    for (const log of deliveries(group)) assert.equal(log.length, 9000);
  });

  Deno.test(`${order}: a process that is paused for a while misses nothing`, () => {
    const group = readyGroup({ size: 3, order, networkModel: PERFECT_NETWORK });
    const [first, second, last] = group.members;
    last!.isPaused = true;
    for (const { process } of [first!, second!]) process.multicast(new Uint8Array(5), group.now);
    group.runUntil(() => false, 5000);
    // Only Lamport's order waits for all members.
    const count = order === "lamport" ? 0 : 2;
    assert.deepEqual(deliveries(group).map(({ length }) => length), [count, count, 0]);
    assert.deepEqual(first!.process.waitingFor, order === "lamport" ? [2] : []);
    last!.isPaused = false;
    assert.ok(group.runUntil(() => deliveries(group).every(({ length }) => length === 2), 5000));
  });
}

Deno.test("sequencer: while it is paused, no process delivers, and all report waiting for it", () => {
  const group = readyGroup({ size: 3, order: "sequencer", networkModel: PERFECT_NETWORK });
  group.members[SEQUENCER]!.isPaused = true;
  for (const p of [1, 2]) group.members[p]!.process.multicast(new Uint8Array(5), group.now);
  group.runUntil(() => false, 5000);
  assert.deepEqual(deliveries(group), [[], [], []]);
  for (const p of [1, 2]) assert.deepEqual(group.members[p]!.process.waitingFor, [SEQUENCER]);
  group.members[SEQUENCER]!.isPaused = false;
  assert.ok(group.runUntil(() => deliveries(group).every(({ length }) => length === 2), 5000));
  const [log, ...others] = deliveries(group);
  for (const other of others) assert.deepEqual(other, log);
});

Deno.test("sequencer: it keeps assigning positions after its own stop marker", () => {
  const group = readyGroup({ size: 2, order: "sequencer", networkModel: PERFECT_NETWORK });
  const [sequencer, other] = group.members;
  sequencer!.process.stop(group.now);
  group.runUntil(() => false, 1000);
  for (let i = 0; i < 5; i++) other!.process.multicast(new Uint8Array(5), group.now);
  other!.process.stop(group.now);
  assert.ok(group.runUntil(() => group.members.every((m) => m.process.areAllFinished), 1000));
  assert.deepEqual(deliveries(group).map(({ length }) => length), [5, 5]);
});

Deno.test("causal: a process that is missing a cause reports its sender, and delivers other messages", () => {
  // The link from 0 to 2 is slow.
  const networkModel: NetworkModel = (from, to) => [from === 0 && to === 2 ? 2000 : 1];
  const group = new VirtualGroup({ size: 4, order: "causal", networkModel });
  assert.ok(group.runUntil(() => group.members.every((m) => m.process.isReady), 10_000));
  const [, p1, p2, p3] = group.members;
  group.members[0]!.process.multicast(new Uint8Array(1), group.now);
  assert.ok(group.runUntil(() => p1!.delivered.length === 1, 100));
  p1!.process.multicast(new Uint8Array(1), group.now);
  group.runUntil(() => false, 100);
  assert.deepEqual(deliveries(group), [["0:1", "1:1"], ["0:1", "1:1"], [], ["0:1", "1:1"]]);
  assert.deepEqual(p2!.process.waitingFor, [0]);
  p2!.process.multicast(new Uint8Array(1), group.now);
  assert.ok(
    group.runUntil(() => p3!.delivered.length === 3, 100),
    "2's own message isn't held back",
  );
  assert.ok(group.runUntil(() => p2!.delivered.length === 3, 5000));
  assert.deepEqual(deliveries(group)[2], ["2:1", "0:1", "1:1"]);
});
