import assert from "node:assert/strict";
import fc from "fast-check";
import { AckMatrix } from "../../../src/multicast/protocol/ack_matrix.ts";

Deno.test("a process's own vector has the segments that it has multicast or accepted", () => {
  const matrix = new AckMatrix(0, 3);
  matrix.recordMulticast(1);
  matrix.recordMulticast(2);
  matrix.accept(2, 1, 10);
  assert.deepEqual([...matrix.ownRow], [2, 0, 1]);
});

Deno.test("a sender has its own segments without acknowledging them", () => {
  const matrix = new AckMatrix(0, 3);
  assert.ok(matrix.has(1, 1, 5));
  assert.equal(matrix.has(2, 1, 5), false);
});

Deno.test("a segment is stable when all others are known to have it", () => {
  const matrix = new AckMatrix(0, 3);
  for (let seq = 1; seq <= 5; seq++) matrix.recordMulticast(seq);
  assert.equal(matrix.lastStableSeq(0), 0);
  matrix.merge(1, Uint32Array.of(4, 0, 0), 0, 0);
  assert.equal(matrix.lastStableSeq(0), 0);
  matrix.merge(2, Uint32Array.of(3, 0, 0), 0, 0);
  assert.equal(matrix.lastStableSeq(0), 3);
});

Deno.test("an older vector that arrives late changes nothing", () => {
  const matrix = new AckMatrix(0, 3);
  matrix.merge(1, Uint32Array.of(4, 2, 7), 2, 20);
  matrix.merge(1, Uint32Array.of(3, 1, 9), 1, 15);
  assert.equal(matrix.ackedSeq(1, 0), 4);
  assert.equal(matrix.ackedSeq(1, 2), 9);
});

Deno.test("a merged frame is new only if one of its values is higher than all before", () => {
  const matrix = new AckMatrix(0, 3);
  const merge = (acks: number[], sent: number, clock: number) =>
    matrix.merge(1, Uint32Array.from(acks), sent, clock);
  assert.ok(merge([1, 2, 0], 2, 20));
  assert.equal(merge([1, 2, 0], 2, 20), false, "the same again");
  assert.equal(merge([0, 1, 0], 1, 10), false, "an older one");
  assert.ok(merge([1, 2, 0], 2, 21), "a later clock");
  assert.ok(merge([1, 2, 1], 2, 21), "one more acknowledgement");
  assert.equal(merge([1, 2, 1], 2, 20), false);
});

Deno.test("an acknowledgement before its data doesn't count for order", () => {
  // q's frame overtakes q's earlier segment, which may have a lower stamp.
  const matrix = new AckMatrix(0, 2);
  matrix.merge(1, Uint32Array.of(0, 1), 1, 30);
  matrix.applyPendingClock(1);
  assert.equal(matrix.isCompleteUpTo(1, 1), false);
  matrix.accept(1, 1, 12);
  assert.ok(
    matrix.isCompleteUpTo(1, 12),
    "the segment itself shows that its sender is past its stamp",
  );
  assert.equal(matrix.isCompleteUpTo(1, 13), false);
  matrix.applyPendingClock(1);
  assert.ok(matrix.isCompleteUpTo(1, 30));
  assert.equal(matrix.isCompleteUpTo(1, 31), false);
});

Deno.test("a clock counts immediately if all earlier segments have arrived", () => {
  const matrix = new AckMatrix(0, 2);
  matrix.accept(1, 1, 12);
  matrix.merge(1, Uint32Array.of(0, 1), 2, 40);
  matrix.merge(1, Uint32Array.of(0, 1), 1, 15); // Sent earlier, arrived later.
  assert.ok(matrix.isCompleteUpTo(1, 15));
  assert.equal(matrix.isCompleteUpTo(1, 40), false);
});

Deno.test("a group of one is past everything and has everything", () => {
  const matrix = new AckMatrix(0, 1);
  matrix.recordMulticast(1);
  assert.equal(matrix.minCompleteTime(), Infinity);
  assert.equal(matrix.lastStableSeq(0), 1);
});

// --- comparison with a naive matrix, on feasible histories

/** A sender's state when it sends a frame. */
interface SentFrame {
  readonly acks: Uint32Array;
  readonly sent: number;
  readonly clock: number;
}

/** A sender that stamps its segments and reports its state, as in the protocol. */
class Sender {
  readonly stamps: number[] = [];
  readonly sentFrames: SentFrame[] = [];
  readonly #acks: Uint32Array;
  #clock = 0;

  constructor(size: number) {
    this.#acks = new Uint32Array(size);
  }

