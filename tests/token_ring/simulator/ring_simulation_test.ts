/**
 * Tests the token ring simulator: the campaigns that CI runs, that a seed repeats its run, that its
 * faults take effect, and that each planted bug is caught.
 */

import assert from "node:assert/strict";
import { addFaultCounts } from "../../../src/simulation/simulator/faults.ts";
import { listCountRows } from "../../../src/token_ring/cli/ring_campaign.ts";
import { defaultRingRun, findRingViolations } from "../../../src/token_ring/cli/ring_run.ts";
import type { LockEnded, LockGranted } from "../../../src/token_ring/history/ring_history.ts";
import { RING_BUGS } from "../../../src/token_ring/simulator/ring_bugs.ts";
import {
  NO_RING_FAULTS,
  type RingFaultCounts,
  zeroRingFaultCounts,
} from "../../../src/token_ring/simulator/ring_faults.ts";
import { RingSimulation } from "../../../src/token_ring/simulator/ring_simulation.ts";
import type { RingSimulationOptions } from "../../../src/token_ring/simulator/ring_simulation_options.ts";
import { drawRingRun } from "../../../src/token_ring/simulator/ring_swarm.ts";
import { effort, longTest } from "../../effort.ts";
import { finish, SimulatorTests } from "../../simulation/simulator/simulator_tests.ts";

const RING = new SimulatorTests({
  name: "tokenring",
  draw: drawRingRun,
  begin: (options) => new RingSimulation(options),
  countRows: ({ faults }) => listCountRows(faults),
  violations: (_, result) => findRingViolations(result),
});

/** What doesn't happen in every campaign of this length. */
const SELDOM: ReadonlySet<keyof RingFaultCounts> = new Set(["late", "overflowed", "swallowed"]);

longTest("fifty rings keep what is promised whatever goes wrong", () => {
  const counts = zeroRingFaultCounts();
  for (let seed = 1; seed <= 50; seed++) addFaultCounts(counts, RING.real(seed).faults);
  for (const [kind, count] of Object.entries(counts) as [keyof RingFaultCounts, number][]) {
    if (!SELDOM.has(kind)) assert.ok(count >= 3, `${kind} happened ${count} times`);
  }
  assert.ok(counts.grants >= 2000 && counts.epochs >= 100, JSON.stringify(counts));
});

RING.testOtherSeeds(effort(10));
RING.testRepetition([1, 2, 3, 4]);

Deno.test("each crash, goodbye and cut has its span, and nobody is down in the end", () => {
  for (let seed = 1; seed <= effort(25); seed++) {
    const { spans, faults } = RING.real(seed);
    const count = (kind: string) => spans.filter((span) => span.kind === kind).length;
    assert.equal(count("crash"), faults.crashed, `seed ${seed}`);
    assert.equal(count("leave"), faults.left, `seed ${seed}`);
    assert.equal(count("cut"), faults.partitions, `seed ${seed}`);
    assert.ok(count("pause") <= faults.paused + faults.slept, `seed ${seed}`);
    for (const { kind, at, end } of spans) {
      assert.ok(end !== null && end >= at, `seed ${seed}: ${kind} at ${at}`);
    }
  }
});

Deno.test("without faults one token serves all, and nothing else happens", () => {
  for (const nodes of [1, 2, 3, 9]) {
    const result = finish(new RingSimulation({ ...defaultRingRun(1), nodes }));
    assert.deepEqual(findRingViolations(result), []);
    const { grants, hops, epochs, ...faults } = result.faults;
    assert.ok(grants >= 20 * nodes && hops >= 2 && epochs === 1, `${grants}, ${hops}, ${epochs}`);
    assert.ok(Object.values(faults).every((count) => count === 0), JSON.stringify(faults));
  }
});

longTest("nodes whose files have different orders are one ring", () => {
  RING.runClean({ ...defaultRingRun(1), nodes: 9, reorderedFileRate: 1 });
});

Deno.test("several starts at once make one token", () => {
  for (let seed = 1; seed <= effort(10); seed++) {
    const result = finish(new RingSimulation({ ...defaultRingRun(seed), nodes: 5, starters: 5 }));
    assert.deepEqual(findRingViolations(result), [], `seed ${seed}`);
    // Those who ask at once for the votes of the first epoch may share them, and then ask for more.
    const made = new Set(
      result.history.events.flatMap((event) => event.event === "arrived" ? [event.epoch] : []),
    );
    assert.equal(made.size, 1);
  }
});

Deno.test("the use of the lock ends with the lease, even though the node's process is paused", () => {
  const options: RingSimulationOptions = {
    ...defaultRingRun(1),
    longHoldRate: 1,
    longHoldMaxMs: 10_000,
    faults: { ...NO_RING_FAULTS, holderPauses: 3, pauseMaxMs: 10_000 },
  };
  let ended = 0;
  for (let seed = 1; seed <= 10; seed++) {
    const result = finish(new RingSimulation({ ...options, seed }));
    assert.deepEqual(findRingViolations(result), []);
    ended += result.faults.leasesLost;
  }
  assert.ok(ended >= 5, `${ended}`);
});

