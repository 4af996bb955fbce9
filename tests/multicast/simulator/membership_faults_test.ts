/** Firewalls, hosts, one-way faults, moves and ballot faults, each in isolation. */

import assert from "node:assert/strict";
import { ORDER_BUGS } from "../../../src/multicast/simulator/order_bugs.ts";
import { simulateOrder } from "../../../src/multicast/simulator/order_simulation.ts";
import type {
  OrderSimulationOptions,
  OrderSimulationResult,
} from "../../../src/multicast/simulator/order_simulation_options.ts";
import { NO_FAULTS } from "../../../src/simulation/simulator/faults.ts";
import { CALM, findViolations } from "./runs.ts";

/** A group that multicasts for longer than its faults last. */
const BUSY: OrderSimulationOptions = {
  ...CALM,
  messages: 10,
  intervalMinMs: 200,
  intervalMaxMs: 300,
  failureTimeoutMs: 400,
};

const SEEDS = [1, 2, 3, 4, 5, 6];

function simulateClean(options: Partial<OrderSimulationOptions>): OrderSimulationResult {
  const result = simulateOrder({ ...BUSY, ...options });
  assert.deepEqual(findViolations("lamport", result), []);
  return result;
}

function unfinishedOf({ unfinished }: OrderSimulationResult): number[] {
  return unfinished.map(({ process }) => process);
}

Deno.test(
  "one of two members continues after a crash on its own host, and waits after one on another " +
    "host",
  () => {
    const crash = { processes: 2, crashPlan: [{ process: 1, atMs: 500 }] };
    assert.deepEqual(unfinishedOf(simulateClean({ ...crash, hosts: 1 })), []);
    assert.deepEqual(unfinishedOf(simulateClean({ ...crash, hosts: 2 })), [0]);
  },
);

Deno.test("a restart proves a crash on another host, unless it is at a new address", () => {
  const restart = { processes: 2, hosts: 3, restarts: 1, faults: { ...NO_FAULTS, crashes: 1 } };
  assert.deepEqual(unfinishedOf(simulateClean(restart)), []);
  const moved = simulateClean({ ...restart, moveRate: 1 });
  assert.equal(moved.faults.moved, 1);
  assert.equal(moved.unfinished.length, 2);
});

Deno.test("a restart proves nothing if a one-way fault keeps the join request from arriving", () => {
  const crash = { process: 1, atMs: 0 };
  const results = SEEDS.map((seed) =>
    simulateClean({
      seed,
      processes: 2,
      hosts: 2,
      crashPlan: [crash],
      restartPlan: [crash],
      cutPlan: [{ parts: [[0], [1]], fromMs: 0, untilMs: 1000 }],
      oneWayFaults: 1,
    })
  );
  assert.ok(results.some((result) => unfinishedOf(result).includes(0)));
});

Deno.test("a majority admits a process that restarts at a new address", () => {
  const faults = { ...NO_FAULTS, crashes: 1 };
  const result = simulateClean({ hosts: 4, restarts: 1, moveRate: 1, faults });
  assert.deepEqual([result.faults.moved, result.run.processes, unfinishedOf(result)], [1, 4, []]);
});

Deno.test("a firewall splits a group only if a refusal is treated as proof", () => {
  const firewall = { processes: 2, firewalls: 1 };
  const result = simulateClean(firewall);
  assert.ok(result.faults.refused >= 2);
  assert.deepEqual(unfinishedOf(result), []);
  const { makeGroup } = ORDER_BUGS.get("refusal-is-proof")!;
  const violations = findViolations("lamport", simulateOrder({ ...BUSY, ...firewall, makeGroup }));
  assert.ok(violations.some(({ property }) => property === "views"));
});

Deno.test("the majority finishes despite a permanent one-way fault", () => {
  for (const seed of SEEDS) {
    const { faults, unfinished } = simulateClean({ seed, processes: 5, oneWayFaults: 1 });
    assert.equal(faults.oneWay, 1);
    assert.ok(faults.views > 0 && [1, 2].includes(unfinished.length), `seed ${seed}`);
  }
});

Deno.test("liveness is violated if the majority waits for a process behind such a fault", () => {
  const result = simulateOrder({
    ...BUSY,
    processes: 5,
    oneWayFaults: 1,
    failureTimeoutMs: 3_600_000,
  });
  assert.ok(result.stuck.length >= 3);
});

Deno.test("interruptions make coordinators compete, and messages arrive in later ballots", () => {
  const crash = { processes: 5, crashPlan: [{ process: 4, atMs: 100 }], faultPeriodMs: 4000 };
  const countBallots = ({ ballots }: OrderSimulationResult) =>
    new Set(
      ballots.flatMap((event) =>
        event.kind === "sent" && event.message.body.type === "freeze"
          ? [event.message.body.ballot]
          : []
      ),
    ).size;
  assert.equal(countBallots(simulateClean(crash)), 1);
  const contested = simulateClean({ ...crash, ballotInterruptRate: 1, staleBallotRate: 1 });
  assert.ok(countBallots(contested) > 2);
  assert.ok(contested.faults.interrupted > 2 && contested.faults.stale > 2);
});

Deno.test("a process needn't finish if all members that it knows crashed while it was cut off", () => {
  const result = simulateClean({
    hosts: 1,
    restarts: 1,
    restartMaxMs: 100,
    moveRate: 1,
    crashPlan: [{ process: 0, atMs: 2000 }, { process: 1, atMs: 4000 }],
    cutPlan: [{ parts: [[0, 1, 3], [2]], fromMs: 100, untilMs: 6000 }],
    faultPeriodMs: 6000,
  });
  assert.deepEqual(unfinishedOf(result), [2]);
});
