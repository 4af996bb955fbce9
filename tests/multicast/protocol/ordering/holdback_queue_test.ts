import assert from "node:assert/strict";
import fc from "fast-check";
import {
  HoldbackQueue,
  SegmentQueue,
} from "../../../../src/multicast/protocol/ordering/holdback_queue.ts";

interface HeldSegment {
  readonly sender: number;
  readonly seq: number;
  readonly time: number;
  readonly kind: number;
  readonly payload: Uint8Array;
}

function push(queue: HoldbackQueue, held: HeldSegment): void {
  queue.push(held.sender, held.seq, held.time, held.kind, held.payload);
}

/** Removes the head, and returns all its fields. */
function take(queue: HoldbackQueue): HeldSegment | null {
  const sender = queue.head();
  if (sender === -1) return null;
  const { seq, kind, payload } = queue.queueOf(sender);
  const held = { sender, seq, time: queue.headTime(sender), kind, payload };
  queue.pop(sender);
  return held;
}

function held(sender: number, seq: number, time: number): HeldSegment {
  return { sender, seq, time, kind: seq % 3, payload: Uint8Array.of(sender, seq) };
}

Deno.test("an empty queue has no head", () => {
  const queue = new HoldbackQueue(3, 64);
  assert.equal(queue.head(), -1);
  assert.equal(queue.queueOf(1).count, 0);
  assert.equal(queue.headTime(1), Infinity);
});

Deno.test("the lowest stamp is the head, whatever came first", () => {
  const queue = new HoldbackQueue(3, 64);
  const a = held(2, 1, 5);
  const b = held(0, 1, 9);
  const c = held(1, 1, 7);
  for (const segment of [a, b, c]) push(queue, segment);
  assert.deepEqual([take(queue), take(queue), take(queue), take(queue)], [a, c, b, null]);
});

Deno.test("process numbers break ties between equal times, as in Lamport's relation ⇒", () => {
  // Lamport 1978, "Ordering the Events Totally": ties are broken by an arbitrary total order of
  // the processes.
  const queue = new HoldbackQueue(3, 64);
  for (const sender of [2, 0, 1]) push(queue, held(sender, 1, 4));
  assert.deepEqual([0, 1, 2].map(() => take(queue)!.sender), [0, 1, 2]);
});

Deno.test("a stream that was empty may restart at any number", () => {
  const queue = new HoldbackQueue(2, 64);
  push(queue, held(1, 1, 3));
  assert.deepEqual(take(queue), held(1, 1, 3));
  push(queue, held(1, 2, 8));
  assert.equal(queue.queueOf(1).seq, 2);
  assert.deepEqual(take(queue), held(1, 2, 8));
});

Deno.test("the limit applies to each process separately", () => {
  const queue = new HoldbackQueue(2, 128);
  for (let seq = 1; seq <= 128; seq++) {
    assert.ok(queue.queueOf(0).freeSlots > 0);
    push(queue, held(0, seq, seq));
  }
  assert.equal(queue.queueOf(0).freeSlots, 0);
  assert.equal(queue.queueOf(1).freeSlots, 128);
  queue.pop(0);
  assert.equal(queue.queueOf(0).freeSlots, 1);
  push(queue, held(0, 129, 129));
  assert.equal(queue.queueOf(0).count, 128);
});

Deno.test("a flush may add more segments than the limit", () => {
  const queue = new HoldbackQueue(1, 4);
  for (let seq = 1; seq <= 200; seq++) push(queue, held(0, seq, seq));
  for (let seq = 1; seq <= 200; seq++) assert.deepEqual(take(queue), held(0, seq, seq));
});

Deno.test("segments leave as if they had been sorted by time and process", () => {
  const SIZE = 5;
  const step = fc.oneof(
    {
      weight: 3,
      arbitrary: fc.record({ sender: fc.nat(SIZE - 1), elapsed: fc.integer({ min: 1, max: 5 }) }),
    },
    { weight: 2, arbitrary: fc.constant(null) }, // take the head out
  );
  fc.assert(fc.property(fc.array(step, { maxLength: 300, size: "max" }), (steps) => {
    const queue = new HoldbackQueue(SIZE, 512);
    const latest = Array.from({ length: SIZE }, () => ({ seq: 0, time: 0 }));
    const model: HeldSegment[] = [];
    const lowest = () => {
      model.sort((a, b) => a.time - b.time || a.sender - b.sender);
      return model.shift() ?? null;
    };
    for (const step of steps) {
      if (step === null) {
        assert.deepEqual(take(queue), lowest());
      } else {
        const last = latest[step.sender]!;
        const next = held(step.sender, ++last.seq, last.time += step.elapsed);
        push(queue, next);
        model.push(next);
      }
      for (let p = 0; p < SIZE; p++) {
        assert.equal(queue.queueOf(p).count, model.filter(({ sender }) => sender === p).length);
      }
    }
    while (model.length > 0) assert.deepEqual(take(queue), lowest());
    assert.equal(queue.head(), -1);
  }));
});

const payloadOf = (seq: number) => Uint8Array.of(seq % 251);

Deno.test("segments come out in FIFO order, with all their fields", () => {
  const queue = new SegmentQueue(8);
  queue.push(1, 10, 0, payloadOf(1));
  queue.push(2, 20, 3, payloadOf(2));
  assert.deepEqual([queue.count, queue.freeSlots, queue.seq, queue.lastSeq], [2, 6, 1, 2]);
  assert.deepEqual([queue.time, queue.kind, queue.payload], [10, 0, payloadOf(1)]);
  queue.pop();
  assert.deepEqual([queue.time, queue.kind, queue.payload], [20, 3, payloadOf(2)]);
});

Deno.test("an empty queue knows the last segment that went through it", () => {
  const queue = new SegmentQueue(8);
  assert.equal(queue.lastSeq, 0);
  queue.push(1, 0, 0, payloadOf(1));
  queue.push(2, 0, 0, payloadOf(2));
  queue.pop();
  assert.equal(queue.lastSeq, 2);
  queue.pop();
  assert.deepEqual([queue.count, queue.lastSeq], [0, 2]);
});

Deno.test("an empty queue can restart at any number", () => {
  const queue = new SegmentQueue(4);
  queue.push(7, 0, 0, payloadOf(7));
  queue.pop();
  queue.push(9, 0, 0, payloadOf(9));
  assert.deepEqual([queue.seq, queue.lastSeq, queue.payload], [9, 9, payloadOf(9)]);
});

Deno.test("a queue of any limit behaves like a list", () => {
  for (const limit of [1, 4, 64, 256]) {
    for (const start of [1, 2 ** 31 - 5, 2 ** 32 - 2000]) {
      fc.assert(
        fc.property(fc.array(fc.boolean(), { maxLength: 600 }), (steps) => {
          const queue = new SegmentQueue(limit);
          const list: number[] = [];
          let next = start;
          for (const isPush of steps) {
            if (isPush && list.length < limit) {
              queue.push(next, next * 2, next % 4, payloadOf(next));
              list.push(next++);
            } else if (!isPush && list.length > 0) {
              queue.pop();
              list.shift();
            }
            assert.deepEqual([queue.count, queue.freeSlots], [list.length, limit - list.length]);
            if (list.length === 0) continue;
            const head = list[0]!;
            assert.deepEqual([queue.seq, queue.lastSeq], [head, list.at(-1)]);
            assert.deepEqual([queue.time, queue.kind], [head * 2, head % 4]);
            assert.deepEqual(queue.payload, payloadOf(head));
          }
        }),
        { numRuns: 20 },
      );
    }
  }
});