  multicast(elapsed: number): void {
    this.#clock += elapsed;
    this.stamps.push(this.#clock);
  }

  sendFrame(self: number, elapsed: number, acknowledged: number): void {
    this.#clock += elapsed;
    this.#acks[self] = this.stamps.length;
    const other = acknowledged % this.#acks.length;
    if (other !== self) this.#acks[other]! += acknowledged % 3;
    this.sentFrames.push({
      acks: this.#acks.slice(),
      sent: this.stamps.length,
      clock: this.#clock,
    });
  }
}

/** Remembers all inputs, and recomputes each answer from them. */
class NaiveAckMatrix {
  readonly #receivedFrames: { from: number; sentFrames: SentFrame }[] = [];
  readonly #accepted: number[];

  constructor(readonly self: number, readonly size: number, readonly senders: Sender[]) {
    this.#accepted = new Array(size).fill(0);
  }

  receiveFrame(from: number, sentFrames: SentFrame): void {
    this.#receivedFrames.push({ from, sentFrames });
  }

  accept(from: number): void {
    this.#accepted[from]!++;
  }

  acknowledged(q: number, p: number): number {
    if (q === this.self) return this.#accepted[p]!;
    const values = this.#receivedFrames.flatMap(({ from, sentFrames }) =>
      from === q ? [sentFrames.acks[p]!] : []
    );
    return Math.max(0, ...values);
  }

  /** The stamp of the last segment of q that was accepted. */
  lastStamp(q: number): number {
    return this.senders[q]!.stamps[this.#accepted[q]! - 1] ?? 0;
  }

  /** The best clock of q with all segments before it accepted, or the last accepted stamp. */
  past(q: number): number {
    if (q === this.self) return Infinity;
    const clocks = this.#receivedFrames.flatMap(({ from, sentFrames }) =>
      from === q && sentFrames.sent <= this.#accepted[q]! ? [sentFrames.clock] : []
    );
    return Math.max(0, ...clocks, this.lastStamp(q));
  }

  /** Whether all segments sent before q's latest frame have arrived. */
  isComplete(q: number): boolean {
    return this.#receivedFrames.every(({ from, sentFrames }) =>
      from !== q || sentFrames.sent <= this.#accepted[q]!
    );
  }

  stable(p: number): number {
    const others = [...Array(this.size).keys()].filter((q) => q !== p);
    return Math.min(...others.map((q) => this.acknowledged(q, p)));
  }
}

Deno.test("the ack matrix agrees with a naive one, in whatever order frames arrive", () => {
  const SIZE = 4;
  const SELF = 1;
  const step = fc.record({
    act: fc.constantFrom("multicast", "say", "say", "hear", "hear", "accept"),
    process: fc.nat(SIZE - 1).filter((p) => p !== SELF),
    elapsed: fc.integer({ min: 1, max: 4 }),
    pick: fc.nat(1000),
  });
  fc.assert(fc.property(fc.array(step, { maxLength: 200, size: "max" }), (steps) => {
    const senders = Array.from({ length: SIZE }, () => new Sender(SIZE));
    const matrix = new AckMatrix(SELF, SIZE);
    const naive = new NaiveAckMatrix(SELF, SIZE, senders);
    for (const { act, process, elapsed, pick } of steps) {
      const { stamps, sentFrames } = senders[process]!;
      const received = matrix.ownRow[process]!;
      if (act === "multicast") senders[process]!.multicast(elapsed);
      else if (act === "say") senders[process]!.sendFrame(process, elapsed - 1, pick);
      else if (act === "accept" && received < stamps.length) {
        matrix.accept(process, received + 1, stamps[received]!);
        matrix.applyPendingClock(process);
        naive.accept(process);
      } else if (act === "hear" && sentFrames.length > 0) {
        // Pick one of the last four frames, so that frames are reordered and duplicated.
        const frame = sentFrames[Math.max(0, sentFrames.length - 1 - pick % 4)]!;
        matrix.merge(process, frame.acks, frame.sent, frame.clock);
        matrix.applyPendingClock(process);
        naive.receiveFrame(process, frame);
      }
      assertSame(matrix, naive);
    }
  }));

  function assertSame(matrix: AckMatrix, naive: NaiveAckMatrix): void {
    const pasts: number[] = [];
    for (let q = 0; q < SIZE; q++) {
      for (let p = 0; p < SIZE; p++) {
        if (q === p) continue; // A sender's entry for itself is never read.
        const acknowledged = naive.acknowledged(q, p);
        assert.equal(matrix.ackedSeq(q, p), acknowledged);
        assert.ok(acknowledged === 0 || matrix.has(q, p, acknowledged));
        assert.equal(matrix.has(q, p, acknowledged + 1), false);
      }
      assert.equal(matrix.lastStableSeq(q), naive.stable(q));
      if (q === SELF) continue;
      // Only the latest pending clock is kept, so the matrix may underestimate a process's
      // progress, but never overestimates it.
      const past = naive.past(q);
      assert.ok(matrix.isCompleteUpTo(q, naive.isComplete(q) ? past : naive.lastStamp(q)));
      assert.equal(matrix.isCompleteUpTo(q, past + 1), false);
      pasts.push(past);
    }
    assert.ok(matrix.minCompleteTime() <= Math.min(...pasts));
  }
});
