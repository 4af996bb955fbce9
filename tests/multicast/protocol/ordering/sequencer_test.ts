/**
 * One test for each claim of the papers that the fixed sequencer is based on.
 *
 * - BSS: Kenneth Birman, André Schiper, Pat Stephenson: Lightweight Causal and Atomic Group
 *   Multicast. ACM Transactions on Computer Systems 9(3), August 1991, section 6.2.
 * - BB: M. Frans Kaashoek, Andrew Tanenbaum, Susan Flynn Hummel, Henri Bal: An Efficient Reliable
 *   Broadcast Protocol. Operating Systems Review 23(4), October 1989: each process broadcasts its
 *   own messages, and the sequencer broadcasts their positions.
 */

import assert from "node:assert/strict";
import fc from "fast-check";
import { MAX_POSITIONS_PER_SEGMENT } from "../../../../src/multicast/protocol/frame.ts";
import { INITIAL_SEQUENCER as SEQUENCER } from "../../../../src/multicast/protocol/ordering/sequencer_choice.ts";
import { LoneProcess, type Position, type SegmentSpec } from "./lone_process.ts";

Deno.test("BB: a sender multicasts its message, and the sequencer multicasts only its position", () => {
  const sequencer = new LoneProcess("sequencer", SEQUENCER, 3);
  sequencer.receive(1, "a");
  assert.deepEqual(sequencer.sentSegments, [[[1, 1]]]);
  assert.deepEqual(sequencer.delivered, ["1:a"]);
});

Deno.test("BB: no process delivers a message before its position, not even its own", () => {
  const process = new LoneProcess("sequencer", 1, 3);
  process.multicast("a");
  process.receive(2, "b");
  assert.deepEqual(process.sentSegments, ["a"]);
  assert.deepEqual(process.delivered, []);
  assert.deepEqual(process.awaited, [SEQUENCER]);
  process.receive(SEQUENCER, [[2, 1]], [[1, 1]]);
  assert.deepEqual(process.delivered, ["2:b", "1:a"]);
  assert.deepEqual(process.awaited, []);
});

Deno.test("BB: the sequencer's own messages are ordered by its stream alone", () => {
  const sequencer = new LoneProcess("sequencer", SEQUENCER, 3);
  sequencer.multicast("a");
  sequencer.receive(1, "b");
  sequencer.multicast("c");
  assert.deepEqual(sequencer.sentSegments, ["a", [[1, 1]], "c"]);
  assert.deepEqual(sequencer.delivered, ["0:a", "1:b", "0:c"]);

  const process = new LoneProcess("sequencer", 2, 3);
  process.receive(1, "b");
  process.receive(SEQUENCER, ...sequencer.sentSegments);
  assert.deepEqual(process.delivered, sequencer.delivered);
});

Deno.test("BB: a position that precedes its message blocks all later ones", () => {
  const process = new LoneProcess("sequencer", 2, 3);
  process.receive(SEQUENCER, [[1, 2]], "a");
  assert.deepEqual(process.awaited, [1]);
  process.receive(1, "b");
  assert.deepEqual(process.delivered, ["1:b"], "the first of the two already has its position");
  assert.deepEqual(process.awaited, [1]);
  process.receive(1, "c");
  assert.deepEqual(process.delivered, ["1:b", "1:c", "0:a"]);
  assert.deepEqual(process.awaited, []);
});

Deno.test("BB: a segment beyond a position waits for its own", () => {
  const process = new LoneProcess("sequencer", 2, 3);
  process.receive(1, "a", "b");
  process.receive(SEQUENCER, [[1, 1]]);
  assert.deepEqual(process.delivered, ["1:a"]);
  process.receive(SEQUENCER, "c", [[1, 2]]);
  assert.deepEqual(process.delivered, ["1:a", "0:c", "1:b"]);
});

Deno.test("BB: a position names segments by number, so a duplicate changes nothing", () => {
  const process = new LoneProcess("sequencer", 2, 3);
  process.receive(1, "a", "b");
  process.receive(SEQUENCER, [[1, 1]], [[1, 1]], [[1, 2]], [[1, 1]]);
  assert.deepEqual(process.delivered, ["1:a", "1:b"]);
});

Deno.test("BSS 6.2: one order segment sequences all messages of a turn", () => {
  const sequencer = new LoneProcess("sequencer", SEQUENCER, 4);
  sequencer.accept(2, "a", "b");
  sequencer.accept(1, "c");
  sequencer.accept(2, "d");
  assert.deepEqual(sequencer.delivered, [], "positions are assigned at the end of the turn");
  sequencer.ordering.advance();
  assert.deepEqual(sequencer.sentSegments, [[[1, 1], [2, 3]]]);
  assert.deepEqual(sequencer.delivered, ["1:c", "2:a", "2:b", "2:d"]);
  sequencer.ordering.advance();
  assert.equal(sequencer.sentSegments.length, 1, "nothing is sent without new segments");
});

