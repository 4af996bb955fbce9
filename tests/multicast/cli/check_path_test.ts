import assert from "node:assert/strict";
import type { PathState } from "../../../src/base/path_state.ts";
import { checkPath } from "../../../src/multicast/cli/check_path.ts";
import {
  DEFAULT_PATH,
  type PathMeasurements,
  type PathOptions,
} from "../../../src/multicast/simulator/path_options.ts";

/** What a good group does on a free path. */
const GOOD: PathMeasurements = {
  used: 0.95,
  usedByOther: 0,
  bytesPerSecond: 5_937_500,
  reachedMs: 300,
  queueMs: { median: 1, p99: 30 },
  busy: 0,
  dropped: 0,
  lost: 0,
  repeated: 0,
  recoveredMs: null,
  resumedShare: 1,
  isLimitedElsewhere: false,
  estimate: {
    roundTripMs: 40.3,
    bytesPerSecond: 5_900_000,
    lostRate: 0,
    datagramBytes: 1452,
    limitedBy: "path",
  },
};

/** What a process says, if it isn't the same. */
const reported = (more: Partial<PathState>) => ({ estimate: { ...GOOD.estimate!, ...more } });

/** What is said of a group on a path of 50 Mbit/s, with a round trip of 40 ms. */
function judge(options: Partial<PathOptions>, measures: Partial<PathMeasurements>): string[] {
  const path = { ...DEFAULT_PATH, seed: 1, bytesPerSecond: 6_250_000, ...options };
  const { violations, missedGoals } = checkPath(path, { ...GOOD, ...measures });
  return [...violations, ...missedGoals].map(({ property, witness }) => `${property}: ${witness}`);
}

const LOSSY = (lossRate: number) => ({ faults: { ...DEFAULT_PATH.faults, lossRate } });
const BESIDE_TCP = { crossTraffic: "tcp", durationMs: 100_000 } as const;

Deno.test("a path may drop at most half of the bytes, besides random loss", () => {
  assert.deepEqual(judge({}, { lost: 0.51 }), [
    "overflow: the path dropped 51% of the group's bytes",
  ]);
  assert.deepEqual(judge(LOSSY(0.2), { lost: 0.51 }), []);
});

Deno.test("a good group violates nothing", () => {
  assert.deepEqual(judge({}, {}), []);
  assert.deepEqual(judge({ cutMs: 10_000 }, { recoveredMs: 3000 }), []);
  assert.deepEqual(judge(BESIDE_TCP, { used: 0.4, usedByOther: 0.5 }), []);
});

Deno.test("the rate has to be found, unless too much is lost by nature", () => {
  const slow = { used: 0.5, reachedMs: Infinity };
  const complaints = [
    "rate: 50% of the rate was used, not 85%",
    "start: the rate was never reached",
  ];
  assert.deepEqual(judge({}, slow), complaints);
  assert.deepEqual(judge(LOSSY(0.01), slow), complaints);
  assert.deepEqual(judge(LOSSY(0.02), slow), []);
  assert.deepEqual(judge({}, { reachedMs: 1500 }), [
    "start: the rate was reached after 1.5s, not within 1s",
  ]);
  const far = { reachedMs: 1500, ...reported({ roundTripMs: 200 }) };
  assert.deepEqual(judge({ delayMs: 100 }, far), [], "fifteen round trips");
});

Deno.test("a slow receiver has to be kept busy, but not flooded", () => {
  const slow = { used: 0.5, reachedMs: Infinity };
  assert.deepEqual(judge({ busyMs: 1 }, { ...slow, busy: 0.9 }), []);
  assert.equal(judge({ busyMs: 1 }, { ...slow, busy: 0.8 }).length, 2);
  assert.deepEqual(judge({ busyMs: 1 }, { ...slow, busy: 0.9, dropped: 0.05 }), [
    "receiver: 5% of the datagrams were dropped at the second process, not 1%",
  ]);
});

