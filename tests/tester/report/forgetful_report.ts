/** The report of a broadcast that sends each message once, and so loses some at a cut. */

import { describeSummary, summarize } from "../../../src/tester/report/run_summary.ts";
import { buildTestRunReport } from "../../../src/tester/report/test_run_report.ts";
import { type VirtualProgram, virtualRun } from "../protocol/virtual_run.ts";

/** What n1 writes to stderr. */
export const STDERR_LINE = "<img src=x onerror=alert(1)> </script> is only text";

/** Reads return the set only after `readingAt`, because long answers slow the test down. */
const forgetful = (shownAt: number): VirtualProgram => () => {
  const messages: number[] = [];
  return ({ body: { type, message }, others, now, send, reply }) => {
    if (message !== undefined) messages.push(message);
    if (type === "broadcast") {
      for (const other of others) {
        send(other, { type: "once", message });
      }
    }
    if (type === "broadcast") reply();
    if (type === "read") reply({ messages: now < shownAt ? [] : messages });
  };
};

/** Builds the run's record and its part of a report. */
export function forgetfulReport({ rate = 100, timeMs = 1000, cutAt = 500 } = {}) {
  const plan = { cuts: [{ parts: [[0], [1, 2]], fromMs: cutAt, untilMs: cutAt + 200 }] };
  const options = { workload: "broadcast", link: { delayMs: 5 }, settleMs: 200 };
  const run = virtualRun(forgetful(timeMs), { ...options, plan, rate, timeMs });
  const { record, loadStartedAt } = run;
  const flights = run.flights.map((flight) => (
    { ...flight, sentAt: flight.sentAt - loadStartedAt, endedAt: flight.endedAt - loadStartedAt }
  ));
  const stderrLines = [{ node: 1, at: run.reason!.witness!.at, text: STDERR_LINE }];
  const summary = summarize(record);
  const parts = { summary, statsText: describeSummary(summary, false), stderrExcerpt: [] };
  const names = ["n0", "n1", "n2"];
  const transcript = { flights, stderrLines, isComplete: true };
  return { record, testRun: buildTestRunReport({ ...run, ...parts, names, transcript }) };
}
