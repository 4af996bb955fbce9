import assert from "node:assert/strict";
import type { MemberRecord } from "../../../src/gossip/protocol/messages.ts";
import {
  epidemicRounds,
  MAX_QUEUED,
  MAX_UPDATES_PER_MESSAGE,
  UpdateQueue,
} from "../../../src/gossip/protocol/update_queue.ts";
import { record } from "../wire/gossip_fixture.ts";

const KEEP_MS = 100;

function names(records: readonly MemberRecord[]): string {
  return records.map(({ name }) => name).join(" ");
}

/** Returns how often an update is transmitted before it is dropped. */
function countTransmits(queue: UpdateQueue, members: number, now: number): number {
  let transmitted = 0;
  while (queue.take(members, now).length > 0) transmitted++;
  return transmitted;
}

Deno.test("an epidemic needs ceil(log2(n + 1)) rounds", () => {
  for (
    const [members, tellings] of [[1, 1], [2, 2], [3, 2], [4, 3], [50, 6], [1000, 10]] as const
  ) {
    assert.equal(epidemicRounds(members), tellings);
    assert.equal(tellings, Math.ceil(Math.log2(members + 1)));
  }
});

Deno.test("an update is transmitted three times as often as an epidemic needs", () => {
  for (const members of [1, 6, 50, 1000]) {
    const queue = new UpdateQueue(KEEP_MS);
    queue.add(record("ada"), 0);
    assert.equal(countTransmits(queue, members, KEEP_MS), 3 * epidemicRounds(members));
    assert.equal(queue.size, 0);
  }
});

Deno.test("an update stays queued for a minimum time, however often it was transmitted", () => {
  const queue = new UpdateQueue(KEEP_MS);
  queue.add(record("ada"), 0);
  for (let i = 0; i < 1000; i++) assert.equal(queue.take(6, KEEP_MS - 1).length, 1);
  assert.equal(queue.take(6, KEEP_MS).length, 1);
  assert.equal(queue.size, 0);
});

Deno.test("the least transmitted updates go first, and only as many as fit", () => {
  const queue = new UpdateQueue(KEEP_MS);
  queue.add(record("ada"), 0);
  queue.take(6, 0);
  for (let i = 0; i < MAX_UPDATES_PER_MESSAGE; i++) queue.add(record(`n${i}`), 0);
  assert.equal(names(queue.take(6, 0)), "n0 n1 n2 n3 n4 n5 n6 n7");
  assert.equal(names(queue.take(6, 0)), "ada n0 n1 n2 n3 n4 n5 n6");
  assert.equal(names(queue.take(6, 0)), "n7 ada n0 n1 n2 n3 n4 n5");
});

Deno.test("an update replaces the earlier one about the same node, and restarts the count", () => {
  const queue = new UpdateQueue(KEEP_MS);
  queue.add(record("ada"), 0);
  for (let i = 0; i < 5; i++) queue.take(6, 0);
  queue.add(record("ada", "alive", 2), 0);
  assert.equal(queue.size, 1);
  assert.deepEqual(queue.take(6, 0), [record("ada", "alive", 2)]);
  assert.equal(countTransmits(queue, 6, KEEP_MS), 3 * epidemicRounds(6) - 1);
});

Deno.test("an update is urgent until it was transmitted twice as often as an epidemic needs", () => {
  const queue = new UpdateQueue(KEEP_MS);
  assert.equal(queue.isUrgent(50), false);
  queue.add(record("ada"), 0);
  for (let transmitted = 0; transmitted < 2 * epidemicRounds(50); transmitted++) {
    assert.equal(queue.isUrgent(50), true);
    queue.take(50, 0);
  }
  assert.equal(queue.isUrgent(50), false);
  assert.equal(queue.size, 1);
});

Deno.test("a record for the next message is sent once, and only in that message", () => {
  const queue = new UpdateQueue(KEEP_MS);
  for (let i = 0; i < MAX_UPDATES_PER_MESSAGE; i++) queue.add(record(`n${i}`), 0);
  queue.addToNextMessage(record("ada"));
  assert.equal(names(queue.take(6, 0)), "ada n0 n1 n2 n3 n4 n5 n6");
  assert.equal(names(queue.take(6, 0)), "n7 n0 n1 n2 n3 n4 n5 n6");
  for (let i = 0; i < 20; i++) queue.addToNextMessage(record("ada"));
  assert.equal(queue.take(6, 0).length, MAX_UPDATES_PER_MESSAGE);
  assert.equal(queue.size, MAX_UPDATES_PER_MESSAGE);
});

Deno.test("when the queue overflows, the most transmitted update is dropped", () => {
  const queue = new UpdateQueue(KEEP_MS);
  queue.add(record("ada"), 0);
  queue.take(6, 0);
  queue.add(record("ben"), 0);
  for (let i = 2; i < MAX_QUEUED; i++) queue.add(record(`n${i}`), 0);
  queue.add(record("cyd"), 0);
  assert.equal(queue.size, MAX_QUEUED);
  const transmitted = Array.from(
    { length: MAX_QUEUED / MAX_UPDATES_PER_MESSAGE },
    () => names(queue.take(6, 0)),
  );
  assert.equal(transmitted[0], "ben n2 n3 n4 n5 n6 n7 n8");
  assert.ok(transmitted.at(-1)!.endsWith(" cyd"));
  assert.ok(!transmitted.join(" ").includes("ada"));
});
