import assert from "node:assert/strict";
import { AckMatrix } from "../../../../src/multicast/protocol/ack_matrix.ts";
import { type Frame, FrameKind, SegmentKind } from "../../../../src/multicast/protocol/frame.ts";
import { GROUP_LIMITS } from "../../../../src/multicast/protocol/limits.ts";
import { ReliableMulticast } from "../../../../src/multicast/protocol/transport/reliable_multicast.ts";
import { COST_SCENARIOS } from "../../../../src/multicast/simulator/cost_scenarios.ts";
import { measureOrderCosts } from "../../simulator/order_costs.ts";
import { LivelockDetector } from "../../../bounded_loops.ts";
import { dataFrame } from "../../wire/datagram_fixture.ts";

const HANDLER = { hasRoom: () => true, accept() {} };

/** Process 0 of a group of two. It records when it sends requests, and which segments when. */
function member({ roundTripMs = 40, hasParities = false } = {}) {
  const requests: number[] = [];
  const segments: [at: number, first: number, count: number][] = [];
  let now = 0;
  const record = ({ kind, gaps, firstSeq, timestamps }: Frame) => {
    if (kind !== FrameKind.data) return;
    if (gaps.length > 0) requests.push(now);
    if (timestamps.length > 0) segments.push([now, firstSeq, timestamps.length]);
  };
  const outbox = { send: (_to: number, frame: Frame) => record(frame), sendToAll: record };
  const paths = { fragmentBytes: 1200, usesFec: hasParities };
  const link = new ReliableMulticast(
    0,
    2,
    new AckMatrix(0, 2),
    outbox,
    0,
    GROUP_LIMITS,
    null,
    paths,
  );
  link.sampleRoundTrip(1, roundTripMs, roundTripMs / 2, 0);
  return {
    requests,
    segments,
    multicast(count: number, bytes = 1) {
      for (let time = 1; time <= count; time++) link.multicast(time, 0, new Uint8Array(bytes));
    },
    sampleRoundTrip(ms: number) {
      link.sampleRoundTrip(1, ms, ms - roundTripMs / 2, now);
    },
    receive(frame: Frame) {
      assert.ok(link.receive(frame, now, HANDLER));
    },
    /** Ticks only at the link's own deadlines, as a host does. */
    runUntil(end: number) {
      const livelock = new LivelockDetector();
      while (link.deadline <= end) {
        livelock.turn(now);
        now = Math.max(now, link.deadline);
        link.tick(now, 100, false, []);
      }
      now = end;
    },
  };
}

/** Segments 2 to `last` of process 1: the first one is lost. */
function allButFirst(last: number): Frame {
  return dataFrame({
    sent: last,
    clock: last,
    acks: [0, 0],
    firstSeq: 2,
    segments: Array.from(
      { length: last - 1 },
      (_, i) => [i + 2, SegmentKind.last, Uint8Array.of(i)],
    ),
  });
}

Deno.test("without parities, a gap that blocks many segments is requested twice, 4 ms apart", () => {
  const receiver = member();
  receiver.receive(allButFirst(20));
  receiver.runUntil(200);
  // The third request is the retry after one timeout of 120 ms: the copy doesn't double it.
  assert.deepEqual(receiver.requests, [2.5, 6.5, 126.5]);
});

Deno.test("a gap in a fast stream is requested without backoff, but only while segments arrive", () => {
  const receiver = member({ hasParities: true });
  for (let step = 1; step <= 4; step++) {
    receiver.receive(allButFirst(600 + step));
    receiver.runUntil(100 * step);
  }
  receiver.runUntil(1500);
  const pausesMs = receiver.requests.slice(1).map((at, i) => at - receiver.requests[i]!);
  assert.deepEqual(pausesMs, [120, 120, 120, 120, 240, 480]);
});

Deno.test("without parities, a retransmission is sent twice, as far as it is still missing", () => {
  const sender = member();
  sender.multicast(20);
  sender.runUntil(50);
  sender.receive(dataFrame({ acks: [2, 0], gaps: [3, 5] }));
  sender.runUntil(52);
  sender.receive(dataFrame({ acks: [4, 0] }));
  sender.runUntil(100);
  assert.deepEqual(sender.segments.slice(1), [[50, 3, 3], [54, 5, 1]]);
});

Deno.test("the second copy of a request causes no further retransmission", () => {
  const sender = member();
  sender.multicast(20);
  for (const at of [50, 54]) {
    sender.runUntil(at);
    sender.receive(dataFrame({ acks: [2, 0], gaps: [3, 3] }));
  }
  sender.runUntil(100);
  assert.deepEqual(sender.segments.slice(1), [[50, 3, 1], [54, 3, 1]]);
});

Deno.test("a receiver's pause doesn't hold back a lost repair beyond the longest timeout", () => {
  const sender = member();
  sender.multicast(200, 1000);
  sender.runUntil(10_000);
  sender.sampleRoundTrip(10_000); // No later hello is answered.
  sender.segments.length = 0;
  for (let at = 10_000; at <= 11_500; at += 100) {
    sender.runUntil(at);
    sender.receive(dataFrame({ acks: [2, 0], gaps: [3, 3] }));
  }
  const repairs = sender.segments.filter(([, first]) => first === 3);
  assert.deepEqual(repairs.map(([at]) => at), [10_000, 11_000]);
});

for (
  const [where, options, count] of [
    ["in a group with parities", { hasParities: true }, 20],
    ["on a short path", { roundTripMs: 10 }, 20],
    ["if few segments follow the gap", {}, 5],
  ] as const
) {
  Deno.test(`requests and retransmissions are sent once ${where}`, () => {
    const receiver = member(options);
    receiver.receive(allButFirst(count));
    receiver.runUntil(20);
    assert.equal(receiver.requests.length, 1);

    const sender = member(options);
    sender.multicast(count);
    sender.runUntil(10);
    sender.receive(dataFrame({ acks: [0, 0], gaps: [1, 1] }));
    sender.runUntil(30);
    assert.deepEqual(sender.segments.slice(1), [[10, 1, 1]]);
  });
}

Deno.test("with 10 % loss and no parities, 90 % of a dense stream is delivered in 6 round trips", () => {
  const tails = Array.from(
    { length: 15 },
    (_, seed) => measureOrderCosts({ ...COST_SCENARIOS.dense, seed, order: "lamport" }).tail,
  );
  const median = tails.sort((a, b) => a - b)[7]!;
  assert.ok(median < 6 * 2 * COST_SCENARIOS.dense.faults.delayMeanMs, `${median} virtual ms`);
});
