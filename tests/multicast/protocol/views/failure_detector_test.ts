import assert from "node:assert/strict";
import { FailureDetector } from "../../../../src/multicast/protocol/views/failure_detector.ts";

Deno.test("after an hour's pause, a member suspects a dead one as soon as any other would", () => {
  const detector = new FailureDetector(0, [0, 0], 1000, () => {}, 0);
  for (let now = 0; now <= 500; now += 100) {
    detector.recordHeartbeat(1, now);
    detector.tick(now);
  }
  // The process is paused. The datagrams that arrived meanwhile are read first.
  const resumedAt = 3_600_000;
  detector.recordHeartbeat(1, resumedAt);
  detector.tick(resumedAt);
  assert.ok(!detector.isUnreachable(1));
  for (let now = resumedAt; now <= resumedAt + 3500; now += 10) detector.tick(now);
  assert.ok(detector.isUnreachable(1));
});

Deno.test("after a pause, a member doesn't suspect others before they can be heard", () => {
  const detector = new FailureDetector(0, [0, 0], 1000, () => {}, 0);
  detector.recordHeartbeat(1, 0);
  detector.tick(0);
  detector.tick(5000);
  assert.ok(!detector.isUnreachable(1));
  detector.recordHeartbeat(1, 5050);
  detector.tick(5900);
  assert.ok(!detector.isUnreachable(1));
});

Deno.test(
  "a member that suspects all others and receives nothing is excluded by those that receive from " +
    "it",
  () => {
    const receiver = new FailureDetector(1, [0, 0, 0], 1000, () => {}, 0);
    let now = 0;
    const isolated = new FailureDetector(0, [0, 0, 0], 1000, (to, body) => {
      if (to !== 1) return;
      receiver.recordHeartbeat(0, now);
      if (body.type === "missed") receiver.receiveReport(0, body.silent, body.ended, now);
    }, 0);
    isolated.suspect(1, now);
    isolated.suspect(2, now);
    for (; now <= 2000; now += 10) isolated.tick(now);
    assert.ok(receiver.isUnreachable(0));
    assert.ok(!receiver.hasCrashed(2));
  },
);

Deno.test("a coordinator doesn't wait for the backoff again after another member's timeout", () => {
  const detector = new FailureDetector(0, [0, 0, 0, 0], 1000, () => {}, 0, 3000);
  detector.receiveReport(1, [2], [], 0);
  detector.expectRepliesFromAll(0);
  for (let now = 0; now <= 1000; now += 10) detector.tick(now);
  assert.deepEqual(detector.unreachable, [2]);
});
