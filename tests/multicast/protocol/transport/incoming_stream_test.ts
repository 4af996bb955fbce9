import assert from "node:assert/strict";
import { GROUP_LIMITS } from "../../../../src/multicast/protocol/limits.ts";
import { IncomingStream } from "../../../../src/multicast/protocol/transport/incoming_stream.ts";
import { RttEstimator } from "../../../../src/multicast/protocol/transport/rtt_estimator.ts";

/** Returns a stream that has requested its first `lostCount` segments at 100 ms. */
function afterLoss(lostCount: number): IncomingStream {
  const roundTrip = new RttEstimator();
  roundTrip.sample(40);
  const stream = new IncomingStream(GROUP_LIMITS, roundTrip, { hasRoom: () => true, accept() {} });
  stream.receive(lostCount + 1, 0, 0, new Uint8Array(), 0);
  stream.collectNacks(100, []);
  return stream;
}

Deno.test("one datagram is the whole repair of a single loss, but not the last of a burst's", () => {
  assert.ok(afterLoss(1).isWholeRepair(1, 1, 140));
  const stream = afterLoss(10);
  for (let seq = 1; seq <= 9; seq++) stream.receive(seq, 0, 0, new Uint8Array(), 140);
  const ranges: number[] = [];
  stream.collectNacks(1000, ranges);
  assert.deepEqual(ranges, [10, 10]);
  assert.ok(!stream.isWholeRepair(10, 1, 1040));
});
