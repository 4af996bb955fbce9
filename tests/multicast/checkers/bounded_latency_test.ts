import assert from "node:assert/strict";
import { Journal } from "../../../src/history/journal.ts";
import { checkLatencyBounds } from "../../../src/multicast/checkers/bounded_latency.ts";

/** A run in which process 1 delivers a message of process 0 after `latencyMs`. */
function runWithLatency(latencyMs: number) {
  const sender = new Journal(0);
  const receiver = new Journal(1);
  sender.multicast(1, NaN, 1000, 10);
  receiver.deliver(0, 1, NaN, 1000 + latencyMs);
  return {
    processes: 2,
    journals: new Map([[0, sender], [1, receiver]]),
    incomplete: new Set([1]),
  };
}

const BOUNDS = {
  faultFreePeriods: [{ since: 0, until: 10_000 }],
  maxDeliveryMs: 2000,
  maxStartMs: 2000,
  maxFinishMs: 2000,
};

Deno.test("a delivery is late only after a long enough fault-free period", () => {
  assert.equal(checkLatencyBounds(runWithLatency(2000), BOUNDS, true), null);
  const late = checkLatencyBounds(runWithLatency(2500), BOUNDS, true)!;
  assert.match(late.sentence, /^process 1 delivered 0:1 2\.5 s after/);
  assert.deepEqual(late.witnessEvents, [{ process: 1, position: 0, message: "0:1" }]);
  const interrupted = {
    ...BOUNDS,
    faultFreePeriods: [{ since: 0, until: 2500 }, { since: 2600, until: 9000 }],
  };
  assert.equal(checkLatencyBounds(runWithLatency(2500), interrupted, true), null);
  assert.equal(
    checkLatencyBounds(runWithLatency(2500), BOUNDS, false),
    null,
    "nothing has to be delivered",
  );
});
