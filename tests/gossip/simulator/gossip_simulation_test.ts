/**
 * Tests the gossip simulator: the campaigns that CI runs, that a seed repeats its run, that its
 * faults take effect, and that each planted bug is caught.
 */

import assert from "node:assert/strict";
import { GRAPH_SHAPES } from "../../../src/base/graph_shape.ts";
import { listCountRows } from "../../../src/gossip/cli/gossip_campaign.ts";
import { checkGossipRun, defaultGossipRun } from "../../../src/gossip/cli/gossip_run.ts";
import { rumorKey } from "../../../src/gossip/history/gossip_history.ts";
import { withDerivedDeadlines } from "../../../src/gossip/simulator/gossip_bounds.ts";
import { GOSSIP_BUGS } from "../../../src/gossip/simulator/gossip_bugs.ts";
import {
  type GossipFaultCounts,
  NO_GOSSIP_FAULTS,
  zeroGossipFaultCounts,
} from "../../../src/gossip/simulator/gossip_faults.ts";
import { GossipSimulation } from "../../../src/gossip/simulator/gossip_simulation.ts";
import type { GossipSimulationOptions } from "../../../src/gossip/simulator/gossip_simulation_options.ts";
import { drawGossipRun } from "../../../src/gossip/simulator/gossip_swarm.ts";
import { addFaultCounts } from "../../../src/simulation/simulator/faults.ts";
import { effort, longTest } from "../../effort.ts";
import {
  finish,
  type RegressionRun,
  SimulatorTests,
} from "../../simulation/simulator/simulator_tests.ts";

const GOSSIP = new SimulatorTests({
  name: "gossip",
  draw: drawGossipRun,
  begin: (options) => new GossipSimulation(options),
  countRows: ({ faults }) => listCountRows(faults),
  violations: (options, result) => checkGossipRun(options, result).violations,
});

/** A run without faults, but for some settings. */
function plain(seed: number, change: Partial<GossipSimulationOptions>): GossipSimulationOptions {
  return withDerivedDeadlines({ ...defaultGossipRun(seed), ...change });
}

/** What may be missing in a dozen runs: most have at most one of each. */
const SELDOM: readonly (keyof GossipFaultCounts)[] = [
  "drilled",
  "split",
  "overflowed",
  "swallowed",
  "overTcpLost",
  "displaced",
  "refused",
  "firewalls",
  "shortOutages",
];

longTest("a dozen networks keep what is promised whatever goes wrong", () => {
  const counts = zeroGossipFaultCounts();
  const runs = effort(14, 14);
  for (let seed = 1; seed <= runs; seed++) addFaultCounts(counts, GOSSIP.real(seed).faults);
  for (const [kind, count] of Object.entries(counts) as [keyof GossipFaultCounts, number][]) {
    assert.ok(count >= (SELDOM.includes(kind) ? 0 : 5), `${kind} happened ${count} times`);
  }
});

GOSSIP.testOtherSeeds(effort(2));
GOSSIP.testRepetition([2, 4, 8]);

Deno.test("a process is down from its end to the next beginning", () => {
  for (let seed = 1; seed <= effort(8); seed++) {
    const { spans, faults, history } = GOSSIP.real(seed);
    const down = spans.filter(({ kind }) => kind === "crash" || kind === "leave");
    assert.equal(down.length, faults.crashed + faults.left, `seed ${seed}`);
    const seen = (name: "began" | "ended", process: number | null, at: number | null) =>
      history.events.some(({ event, node, at: when }) =>
        event === name && node === process && when === at
      );
    for (const { process, at, end } of down) {
      assert.ok(seen("ended", process, at), `seed ${seed}: ${process} at ${at}`);
      if (end !== null) {
        assert.ok(seen("began", process, end), `seed ${seed}: ${process} at ${end}`);
      }
    }
    assert.equal(spans.filter(({ kind }) => kind === "cut").length, faults.partitions);
  }
});

