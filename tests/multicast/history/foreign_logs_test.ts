/** Logs as other people's programs write them. */

import assert from "node:assert/strict";
import fc from "fast-check";
import type { Run } from "../../../src/history/run.ts";
import { checkLoggedRun } from "../../../src/multicast/cli/run_verdicts.ts";
import { effort } from "../../effort.ts";
import { realRuns } from "../checkers/random_runs.ts";
import { actionsOf, runOf } from "../checkers/script.ts";
import { readTexts, textsOf } from "./log_texts.ts";

type Row = Readonly<Record<string, string | number>>;

/** The events of a run, in one list. */
function rowsOf({ journals }: Run): Row[] {
  return [...journals].flatMap(([process, journal]) =>
    actionsOf(journal).map(({ kind, sender, seq }) => ({ event: kind, process, sender, seq }))
  );
}

function linesOf(rows: readonly Row[]): string {
  return rows.map((row) => `${JSON.stringify(row)}\n`).join("");
}

/** Returns the rows with different process names and message numbers. */
function renamed(
  rows: readonly Row[],
  name: (process: number) => string | number,
  first = 1,
): Row[] {
  return rows.map(({ event, process, sender, seq }) => ({
    event: event!,
    process: name(process as number),
    sender: name(sender as number),
    seq: (seq as number) - 1 + first,
  }));
}

function tableOf(rows: readonly Row[], separator: string): string {
  const lines = [Object.keys(rows[0]!), ...rows.map((row) => Object.values(row))];
  return lines.map((cells) => `${cells.join(separator)}\r\n`).join("");
}

/** Different formats for the same events. */
const LOG_FORMATS: Readonly<
  Record<string, (rows: readonly Row[]) => [file: string, text: string]>
> = {
  "processes from 1": (rows) => ["all.jsonl", linesOf(renamed(rows, (process) => process + 1))],
  "messages from 0": (rows) => ["all.jsonl", linesOf(renamed(rows, (process) => process, 0))],
  "names": (rows) => ["all.jsonl", linesOf(renamed(rows, (process) => `node-${process + 8}`))],
  "ports": (rows) => ["all.jsonl", linesOf(renamed(rows, (process) => 5000 + 10 * process))],
  "numbers as text": (rows) => ["all.jsonl", linesOf(renamed(rows, (process) => `${process}`))],
  "a table": (rows) => ["all.csv", tableOf(rows, ",")],
  "a logger": (rows) => [
    "all.log",
    linesOf(rows).replaceAll(/^/gm, "10:40:07.123 [main] INFO  Peer - ").replace(/[^}]+$/, ""),
  ],
  "pandas": (rows) => [
    "all.csv",
    ",event,process,sender,seq\n" +
    rows.map(({ event, process, sender, seq }, i) =>
      `${i},${event},${process},${event === "multicast" ? "" : `${sender}.0`},${seq}\n`
    ).join(""),
  ],
  "a spreadsheet": (rows) => ["all.csv", `sep=;\r\n${tableOf(rows, ";")}`],
};

for (const [format, write] of Object.entries(LOG_FORMATS)) {
  Deno.test(`a run gets the same verdicts when it is written with ${format}`, async () => {
    const completeRuns = realRuns.filter(({ journals, incomplete }) =>
      incomplete.size === 0 && journals.values().every(({ length }) => length > 0)
    );
    await fc.assert(
      fc.asyncProperty(completeRuns, async (run) => {
        const [original] = await readTexts(textsOf(run));
        const [other] = await readTexts(new Map([write(rowsOf(run))]));
        const expected = checkLoggedRun(original!).event;
        const event = checkLoggedRun(other!).event;
        assert.deepEqual(event.properties, expected.properties);
        assert.equal(event.roundsOutOfOrder, expected.roundsOutOfOrder);
      }),
      { numRuns: effort(60) },
    );
  });
}