Deno.test("the queue has to be short, unless others fill it", () => {
  const long = { queueMs: { median: 20, p99: 30 } };
  const complaint = "queue: half of the time, datagrams had to wait for 20ms or longer, not 10ms";
  assert.deepEqual(judge({}, long), [complaint]);
  const far = { ...long, ...reported({ roundTripMs: 100 }) };
  assert.deepEqual(judge({ delayMs: 50 }, far), [], "a quarter of the round trip");
  assert.deepEqual(judge({ bytesPerSecond: 250_000 }, long), [], "a few packets");
  assert.deepEqual(judge({ jitterMs: 5 }, long), []);
  const shared = { ...long, used: 0.4, usedByOther: 0.5 };
  assert.deepEqual(judge({ crossTraffic: "group" }, shared), []);
});

Deno.test("two flows get a third each at least, where TCP can hold its own", () => {
  const greedy = { used: 0.7, usedByOther: 0.2 };
  const complaint = (other: string) =>
    `share: the group got 77.8%, and the ${other} 22.2%, not a third each`;
  assert.deepEqual(judge({ crossTraffic: "group" }, greedy), [complaint("other group")]);
  assert.deepEqual(judge(BESIDE_TCP, greedy), [complaint("TCP connection")]);
  const timid = { used: 0.2, usedByOther: 0.7 };
  assert.equal(judge(BESIDE_TCP, timid).length, 1);
  assert.deepEqual(judge({ ...BESIDE_TCP, durationMs: 20_000 }, greedy), []);
  // What is on its way there and back are 250,000 bytes.
  for (const [queueBytes, count] of [[2e5, 0], [25e4, 1], [1e6, 1], [2e6, 0]] as const) {
    assert.equal(judge({ ...BESIDE_TCP, queueBytes }, greedy).length, count, `${queueBytes}`);
  }
});

Deno.test("repeats and a slow recovery are noticed", () => {
  assert.deepEqual(judge({}, { repeated: 0.031 }), [
    "repeats: 3.1% of the datagrams were duplicates, not 2%",
  ]);
  assert.deepEqual(judge({ cutMs: 10_000 }, { recoveredMs: 4000 }), [
    "recovery: the speed was as before the cut after 4s, not within 3s",
  ]);
});

Deno.test("a group must report its path accurately", () => {
  const cases: readonly [Partial<PathState>, string][] = [
    [{ roundTripMs: 80 }, "its round trip takes 80ms, though it is 40ms"],
    [{ datagramBytes: 0 }, "datagrams have 0 bytes there, though packets may have 1500"],
    [{ datagramBytes: 1500 }, "datagrams have 1500 bytes there, though packets may have 1500"],
    [{ bytesPerSecond: 1000 }, "8kbit arrive, though it is 47.5Mbit"],
    [{ limitedBy: "sender" }, "the sender limits it, though it sends all it may"],
  ];
  for (const [wrong, words] of cases) {
    assert.deepEqual(judge({}, reported(wrong)), [
      `status: the group misreports its path: ${words}`,
    ]);
  }
});

Deno.test("a path needn't be the bottleneck if another one is", () => {
  assert.deepEqual(
    judge({}, { ...reported({ limitedBy: "sender" }), isLimitedElsewhere: true }),
    [],
  );
});

Deno.test("a measure misses its goal first, and is a violation beyond its limit", () => {
  type Measures = Partial<PathMeasurements>;
  const cases: [string, miss: Measures, violation: Measures][] = [
    ["rate", { used: 0.84 }, { used: 0.49 }],
    ["queue", { queueMs: { median: 11, p99: 50 } }, { queueMs: { median: 31, p99: 50 } }],
    ["share", { used: 0.3, usedByOther: 0.7 }, { used: 0.91, usedByOther: 0.09 }],
    ["receiver", { dropped: 0.02 }, { dropped: 0.21 }],
    ["repeats", { repeated: 0.03 }, { repeated: 0.26 }],
    ["recovery", { recoveredMs: 4000 }, { recoveredMs: Infinity, resumedShare: 0.05 }],
  ];
  for (const [property, miss, violation] of cases) {
    const crossTraffic = property === "share" ? "group" : "nothing";
    const classify = (measures: Measures) => {
      const { missedGoals, violations } = checkPath({ ...DEFAULT_PATH, seed: 1, crossTraffic }, {
        ...GOOD,
        ...measures,
      });
      return [missedGoals, violations].map((found) => found.map(({ property }) => property));
    };
    assert.deepEqual(classify(miss), [[property], []]);
    assert.deepEqual(classify(violation), [[], [property]]);
  }
});
