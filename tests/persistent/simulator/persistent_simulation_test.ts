/**
 * The simulator of persistent multicast: the campaign that CI runs, determinism, and the detection
 * of each planted bug.
 */

import assert from "node:assert/strict";
import {
  defaultPersistentRun,
  findPersistentViolations,
  listCountRows,
} from "../../../src/persistent/cli/persistent_run.ts";
import { PERSISTENT_BUGS } from "../../../src/persistent/simulator/persistent_bugs.ts";
import { PersistentSimulation } from "../../../src/persistent/simulator/persistent_simulation.ts";
import {
  NO_PERSISTENT_FAULTS,
  noPersistentFaultCounts,
} from "../../../src/persistent/simulator/persistent_simulation_options.ts";
import { drawPersistentRun } from "../../../src/persistent/simulator/persistent_swarm.ts";
import { noReplicationFaultCounts } from "../../../src/persistent/simulator/replication/replication_options.ts";
import { addFaultCounts } from "../../../src/simulation/simulator/faults.ts";
import { effort, longTest } from "../../effort.ts";
import { finish, SimulatorTests } from "../../simulation/simulator/simulator_tests.ts";

const PERSISTENT = new SimulatorTests({
  name: "persistent",
  draw: drawPersistentRun,
  begin: (options) => new PersistentSimulation(options),
  countRows: ({ faults }) => listCountRows(faults),
  violations: (_, result) => findPersistentViolations(result),
});

longTest("hundreds of groups keep their guarantees under all faults", () => {
  const faults = noPersistentFaultCounts();
  let stored = 0;
  let logged = 0;
  const runs = effort(400, 400);
  for (let seed = 1; seed <= runs; seed++) {
    const result = PERSISTENT.real(seed);
    addFaultCounts(faults, result.faults);
    stored += result.stored;
    logged += result.logged;
  }
  for (const [kind, count] of Object.entries(faults)) {
    if (kind in noReplicationFaultCounts()) continue;
    if (kind === "slowLinks" || kind === "lost") continue; // Only options cause these.
    assert.ok(count >= runs / 10, `${kind} happened ${count} times`);
  }
  assert.ok(stored >= 10 * runs && logged >= 2 * stored, `${stored} stored, ${logged} logged`);
});

PERSISTENT.testOtherSeeds(effort(25));
PERSISTENT.testRepetition(Array.from({ length: 20 }, (_, i) => i + 1));

Deno.test("each crash and pause has its span, and each event its time", () => {
  for (let seed = 1; seed <= effort(25); seed++) {
    const { spans, faults, history, eventTimes } = PERSISTENT.real(seed);
    const count = (kind: string, isCoordinator: boolean) =>
      spans.filter((span) => span.kind === kind && (span.process === null) === isCoordinator)
        .length;
    assert.equal(count("crash", true), faults.coordinatorCrashes, `seed ${seed}`);
    assert.equal(count("crash", false), faults.participantCrashes, `seed ${seed}`);
    assert.equal(count("pause", false), faults.paused, `seed ${seed}`);
    assert.equal(count("pause", true), faults.coordinatorSleeps, `seed ${seed}`);
    assert.equal(count("clock", true), faults.clockSteps, `seed ${seed}`);
    assert.equal(count("restore", true), faults.restores, `seed ${seed}`);
    assert.equal(count("deletion", true), faults.deletions, `seed ${seed}`);
    assert.equal(eventTimes.length, history.events.length);
    assert.ok(eventTimes.every((at, i) => i === 0 || at >= eventTimes[i - 1]!));
  }
});

Deno.test("without faults, all messages are sent and delivered", () => {
  const result = finish(
    new PersistentSimulation({
      ...defaultPersistentRun(1),
      disconnectRate: 0,
      deregisterRate: 0,
    }),
  );
  assert.deepEqual(findPersistentViolations(result), []);
  assert.equal(result.stored, 150);
  assert.ok(result.logged >= 440, `${result.logged}`); // Members that registered later missed a few.
  assert.deepEqual(result.faults, noPersistentFaultCounts());
});

const WITH_FILE = new Map(PERSISTENT_BUGS.entries().filter(([, bug]) => !bug.needsServers));

PERSISTENT.testBugs(WITH_FILE, { from: 1, runs: 200 }, ({ makers }) => ({ makers }), {
  "ack-before-commit": {
    witness: /^. got an acknowledgement for message \d+, which is/,
  },
  "online-before-replay": { witness: /^the log of . has message \d+ after message \d+$/ },
  "seconds-instead-of-milliseconds": { witness: /^. got message \d+, which it shouldn't get$/ },
  "dedup-forgotten": { witness: /^the log of . has message \d+ twice$/ },
  "ack-before-log": { witness: /^. is online and never got message \d+$/, from: 30 },
  "retry-stored-twice": { witness: /^message \d+ of . is also stored as message \d+$/ },
  "late-retry-stored-twice": {
    witness: /^message \d+ of . is also stored as message \d+$/,
    from: 6,
  },
  "td-as-count": { witness: /^. is online and never got message \d+$/ },
  "replay-to-old-port": { witness: /^. is online and never got message \d+$/ },
  "sender-left-out": { witness: /^. is online and never got message \d+$/ },
  "clock-goes-back": {
    witness: /^message \d+ of . has time \d+, but the previous message has time \d+$/,
    from: 42,
  },
  "received-taken-for-logged": {
    witness: /^. is online and never got message \d+$/,
    from: 16,
  },
  "answers-pruned-with-messages": {
    witness: /^message \d+ of . is also stored as message \d+$/,
  },
  "window-freed-by-page": { witness: /^. is online and never got message \d+$/, from: 7 },
  "refusal-taken-for-exit": { witness: /^. is online and never got message \d+$/, from: 71 },
  "new-address-untold": { witness: /^. is online and never got message \d+$/, from: 21 },
  "silent-connection-kept": { witness: /^. is online and never got message \d+$/, from: 21 },
  "no-fencing": { witness: / of . took effect after a later request$/ },
  "tokens-repeat-after-restart": {
    witness: / of . took effect (after a later request|without the one before it)$/,
    from: 1062,
  },
  "no-epochs": {
    witness: /^the log of . doesn't record that a restore lost its message \d+$/,
    from: 42,
  },
  "restore-replays-from-cursor": { witness: /^the log of . has message \d+ twice$/, from: 12 },
  "no-readmission": {
    witness: /^. was forgotten in a restore, and never got message \d+$/,
    from: 39,
  },
  "revived-member-kept": { witness: /^. got message \d+, which it shouldn't get$/, from: 255 },
  "gap-stalls-member": { witness: /^. is online and never got message \d+$/ },
  "gap-skipped-silently": { witness: /^. is online and never got message \d+$/ },
});

Deno.test("faults that would outlast the run end with the fault period", () => {
  for (let seed = 1; seed <= 6; seed++) {
    PERSISTENT.runClean({
      ...defaultPersistentRun(seed),
      tdMs: 120_000,
      intervalMaxMs: 1000,
      faults: {
        ...NO_PERSISTENT_FAULTS,
        breakRate: 0.05,
        coordinatorCrashes: 1,
        participantCrashes: 3,
        downMaxMs: 120_000,
        coordinatorSleeps: 1,
        sleepMaxMs: 3_000_000,
        pauses: 3,
        pauseMaxMs: 300_000,
        storeFailures: 2,
        storeFailureMaxMs: 600_000,
      },
    }, `seed ${seed}`);
  }
});