/** Reads and checks the only run in these files. */
async function checkTexts(texts: Readonly<Record<string, string>>, facts: string | null = null) {
  const runs = await readTexts(new Map(Object.entries(texts)), facts);
  assert.equal(runs.length, 1);
  return { run: runs[0]!, ...checkLoggedRun(runs[0]!) };
}

const DISAGREEING = `process,sender,seq
ann,ann,1
ann,ben,1
ben,ben,1
ben,ann,1
`;

Deno.test("a witness uses the logs' names for processes", async () => {
  const { event, checkResult: result } = await checkTexts({ "deliveries.csv": DISAGREEING });
  const sentence =
    "process ann delivered ann:1 before ben:1, but process ben delivered ben:1 first";
  assert.equal(event.witness?.sentence, sentence);
  assert.equal(result.verdicts.total.witness?.sentence, sentence);
  assert.deepEqual(event.names, ["ann", "ben"]);
  assert.deepEqual(event.witness.messages, ["ann:1", "ben:1", "ben:1", "ann:1"]);
  const numbered = DISAGREEING.replaceAll("ann", "1").replaceAll("ben", "2");
  const { event: { witness, names } } = await checkTexts({ "deliveries.csv": numbered });
  assert.deepEqual([witness?.processes, names], [[1, 1, 2, 2], undefined]);
  assert.match(witness!.sentence, /^process 1 delivered 1:1 before 2:1, but process 2 /);
});

const DELIVERY = (sender: string | number) => `{"event":"deliver","sender":"${sender}","seq":1}\n`;

Deno.test("a log whose events name no process is attributed by its file name", async () => {
  const cases: [files: string[], senders: string[], names: string[] | null][] = [
    [["0", "1"], ["0", "1"], null],
    [["peer1", "peer2"], ["1", "2"], ["1", "2"]],
    [["ann", "ben"], ["ann", "ben"], ["ann", "ben"]],
    [["log-ann", "log-ben"], ["ann", "ben"], ["ann", "ben"]],
    [["ann", "ben_2"], ["Ann", "ben:2"], ["Ann", "ben:2"]],
    [["ann", "ben"], ["ann"], ["ann", "ben"]],
  ];
  for (const [files, senders, names] of cases) {
    const text = senders.map(DELIVERY).join("");
    const { run, event } = await checkTexts(
      Object.fromEntries(files.map((file) => [`${file}.jsonl`, text])),
    );
    assert.deepEqual([run.logNames, run.run.processes], [names, 2], files.join());
    assert.equal(event.properties.agreement, "holds");
  }
  await assert.rejects(checkTexts({ "x.jsonl": DELIVERY(1), "y.jsonl": DELIVERY(2) }), {
    message:
      `Can't determine which process wrote x.jsonl: add "process" to its events, or name the file ` +
      "after the process",
  });
});

Deno.test("one event that names the process is enough for a log of one", async () => {
  const log = (own: string, other: string) =>
    `${DELIVERY(other)}{"event":"multicast","sender":"${own}","seq":1}\n${DELIVERY(own)}`;
  const { run, event } = await checkTexts({
    "x.jsonl": log("ann", "ben"),
    "y.jsonl": log("ben", "ann"),
  });
  assert.deepEqual([run.logNames, event.properties.validity], [["ann", "ben"], "holds"]);
  assert.equal(event.properties.total, "violated");
});

Deno.test("it is an error if some events of a log have no process", async () => {
  const rows = ["process,sender,seq", "1,1,1", ",2,1", "2,2,1", ",1,1"];
  // Some programs leave out zeros.
  const lines = [{ sender: 1, seq: 1 }, { process: 1, sender: 1, seq: 1 }].map((fields) =>
    `${JSON.stringify({ event: "deliver", ...fields })}\n`
  );
  const single = `${lines[1]}${DELIVERY(2)}`;
  assert.equal((await checkTexts({ "all.csv": single })).run.run.journals.size, 1);
  for (const text of [rows.join("\n"), lines.join("")]) {
    await assert.rejects(checkTexts({ "all.csv": text }), {
      message:
        'all.csv has events that don\'t identify their process: add "process" to every event',
    });
  }
});

