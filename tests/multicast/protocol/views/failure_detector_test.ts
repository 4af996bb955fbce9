import assert from "node:assert/strict";
import { FailureDetector } from "../../../../src/multicast/protocol/views/failure_detector.ts";

Deno.test("after an hour's pause, a member suspects a dead one as soon as any other would", () => {
  const watch = new FailureDetector(0, [0, 0], 1000, () => {}, 0);
  for (let now = 0; now <= 500; now += 100) {
    watch.recordHeartbeat(1, now);
    watch.tick(now);
  }
  // Then it sleeps. What had come until then is read first.
  const woken = 3_600_000;
  watch.recordHeartbeat(1, woken);
  watch.tick(woken);
  assert.ok(!watch.isUnreachable(1));
  for (let now = woken; now <= woken + 3500; now += 10) watch.tick(now);
  assert.ok(watch.isUnreachable(1));
});

Deno.test("after a pause, a member doesn't suspect others before they can be heard", () => {
  const watch = new FailureDetector(0, [0, 0], 1000, () => {}, 0);
  watch.recordHeartbeat(1, 0);
  watch.tick(0);
  watch.tick(5000);
  assert.ok(!watch.isUnreachable(1));
  watch.recordHeartbeat(1, 5050);
  watch.tick(5900);
  assert.ok(!watch.isUnreachable(1));
});

Deno.test("a member that suspects all others and hears none is excluded by those that hear it", () => {
  const hearer = new FailureDetector(1, [0, 0, 0], 1000, () => {}, 0);
  let now = 0;
  const deaf = new FailureDetector(0, [0, 0, 0], 1000, (to, body) => {
    if (to !== 1) return;
    hearer.recordHeartbeat(0, now);
    if (body.type === "missed") hearer.receiveReport(0, body.silent, body.ended, now);
  }, 0);
  deaf.suspect(1, now);
  deaf.suspect(2, now);
  for (; now <= 2000; now += 10) deaf.tick(now);
  assert.ok(hearer.isUnreachable(0));
  assert.ok(!hearer.hasCrashed(2));
});
