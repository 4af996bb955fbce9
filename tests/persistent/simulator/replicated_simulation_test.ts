/**
 * The simulator of persistent multicast on a replicated store: the campaign that CI runs,
 * determinism, and the detection of each planted bug.
 */

import assert from "node:assert/strict";
import {
  defaultPersistentRun,
  findPersistentViolations,
  listCountRows,
} from "../../../src/persistent/cli/persistent_run.ts";
import { REPLICATION_COVERAGE_POINTS } from "../../../src/persistent/protocol/coverage.ts";
import { PERSISTENT_BUGS } from "../../../src/persistent/simulator/persistent_bugs.ts";
import { PersistentSimulation } from "../../../src/persistent/simulator/persistent_simulation.ts";
import {
  NO_PERSISTENT_FAULTS,
  noPersistentFaultCounts,
  type PersistentFaults,
  type PersistentSimulationOptions,
} from "../../../src/persistent/simulator/persistent_simulation_options.ts";
import { drawReplicatedRun } from "../../../src/persistent/simulator/replication/replication_swarm.ts";
import { addFaultCounts } from "../../../src/simulation/simulator/faults.ts";
import { effort, longTest } from "../../effort.ts";
import { finish, SimulatorTests } from "../../simulation/simulator/simulator_tests.ts";

const REPLICATED = new SimulatorTests({
  name: "persistent --servers 3 --coordinators 3",
  draw: (seed): PersistentSimulationOptions => ({
    ...drawReplicatedRun(seed),
    coordinators: 3,
    servers: 3,
  }),
  begin: (options) => new PersistentSimulation(options),
  countRows: ({ faults }) => listCountRows(faults),
  violations: (_, result) => findPersistentViolations(result),
});

/** Three coordinators on three servers, with only these faults. */
function plainRun(seed: number, faults: Partial<PersistentFaults>): PersistentSimulationOptions {
  return {
    ...defaultPersistentRun(seed),
    coordinators: 3,
    servers: 3,
    faultPeriodMs: 1500,
    disconnectRate: 0,
    deregisterRate: 0,
    faults: { ...NO_PERSISTENT_FAULTS, ...faults },
  };
}

/**
 * Faults that only occur with a file. Servers also add delays, so a reconnect almost never takes
 * exactly td.
 */
const FILE_ONLY_FAULTS = [
  "restores",
  "recordedRestores",
  "deletions",
  "returnsAtTd",
  "slowLinks",
  "lost",
];

longTest("dozens of replicated groups keep their guarantees under all faults", () => {
  const faults = noPersistentFaultCounts();
  const coveragePoints = Object.values(REPLICATION_COVERAGE_POINTS);
  const before = coveragePoints.map(({ hits }) => hits);
  const unreached = () => coveragePoints.filter(({ hits }, i) => hits === before[i]);
  for (let seed = 1; seed <= effort(110, 110) || seed <= 400 && unreached().length > 0; seed++) {
    addFaultCounts(faults, REPLICATED.real(seed).faults);
  }
  const never = Object.entries(faults).filter(([, count]) => count === 0).map(([kind]) => kind);
  assert.deepEqual(never.filter((kind) => !FILE_ONLY_FAULTS.includes(kind)), []);
  assert.deepEqual(unreached(), []);
});

REPLICATED.testOtherSeeds(effort(10));
REPLICATED.testRepetition([1, 2, 3, 4, 5]);

Deno.test("without faults, the first leader stays and all messages are sent", () => {
  const { stored, history } = REPLICATED.runClean({ ...plainRun(1, {}), faultPeriodMs: 5000 });
  assert.equal(stored, 150);
  assert.equal(history.terms?.length, 1);
});

Deno.test("a power cut loses acknowledged messages unless the servers sync", () => {
  for (const seed of [2, 3, 4]) {
    assert.equal(REPLICATED.runClean(plainRun(seed, { powerCuts: 1 })).faults.powerCuts, 1);
    const run = new PersistentSimulation(plainRun(seed, { powerCuts: 1, isSynced: false }));
    assert.equal(findPersistentViolations(finish(run))[0]?.property, "durable");
  }
});

const ON_SERVERS = new Map(PERSISTENT_BUGS.entries().filter(([, bug]) => bug.needsServers));

REPLICATED.testBugs(ON_SERVERS, { from: 1, runs: 500 }, ({ makers }) => ({ makers }), {
  "append-without-index": { witness: /^message \d+ of . follows message \d+$/, from: 6 },
  "answer-before-stored": { witness: /^. got an acknowledgement for message \d+, which is/ },
  "deposed-leader-refuses": {
    witness: /^coordinator \d answered a request that arrived \d+ ms/,
    from: 53,
  },
  "deposed-leader-tells-status": { witness: /^coordinator \d answered a status request/, from: 12 },
  "lagging-taken-for-deleted": { witness: /^. is online and never got message \d+$/, from: 11 },
  "leader-keeps-old-address": {
    witness: /coordinator \d relays to .*, the leader's old address/,
    from: 25,
  },
  "purge-unnoticed": {
    witness: /^the log of . names another store without recording a restore$/,
    from: 92,
  },
  "members-only-in-stream": {
    witness: /^the log of . records a restore, but there was none$/,
    from: 172,
  },
  "trimmed-taken-for-failure": { witness: /had healed: no coordinator is the leader$/, from: 87 },
  "snapshot-restore-unrecorded": {
    witness: /^the log of . doesn't record a restore that the store/,
    from: 161,
  },
  "full-store-without-reserve": { witness: /had healed: no coordinator is the leader$/, from: 18 },
  "own-clock": { witness: /^the group's time jumped (ahead|back) by \d+ ms when coordinator \d/ },
});
