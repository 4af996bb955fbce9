import assert from "node:assert/strict";
import { Random } from "../../../src/base/random.ts";
import type { LinkCapacity } from "../../../src/simulation/simulator/bottleneck.ts";
import { NO_FAULTS, zeroFaultCounts } from "../../../src/simulation/simulator/faults.ts";
import { SimulatedNetwork } from "../../../src/simulation/simulator/simulated_network.ts";

/** A network with a delay of a millisecond, whose links carry a kilobyte in that time. */
function makeNetwork(capacity: Partial<LinkCapacity>) {
  const counts = zeroFaultCounts();
  const network = new SimulatedNetwork({
    size: 2,
    faults: NO_FAULTS,
    links: null,
    capacity: { bytesPerSecond: 1e6, queueBytes: 3000, mtuBytes: 1500, ...capacity },
    random: new Random(1),
    counts,
  });
  const send = (bytes: number, now: number, from = 0) => {
    const times: number[] = [];
    network.transmit(from, 1 - from, now, (at) => times.push(at), 0, bytes);
    return times;
  };
  return { network, counts, send };
}

Deno.test("packets leave a link one at a time, at its rate", () => {
  const { network, send } = makeNetwork({});
  assert.deepEqual(send(1000, 0), [2000]);
  assert.deepEqual(send(500, 0), [2500]);
  assert.equal(network.waitMs(0, 1, 0), 1.5);
  assert.deepEqual(send(1000, 0, 1), [2000], "the reverse direction is a separate link");
  assert.deepEqual(send(1000, 10_000), [12_000], "an idle link has no backlog");
});

Deno.test("packets that don't fit into the queue are dropped until it drains", () => {
  const { counts, send } = makeNetwork({});
  for (let i = 0; i < 3; i++) assert.equal(send(1000, 0).length, 1);
  assert.equal(send(1000, 0).length, 0);
  assert.equal(send(1000, 500).length, 0);
  assert.equal(counts.overflowed, 2);
  assert.deepEqual(send(1000, 1000), [5000]);
});

Deno.test("an idle link accepts a packet that is larger than its queue", () => {
  const { send } = makeNetwork({ queueBytes: 0 });
  assert.deepEqual([send(1000, 0), send(1000, 0), send(1000, 1000)], [[2000], [], [3000]]);
});

Deno.test("packets above the MTU are dropped, from the time that it applies", () => {
  const { counts, send } = makeNetwork({ mtuFromMs: 5 });
  assert.equal(send(1501, 0).length, 1);
  assert.equal(send(1501, 5000).length, 0);
  assert.equal(send(1500, 5000).length, 1);
  assert.equal(counts.swallowed, 1);
});
