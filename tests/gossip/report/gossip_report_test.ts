import assert from "node:assert/strict";
import {
  GOSSIP_PROPERTY_DESCRIPTIONS,
  type GossipEvent,
  type GossipHistory,
} from "../../../src/gossip/history/gossip_history.ts";
import { epidemicCurves } from "../../../src/gossip/report/gossip_report.ts";
import {
  gossipSwarmReport,
  MAX_SPREAD_STEPS,
} from "../../../src/gossip/report/gossip_swarm_report.ts";
import { swarmSteps } from "../../../src/gossip/report/model/swarm_steps.ts";

const CAMPAIGN = { seed: 7, runs: 1, failedRuns: 0, counts: [] } as const;

function reportOf(events: readonly GossipEvent[], nodes = 3) {
  const history: GossipHistory = {
    nodes,
    events,
    sendCounts: [],
    exchanges: [],
    firewalls: [],
    links: [],
    firstMerge: null,
    rollingRestarts: [],
    settledAt: 60,
    quiescentAt: Infinity,
    endAt: 100,
    limits: {
      keepRumors: 9,
      keepBytes: 9,
      maxSends: 9,
      maxTotalSends: 9,
      maxRanges: 9,
      areReceiptsReliable: false,
      maxTransitMs: 0,
      driftRate: 0,
      exchange: {
        intervalMs: 9,
        maxSupplyRumors: 9,
        maxSupplyTextLength: 9,
        earlyExchangeMs: 9,
        replyTimeoutMs: 9,
        maxRetries: 9,
        maxTimerDelayMs: 9,
      },
      latencyBoundsMs: { rumor: 9, down: 9, up: 9 },
    },
    finalStates: [],
  };
  return gossipSwarmReport({
    history,
    spans: [],
    healedAt: 50,
    violations: [],
    notPromised: [],
    campaign: CAMPAIGN,
  });
}

function began(at: number, node: number, run: number): GossipEvent {
  return { event: "began", at, node, run };
}

function ended(at: number, node: number, run: number): GossipEvent {
  return { event: "ended", at, node, run, isGraceful: false };
}

function said(at: number, node: number, run: number, text = "news"): GossipEvent {
  return { event: "said", at, node, run, seq: 1, text };
}

function heard(at: number, node: number, run: number, origin: number, of: number): GossipEvent {
  const by = node === origin ? "self" : "rumor";
  return {
    event: "heard",
    isEarlier: false,
    at,
    node,
    run,
    text: "news",
    by,
    rumor: { origin, run: of, seq: 1 },
  };
}

Deno.test("a rumor's spread is recorded at each change, relative to the running nodes", () => {
  const { rumors } = reportOf([
    began(0, 0, 1),
    began(0, 1, 2),
    began(1, 2, 3),
    said(10, 0, 1),
    heard(10, 0, 1, 0, 1),
    heard(20, 1, 2, 0, 1),
    ended(25, 1, 2),
    began(30, 1, 4),
    heard(40, 2, 3, 0, 1),
    heard(41, 1, 4, 0, 1),
  ]);
  assert.equal(rumors.length, 1);
  const [rumor] = rumors;
  assert.deepEqual(rumor?.steps, [
    [10, 1, 3],
    [20, 2, 3],
    [25, 1, 2],
    [30, 1, 3],
    [40, 2, 3],
    [41, 3, 3],
  ]);
  assert.deepEqual([rumor?.halfAt, rumor?.allAt], [20, 41]);
  assert.deepEqual(rumor?.deliveries, [[0, 10], [1, 20], [2, 40], [1, 41]]);
});

Deno.test("a restarted node has not heard earlier rumors", () => {
  const { rumors } = reportOf([
    began(0, 0, 1),
    began(0, 1, 2),
    said(5, 0, 1),
    heard(5, 0, 1, 0, 1),
    ended(9, 0, 1),
    began(9, 0, 3),
  ], 2);
  assert.deepEqual(rumors[0]?.steps, [[5, 1, 2], [9, 0, 2]]);
  assert.equal(rumors[0]?.allAt, null);
});

