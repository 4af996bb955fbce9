import assert from "node:assert/strict";
import { ORDERS } from "../../../src/base/process.ts";
import { findViolations } from "../../../src/multicast/cli/check_simulation.ts";
import {
  OrderSimulation,
  simulateOrder,
} from "../../../src/multicast/simulator/order_simulation.ts";
import {
  DEFAULT_MEMBERSHIP,
  type OrderSimulationOptions,
  type OrderSimulationResult,
} from "../../../src/multicast/simulator/order_simulation_options.ts";
import { drawOrderRun } from "../../../src/multicast/simulator/order_swarm.ts";
import { NO_FAULTS } from "../../../src/simulation/simulator/faults.ts";
import { effort } from "../../effort.ts";
import { actionsOf } from "../checkers/script.ts";
import { CALM, comparableResult } from "./runs.ts";

Deno.test("the same seed gives the same run, and another seed a different one", () => {
  for (const order of ["lamport", "none"] as const) {
    const hashes = new Set<string>();
    const runs = effort(10);
    for (let seed = 0; seed < runs; seed++) {
      const options = drawOrderRun(seed, order);
      const result = simulateOrder(options);
      assert.deepEqual(comparableResult(simulateOrder(options)), comparableResult(result));
      hashes.add(result.traceHash);
    }
    assert.equal(hashes.size, runs);
  }
});

Deno.test("splitting a run into slices doesn't change it", () => {
  const options = drawOrderRun(4, "lamport");
  const whole = simulateOrder(options);
  const pieces = new OrderSimulation(options);
  let events = 0;
  while (!pieces.advance(1)) events++;
  assert.deepEqual(comparableResult(pieces.result()), comparableResult(whole));
  assert.ok(events > 100 && events < whole.events);
  assert.equal(pieces.advance(1000), true, "nothing happens after the end");
  assert.equal(pieces.result().events, whole.events);
});

Deno.test("interleaved runs don't affect each other", () => {
  const options = [drawOrderRun(8, "lamport"), drawOrderRun(9, "none")];
  const alone = options.map((each) => simulateOrder(each).traceHash);
  const worlds = options.map((each) => new OrderSimulation(each));
  for (let isAny = true; isAny;) isAny = worlds.filter((world) => !world.advance(7)).length > 0;
  assert.deepEqual(worlds.map((world) => world.result().traceHash), alone);
});

Deno.test("without faults, everything is delivered promptly", () => {
  const result = simulateOrder(CALM);
  assert.deepEqual(findViolations("lamport", result), []);
  assert.deepEqual(result.unfinished, []);
  assert.ok(Object.values(result.faults).every((count) => count === 0));
  assert.ok(result.virtualMs < 20 * 20 + 500, `it took ${result.virtualMs} ms`);
  for (const journal of result.run.journals.values()) {
    const { kind } = journal.columns();
    assert.equal(kind.filter((each) => each === 2).length, 60, "3 processes, 20 messages each");
  }
});

for (
  const [name, faults, counts] of [
    ["loss happens", { lossRate: 0.2 }, ["lost"]],
    ["duplication happens", { duplicateRate: 0.3 }, ["duplicated"]],
    ["reordering happens", { reorderRate: 0.3 }, ["reordered"]],
    ["overtaking by an exponential tail happens", { delayMeanMs: 50 }, ["reordered"]],
    ["clogging happens", { clogs: 4 }, ["clogged"]],
    ["partitioning happens", { partitions: 4 }, ["partitions", "cut"]],
    ["pausing happens", { pauses: 4 }, ["paused"]],
    ["overflow at a slow receiver happens", { slow: 1, slowMs: 20, bufferBytes: 500 }, [
      "overflowed",
    ]],
  ] as const
) {
  Deno.test(`${name}, is counted, and breaks nothing`, () => {
    const result = simulateOrder({ ...CALM, messages: 100, faults: { ...NO_FAULTS, ...faults } });
    for (const count of counts) assert.ok(result.faults[count] > 0, count);
    assert.deepEqual(findViolations("lamport", result), []);
    assert.deepEqual(result.unfinished, []);
  });
}

Deno.test("a crash causes no incorrect delivery, and processes that wait for the crashed one are excused", () => {
  let stuck = 0;
  for (let seed = 0; seed < effort(10); seed++) {
    const faults = { ...NO_FAULTS, crashes: 1 };
    const result = simulateOrder({ ...CALM, seed, faultPeriodMs: 200, livenessMs: 2000, faults });
    assert.deepEqual([result.crashed.size, result.faults.crashed], [1, 1]);
    assert.deepEqual(findViolations("lamport", result), []);
    stuck += result.unfinished.length;
  }
  assert.ok(stuck > 0, "a fixed group with a crashed member can't finish");
});

