import assert from "node:assert/strict";
import type { Experiment } from "../../../src/compare/cli/format_experiment.ts";
import { SavedRuns } from "../../../src/compare/cli/saved_runs.ts";
import type { ComparedRun } from "../../../src/compare/host/comparison.ts";
import { checkLoggedRun } from "../../../src/multicast/cli/run_verdicts.ts";
import { readRuns, readTrace } from "../../../src/multicast/host/log_directory.ts";
import { inFolder } from "../../cli/reports.ts";
import { runOf } from "../../multicast/checkers/script.ts";
import { ioTest } from "../../permissions.ts";

const EXPERIMENT: Experiment = {
  peers: 3,
  messages: 1,
  order: ["fifo"],
  sequencer: undefined,
  interval: { minMs: 0, maxMs: 0 },
  payloadBytes: 100,
  timeoutMs: 1000,
  log: "full",
  outstanding: 4,
  senders: 2,
  seed: 7,
  warmUp: 0,
};

const COMPARED: ComparedRun = {
  expiredDeadline: null,
  run: runOf([
    "m1+1 d0:1+2 r1:1+4 d1:1+5",
    "m1+1 d1:1+2 r0:1+4 d0:1+5",
    "r0:1+3 d0:1+4 r1:1+5 d1:1+6",
  ]),
  names: ["a", "b", "c"],
  digests: null,
  sequencer: null,
  latencyOf: "last-delivery",
  regions: ["eu", null, "us"],
  delays: [[null, 1, 2], [3, null, 4], [5, 6, null]],
  traffic: { datagrams: 12, bytes: 345 },
  malformed: 0,
  clockJumpMs: 3_600_250,
  overflowDrops: 9,
  paths: [{
    from: 0,
    to: 1,
    roundTripMs: 3,
    bytesPerSecond: 1e6,
    lostRate: 0,
    datagramBytes: 1400,
    limitedBy: "path",
  }],
  busyRates: [0.5, null, null],
  corrupted: new Map([[1, 2]]),
  exitedProcesses: new Set([1]),
  trace: {
    flights: [],
    left: 0,
    healedAt: null,
    faults: [
      { kind: "crash", process: 1, links: [], at: 3, end: null },
      { kind: "partition", process: null, links: [{ from: 0, to: 2 }], at: 4, end: 5.5 },
    ],
  },
  problems: [
    { process: 1, name: "b", reason: "is gone", isCulprit: true },
    { process: 2, name: "c", reason: "waits for process 1 (b)", isCulprit: false },
  ],
};

/** What is read of a run that was kept. */
async function keepAndRead(experiment: Experiment, compared: ComparedRun) {
  const read: Awaited<ReturnType<typeof readRuns>> = [];
  await inFolder(async (out) => {
    const manager = { host: "127.0.0.1", port: 7400 };
    const saved = new SavedRuns({ experiment, manager, out, report: undefined });
    const { checkResult, event } = checkLoggedRun({
      order: "fifo",
      directory: out,
      run: compared.run,
      damaged: new Set(),
      latencyOf: compared.latencyOf,
      metadata: {},
      problems: [],
      problemCount: 0,
      number: null,
      logNames: null,
      unobservedReason: null,
      uncheckableReason: null,
      ignoredKindCounts: new Map(),
      notes: { corrupted: [], ended: [], busyRates: [] } as never,
    });
    await saved.add({ order: "fifo", compared, checkResult, event });
    read.push(...await readRuns(out));
    assert.deepEqual(await readTrace(`${out}/fifo`, 3), compared.trace);
  });
  return read[0]!;
}

ioTest("run.json has all that a report on the logs needs", async () => {
  const { notes, latencyOf, metadata } = await keepAndRead(EXPERIMENT, COMPARED);
  assert.equal(latencyOf, "last-delivery");
  assert.deepEqual([metadata.order, metadata.seed, metadata.outstanding], ["fifo", 7, 4]);
  const { version, command, facts, ...others } = notes;
  assert.deepEqual(others, {
    messagesPerPeer: 1,
    senders: 2,
    isUnpaced: true,
    names: ["a", "b", "c"],
    regions: ["eu", null, "us"],
    delaysMs: COMPARED.delays,
    datagrams: 12,
    bytes: 345,
    clockJumpMs: 3_600_250,
    overflowed: 9,
    paths: COMPARED.paths,
    busyRates: [0.5, null, null],
    corrupted: [[1, 2]],
    ended: [1],
    problems: ["process 1 (b) is gone"],
  });
  assert.match(version!, /^\d+\.\d+\.\d+/);
  assert.match(command!, /^mpcomm compare --manager 127\.0\.0\.1:7400 --peers 3 .*--seed 7$/);
  assert.deepEqual(facts.filter(([name]) => name === "Senders"), [["Senders", "the first 2"]]);
});

ioTest(
  "run.json omits senders if all send, and corruption if there is none",
  async () => {
    const experiment = { ...EXPERIMENT, senders: undefined, interval: { minMs: 1, maxMs: 5 } };
    const { metadata, notes } = await keepAndRead(experiment, {
      ...COMPARED,
      clockJumpMs: 0,
      corrupted: new Map(),
      problems: [],
    });
    assert.ok(
      !("senders" in metadata) && !("corrupted" in metadata) && !("clockJumpMs" in metadata),
    );
    assert.equal(notes.isUnpaced, false);
  },
);
