/**
 * Each buggy example program is caught by the test that its docstring names, with a message that
 * points to the bug.
 */

import assert from "node:assert/strict";
import source from "../../../examples/16_test/bugs.py" with { type: "text" };
import { WORKLOADS } from "../../../src/tester/protocol/messages.ts";
import { LONG_TIMEOUT, PROGRAMS, PYTHON, pythonTest, test } from "./python.ts";

const FILE = `${PROGRAMS}/bugs.py`;

/** The options of each class. */
const BUGGY_PROGRAMS = new Map(
  source.matchAll(/^class (\w+).*\n +"""(.*)"""/gm)
    .map(([, name, options]) => [name!, options!]),
);

const SENT_AGAIN = /is a message retransmitted until it is acknowledged/;

const EXPECTED: Readonly<Record<string, readonly [property: string, expected: RegExp]>> = {
  EchoesTheFirst: ["echo", /asked to echo "Please echo 1", and answered "Please echo 0"/],
  EchoesTheBody: ["echo", /and answered \{"type":"echo"/],
  CountsAlone: ["uniqueness", /is the node's name part of its ids/],
  CountsAgainAfterARestart: ["uniqueness", /issued it again.*was killed, and restarted/],
  TakesTheTime: ["uniqueness", /^(n\d) issued the id .* and \1 issued it again/],
  SendsOnce: ["validity", /is missing it.*The network dropped \d+ messages/],
  ForgetsAtACut: ["validity", SENT_AGAIN],
  AcknowledgesBeforeItStores: ["validity", /does it persist its state before it answers/],
  TurnsNumbersIntoText: ["integrity", /was it converted to a string/],
  CountsTwice: ["integrity", /unless one is counted twice. The network duplicated/],
  LosesDeltas: ["validity", SENT_AGAIN],
  KeepsTheLargestSum: ["validity", /or a late message a newer one/],
  OverwritesTheTotal: ["validity", /can one node's add overwrite another one's/],
  OrdersByArrival: ["fifo", /multicast earlier. Messages overtake each other/],
  AnswersBeforeTheQuestion: ["causal", /An answer can overtake its question/],
  BreaksNoTies: ["total", /first. .* held back until its position is certain/],
  DeliversTwice: ["integrity", /twice. The network duplicated/],
  NeverRepairs: ["agreement", SENT_AGAIN],
  DeliversWhatOnlyItHas: ["agreement", /^n0 delivered n0:1, but n1 never did. n0 crashed/],
  KeepsItsOwnLogs: ["uniqueness", /one offset has two messages/],
  PollsBehindTheOffset: ["completeness", /omitted it from a poll from offset/],
  CommitsWhatWasSent: ["resumption", /but no client had committed offset/],
  ReadsItsOwnCopy: ["linearizability", /from a stale copy/],
  NeedsNoMajority: ["linearizability", /before enough other nodes have a write/],
  DeniesWhatMayHappen: ["linearizability", /which means that the request had no effect|stale copy/],
  WritesWithoutComparing: ["snapshot-isolation", /A lost update|A read skew|A long fork/],
  ReadsThePast: ["strict-serializable", /had ended before.*A stale read/],
  AbortsAfterWriting: ["read-committed", /which wrote it, aborted/],
  KeepsItsOwnLists: ["read-uncommitted", /neither is a prefix of the other/],
};

Deno.test("each workload has several buggy programs, and each is tested", () => {
  assert.deepEqual([...BUGGY_PROGRAMS.keys()], Object.keys(EXPECTED));
  for (const workload of WORKLOADS) {
    const own = [...BUGGY_PROGRAMS.values()].filter((options) =>
      options.split(" ")[0] === workload
    );
    assert.ok(own.length >= 2, workload);
  }
});

for (const [name, options] of BUGGY_PROGRAMS) {
  pythonTest(`${name} is caught: ${options}`, async () => {
    const [property, expected] = EXPECTED[name]!;
    // A program that never converges would use up a long settling time.
    const neverConverges = property === "validity" || property === "agreement";
    // This one's survivors must converge first, or the witness is one of their late messages.
    const shortSettle = name === "DeliversWhatOnlyItHas" ? "15s" : "500ms";
    const settle = neverConverges ? shortSettle : "60s";
    const common =
      `${LONG_TIMEOUT} --settle ${settle} --time 1s --seed 1 --runs 30 --jobs 1 --no-shrink`;
    const run = await test(`${options} ${common}`, ...PYTHON, FILE, name);
    assert.deepEqual([run.code, run.verdict.property], [3, property], run.stderr);
    assert.match(run.message, expected);
  });
}
