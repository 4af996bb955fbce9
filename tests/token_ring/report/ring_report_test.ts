import assert from "node:assert/strict";
import {
  RING_PROPERTY_DESCRIPTIONS,
  type RingEvent,
  type RingHistory,
} from "../../../src/token_ring/history/ring_history.ts";
import { ringSteps } from "../../../src/token_ring/report/model/ring_steps.ts";
import {
  MAX_RING_ITEMS,
  ringReport,
  type RingReportInput,
} from "../../../src/token_ring/report/ring_report.ts";

const CAMPAIGN = { seed: 7, runs: 1, failedRuns: 0, counts: [["hops", 3]] } as const;

function reportOf(
  events: readonly RingEvent[],
  changes: Partial<RingHistory> = {},
  parts: Partial<RingReportInput> = {},
) {
  const history: RingHistory = {
    nodes: 3,
    events,
    settledAt: 60,
    quietAt: 80,
    endAt: 100,
    wantDeliveryMs: 5,
    bounds: { hopMs: 1, grantMs: 100, wantDeliveryMs: 500, recoveryMs: 1000 },
    crashes: [],
    faultFreePeriods: [],
    skipsIdleMembers: false,
    killedJobs: [],
    finalStates: [],
    ...changes,
  };
  const others = { spans: [], healedAt: 50, violations: [], campaign: CAMPAIGN, ...parts };
  return ringReport({ history, ...others });
}

function arrived(at: number, node: number, epoch: number, sequence: number): RingEvent {
  return { event: "arrived", at, node, epoch, sequence };
}

function granted(at: number, node: number, request: number, fence: number): RingEvent {
  return { event: "granted", at, node, request, fence };
}

Deno.test("a token's visit lasts until it arrives at another node", () => {
  const { visits } = reportOf([
    arrived(10, 0, 1, 1),
    arrived(20, 1, 1, 2),
    arrived(35, 0, 1, 3),
  ]);
  assert.deepEqual(visits.items.map(({ node, from, to }) => [node, from, to]), [
    [0, 10, 20],
    [1, 20, 35],
    [0, 35, 100],
  ]);
  assert.ok(visits.items.every(({ isLast }) => !isLast));
});

Deno.test("a lost token's last visit lasts until its replacement appears", () => {
  const { visits } = reportOf([
    arrived(10, 0, 1, 1),
    arrived(20, 1, 1, 2),
    arrived(70, 2, 2, 1),
  ]);
  assert.deepEqual(visits.items.map(({ epoch, to, isLast }) => [epoch, to, isLast]), [
    [1, 20, false],
    [1, 70, true],
    [2, 100, false],
  ]);
});

Deno.test("tokens of two epochs may be at two nodes simultaneously", () => {
  const { visits } = reportOf([
    arrived(10, 0, 1, 1),
    arrived(30, 2, 2, 1),
    arrived(40, 1, 1, 2),
    arrived(50, 0, 2, 2),
  ]);
  assert.deepEqual(visits.items.map(({ epoch, node, from, to }) => [epoch, node, from, to]), [
    [1, 0, 10, 40],
    [2, 2, 30, 50],
    [1, 1, 40, 50],
    [2, 0, 50, 100],
  ]);
});

Deno.test("a request is granted and ended, or withdrawn, or still waiting", () => {
  const { requests, focusAt } = reportOf([
    { event: "asked", at: 1, node: 0, request: 1 },
    { event: "asked", at: 2, node: 1, request: 2 },
    { event: "asked", at: 3, node: 2, request: 3 },
    granted(5, 0, 1, 1_000_000_001),
    { event: "withdrawn", at: 6, node: 1, request: 2 },
    { event: "ended", at: 9, node: 0, request: 1 },
  ]);
  const isViolation = false;
  assert.deepEqual(requests.items, [
    { node: 0, requestedAt: 1, grantedAt: 5, endedAt: 9, fence: 1_000_000_001, isViolation },
    { node: 1, requestedAt: 2, grantedAt: null, endedAt: 6, fence: null, isViolation },
    { node: 2, requestedAt: 3, grantedAt: null, endedAt: null, fence: null, isViolation },
  ]);
  assert.equal(focusAt, null);
});

