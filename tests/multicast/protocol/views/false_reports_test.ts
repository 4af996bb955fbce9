/** False reports of crashes are withdrawn, and do little harm until then. */

import assert from "node:assert/strict";
import { CoordinatorTimer } from "../../../../src/multicast/protocol/views/coordinator_timer.ts";
import { FailureDetector } from "../../../../src/multicast/protocol/views/failure_detector.ts";

/** Lets the detector of member 0 receive the heartbeats of members 1 and 2. */
function hearBoth(detector: FailureDetector, from: number, until: number): void {
  for (let now = from; now <= until; now += 100) {
    for (const p of [1, 2]) detector.recordHeartbeat(p, now);
    detector.tick(now);
  }
}

Deno.test("a live member that an operator has removed counts again if the view still lasts", () => {
  const detector = new FailureDetector(0, [0, 0, 0], 1000, () => {}, 0);
  detector.markDead(2);
  hearBoth(detector, 0, 900);
  assert.ok(detector.isDead(2), "these may be its last datagrams");
  hearBoth(detector, 1000, 2000);
  assert.deepEqual([detector.deadCount, detector.unreachable], [0, []]);
});

Deno.test("a refuted suspicion isn't renewed by a member that repeats it", () => {
  const detector = new FailureDetector(0, [0, 0, 0], 1000, () => {}, 0);
  detector.suspect(2, 0);
  hearBoth(detector, 0, 1000);
  detector.receiveReport(1, [2], [2], 1050);
  assert.ok(!detector.hasCrashed(2));
  detector.receiveReport(1, [2], [2], 2050);
  assert.ok(detector.hasCrashed(2), "the report counts once the member has fallen silent");
});

Deno.test("a member that suspects its rival coordinator doesn't answer each ballot with its own", () => {
  const detector = new FailureDetector(0, [0, 0, 0], 1000, () => {}, 0);
  const timer = new CoordinatorTimer(0, detector);
  detector.suspect(1, 0);
  const attemptTimes: number[] = [];
  for (let now = 0; now <= 100; now++) {
    timer.deferTo(1, 1, now); // A higher ballot arrives in each round trip.
    if (timer.shouldStart(true, 1, now)) attemptTimes.push(now);
  }
  assert.deepEqual(attemptTimes, [0, 50, 100]);
});