Deno.test("a rumor without an origin is left to the checker", () => {
  assert.deepEqual(reportOf([began(0, 0, 1), heard(5, 0, 1, 2, 9)]).rumors, []);
});

Deno.test("a node is up from its start until its exit, or until the end of the run", () => {
  const { incarnations } = reportOf([began(3, 0, 1), began(4, 1, 2), ended(7, 0, 1)], 2);
  assert.deepEqual(incarnations, [{ node: 0, from: 3, to: 7 }, { node: 1, from: 4, to: 100 }]);
});

Deno.test("long texts are truncated, and too many rumors are sampled across the run", () => {
  const runs = Array.from({ length: 110 }, (_, i) => began(0, i, i + 1));
  const rumors = runs.flatMap((_, i) => [
    said(1, i, i + 1, "x".repeat(500)),
    ...runs.map((_, node) => heard(2 + node / 100, node, node + 1, i, i + 1)),
  ]);
  const report = reportOf([...runs, ...rumors], 110);
  const kept = report.rumors.reduce(
    (sum, { steps, deliveries }) => sum + steps.length + deliveries.length,
    0,
  );
  assert.ok(kept <= MAX_SPREAD_STEPS);
  assert.deepEqual(
    report.rumors.map(({ node }) => node),
    Array.from({ length: 55 }, (_, i) => 2 * i),
  );
  assert.equal(report.rumorsOmitted, 55);
  assert.equal(report.rumors[0]?.text.length, 80);
});

Deno.test("times that were never reached are null", () => {
  const { settledAt, quietAt, healedAt, durationMs } = reportOf([]);
  assert.deepEqual([settledAt, quietAt, healedAt, durationMs], [60, null, 50, 100]);
});

Deno.test("each checked property has a description, in verdict order", () => {
  const judged = [
    "once",
    "intact",
    "kept",
    "peers",
    "members",
    "everywhere",
    "silent",
    "bounded",
    "measured",
    "pace",
    "reachable",
    "exchanges",
    "schedule",
    "neighbors",
    "earlier",
    "apart",
    "restarts",
  ];
  assert.deepEqual(Object.keys(GOSSIP_PROPERTY_DESCRIPTIONS), judged);
});

Deno.test("an epidemic's curves are fractions of the nodes", () => {
  const points = [
    { heard: { mean: 1, low: 1, high: 1 }, spreading: 1 },
    { heard: { mean: 2.5, low: 2, high: 3 }, spreading: 1.5 },
  ];
  assert.deepEqual(epidemicCurves(points, 10, 6), {
    trials: 6,
    heard: [0.1, 0.25],
    low: [0.1, 0.2],
    high: [0.1, 0.3],
    spreading: [0.1, 0.15],
  });
});

Deno.test("the steps of a gossip run show which node started and heard each rumor", () => {
  const swarm = reportOf([
    began(0, 0, 1),
    began(0, 1, 2),
    began(0, 2, 3),
    said(10, 0, 1),
    heard(10, 0, 1, 0, 1),
    heard(20, 1, 2, 0, 1),
    { event: "peer", at: 30, node: 1, run: 2, peerNode: 2, isUp: false },
    { ...heard(40, 2, 3, 0, 1), by: "supply" } as GossipEvent,
  ]);
  assert.deepEqual(swarmSteps(swarm, null).map(({ at, text }) => `${at} ${text}`), [
    "10 n0 started its rumor 1: news",
    "20 n1 heard n0's rumor 1 after 10.0 ms; it has now reached half of the live nodes",
    "30 n1 marked n2 as down",
    "40 n2 got n0's rumor 1 by anti-entropy after 30.0 ms; it has now reached all live nodes",
    "50 the faults ended",
  ]);
});