Deno.test("a process that is written in two ways is one, or the logs are refused", async () => {
  const names = (first: string, second: string) =>
    checkTexts({ "all.csv": `process,sender,seq\n${first},${first},1\n${second},${second},2\n` });
  for (const [first, second] of [["Zoe\u0308", "Zo\u00eb"], ["\uff21", "A"], ["1", "1.0"]]) {
    assert.equal((await names(first!, second!)).run.run.processes, 1);
  }
  await assert.rejects(names("ann", "Ann"), {
    message:
      "The logs have processes called ann and Ann: if they are the same, use one name for both",
  });
});

Deno.test("numbers that each process gives to messages itself identify nothing", async () => {
  const logs = (...senders: string[]) =>
    checkTexts(Object.fromEntries(senders.map((senderList, process) => [
      `${process}.csv`,
      `sender,seq\n${[...senderList].map((sender, i) => `${sender},${i}\n`).join("")}`,
    ])));
  const swapped = await logs("0110", "0101", "0110");
  assert.match(
    swapped.run.uncheckableReason!,
    /^each process numbers what it delivers, so the logs can't/,
  );
  assert.deepEqual([...new Set(Object.values(swapped.event.properties))], ["inconclusive"]);
  // These may be the numbers of a sequencer.
  assert.equal((await logs("0110", "0110", "0110")).event.properties.total, "holds");
  assert.equal((await logs("00", "11")).event.properties.agreement, "violated");
});

Deno.test("if no event is recognized, nothing holds, and the kinds found are listed", async () => {
  const unknownEvents =
    '{"event":"send","process":0,"seq":1}\n{"event":"delivered","process":0,"seq":1}\n';
  const { run, event } = await checkTexts({ "0.jsonl": unknownEvents, "1.jsonl": unknownEvents });
  assert.equal(
    run.uncheckableReason,
    'the events are called "send" (2), "delivered" (2), but only "multicast", "receive", "deliver" ' +
      'are read, as in {"event":"deliver","process":1,"sender":0,"seq":1}',
  );
  assert.deepEqual([...new Set(Object.values(event.properties))], ["inconclusive"]);
});

Deno.test("a run whose logs are all damaged doesn't hide other runs", async () => {
  const facts = '{"processes":1,"incomplete":[],"latencyOf":"own-delivery","events":[1]}';
  const { run } = await checkTexts({ "0.jsonl": "\0\0\0\n" }, facts);
  assert.match(run.uncheckableReason!, /^no line in logs is an event; only "multicast"/);
});

Deno.test("deliveries under another name are neither missing nor ruled out", async () => {
  const texts = textsOf(runOf(["m1 0:1", "0:1", "0:1"]));
  texts.set("1.jsonl", texts.get("1.jsonl")!.replace("deliver", "Deliver"));
  const { run, event } = await checkTexts(Object.fromEntries(texts));
  assert.match(
    run.problems[0]!.reason,
    /^Events called "Deliver" \(1\) are skipped: only "multicast"/,
  );
  assert.deepEqual([...new Set(Object.values(event.properties))], ["inconclusive"]);
  // Other unknown events are unrelated to messages.
  texts.set(
    "1.jsonl",
    texts.get("2.jsonl")!.replaceAll('"process":2', '"process":1') + '{"event":"ack"}\n',
  );
  assert.equal((await checkTexts(Object.fromEntries(texts))).event.properties.agreement, "holds");
});

Deno.test("empty logs prove nothing, unless nothing was to be multicast", async () => {
  const facts = { processes: 2, incomplete: [], latencyOf: "own-delivery", events: [0, 0] };
  const empty = { "0.jsonl": "", "1.jsonl": "\n" };
  const outcomes = async (extraFacts: object | null) => {
    const { event } = await checkTexts(
      empty,
      extraFacts && JSON.stringify({ ...facts, ...extraFacts }),
    );
    return [...new Set(Object.values(event.properties))];
  };
  assert.deepEqual(await outcomes(null), ["inconclusive"]);
  assert.deepEqual(await outcomes({}), ["inconclusive"]);
  assert.deepEqual(await outcomes({ messagesPerPeer: 7 }), ["inconclusive"]);
  assert.deepEqual(await outcomes({ messagesPerPeer: 0 }), ["holds"]);
});

