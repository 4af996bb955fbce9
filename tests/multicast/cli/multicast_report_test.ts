import assert from "node:assert/strict";
import { Terminal } from "../../../src/cli/terminal/terminal.ts";
import { BUILD_DESCRIPTION } from "../../../src/cli/version.ts";
import { buildReportFromLogs } from "../../../src/compare/cli/logged_report.ts";
import type { NetworkTrace } from "../../../src/history/network_trace.ts";
import type { Run } from "../../../src/history/run.ts";
import { checkRun } from "../../../src/multicast/checkers/check_run.ts";
import {
  buildMulticastReport,
  buildRunReport,
} from "../../../src/multicast/cli/multicast_report.ts";
import { INTERRUPTED_PROBLEM } from "../../../src/multicast/cli/cut_short.ts";
import { checkLoggedRun } from "../../../src/multicast/cli/run_verdicts.ts";
import { buildRunSummary } from "../../../src/multicast/cli/summarize_run.ts";
import { readRuns } from "../../../src/multicast/host/log_directory.ts";
import type { MulticastRunReport } from "../../../src/report/report_data.ts";
import { FakeStreams } from "../../cli/fake_streams.ts";
import { inFolder } from "../../cli/reports.ts";
import { ioTest } from "../../permissions.ts";
import { runOf } from "../checkers/script.ts";

const MADE = { version: "1.2.3", command: null, facts: [] };

/** Returns a run's section of a report, and its summary. */
async function reportOn(
  run: Run,
  problems: string[] = [],
  trace: NetworkTrace | null = null,
): Promise<[MulticastRunReport, string[]]> {
  const checkResult = checkRun(run);
  const summary = buildRunSummary({
    order: "lamport",
    peers: run.processes,
    messagesPerPeer: 1,
    latencyOf: "last-delivery",
    measuresRate: false,
  }, checkResult);
  const names = Array.from({ length: run.processes }, (_, process) => `p${process}`);
  const order = await buildRunReport({
    summary,
    checkResult,
    run,
    names,
    problems,
    regions: [],
    delays: null,
    trace,
  });
  return [order, [...buildMulticastReport([order], MADE).summary]];
}

Deno.test("Lamport's clock condition is among the verdicts only if it is violated", async () => {
  const [broken] = await reportOn(runOf(["m1@5+1 d0:1@6+2", "r0:1@3+2 d0:1@4+3"]));
  const clock = broken.verdicts.find(({ property }) => property === "clock");
  assert.deepEqual([clock?.outcome, clock?.isPromised], ["violated", false]);
  assert.match(clock!.sentence!, /process 1/);
  assert.ok(clock!.violatingDeliveries.length > 0);
  const [kept] = await reportOn(runOf(["m1@5+1 d0:1@6+2", "r0:1@6+2 d0:1@7+3"]));
  assert.ok(!kept.verdicts.some(({ property }) => property === "clock"));
});

Deno.test("the title describes runs that are alike, and counts others", async () => {
  const [two] = await reportOn(runOf(["m1 d0:1", "d0:1"]));
  const [three] = await reportOn(runOf(["m1 d0:1", "d0:1", "d0:1"]));
  assert.equal(buildMulticastReport([two, two], MADE).title, "2 processes, 1 message each");
  assert.equal(buildMulticastReport([two, three], MADE).title, "2 runs");
  const [again] = await reportOn({ ...runOf(["m1 d0:1", "", ""]), returns: new Map([[2, 1]]) });
  assert.equal(buildMulticastReport([again], MADE).title, "2 processes, 1 message each");
});

Deno.test("of many processes that have something the matter, five are named", async () => {
  const six = [0, 1, 2, 3, 4, 5];
  const run = runOf(["m1 d0:1", ...six.map(() => "r0:1 d0:1")], six.map((process) => process + 1));
  const [, summary] = await reportOn(run, six.map((process) => `process ${process} is gone`));
  assert.equal(summary.filter((sentence) => sentence.endsWith(" is gone.")).length, 5);
  const incomplete = (sentences: string[]) =>
    sentences.find((sentence) => /only partly known/.test(sentence));
  assert.match(
    incomplete(summary)!,
    /what p1, p2, p3, p4, p5 and 1 others? did is only partly known: they /,
  );
  const five = runOf(["m1 d0:1", ...six.map(() => "r0:1 d0:1")], [1, 2, 3, 4, 5]);
  assert.match(
    incomplete((await reportOn(five))[1])!,
    /what p1, p2, p3, p4 and p5 did is only partly known: they /,
  );
});