longTest("without faults all hear everything in a few hops, and nothing else happens", () => {
  for (const nodes of [2, 3, 6, 12]) {
    const { faults } = GOSSIP.runClean(plain(1, { nodes }));
    const { said, heard, supplied, told, toReach, unreached, ...others } = faults;
    assert.ok(said >= nodes && heard === said * (nodes - 1), `${said} said, ${heard} heard`);
    assert.ok(toReach > 0 && unreached <= supplied && told >= heard - supplied);
    assert.ok(Object.values(others).every((count) => count === 0), JSON.stringify(others));
  }
});

longTest("each mode delivers rumors to all nodes", () => {
  for (const mode of ["push", "pull", "push-pull"] as const) {
    for (const reaction of ["feedback", "blind"] as const) {
      for (const stop of ["counter", "coin"] as const) {
        GOSSIP.runClean(plain(1, { nodes: 5, mode, reaction, stop, antiEntropyMs: 2000 }));
      }
    }
  }
});

Deno.test("each shape uses exactly its own links", () => {
  const shapes = {
    line: "01 12 23 34",
    ring: "01 04 12 23 34",
    tree: "01 02 13 14",
    star: "01 02 03 04",
  };
  for (const shape of GRAPH_SHAPES) {
    const { links } = GOSSIP.runClean(plain(1, { nodes: 5, shape })).history;
    const used = links.filter(({ firstUsedAt }) => firstUsedAt < Infinity);
    assert.equal(used.map(({ ends }) => ends.toSorted().join("")).sort().join(" "), shapes[shape]);
  }
});

Deno.test("nodes with mixed settings deliver rumors to all nodes", () => {
  for (const seed of [1, 2, 3]) {
    const { faults } = GOSSIP.runClean(plain(seed, { mixedRate: 1, antiEntropyMs: 10_000 }));
    assert.ok(faults.supplied < 0.15 * faults.heard, "most rumors come by mongering");
  }
});

Deno.test("large rumors travel intact over connections, and are sent less often than small ones", () => {
  const { faults } = GOSSIP.runClean(plain(1, { largeRate: 1, nodes: 8 }));
  assert.ok(faults.overTcp >= faults.heard - faults.supplied, JSON.stringify(faults));
  assert.ok(faults.overTcp < faults.told, JSON.stringify(faults));
});

longTest("twenty nodes that were in two parts have the same lists 15 s after the healing", () => {
  const faults = { ...NO_GOSSIP_FAULTS, lossRate: 0.2, partitions: 1, partitionMaxMs: 60_000 };
  const counts = zeroGossipFaultCounts();
  const runs = effort(1);
  for (let seed = 1; seed <= runs; seed++) {
    const options = plain(seed, {
      nodes: 20,
      faults,
      faultPeriodMs: 40_000,
      meanRumorIntervalMs: 4000,
    });
    const { history, faults: happened } = GOSSIP.runClean({
      ...options,
      recoveryMs: 10_000,
      loadMs: 0,
      livenessMs: 5000,
    });
    addFaultCounts(counts, happened);
    const lists = history.finalStates.map((known) => known!.storedRumors.map(rumorKey).sort());
    for (const list of lists) assert.deepEqual(list, lists[0]);
  }
  assert.ok(counts.cut > 400 * runs && counts.supplied > 40 * runs, JSON.stringify(counts));
});

longTest("a third of the nodes crash again and again, and come back with nothing", () => {
  const faults = { ...NO_GOSSIP_FAULTS, outages: 5, downMaxMs: 3000 };
  const { faults: happened } = GOSSIP.runClean(
    plain(1, { nodes: 12, faults, faultPeriodMs: 30_000, meanRumorIntervalMs: 4000 }),
  );
  assert.ok(happened.crashed >= 12 && happened.supplied > 50, JSON.stringify(happened));
});

Deno.test("a paused node isn't reported down within the suspicion timeout", () => {
  const faults = { ...NO_GOSSIP_FAULTS, pauses: 20, pauseMaxMs: 3000 };
  const { faults: happened } = GOSSIP.runClean(
    plain(1, { nodes: 10, faults, faultPeriodMs: 60_000, meanRumorIntervalMs: 10_000 }),
  );
  assert.deepEqual([happened.paused, happened.falseAlarms], [20, 0]);
});