/** Returns the deliveries of each process that completes the run. */
function completeLogs({ run }: OrderSimulationResult): string[] {
  return [...run.journals].filter(([process]) => !run.incomplete.has(process)).map(([, journal]) =>
    actionsOf(journal).flatMap(({ kind, sender, seq }) =>
      kind === "deliver" ? [`${sender}:${seq}`] : []
    ).join(" ")
  );
}

const STEADY = { ...CALM, ...DEFAULT_MEMBERSHIP, processes: 5, messages: 100, intervalMinMs: 20 };

for (
  const [name, changes, views] of [
    ["one crashes, and the others continue", { crashPlan: [{ process: 2, atMs: 500 }] }, 1],
    ["one crashes when all is delivered", { crashPlan: [{ process: 2, atMs: 60_000 }] }, 1],
    ["one crashes and restarts", {
      crashPlan: [{ process: 2, atMs: 500 }],
      restartPlan: [{ process: 2, atMs: 900 }],
    }, 2],
    ["two are cut off, and rejoin when the network heals", {
      cutPlan: [{ parts: [[0, 1], [2, 3, 4]], fromMs: 300, untilMs: 4000 }],
    }, 2],
    ["one is paused for too long, and rejoins", {
      pausePlan: [{ process: 0, fromMs: 300, untilMs: 4000 }],
    }, 2],
    ["two join while messages are multicast", { joins: 2 }, 1],
    ["one leaves", { leaves: 1 }, 1],
  ] as const
) {
  Deno.test(`${name}; in the end all logs are the same`, () => {
    const result = simulateOrder({ ...STEADY, ...changes });
    assert.deepEqual(findViolations("lamport", result), []);
    assert.deepEqual(result.unfinished, []);
    assert.ok(result.faults.views >= views, `${result.faults.views} changes`);
    const logs = completeLogs(result);
    assert.ok(logs.length >= 4);
    for (const log of logs) assert.equal(log, logs[0]);
  });
}

Deno.test("a minority blocks, which isn't a violation", () => {
  const crashPlan = [0, 1, 2].map((process) => ({ process, atMs: 500 }));
  const result = simulateOrder({ ...STEADY, crashPlan, silentCrashRate: 1, livenessMs: 5000 });
  assert.deepEqual(result.unfinished.map(({ process }) => process), [3, 4]);
  assert.deepEqual(result.stuck, []);
  assert.deepEqual(findViolations("lamport", result), []);
});

