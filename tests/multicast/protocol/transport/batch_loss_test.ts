import assert from "node:assert/strict";
import { BatchLossDetector } from "../../../../src/multicast/protocol/transport/batch_loss.ts";

/** Multicasts ten segments per round trip. Only the path to process 1 loses any. */
class Sender {
  readonly detector = new BatchLossDetector(3);
  #seq = 0;

  /** Returns, for each round trip, whether its segments were batched to process 1. */
  send(now: number, ...lostCounts: number[]): boolean[] {
    return lostCounts.map((lostCount) => {
      const first = this.#seq + 1;
      this.detector.onMulticast(first, this.#seq += 10, now);
      // A repeated retransmission must count once.
      for (const _ of [1, 2]) this.detector.onResent(1, first, first + lostCount - 1, now);
      for (const q of [1, 2]) this.detector.onAcked(q, this.#seq);
      assert.ok(this.detector.mayBatchTo[2]);
      return this.detector.mayBatchTo[1];
    });
  }
}

Deno.test("three lost batches suspend batching on their path, and retries back off", () => {
  const sender = new Sender();
  assert.deepEqual(sender.send(0, 10, 10, 10, 0), [true, true, true, false]);
  assert.deepEqual(sender.send(10_000, 10, 0), [true, false]);
  assert.deepEqual(sender.send(29_999, 0), [false]);
  assert.ok(sender.send(30_000, 0, 0, 0, 0, 0, 10, 10, 0).every(Boolean));
});

Deno.test("partial and occasional losses don't suspend batching", () => {
  assert.ok(new Sender().send(0, 4, 4, 4, 4, 10, 0, 0, 10, 0, 0, 10, 0, 0, 10, 0).every(Boolean));
});

Deno.test("batches that are lost within one round trip count once", () => {
  const detector = new BatchLossDetector(2);
  for (let seq = 1; seq < 100; seq += 10) detector.onMulticast(seq, seq + 9, 0);
  for (let seq = 1; seq < 100; seq += 10) detector.onResent(1, seq, seq + 9, 0);
  detector.onMulticast(101, 110, 0);
  assert.ok(detector.mayBatchTo[1]);
});