Deno.test("BSS 6.2: positions for more processes than a segment holds take several segments", () => {
  const size = MAX_POSITIONS_PER_SEGMENT + 3;
  const sequencer = new LoneProcess("sequencer", SEQUENCER, size);
  const process = new LoneProcess("sequencer", 1, size);
  for (let p = size - 1; p > 0; p--) sequencer.accept(p, `${p}`);
  sequencer.ordering.advance();
  const sizes = (sequencer.sentSegments as Position[][]).map(({ length }) => length);
  assert.deepEqual(sizes, [MAX_POSITIONS_PER_SEGMENT, size - 1 - MAX_POSITIONS_PER_SEGMENT]);

  process.multicast("1");
  for (let p = size - 1; p > 1; p--) process.accept(p, `${p}`);
  process.receive(SEQUENCER, ...sequencer.sentSegments);
  assert.deepEqual(process.delivered, sequencer.delivered);
});

Deno.test("all processes deliver in the sequencer's order, whatever the order of arrival", () => {
  const SIZE = 4;
  const SELF = 2;
  const event = fc.tuple(fc.nat(SIZE - 1), fc.boolean());
  fc.assert(fc.property(
    fc.array(event, { maxLength: 40 }),
    fc.infiniteStream(fc.nat()),
    (events, choices) => {
      const sequencer = new LoneProcess("sequencer", SEQUENCER, SIZE);
      const streams: SegmentSpec[][] = [sequencer.sentSegments, [], [], []];
      const process = new LoneProcess("sequencer", SELF, SIZE);
      for (const [i, [p, isEndOfTurn]] of events.entries()) {
        if (p === SEQUENCER) sequencer.ordering.multicast(0, new TextEncoder().encode(`m${i}`));
        else streams[p]!.push(`m${i}`);
        if (p === SELF) process.multicast(`m${i}`);
        if (p !== SEQUENCER) sequencer.accept(p, `m${i}`);
        if (isEndOfTurn) sequencer.ordering.advance();
      }
      sequencer.ordering.advance();

      const next = streams.map(() => 0);
      for (;;) {
        const waiting = streams.flatMap((stream, p) =>
          p !== SELF && next[p]! < stream.length ? [p] : []
        );
        if (waiting.length === 0) break;
        const p = waiting[choices.next().value! % waiting.length]!;
        process.receive(p, streams[p]![next[p]!++]!);
        const { delivered } = process;
        assert.deepEqual(delivered, sequencer.delivered.slice(0, delivered.length));
      }
      assert.equal(process.delivered.length, events.length);
      assert.deepEqual(process.awaited, []);
    },
  ));
});

// --- limits

Deno.test("a process with too many unsequenced messages must wait before it multicasts more", () => {
  const process = new LoneProcess("sequencer", 1, 2, 8);
  assert.ok(process.ordering.isWritable);
  process.multicast("a", "b", "c", "d");
  assert.equal(process.ordering.isWritable, false, "half is kept for the fragments of one message");
  assert.equal(process.ordering.freeSlots, 4);
  process.receive(SEQUENCER, [[1, 1]]);
  assert.ok(process.ordering.isWritable);
});

Deno.test("the sequencer never waits for a position, and multicasts as fast as the transport allows", () => {
  const sequencer = new LoneProcess("sequencer", SEQUENCER, 2, 8);
  for (let i = 0; i < 100; i++) sequencer.multicast("a");
  assert.equal(sequencer.delivered.length, 100);
  assert.ok(sequencer.ordering.isWritable);
});

Deno.test("the hold-back queue is bounded per sender, and the next segment always has room", () => {
  const process = new LoneProcess("sequencer", 2, 3, 4);
  process.receive(1, "a", "b", "c", "d");
  assert.equal(process.ordering.hasRoom(1), false);
  assert.equal(process.ordering.hasRoom(SEQUENCER), true);
  // A position for five segments, the last of which only fits once the others are delivered.
  process.receive(SEQUENCER, [[1, 5]]);
  assert.deepEqual(process.delivered, ["1:a", "1:b", "1:c", "1:d"]);
  assert.equal(process.ordering.hasRoom(1), true);
  process.receive(1, "e");
  assert.equal(process.delivered.at(-1), "1:e");
});

Deno.test("alone, the sequencer delivers immediately and sends no order segments", () => {
  const process = new LoneProcess("sequencer", SEQUENCER, 1);
  process.multicast("a");
  assert.deepEqual(process.delivered, ["0:a"]);
  assert.deepEqual(process.sentSegments, ["a"]);
  assert.deepEqual(process.awaited, []);
});