Deno.test("a process that never hears the others violates liveness, and the witness names it", () => {
  const dead = { delayMs: 0, jitterMs: 0, lossRate: 0, duplicateRate: 0, reorderRate: 0 };
  const result = simulateOrder({
    ...CALM,
    livenessMs: 1000,
    // Datagrams to process 2 take an hour.
    links: (_from, to) => to === 2 ? { ...dead, delayMs: 3_600_000 } : dead,
  });
  const [violation] = findViolations("lamport", result);
  assert.equal(violation?.property, "liveness");
  assert.match(violation.witness, /^process 0 didn't finish in time .* process 2/);
});

Deno.test("a load that outlasts the fault period has time to finish", () => {
  const options = { ...CALM, messages: 100, intervalMinMs: 100, intervalMaxMs: 100 };
  const result = simulateOrder({ ...options, faultPeriodMs: 100, livenessMs: 1000 });
  assert.deepEqual(result.unfinished, []);
  assert.ok(result.virtualMs > 10_000);
});

Deno.test("datagrams too small for the group's header still carry messages", () => {
  const result = simulateOrder({ ...CALM, processes: 30, messages: 1, maxDatagramBytes: 200 });
  assert.deepEqual(findViolations("lamport", result), []);
  assert.deepEqual(result.unfinished, []);
});

/**
 * Regression runs that campaigns found. The options are written out, so that they don't depend on
 * what the swarm draws.
 */
const REGRESSIONS: readonly {
  readonly title: string;
  readonly options: Partial<OrderSimulationOptions>;
}[] = [
  {
    // Swarm seed 1190: messages that waited for the window counted as acknowledged, and were
    // discarded.
    title: "a group of one may multicast more than its window at once",
    options: { processes: 1, messages: 39, payloadBytes: 4165, intervalMaxMs: 0 },
  },
  {
    // When an acknowledgement was lost, the next one was sampled, seconds later. Timeouts grew to
    // ten seconds on a path of 40 ms, and the last message arrived 23 s late.
    title: "lost acknowledgements don't distort the round-trip estimate",
    options: {
      seed: 107,
      messages: 30,
      intervalMinMs: 2000,
      intervalMaxMs: 3000,
      payloadBytes: 50,
      faults: { ...NO_FAULTS, delayMinMs: 20, delayMeanMs: 20, lossRate: 0.4 },
      faultPeriodMs: 100_000,
    },
  },
  {
    // Until a round trip had been measured, a retransmission counted as in flight forever.
    title: "a retransmission that is lost before the first round-trip sample is repeated",
    options: {
      seed: 1_000_000_549,
      processes: 3,
      messages: 50,
      intervalMaxMs: 185.17,
      payloadBytes: 32,
      maxDatagramBytes: 481,
      sharedBufferBytes: 1600,
      positionLimit: 2,
      mtuBytes: 9000,
      failureTimeoutMs: 1258.569,
      restartMaxMs: 2118.831,
      faultTargets: ["decisions"],
      faults: {
        ...NO_FAULTS,
        delayMinMs: 1,
        delayMeanMs: 34.908,
        lossRate: 0.299,
        duplicateRate: 0.374,
        slowMs: 2.007,
        bufferBytes: 42_234,
      },
      faultPeriodMs: 6172.326,
      livenessMs: 60_000,
    },
  },
  {
    // Its round trip seemed to be 71 s, so the others sent it one segment per hour.
    title: "a process that was paused during the handshake doesn't set the pace",
    options: {
      seed: 1_000_001_391,
      processes: 4,
      messages: 20,
      intervalMaxMs: 67.123,
      payloadBytes: 51,
      sharedBufferBytes: 1024,
      dedupWindow: 64,
      bytesPerSecond: 25_000,
      queueBytes: 3702,
      faultTargets: ["starts"],
      faults: {
        ...NO_FAULTS,
        delayMinMs: 17.517,
        delayMeanMs: 17.517,
        lossRate: 0.067,
        duplicateRate: 0.223,
        clogMaxMs: 86_124.509,
        partitions: 1,
        pauses: 3,
        partitionMaxMs: 86_124.509,
        pauseMaxMs: 86_124.509,
        bufferBytes: 19_159,
      },
      faultPeriodMs: 86_124.509,
      livenessMs: 60_000,
    },
  },
  {
    // At the end, its peer waited minutes for messages that might have been lost.
    title: "a process that was paused during the handshake doesn't delay the end",
    options: {
      seed: 500_627,
      processes: 2,
      messages: 17,
      intervalMaxMs: 106.449,
      payloadBytes: 11,
      holdbackLimit: 4,
      reorderLimit: 32,
      positionLimit: 1,
      dedupWindow: 64,
      faultTargets: ["repairs"],
      faults: {
        ...NO_FAULTS,
        delayMinMs: 0.84,
        delayMeanMs: 30.283,
        lossRate: 0.118,
        duplicateRate: 0.144,
        reorderRate: 0.237,
        clogs: 4,
        clogMaxMs: 48_680.103,
        pauses: 2,
        pauseMaxMs: 48_680.103,
        bufferBytes: 51_954,
      },
      faultPeriodMs: 48_680.103,
    },
  },
  {
    // In causal order, it requested its missing messages once, and then only after half a minute.
    title: "a process requests missing messages at the normal rate after a long pause",
    options: {
      seed: 708_014,
      processes: 4,
      messages: 13,
      intervalMaxMs: 45.795,
      payloadBytes: 529,
      maxDatagramBytes: 455,
      gapLimit: 3,
      dedupWindow: 32,
      faultTargets: ["relapses"],
      faults: {
        ...NO_FAULTS,
        delayMinMs: 1,
        delayMeanMs: 91.441,
        duplicateRate: 0.453,
        clogs: 2,
        clogMaxMs: 15_262.182,
        partitions: 3,
        partitionMaxMs: 15_262.182,
        pauses: 3,
        pauseMaxMs: 15_262.182,
        slowMs: 2.87,
        bufferBytes: 14_255,
      },
      faultPeriodMs: 15_262.182,
    },
  },
  {
    title: "the time limit allows for many messages with a small hold-back limit",
    options: {
      seed: 1_000_004_699,
      processes: 4,
      messages: 500,
      intervalMaxMs: 0.2,
      payloadBytes: 0,
      holdbackLimit: 4,
      faults: { ...NO_FAULTS, delayMeanMs: 80 },
    },
  },
];

for (const { title, options } of REGRESSIONS) {
  for (const order of ORDERS) {
    Deno.test(`${order}: ${title}`, () => {
      const result = simulateOrder({ ...CALM, messages: 10, intervalMaxMs: 10, ...options, order });
      assert.deepEqual(findViolations(order, result), []);
      assert.deepEqual(result.unfinished, []);
    });
  }
}

/** Regression runs with changing membership. */
const MEMBERSHIP_REGRESSIONS: readonly (typeof REGRESSIONS)[number][] = [
  {
    // Replies to old decisions were replied to, and each reply triggered another join request.
    title: "replies don't trigger replies forever",
    options: {
      seed: 216,
      processes: 5,
      messages: 15,
      intervalMaxMs: 360.121,
      payloadBytes: 62,
      reorderLimit: 16,
      sharedBufferBytes: 1024,
      gapLimit: 4,
      dedupWindow: 64,
      failureTimeoutMs: 438.55,
      restarts: 2,
      restartMaxMs: 2881.341,
      silentCrashRate: 0.5,
      joins: 1,
      faultTargets: ["requests", "decisions"],
      faults: {
        ...NO_FAULTS,
        delayMinMs: 2.929,
        delayMeanMs: 57.078,
        partitions: 2,
        pauses: 3,
        crashes: 2,
        bufferBytes: 13_337,
      },
      faultPeriodMs: 3601.213,
    },
  },
  {
    // The last member wanted to leave, and waited for a successor.
    title: "the last member can leave, though others are dead",
    options: {
      seed: 225,
      processes: 2,
      messages: 20,
      intervalMaxMs: 139.424,
      payloadBytes: 11,
      holdbackLimit: 4,
      sharedBufferBytes: 1024,
      positionLimit: 1,
      failureTimeoutMs: 389.237,
      restarts: 2,
      restartMaxMs: 2324.525,
      leaves: 1,
      faults: {
        ...NO_FAULTS,
        lossRate: 0.299,
        duplicateRate: 0.093,
        reorderRate: 0.265,
        partitions: 3,
        pauses: 3,
        crashes: 2,
        slow: 1,
        slowMs: 2.251,
        bufferBytes: 25_977,
      },
      faultPeriodMs: 1858.989,
    },
  },
  {
    // The others asked a coordinator for messages that it didn't have, because it wasn't in the
    // next view.
    title: "the member that decides a view's cut has its messages",
    options: {
      seed: 56,
      messages: 22,
      intervalMaxMs: 172.957,
      payloadBytes: 14,
      failureTimeoutMs: 771.806,
      linkCuts: 2,
      faults: {
        ...NO_FAULTS,
        delayMeanMs: 55.227,
        lossRate: 0.035,
        duplicateRate: 0.129,
        reorderRate: 0.047,
        clogs: 1,
        bufferBytes: 30_551,
      },
      faultPeriodMs: 2412.791,
    },
  },
  {
    // In Lamport order, a coordinator that wasn't in the next view waited for messages that no
    // member keeps.
    title: "an excluded coordinator can still end the view",
    options: {
      seed: 1324,
      messages: 16,
      intervalMaxMs: 94.186,
      payloadBytes: 47,
      maxDatagramBytes: 517,
      gapLimit: 1,
      positionLimit: 1,
      dedupWindow: 16,
      failureTimeoutMs: 195.232,
      faultTargets: ["acknowledgements"],
      faults: {
        ...NO_FAULTS,
        delayMinMs: 8.288,
        delayMeanMs: 8.288,
        partitions: 1,
        pauses: 1,
        bufferBytes: 23_907,
      },
      faultPeriodMs: 1004.649,
    },
  },
  {
    // It kept asking the coordinator, which had left.
    title: "a member fetches the missing messages of a decided view from the surviving members",
    options: {
      seed: 303,
      processes: 5,
      messages: 2,
      intervalMaxMs: 45.404,
      payloadBytes: 33,
      reorderLimit: 8,
      gapLimit: 4,
      failureTimeoutMs: 636.833,
      joins: 2,
      leaves: 1,
      faults: {
        ...NO_FAULTS,
        delayMinMs: 6.632,
        delayMeanMs: 6.632,
        lossRate: 0.172,
        duplicateRate: 0.372,
        reorderRate: 0.221,
        bufferBytes: 15_528,
      },
      faultPeriodMs: 300.633,
    },
  },
  {
    // The others were two views ahead, and had discarded the messages.
    title: "a member that can no longer flush a view rejoins",
    options: {
      seed: 344,
      processes: 4,
      messages: 10,
      intervalMaxMs: 1748.99,
      payloadBytes: 28,
      holdbackLimit: 8,
      reorderLimit: 32,
      sharedBufferBytes: 1024,
      gapLimit: 2,
      failureTimeoutMs: 1322.99,
      silentCrashRate: 0.5,
      joins: 1,
      faultTargets: ["decisions"],
      faults: {
        ...NO_FAULTS,
        delayMeanMs: 37.562,
        lossRate: 0.165,
        duplicateRate: 0.346,
        reorderRate: 0.139,
        partitions: 1,
        slow: 1,
        slowMs: 0.944,
        bufferBytes: 26_736,
      },
      faultPeriodMs: 11_659.932,
    },
  },
  {
    // There was no room for the stop marker after the last message.
    title: "a sender with a full window sends its stop marker a little later",
    options: {
      seed: 70_042,
      processes: 8,
      messages: 2,
      intervalMinMs: 0,
      intervalMaxMs: 0,
      payloadBytes: 933,
      maxDatagramBytes: 365,
      holdbackLimit: 8,
      failureTimeoutMs: 1000,
      faults: { ...NO_FAULTS, reorderRate: 0.171 },
      faultPeriodMs: 839.176,
    },
  },
  {
    // It forgot the messages that only it had delivered when it was excluded again before the
    // others had them.
    title: "a member that is excluded twice delivers nothing twice",
    options: {
      seed: 20_243,
      processes: 5,
      messages: 14,
      intervalMaxMs: 950.756,
      payloadBytes: 8,
      maxDatagramBytes: 561,
      failureTimeoutMs: 1009.055,
      joins: 1,
      linkCuts: 1,
      faultTargets: ["decisions"],
      faults: {
        ...NO_FAULTS,
        delayMinMs: 23.59,
        delayMeanMs: 23.59,
        lossRate: 0.238,
        duplicateRate: 0.415,
        clogs: 2,
        pauses: 2,
        bufferBytes: 56_007,
      },
      faultPeriodMs: 8873.727,
    },
  },
  {
    // Two members were excluded, and the one that had replied to the other rejoined first.
    title: "a reply's sender may rejoin before the question's",
    options: {
      seed: 21_461,
      processes: 5,
      messages: 15,
      intervalMaxMs: 159.838,
      payloadBytes: 34,
      maxDatagramBytes: 457,
      failureTimeoutMs: 164.177,
      linkCuts: 2,
      faults: {
        ...NO_FAULTS,
        delayMeanMs: 57.352,
        delayMinMs: 1.334,
        duplicateRate: 0.437,
        partitions: 2,
        pauses: 3,
        bufferBytes: 52_159,
      },
      faultPeriodMs: 1610.672,
    },
  },
  {
    // Its clock was ahead of the others' when they excluded it.
    title: "a rejoining member's clock doesn't go back",
    options: {
      seed: 20_828,
      processes: 4,
      messages: 9,
      intervalMaxMs: 350.784,
      payloadBytes: 4,
      maxDatagramBytes: 443,
      failureTimeoutMs: 257.812,
      restarts: 1,
      restartMaxMs: 2731.382,
      linkCuts: 2,
      faults: {
        ...NO_FAULTS,
        delayMeanMs: 53.876,
        lossRate: 0.062,
        crashes: 1,
        bufferBytes: 5142,
      },
      faultPeriodMs: 2104.702,
    },
  },
  {
    // The others excluded it before they had its message, and it treated that as a graceful leave.
    title: "a member that is excluded while leaving rejoins with its messages",
    options: {
      seed: 20_335,
      messages: 1,
      payloadBytes: 0,
      failureTimeoutMs: 200,
      leaves: 1,
      faults: { ...NO_FAULTS, delayMeanMs: 80, lossRate: 0.2, pauses: 1 },
      faultPeriodMs: 2000,
    },
  },
  {
    // It was already excluded when it wanted to leave, and exited immediately.
    title: "a member that wants to leave after being excluded rejoins with its messages",
    options: {
      seed: 20_699,
      messages: 1,
      intervalMaxMs: 700,
      payloadBytes: 0,
      failureTimeoutMs: 1000,
      leaves: 1,
      faults: { ...NO_FAULTS, clogs: 1 },
      faultPeriodMs: 2000,
    },
  },
  {
    // The coordinator had to exclude a live member, and a member of the next view died just then.
    title: "a member that has died since isn't proposed again",
    options: {
      seed: 102_050,
      messages: 1,
      intervalMinMs: 5,
      intervalMaxMs: 20,
      payloadBytes: 0,
      joins: 2,
      failureTimeoutMs: 400,
      silentCrashRate: 0.5,
      faults: { ...NO_FAULTS, delayMeanMs: 70, pauses: 3, crashes: 1, slow: 1 },
      faultPeriodMs: 1000,
    },
  },
  {
    // It asked a dead member, because the others had moved on to the next view and seemed absent.
    title: "a member fetches the missing messages of a view from the members of the next one",
    options: {
      seed: 103_893,
      processes: 5,
      messages: 8,
      intervalMaxMs: 332.87,
      payloadBytes: 1546,
      joins: 1,
      failureTimeoutMs: 375.848,
      silentCrashRate: 0.5,
      faultTargets: ["decisions"],
      faults: {
        ...NO_FAULTS,
        delayMeanMs: 76.277,
        lossRate: 0.047,
        duplicateRate: 0.369,
        crashes: 2,
      },
      faultPeriodMs: 1775.305,
    },
  },
  {
    // They waited for a majority of the next view's members, although only some of those were
    // alive.
    title: "a view ends although some members of the next one are dead",
    options: {
      seed: 61_125,
      processes: 5,
      messages: 5,
      intervalMinMs: 5,
      intervalMaxMs: 20,
      payloadBytes: 18,
      holdbackLimit: 4,
      failureTimeoutMs: 306.963,
      silentCrashRate: 0.5,
      faults: {
        ...NO_FAULTS,
        delayMinMs: 7.37,
        delayMeanMs: 52.939,
        duplicateRate: 0.162,
        clogs: 1,
        partitions: 3,
        crashes: 2,
      },
      faultPeriodMs: 2898.986,
    },
  },
  {
    // Its sending rate was based on what had arrived so far, which was nothing.
    title: "a joiner recovers when its first datagrams are lost at a slow link",
    options: {
      seed: 77,
      messages: 17,
      intervalMinMs: 0,
      intervalMaxMs: 0,
      payloadBytes: 2836,
      maxDatagramBytes: 1400,
      joins: 2,
      failureTimeoutMs: 210.51,
      bytesPerSecond: 145_375,
      queueBytes: 5703,
      mtuBytes: 1448,
      faults: {
        ...NO_FAULTS,
        delayMeanMs: 74.516,
        lossRate: 0.257,
        duplicateRate: 0.209,
        partitions: 1,
      },
      faultPeriodMs: 375.151,
    },
  },
];

for (const { title, options } of MEMBERSHIP_REGRESSIONS) {
  for (const order of ORDERS) {
    Deno.test(`${order}: ${title}`, () => {
      const result = simulateOrder({ ...CALM, ...options, order });
      assert.deepEqual(findViolations(order, result), []);
      assert.ok(result.events < 100_000, `${result.events} events`);
    });
  }
}

Deno.test("over long distances, FEC recovers occasional losses without retransmissions", () => {
  const delayMs = 50;
  const messages = 6000;
  const { run } = simulateOrder({
    ...CALM,
    messages,
    payloadBytes: 1000,
    maxDatagramBytes: 1232,
    mtuBytes: 1500,
    intervalMinMs: 0.5,
    intervalMaxMs: 1,
    faultPeriodMs: 1e6,
    faults: { ...NO_FAULTS, delayMinMs: delayMs, delayMeanMs: delayMs, lossRate: 0.01 },
  });
  const multicastAt = new Map<string, number>();
  const deliveredAt = new Map<string, number>();
  for (const [process, journal] of run.journals) {
    for (const { kind, sender, seq, at } of actionsOf(journal)) {
      if (kind === "multicast") multicastAt.set(`${process}:${seq}`, at);
      if (kind !== "deliver") continue;
      const name = `${sender}:${seq}`;
      deliveredAt.set(name, Math.max(deliveredAt.get(name) ?? 0, at));
    }
  }
  // The first thousand are sent before the paths have been measured.
  const later = [...deliveredAt].filter(([name]) => Number(name.split(":")[1]) > 1000);
  const soon = later.filter(([name, at]) => at - multicastAt.get(name)! < 1.5 * 2 * delayMs);
  assert.equal(later.length, 3 * (messages - 1000));
  assert.ok(soon.length > 0.98 * later.length, `${soon.length} of ${later.length}`);
});
