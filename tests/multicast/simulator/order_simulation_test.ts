import assert from "node:assert/strict";
import { ORDERS } from "../../../src/base/process.ts";
import { FrameKind } from "../../../src/multicast/protocol/frame.ts";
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
import { effort, longTest } from "../../effort.ts";
import { actionsOf } from "../checkers/script.ts";
import { CALM, comparableResult, findViolations } from "./runs.ts";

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

longTest("datagrams too small for the group's header still carry messages", () => {
  const result = simulateOrder({ ...CALM, processes: 30, messages: 1, maxDatagramBytes: 200 });
  assert.deepEqual(findViolations("lamport", result), []);
  assert.deepEqual(result.unfinished, []);
});

/** Loads at the limits, on a network without random faults. */
const EXTREME_LOADS: readonly {
  readonly title: string;
  readonly options: Partial<OrderSimulationOptions>;
}[] = [
  {
    title: "a group of one may multicast more than its window at once",
    options: { processes: 1, messages: 39, payloadBytes: 4165 },
  },
  {
    title: "the time limit allows for many messages with a small hold-back limit",
    options: {
      messages: 200,
      payloadBytes: 0,
      holdbackLimit: 4,
      livenessMs: 5000,
      faults: { ...NO_FAULTS, delayMinMs: 80, delayMeanMs: 80 },
    },
  },
];

for (const { title, options } of EXTREME_LOADS) {
  for (const order of ORDERS) {
    Deno.test(`${order}: ${title}`, () => {
      const result = simulateOrder({ ...CALM, intervalMaxMs: 0, ...options, order });
      assert.deepEqual(findViolations(order, result), []);
      assert.deepEqual(result.unfinished, []);
    });
  }
}

longTest("over long distances, FEC recovers occasional losses without retransmissions", () => {
  const delayMs = 50;
  const messages = 6000;
  const { run } = simulateOrder({
    ...CALM,
    messages,
    payloadBytes: 1000,
    maxDatagramBytes: 1232,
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

Deno.test("with loopback's datagrams, the processes use its settings, and send no parities", () => {
  const sendsParities = (options) => {
    let isSent = false;
    const faults = { ...NO_FAULTS, delayMinMs: 20, delayMeanMs: 20, lossRate: 0.1 };
    const result = simulateOrder({ ...CALM, messages: 100, faults, ...options }, {
      viewInstalled() {},
      onSend: ({ bytes }) => isSent ||= bytes[2] === FrameKind.parity,
    });
    assert.deepEqual(findViolations("lamport", result), []);
    return isSent;
  };
  assert.equal(sendsParities({}), true);
  assert.equal(sendsParities({ maxDatagramBytes: 16_000 }), false);
  assert.equal(sendsParities({ maxDatagramBytes: 16_000, bytesPerSecond: 1e6 }), true);
});

longTest("jumbo frames save datagrams, and a black hole for them loses no message", () => {
  const simulate = (mtu: Partial<OrderSimulationOptions>) => {
    const options = {
      ...CALM,
      messages: 80,
      payloadBytes: 20_000,
      intervalMinMs: 100,
      intervalMaxMs: 100,
      faultPeriodMs: 10_000,
      ...mtu,
    };
    const result = simulateOrder(options);
    assert.deepEqual(findViolations("lamport", result), []);
    assert.deepEqual(result.unfinished, []);
    return result;
  };
  const ethernet = simulate({ mtuBytes: 1500 });
  const jumbo = simulate({ mtuBytes: 9000 });
  assert.equal(ethernet.faults.swallowed + jumbo.faults.swallowed, 0);
  assert.ok(jumbo.datagrams < ethernet.datagrams / 2, `${jumbo.datagrams} datagrams`);

  // Each sender loses up to three datagrams per message and receiver for 2.5 s, and then only probes.
  const { swallowed } = simulate({ mtuBytes: 1500, mtuFromMs: 2000 }).faults;
  assert.ok(swallowed > 50 && swallowed < 6 * (3 * 25 + 10), `${swallowed} were dropped`);
});