ioTest(
  "a report on logs names the version that made them, where one is noted",
  () =>
    inFolder(async (folder) => {
      const terminal = new Terminal({ command: "mpcomm report", streams: new FakeStreams() });
      const versionOf = async () => {
        const runs = await readRuns(folder);
        const judged = runs.map((run) => checkLoggedRun(run));
        return (await buildReportFromLogs(judged, terminal, { dir: folder })).provenance.version;
      };
      const multicast = { event: "multicast", process: 0, seq: 1 };
      await Deno.writeTextFile(`${folder}/0.jsonl`, `${JSON.stringify(multicast)}\n`);
      assert.equal(await versionOf(), BUILD_DESCRIPTION);
      const facts = { processes: 1, incomplete: [], latencyOf: "own-delivery", version: "0.0.9" };
      await Deno.writeTextFile(`${folder}/run.json`, JSON.stringify(facts));
      assert.equal(await versionOf(), "0.0.9");
    }),
);

Deno.test("the report of an interrupted run says so, and doesn't summarize it as complete", async () => {
  const cutShort = `lamport: ${INTERRUPTED_PROBLEM}.`;
  const kept = runOf(["m1+1 d0:1+2", "r0:1+3 d0:1+3"]);
  const [first, [same]] = await reportOn(kept);
  assert.match(same!, /^With lamport, both processes delivered/);
  const [cut, summary] = await reportOn(kept, [INTERRUPTED_PROBLEM]);
  assert.deepEqual(summary, [cutShort]);
  assert.deepEqual(buildMulticastReport([first, cut], MADE).summary, [cutShort, same]);
  // That a promise was broken is true all the same.
  const broken = runOf(["m1+1 d0:1+2 r1:1+3 d1:1+3", "m1+1 d1:1+2 r0:1+3 d0:1+3"]);
  assert.deepEqual((await reportOn(broken, [INTERRUPTED_PROBLEM]))[1], [
    cutShort,
    "With lamport, a promised property was violated: total order.",
    "0:1 is message 1 of process 0.",
  ]);
});

Deno.test("only crashes without a following view change are reported separately", async () => {
  const run = runOf(["m1+1 d0:1+2", "r0:1+2 d0:1+3 m1+8 d1:1+9"], [0, 1]);
  const view = { restored: 0, since: 1, at: 1 };
  const left = [{ process: 0, why: "ended" }] as const;
  run.journals.get(1)!.recordView({ ...view, after: 0, number: 1, members: [0, 1], left: [] });
  run.journals.get(1)!.recordView({ ...view, after: 2, number: 2, members: [1], left });
  const [, summary] = await reportOn(run, [], {
    flights: [],
    left: 0,
    healedAt: null,
    faults: [0, 1].map((process) => {
      return { kind: "crash", process, links: [], at: 5 + 6 * process, end: null };
    }),
  });
  assert.deepEqual(summary.slice(-2), [
    "lamport: p1 crashed after 10.0 ms.",
    "lamport: no process is known to have finished the run.",
  ]);
  assert.match(summary.join(), /process 0 crashed/);
});

Deno.test("a crash that blocked all processes is reported, and missing messages aren't a disagreement", async () => {
  const run = runOf(["m1+10 d0:1+20 m2+30", "r0:1+15", "r0:1+15 d0:1+25"], [0, 1, 2]);
  const links = { process: 1, links: [], end: null };
  const trace = (at: number): NetworkTrace => ({
    flights: [],
    left: 0,
    healedAt: null,
    faults: [{ kind: "crash", at, ...links }],
  });
  const [{ summary: event }, summary] = await reportOn(run, [], trace(17));
  assert.ok(event.lost! > 0 && event.roundsOutOfOrder === 0);
  assert.deepEqual(summary, [
    "lamport: p1 crashed after 7.0 ms.",
    "lamport: no process is known to have finished the run, because the others waited for those that had crashed.",
    "0:2 is message 2 of process 0.",
  ]);
  const [, nothing] = await reportOn(runOf(["m1+10", ""], [0, 1]), [], trace(2));
  assert.equal(nothing[0], "lamport: p1 crashed at the start.");
  assert.equal(nothing.at(-2), "lamport: nothing was delivered.");
  // Disorder is no matter of time.
  const disorder = runOf(["m1+1 d0:1+2 d1:1+3", "m1+1 d1:1+2 d0:1+3"], [0, 1]);
  assert.match((await reportOn(disorder))[1].join(), /disagreed in 2 of 2 rounds/);
});