Deno.test("a table that doesn't name the needed columns is refused with the reason", async () => {
  const cases = [
    ["pid;from;msg\n1;2;3\n", "The table has the columns pid, from, msg, but not sender and seq"],
    ["1,2,3\n1,1,1\n", "The first line doesn't name the columns, such as process,sender,seq"],
    ["1,1\n1,2\n", "The first line doesn't name the columns, such as process,sender,seq"],
    ["sender,seq\n1\n", "The row has only 1 of 2 columns"],
    ["Started, ready\n", "Not JSON"],
  ] as const;
  for (const [text, reason] of cases) {
    await assert.rejects(checkTexts({ "a.csv": text }), (error: Error) => {
      assert.ok(
        error.message.includes(`: ${reason} (each line has to be an event such as {`),
        error.message,
      );
      return true;
    });
  }
});

const START = (run: string | null, process: number, order = "fifo") =>
  `${
    JSON.stringify({
      event: "start",
      ...run && { run },
      order,
      process,
      peers: 2,
      name: `p${process}`,
    })
  }\n`;
const END = (process: number) => `{"event":"end","process":${process},"complete":true}\n`;

Deno.test("marked runs are checked one by one", async () => {
  const first = textsOf(runOf(["m1 0:1", "0:1"]));
  const second = textsOf(runOf(["m1 1:1 0:1", "m1 0:1 1:1"]));
  for (const id of [null, "a1"]) {
    const log = (process: number) =>
      START(id, process) + first.get(`${process}.jsonl`) + END(process) +
      // The same process has another number in the second run.
      START(id && `${id}b`, 1 - process, "lamport") + second.get(`${1 - process}.jsonl`) +
      END(1 - process);
    const runs = await readTexts(new Map([["x.jsonl", log(0)], ["y.jsonl", log(1)]]));
    assert.deepEqual(runs.map(({ order }) => order), ["fifo", "lamport"]);
    const outcomes = runs.map((run) => checkLoggedRun(run).event.properties.total);
    assert.deepEqual(outcomes, ["holds", "violated"]);
    assert.deepEqual(runs[0]!.notes.names, ["p0", "p1"]);
  }
});

Deno.test("runs without markers are separated by their clocks, or not checked", async () => {
  const timed = textsOf(runOf(["m1@1 r1:1@2 0:1@3 1:1@3", "m1@1 r0:1@2 0:1@3 1:1@3"]));
  const twice = new Map([...timed].map(([file, text]) => [file, text + text]));
  const runs = await readTexts(twice);
  assert.equal(runs.length, 2);
  for (const run of runs) assert.equal(checkLoggedRun(run).event.properties.integrity, "holds");
  const untimed = textsOf(runOf(["m1 0:1 m1 0:1", "0:1 0:1"]));
  const { run, event } = await checkTexts(Object.fromEntries(untimed));
  assert.match(
    run.uncheckableReason!,
    /^0\.jsonl has the same messages again, so it may hold several runs/,
  );
  assert.equal(event.properties.integrity, "inconclusive");
});

Deno.test("deliveries that all processes repeat may be another run's, others are duplicates", async () => {
  const outcomes = async (...scripts: string[]) => {
    const { run, event } = await checkTexts(Object.fromEntries(textsOf(runOf(scripts))));
    return [run.uncheckableReason === null, event.properties.integrity];
  };
  assert.deepEqual(await outcomes("0:1 1:1 0:1 1:1", "0:1 1:1 1:1 0:1"), [false, "inconclusive"]);
  assert.deepEqual(await outcomes("0:1 1:1 0:1 1:1", "0:1 1:1"), [true, "violated"]);
  assert.deepEqual(await outcomes("0:1 0:1 1:1 1:1", "0:1 0:1 1:1 1:1"), [true, "violated"]);
});