Deno.test("a grant while the lock is held is a violation, and gets the focus", () => {
  const { requests, focusAt } = reportOf([
    { event: "asked", at: 1, node: 0, request: 1 },
    { event: "asked", at: 2, node: 1, request: 2 },
    granted(5, 0, 1, 1),
    granted(7, 1, 2, 2),
    { event: "ended", at: 9, node: 0, request: 1 },
    { event: "ended", at: 9, node: 1, request: 2 },
  ]);
  assert.deepEqual(requests.items.map(({ isViolation }) => isViolation), [false, true]);
  assert.equal(focusAt, 7);
});

Deno.test("a fencing number that doesn't increase is a violation", () => {
  const { requests, focusAt } = reportOf([
    { event: "asked", at: 1, node: 0, request: 1 },
    granted(2, 0, 1, 9),
    { event: "ended", at: 3, node: 0, request: 1 },
    { event: "asked", at: 4, node: 1, request: 2 },
    granted(5, 1, 2, 9),
  ]);
  assert.deepEqual(requests.items.map(({ isViolation }) => isViolation), [false, true]);
  assert.equal(focusAt, 5);
});

Deno.test("a duplicate token in an epoch gets the focus where it appears", () => {
  const { focusAt } = reportOf([arrived(10, 0, 1, 1), arrived(20, 1, 1, 2), arrived(30, 2, 1, 2)]);
  assert.equal(focusAt, 30);
});

Deno.test("of a long run, the part around the violation is kept", () => {
  const uses = Array.from({ length: 6000 }, (_, i): RingEvent[] => [
    { event: "asked", at: i, node: 0, request: i },
    granted(i, 0, i, i === 5500 ? 1 : i + 1),
    { event: "ended", at: i, node: 0, request: i },
  ]).flat();
  const { requests, focusAt } = reportOf(uses, { endAt: 6000 });
  assert.equal(focusAt, 5500);
  assert.equal(requests.total, 6000);
  assert.equal(requests.items.length, MAX_RING_ITEMS);
  assert.equal(requests.first, 1000);
  assert.equal(requests.items[0]?.requestedAt, 1000);
});

Deno.test("times that were never reached are null, and faults are included", () => {
  const never = { settledAt: Infinity, quietAt: Infinity, endAt: 12 };
  const report = reportOf([], never, {
    spans: [{ kind: "crash", process: 0, links: [], at: 3, end: null }],
    violations: [{ property: "served", witness: "node 0 waits" }],
  });
  assert.equal(report.settledAt, null);
  assert.equal(report.healedAt, 12);
  assert.deepEqual(report.faults, [{ kind: "crash", process: 0, links: [], at: 3, end: null }]);
  assert.equal(
    report.run.properties.find(({ property }) => property === "served")?.sentence,
    "node 0 waits",
  );
  assert.deepEqual([report.run.seed, report.run.counts], [7, [["hops", 3]]]);
});

Deno.test("each checked property has a description, in verdict order", () => {
  assert.deepEqual(Object.keys(RING_PROPERTY_DESCRIPTIONS), [
    "exclusion",
    "fencing",
    "one-token",
    "renewal",
    "majority",
    "alive",
    "served",
    "rotation",
    "pace",
    "liveness",
  ]);
});

Deno.test("the steps of a ring show a violation at its location", () => {
  const witness = "node 1 got the lock at 0.03 s, while node 0 used it until the end";
  const ring = reportOf(
    [
      arrived(10, 0, 1, 1),
      { event: "asked", at: 11, node: 0, request: 1 },
      granted(12, 0, 1, 5),
      arrived(20, 1, 1, 2),
      granted(30, 1, 2, 5),
      { event: "ended", at: 40, node: 0, request: 1 },
    ],
    {},
    {
      violations: [{
        property: "exclusion",
        witness,
        place: { message: null, processes: [1], at: 30 },
      }],
      spans: [{ kind: "pause", process: 0, links: [], at: 12, end: 35 }],
    },
  );
  assert.deepEqual(ringSteps(ring).map(({ at, text }) => `${at} ${text}`), [
    "10 node 0 had a new token, of epoch 1",
    "11 node 0 requested the lock",
    "12 node 0 got the lock after 1.00 ms, with fencing number 5",
    "12 node 0 was paused",
    "20 node 1 got the token from node 0 (epoch 1, hop 2)",
    "30 node 1 requested the lock",
    "30 node 1 got the lock after 0 ms, with fencing number 5",
    `30 ✗ mutual exclusion was violated: ${witness}`,
    "35 node 0 resumed",
    "40 node 0 stopped using the lock (fencing number 5)",
    "50 the faults ended",
  ]);
});