Deno.test("a holder that was killed uses the lock until its lease is over at the latest", () => {
  const faults = { ...NO_RING_FAULTS, holderCrashes: 10, downMaxMs: 200 };
  const result = finish(
    new RingSimulation({
      ...defaultRingRun(3),
      longHoldRate: 1,
      longHoldMaxMs: 60_000,
      loadMs: 0,
      faults,
      faultPeriodMs: 60_000,
      users: 1,
      nodes: 3,
    }),
  );
  assert.ok(result.faults.crashedHolding >= 3, `${result.faults.crashedHolding}`);
  const { events } = result.history;
  const ends = events.filter((event): event is LockEnded => event.event === "ended");
  const grants = events.filter((event): event is LockGranted => event.event === "granted");
  assert.equal(ends.length, grants.length);
  assert.deepEqual(findRingViolations(result), []);
});

Deno.test("who is elected after an outage crashes, and the repair of that is judged", () => {
  let judged = 0;
  for (let seed = 1; seed <= 5; seed++) {
    const result = finish(
      new RingSimulation({
        ...defaultRingRun(seed),
        faults: { ...NO_RING_FAULTS, outageMs: 12_000 },
        faultPeriodMs: 30_000,
      }),
    );
    assert.deepEqual(findRingViolations(result), []);
    for (const { at, faultFreeUntil } of result.history.crashes) {
      assert.ok(at > 12_000 && faultFreeUntil === Infinity, `${at}, ${faultFreeUntil}`);
      judged++;
    }
  }
  assert.ok(judged >= 2, `${judged}`);
});

Deno.test("a lease for a few grants at a time doesn't replace the token", () => {
  const { faults, history } = RING.runClean({ ...defaultRingRun(1), fenceBlock: 5 });
  const fences = history.events.flatMap((event) => event.event === "granted" ? [event.fence] : []);
  assert.equal(faults.epochs, 1);
  assert.ok(fences.length > 20 && fences.at(-1) === fences[0] + fences.length - 1, `${fences}`);
});

const TWO_TOKENS = /^in epoch \d+ token \d+ arrived at node \d/;
const TWO_HOLDERS = /^node \d got the lock at .* while node \d used it until/;
const HELD_UP = /although the lock was free|^the token was replaced at/;
const LOWER_FENCE = /^node \d got the lock with fencing number [\d,]+ at .* after node \d got it/;

RING.testBugs(RING_BUGS, { from: 1, runs: 400 }, ({ makeRing }) => ({ makeRing }), {
  "start-twice": {
    witness: /^in epoch \d+ token \d+ arrived at node \d at .* s, after token \d+ had arrived/,
  },
  "unlock-forges": { witness: TWO_TOKENS },
  "regenerate-without-quorum": { witness: TWO_TOKENS },
  "no-epoch": {
    witness: /^node \d got the lock at .* with fencing number [\d,]+, while node \d used it until/,
  },
  "skip-silent-successor": { witness: TWO_TOKENS },
  "duplicate-token-taken": { witness: TWO_TOKENS, from: 10 },
  "token-to-anybody": { witness: TWO_TOKENS },
  "vote-forgotten": { witness: TWO_TOKENS },
  "promise-before-vote": { witness: TWO_TOKENS, from: 6 },
  "no-quarantine": { witness: TWO_HOLDERS, from: 35 },
  "leave-forgets-support": { witness: TWO_HOLDERS, from: 28 },
  "no-lease": { witness: TWO_HOLDERS, from: 7 },
  "lease-from-answer": { witness: TWO_HOLDERS, from: 28 },
  "lease-without-drift": { witness: TWO_HOLDERS, from: 16 },
  "lease-after-sleep": { witness: LOWER_FENCE, from: 110 },
  "fence-restarts": { witness: LOWER_FENCE },
  "no-pre-vote": { witness: HELD_UP, from: 83 },
  "no-check-quorum": { witness: HELD_UP, from: 20 },
  "token-to-deaf": { witness: HELD_UP, from: 167 },
  "one-way-quorum": { witness: /^at .* node \d reported a quorum, although/, from: 13 },
  "rejected-means-dead": { witness: TWO_HOLDERS, from: 21 },
  "previous-list-ignored": { witness: TWO_HOLDERS, from: 113 },
  "new-list-forgets-epochs": { witness: LOWER_FENCE, from: 6 },
  "new-list-forgets-support": { witness: TWO_HOLDERS, from: 7 },
  "start-quorum-ignored": { witness: TWO_HOLDERS, from: 58 },
  "silent-ring-is-gone": { witness: TWO_HOLDERS, from: 30 },
  "other-ring-forgotten": { witness: TWO_HOLDERS, from: 106 },
  "counted-by-name": { witness: TWO_HOLDERS, from: 397 },
  "fence-without-clock": { witness: LOWER_FENCE, from: 331 },
  "late-renewal": { witness: /^the command at node \d+ was killed at/, from: 125 },
});