Deno.test("who has gone for good is seen to be gone, without a false alarm", () => {
  const faults = {
    ...NO_GOSSIP_FAULTS,
    permanentDepartures: 4,
    lossRate: 0.1,
    residualLossRate: 0.1,
  };
  const { history, faults: happened } = GOSSIP.runClean(plain(1, { nodes: 15, faults }));
  assert.equal(history.finalStates.filter((known) => known === null).length, 4);
  assert.ok(happened.refused > 0);
  assert.equal(happened.falseAlarms, 0);
});

longTest("without anti-entropy a residue is no violation, and it is reported", () => {
  const plainOptions = plain(1, { nodes: 20, k: 1, fanout: 1, antiEntropyMs: null });
  // Rumors are at rest long before the bound for all that chance may bring.
  const options = { ...plainOptions, livenessMs: 15_000 };
  const result = finish(new GossipSimulation(options));
  const { violations, optionalViolations } = checkGossipRun(options, result);
  assert.deepEqual(violations, []);
  assert.deepEqual(optionalViolations.map(({ property }) => property), ["everywhere"]);
  assert.match(optionalViolations[0]!.witness, /a residue of \d+\.\d\d %$/);
  // Demers et al. 1987, table 1: k = 1 misses 18 % of a thousand.
  const { toReach, unreached } = result.faults;
  assert.ok(unreached > 0.05 * toReach && unreached < 0.4 * toReach, `${unreached} of ${toReach}`);
});

longTest(
  "suspects-alone is caught by reachable on most seeds, and the real protocol passes",
  () => {
    const { makeNode, caughtBy } = GOSSIP_BUGS.get("suspects-alone")!;
    // Indirect probes and piggybacked updates nearly always hide this bug, so both are starved. One
    // firewall in three leaves a node a single link.
    const scenario = {
      nodes: 5,
      indirectProbes: 0,
      maxQueuedUpdates: 1,
      probeIntervalMs: 200,
      probeTimeoutMs: 100,
      suspicionMs: 1000,
      faultPeriodMs: 100,
      loadMs: 0,
      faults: { ...NO_GOSSIP_FAULTS, detectionTests: 0, firewalls: 60 },
    };
    const caughtSeeds = [1, 2, 3].filter((seed) => {
      const options = plain(seed, { ...scenario, makeNode });
      return checkGossipRun(options, finish(new GossipSimulation(options))).violations.some(
        ({ property, witness }) =>
          property === caughtBy && /although others reached it/.test(witness),
      );
    });
    assert.ok(caughtSeeds.length >= 2, `only on the seeds ${caughtSeeds}`);
    GOSSIP.runClean(plain(caughtSeeds[0], scenario), `seed ${caughtSeeds[0]}`);
  },
);

const SWARM_BUGS = new Map([...GOSSIP_BUGS].filter(([name]) => name !== "suspects-alone"));

