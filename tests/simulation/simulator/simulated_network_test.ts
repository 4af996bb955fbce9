import assert from "node:assert/strict";
import { Random } from "../../../src/base/random.ts";
import { FaultSpans } from "../../../src/simulation/simulator/fault_spans.ts";
import {
  type Faults,
  NO_FAULTS,
  zeroFaultCounts,
} from "../../../src/simulation/simulator/faults.ts";
import {
  type SimulatedLinks,
  SimulatedNetwork,
} from "../../../src/simulation/simulator/simulated_network.ts";
import { VirtualTime } from "../../../src/simulation/simulator/virtual_time.ts";

const LINK = { delayMs: 0, jitterMs: 0, lossRate: 0, duplicateRate: 0, reorderRate: 0 };

function makeNetwork(faults: Partial<Faults>, links: SimulatedLinks | null = null) {
  const counts = zeroFaultCounts();
  const random = new Random(1);
  const all = { ...NO_FAULTS, ...faults };
  return { network: new SimulatedNetwork({ size: 3, faults: all, links, random, counts }), counts };
}

/** Returns the arrival times of a datagram's copies. */
function arrivals(network: SimulatedNetwork, from: number, to: number, now: number): number[] {
  const times: number[] = [];
  network.transmit(from, to, now, (at) => times.push(at));
  return times;
}

Deno.test("a good network takes a millisecond, and draws nothing", () => {
  const { network, counts } = makeNetwork({});
  for (const now of [0, 7, 1000]) assert.deepEqual(arrivals(network, 0, 1, now), [now + 1000]);
  assert.deepEqual(counts, zeroFaultCounts());
});

Deno.test("no datagram arrives at the instant that it is sent", () => {
  const { network } = makeNetwork({ delayMinMs: 0, delayMeanMs: 0 });
  assert.deepEqual(arrivals(network, 0, 1, 5), [6]);
});

Deno.test("healing keeps the jitter, unless it is given a lower limit", () => {
  const meanAfterHealing = (maxJitterMs?: number) => {
    const { network } = makeNetwork({ delayMinMs: 10, delayMeanMs: 40 });
    network.heal(maxJitterMs);
    const delays = Array.from({ length: 20_000 }, () => arrivals(network, 0, 1, 0)[0]! / 1000);
    return Math.round(delays.reduce((a, b) => a + b) / delays.length / 5) * 5;
  };
  assert.deepEqual([undefined, 100, 5].map(meanAfterHealing), [40, 40, 15]);
});

Deno.test("delays have their minimum, their mean and a tail", () => {
  const { network } = makeNetwork({ delayMinMs: 10, delayMeanMs: 40 });
  const delays = Array.from({ length: 20_000 }, () => arrivals(network, 0, 1, 0)[0]! / 1000);
  const mean = delays.reduce((a, b) => a + b) / delays.length;
  assert.ok(Math.min(...delays) >= 10);
  assert.ok(Math.abs(mean - 40) < 1, `the mean is ${mean}`);
  // P(X > 10 + 30 ln 100) = 1 %.
  const late = delays.filter((delay) => delay > 148).length / delays.length;
  assert.ok(late > 0.007 && late < 0.013, `the tail has ${late}`);
});

Deno.test("loss and duplication have their rates, and are counted", () => {
  const { network, counts } = makeNetwork({ lossRate: 0.2, duplicateRate: 0.5 });
  const copies = [0, 0, 0];
  for (let i = 0; i < 10_000; i++) copies[arrivals(network, 0, 1, 0).length]!++;
  assert.equal(copies[0], counts.lost);
  assert.equal(copies[2], counts.duplicated);
  assert.ok(Math.abs(counts.lost - 2000) < 200, `${counts.lost}`);
  assert.ok(Math.abs(counts.duplicated - 4000) < 250, `${counts.duplicated}`);
});

Deno.test("transmit returns the outcome immediately, and marks the duplicate", () => {
  const { network } = makeNetwork({ lossRate: 0.3, duplicateRate: 0.5 });
  network.cut(1, 0);
  const seen = new Set<string>();
  for (let i = 0; i < 100; i++) {
    const copies: boolean[] = [];
    const passage = network.transmit(0, 1, i, (_, isDuplicate) => copies.push(isDuplicate));
    const expected = { lost: [], passed: [false], doubled: [false, true], cut: null }[passage];
    assert.deepEqual(copies, expected);
    seen.add(passage);
  }
  assert.deepEqual([...seen].sort(), ["doubled", "lost", "passed"]);
  assert.equal(network.transmit(1, 0, 0, () => assert.fail("it is cut")), "cut");
});

