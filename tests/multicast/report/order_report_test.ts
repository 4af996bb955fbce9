import assert from "node:assert/strict";
import { Journal } from "../../../src/history/journal.ts";
import type { Flight, NetworkTrace } from "../../../src/history/network_trace.ts";
import type { Run } from "../../../src/history/run.ts";
import {
  buildOrderReport,
  MAX_REPORT_EVENTS,
  MAX_REPORT_ROUNDS,
  traceExcerpt,
} from "../../../src/multicast/report/order_report.ts";
import { unpackLog, unpackMatrix } from "../../../src/report/packed_log.ts";
import type { ReportedVerdict, ViolatingDelivery } from "../../../src/report/report_data.ts";
import type { RunSummary } from "../../../src/report/run_event.ts";
import { runOf } from "../checkers/script.ts";

const summary = { order: "lamport", latencyOf: "last-delivery" } as RunSummary;

function verdict(
  property: string,
  isPromised: boolean,
  ...violatingDeliveries: ViolatingDelivery[]
) {
  const outcome = violatingDeliveries.length === 0 ? "holds" : "violated";
  return {
    property,
    outcome,
    isPromised,
    sentence: null,
    reason: null,
    violatingDeliveries,
  } as const;
}

function report(run: Run, ...verdicts: ReportedVerdict[]) {
  const names = ["ann", null];
  const regions = ["eu", null];
  return buildOrderReport({ summary, verdicts, run, names, regions, delays: null, trace: null });
}

/** Two processes that deliver the given numbers of process 0's messages. */
function longRun(messages: number): Run {
  const journals = [new Journal(0), new Journal(1)];
  for (let seq = 1; seq <= messages; seq++) {
    journals[0]!.multicast(seq, seq, seq, 1);
    journals[0]!.deliver(0, seq, seq, seq + 0.2);
    journals[1]!.receive(0, seq, seq, seq + 0.1);
    journals[1]!.deliver(0, seq, seq, seq + 0.3);
  }
  return { processes: 2, journals: new Map(journals.entries()), incomplete: new Set() };
}

Deno.test("a report lists the processes", async () => {
  const { processes } = await report(runOf(["m1", "r0:1", null], [1]));
  assert.deepEqual(processes, [
    { name: "ann", region: "eu", isComplete: true, hasLog: true },
    { name: "p1", region: null, isComplete: false, hasLog: true },
    { name: "p2", region: null, isComplete: false, hasLog: false },
  ]);
});

Deno.test("a short run is in the report as a whole", async () => {
  const { log, matrix } = await report(runOf(["m1+9 d0:1+9", "r0:1+9 d0:1+10", null]));
  const { base64, ...rest } = log!;
  assert.deepEqual(rest, { total: 4, first: 0, count: 4, startAt: 9, deliveredBefore: [0, 0, 0] });
  assert.deepEqual([...(await unpackLog({ count: 4, base64 })).kind], [0, 2, 1, 2]);
  assert.deepEqual([matrix!.total, matrix!.first, matrix!.count], [1, 0, 1]);
  const rounds = await unpackMatrix(matrix!, 3);
  assert.deepEqual(rounds.map(({ sender, seq }) => [[...sender], [...seq]]), [
    [[0], [1]],
    [[0], [1]],
    [[], []],
  ]);
});

Deno.test("a run without logs has no charts", async () => {
  const { log, matrix, latency } = await report(runOf([null, null]));
  assert.deepEqual([log, matrix, latency], [null, null, null]);
});

Deno.test("a long run's report has its beginning, or the events around the first violation", async () => {
  const run = longRun(10_000);
  const at = (position: number) => ({ process: 1, position, message: `0:${position + 1}` });
  const whole = await report(run, verdict("total", true));
  assert.deepEqual([whole.log!.first, whole.log!.count, whole.log!.total], [
    0,
    MAX_REPORT_EVENTS,
    40_000,
  ]);
  assert.deepEqual([whole.matrix!.first, whole.matrix!.count], [0, MAX_REPORT_ROUNDS]);

  const broken = [verdict("causal", false, at(9)), verdict("total", true, at(8999))];
  const { log, matrix } = await report(run, ...broken);
  assert.equal(log!.first, 10_000, "the window can't start later");
  assert.deepEqual(log!.deliveredBefore, [2500, 2500]);
  assert.equal(matrix!.first, 5000);
  const [, other] = await unpackMatrix(matrix!, 2);
  assert.equal(other!.seq[8999 - 5000], 9000);
  const events = await unpackLog(log!);
  assert.ok(events.seq.some((seq, i) => seq === 9000 && events.process[i] === 1));

  const early = await report(run, verdict("causal", false, at(9)), verdict("total", true));
  assert.equal(early.log!.first, 0);
  const middle = await report(longRun(20_000), verdict("total", true, at(9999)));
  assert.equal(middle.log!.first, 39_999 - MAX_REPORT_EVENTS / 3);
});

Deno.test("an undelivered message is shown at its multicast", async () => {
  const run = longRun(20_000);
  const lost = { process: 1, position: -1, message: "0:10000" };
  assert.equal((await report(run, verdict("agreement", true, lost))).log!.first, 39_996 - 10_000);
  const unknown = { process: 1, position: -1, message: "1:9" };
  assert.equal((await report(run, verdict("agreement", true, unknown))).log!.first, 0);
  const clock = { process: 1, position: 20_000, message: "0:10001" };
  assert.equal((await report(run, verdict("clock", true, clock))).log!.first, 40_001 - 10_000);
});

function flight(seq: number, sentAt: number, arrivedAt: number | null): Flight {
  const outcome = arrivedAt === null ? "lost" : "arrived";
  const isDefault = { isRetransmission: false, isDuplicate: false };
  return { from: 0, to: 1, sender: 0, seq, sentAt, arrivedAt, outcome, ...isDefault };
}

Deno.test("a trace window has the datagrams in flight during it, and counts the rest", () => {
  const trace: NetworkTrace = {
    flights: [
      flight(1, 10, 19),
      flight(2, 10, 20),
      flight(3, 19, null),
      flight(4, 25, null),
      flight(5, 1, 100),
      flight(6, 30, 35),
      flight(7, 31, 32),
    ],
    left: 5,
    faults: [{ kind: "crash", process: 0, links: [], at: 3, end: null }],
    healedAt: 8,
  };
  const part = traceExcerpt(trace, 20, 30);
  assert.deepEqual(part.flights.map(({ seq }) => seq), [2, 4, 5, 6]);
  assert.equal(part.left, 8);
  assert.deepEqual([part.faults, part.healedAt], [trace.faults, 8]);
  assert.deepEqual(traceExcerpt(trace, -Infinity, Infinity), trace);
});

Deno.test("of a long run whose group changes, the first change is in the report", async () => {
  const run = longRun(3 * MAX_REPORT_EVENTS / 4);
  const view = { after: 0, restored: 0, number: 1, members: [0, 1], left: [], since: 0, at: 0 };
  const at = MAX_REPORT_EVENTS / 2 + 0.5;
  const change = { ...view, number: 2, members: [0], after: 2 * Math.floor(at), since: at, at };
  for (const journal of run.journals.values()) journal.recordView(view);
  assert.equal((await report(run)).views, undefined);
  run.journals.get(0)!.recordView(change);
  const { views, log } = await report({ ...run, returns: new Map([[1, 0]]) });
  const { position } = views![1]!.installations[0]!;
  assert.ok(log!.first > 0 && log!.first < position && position < log!.first + log!.count);
});