GOSSIP.testBugs(SWARM_BUGS, { from: 2, runs: 300 }, ({ makeNode }) => ({ makeNode }), {
  "never-stops": { witness: /^node \d+ was still spreading \d+ rumors? at the end/ },
  "forgets-seen": {
    witness: /^node \d+ heard rumor \d+ of node \d+ .* again at .* s, after hearing it/,
  },
  "no-anti-entropy": {
    witness: /hadn't received it; \d+ of \d+ rumors hadn't reached all nodes, a residue/,
  },
  "highest-only": {
    witness: /hadn't received it; \d+ of \d+ rumors hadn't reached all nodes, a residue/,
  },
  "cuts-long-rumors": {
    witness: /^node \d+ received rumor \d+ .* with a different text$/,
    from: 16,
  },
  "keeps-everything": {
    witness: /^at the end, the list of node \d+ had \d+ rumors of \d+ bytes, which is too/,
    from: 13,
  },
  "tells-everybody": {
    witness: /^all nodes together sent rumor \d+ of node \d+ .* \d+ times, but at most/,
    from: 855,
  },
  "greets-again": {
    witness: /^node \d+ was notified at .* that node \d+ is up, as it already was$/,
  },
  "no-refutation": {
    witness: /^at the end, node \d+ did not see node \d+|^although there had been no faults since/,
    from: 6,
  },
  "no-rejoin": {
    witness: /^at the end, node \d+ did not see node \d+|^although there had been no faults since/,
    from: 14,
  },
  "gives-up-soon": { witness: /^at the end, node \d+ did not see node \d+/ },
  "goodbye-for-ever": { witness: /^at the end, node \d+ did not see node \d+/, from: 7 },
  "dead-at-once": {
    witness: /^although there had been no faults since .* s, node \d+ reported node \d+ as down/,
    from: 18,
  },
  "waits-for-ever": { witness: /^at the end, node \d+ saw node \d+.*, which was not up$/ },
  "refusal-is-proof": {
    witness: /although others reached it; .* a firewall that rejects/,
    from: 23,
  },
  "believes-reports": { witness: /although others reached it/, from: 79 },
  "forgets-firewall": { witness: /for the second time; .* a firewall that rejects TCP/, from: 292 },
  "keeps-seed-address": { witness: /^at the end, node \d+ did not see node \d+/, from: 73 },
  "forgets-seed-move": {
    witness: /^at the end, node \d+ did not see node \d+|^although there had been no faults since/,
    from: 75,
  },
  "never-asks-back": { witness: /didn't ask its partner for the rumors that it was missing$/ },
  "rare-exchanges": { witness: /hadn't started the exchange that was due .* at its interval$/ },
  "takes-shortcuts": {
    witness: /^node \d+ gossiped with node \d+ .* neither had added the other$/,
    from: 6,
  },
  "resets-ages": { witness: /^node \d+ started at .* and delivered rumor .* as new$/ },
  "names-no-receiver": { witness: /an unrelated node at the address of node \d+ took node/ },
  "trusts-names": { witness: /an unrelated node at the address of node \d+ took node/ },
  "ready-at-once": { witness: /node \d+ was ready without rumor/ },
  "no-handover": { witness: /a rolling restart had lost rumor/ },
});

const FOUND: readonly RegressionRun<GossipSimulationOptions>[] = [
  {
    // The rumor stayed hot although it was dropped on arrival, so the network wasn't quiescent for
    // a minute.
    title: "a rumor is larger than all that may be kept",
    seeds: [1, 2, 3],
    options: { nodes: 4, k: 1, keepBytes: 5000, largeRate: 0.3, antiEntropyMs: 500 },
  },
  {
    // The bound on tellings counted only the rounds in which a rumor is hot.
    title: "a leaving node repeats a rumor for longer than rumors stay hot",
    seeds: [1, 2, 3],
    options: {
      nodes: 3,
      fanout: 1,
      intervalMs: 560,
      maxHotMs: 600,
      meanRumorIntervalMs: 200,
      faultPeriodMs: 6000,
      largeRate: 0.3,
      faults: { ...NO_GOSSIP_FAULTS, lossRate: 0.9, leaves: 3, pauseMaxMs: 0, clogMaxMs: 0 },
    },
  },
];

GOSSIP.testRegressions(FOUND, plain);

Deno.test("a run goes on if a rumor turns up just before its end", () => {
  const options = plain(1, { nodes: 3, faultPeriodMs: 1000, loadMs: 0 });
  const { virtualMs: endMs } = finish(new GossipSimulation(options));
  const simulation = new GossipSimulation(options);
  // The same happens when a rumor that all nodes have evicted is still in flight.
  simulation.time.at(endMs - 0.01, () => simulation.nodes[0].say("late"));
  const result = finish(simulation);
  assert.deepEqual(checkGossipRun(options, result).violations, []);
  assert.ok(result.virtualMs > endMs);
});