Deno.test("a link stays cut until it is joined as often, in that direction only", () => {
  const { network, counts } = makeNetwork({});
  network.cut(0, 1);
  network.cut(0, 1);
  network.restoreLink(0, 1);
  assert.deepEqual(arrivals(network, 0, 1, 0), []);
  assert.deepEqual(arrivals(network, 1, 0, 0), [1000]);
  network.restoreLink(0, 1);
  assert.deepEqual(arrivals(network, 0, 1, 0), [1000]);
  assert.equal(counts.cut, 1);
});

Deno.test("datagrams on a clogged link arrive after the clog ends", () => {
  const { network, counts } = makeNetwork({});
  network.clog(0, 1, 50_000);
  network.clog(0, 1, 20_000);
  assert.deepEqual(arrivals(network, 0, 1, 30_000), [51_000]);
  assert.deepEqual(arrivals(network, 0, 2, 30_000), [31_000]);
  assert.deepEqual(arrivals(network, 0, 1, 60_000), [61_000]);
  assert.equal(counts.clogged, 1);
});

Deno.test("a healed network no longer loses, duplicates or delays datagrams", () => {
  const { network, counts } = makeNetwork({ lossRate: 1, duplicateRate: 1, reorderRate: 1 });
  assert.deepEqual(arrivals(network, 0, 1, 0), []);
  network.clog(0, 1, 1e9);
  network.heal();
  assert.deepEqual(arrivals(network, 0, 1, 0), [1000]);
  assert.deepEqual([counts.lost, counts.duplicated], [1, 0]);
});

Deno.test("a reordered datagram takes up to 50 ms longer", () => {
  const { network } = makeNetwork({ reorderRate: 1 });
  const delays = Array.from({ length: 2000 }, () => arrivals(network, 0, 1, 0)[0]! / 1000);
  const least = Math.min(...delays);
  const most = Math.max(...delays);
  assert.ok(least >= 1 && least < 2 && most > 50 && most <= 51, `${least} to ${most}`);
});

Deno.test("links of a topology have their own delays and faults", () => {
  const { network, counts } = makeNetwork(
    { delayMinMs: 0, delayMeanMs: 0 },
    (from, to) => ({
      ...LINK,
      delayMs: 10 * from + to,
      jitterMs: to === 2 ? 1 : 0,
      lossRate: from === 2 ? 1 : 0,
    }),
  );
  assert.deepEqual(arrivals(network, 0, 1, 0), [1000]);
  assert.deepEqual(arrivals(network, 1, 0, 0), [10_000]);
  const jittered = Array.from({ length: 500 }, () => arrivals(network, 1, 2, 0)[0]!);
  assert.ok(jittered.every((at) => at >= 11_000 && at <= 13_000));
  assert.ok(new Set(jittered).size > 100);
  assert.deepEqual(arrivals(network, 2, 0, 0), []);
  assert.equal(counts.lost, 1);
});

Deno.test("a partition is counted and recorded, covers later processes, and ends by itself", () => {
  const time = new VirtualTime();
  const spans = new FaultSpans(time);
  const counts = zeroFaultCounts();
  const network = new SimulatedNetwork({
    size: 2,
    faults: NO_FAULTS,
    links: null,
    random: new Random(1),
    counts,
    timeline: { time, spans },
  });
  network.block((from) => from === 0, 5);
  network.grow();
  assert.deepEqual([arrivals(network, 0, 2, 0), arrivals(network, 2, 0, 0)], [[], [1000]]);
  assert.deepEqual([counts.partitions, counts.cut], [1, 1]);
  assert.deepEqual(spans.all, [{
    kind: "cut",
    process: null,
    links: [{ from: 0, to: 1 }],
    at: 0,
    end: 5,
  }]);
  time.step();
  assert.deepEqual(arrivals(network, 0, 2, time.now), [6000]);
});
