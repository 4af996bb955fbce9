import assert from "node:assert/strict";
import { Random } from "../../../src/base/random.ts";
import { NO_FAULTS, zeroFaultCounts } from "../../../src/simulation/simulator/faults.ts";
import {
  NO_PLANNED_EVENTS,
  planEndMs,
  type PlannedEvents,
} from "../../../src/simulation/simulator/planned_events.ts";
import { SimulatedNetwork } from "../../../src/simulation/simulator/simulated_network.ts";

const SENDS = [[0, 1, 5], [1, 0, 10], [0, 2, 11], [0, 1, 12], [0, 1, 12], [0, 1, 20]];

/** The arrival of each of `SENDS` on a network with random delays; null if it is lost. */
function arrivals(plan: Partial<PlannedEvents>) {
  const network = new SimulatedNetwork({
    size: 3,
    faults: { ...NO_FAULTS, delayMeanMs: 10 },
    links: null,
    plan: { ...NO_PLANNED_EVENTS, ...plan },
    random: new Random([1]),
    counts: zeroFaultCounts(),
  });
  return SENDS.map(([from, to, atMs]) => {
    let arrival = null as number | null;
    network.transmit(from, to, 1000 * atMs, (at) => arrival = at);
    return arrival;
  });
}

Deno.test("a drop takes the next transmission in its direction, and leaves all other delays", () => {
  assert.deepEqual(
    arrivals({ dropPlan: [{ from: 0, to: 1, atMs: 10 }] }),
    arrivals({}).fill(null, 3, 5),
  );
});

Deno.test("a slow link delays what is sent in either direction while it lasts", () => {
  const usual = arrivals({});
  const slow = arrivals({ slowLinkPlan: [{ parts: [[0], [1]], fromMs: 10, untilMs: 20 }] });
  assert.deepEqual(slow.map((at, i) => (at! - usual[i]!) / 1000), [0, 300, 0, 300, 300, 0]);
});

Deno.test("a plan ends with its last event or interval", () => {
  const sendPlan = [{ process: 0, atMs: 7 }];
  assert.equal(planEndMs({}), 0);
  assert.equal(planEndMs({ sendPlan }), 7);
  assert.equal(planEndMs({ sendPlan, pausePlan: [{ process: 1, fromMs: 1, untilMs: 9 }] }), 9);
});
