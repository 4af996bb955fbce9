/** `mpcomm compare --logs` on logs of other programs: what it prints, and how it ends. */

import assert from "node:assert/strict";
import { assertRefused, type Ending, runsOf } from "../../cli/processes.ts";
import { inFolder, readReport } from "../../cli/reports.ts";
import { runHere } from "../../cli/run_here.ts";
import { ioTest } from "../../permissions.ts";
import { testWith } from "../../requirements.ts";

/** Judges logs with these names and texts. */
async function judge(
  files: Readonly<Record<string, string>>,
  ...options: string[]
): Promise<Ending> {
  let ending: Ending | undefined;
  await inFolder(async (dir) => {
    for (const [name, text] of Object.entries(files)) {
      await Deno.writeTextFile(`${dir}/${name}`, text);
    }
    ending = await runHere(["compare", "--logs", dir, "--json", ...options]);
  });
  return ending!;
}

const AGREEING = "process,sender,seq\nP1,P1,1\nP1,P2,1\nP2,P1,1\nP2,P2,1\n";
const DISAGREEING = "process,sender,seq\nP1,P1,1\nP1,P2,1\nP2,P2,1\nP2,P1,1\n";

ioTest("the classroom peers' logs are checked in the folder that they ran in", async () => {
  const log = "[(0, 0), (1, 0), (0, 1), (1, 1)]";
  const check = async (otherLog: string) => {
    const files = { "logfile0.log": log, "logfile1.log": otherLog, "machines.txt": "a lab1:1\n" };
    return (await judge(files, "--check", "agreement,fifo,total")).code;
  };
  assert.equal(await check(log), 0);
  assert.equal(await check("[(1, 0), (0, 0), (0, 1), (1, 1)]"), 3);
  assert.equal(await check(log.slice(0, -1)), 1);
  assert.equal(await check("[]"), 1);
});

ioTest("a text file that can't be read keeps the logs beside it from passing", async () => {
  const log = "[(0, 0), (1, 0)]";
  const files = { "0.log": log, "1.log": log, "cem.txt": "ben 0\nada 0\n" };
  assert.equal((await judge(files, "--check", "total")).code, 1);
});

ioTest("a JSON list of pairs is taken for a log only if it is named like one", async () => {
  const check = async (name: string) =>
    (await judge({ "a.csv": AGREEING, [name]: "[[0,12],[1,15]]" }, "--check", "total")).code;
  assert.equal(await check("latencies.json"), 0);
  assert.equal(await check("logfile2.json"), 1);
});

ioTest("deliveries alone are enough for the properties that --check names", async () => {
  const right = await judge({ "a.csv": AGREEING }, "--check", "total,fifo,agreement");
  assert.equal(right.code, 0);
  const [run] = runsOf(right);
  assert.deepEqual(run!.demanded, ["total", "fifo", "agreement"]);
  assert.equal(run!.properties.total, "holds");

  const wrong = await judge({ "a.csv": DISAGREEING }, "--check", "total,fifo");
  assert.equal(wrong.code, 3);
  assert.match(
    wrong.stderr,
    /^these logs: total order was violated \(checked\): process P1 delivered P1:1 before P2:1, but process P2 /m,
  );
  const fifo = await judge({ "a.csv": DISAGREEING }, "--check", "fifo");
  assert.equal(fifo.code, 0);
  assert.match(
    fifo.stderr,
    /^FIFO order +\* holds\n(.*\n)*total order +violated\n(.*\n)*\* checked;/m,
  );
  const views = await judge({ "a.csv": AGREEING }, "--check", "views");
  assert.equal(views.code, 0);
  assert.equal(runsOf(views)[0]!.properties.views, "holds");

  assert.equal((await judge({ "a.csv": AGREEING })).code, 0);
  const all = await judge({ "a.csv": AGREEING }, "--order", "lamport");
  assert.equal(all.code, 1, "lamport promises more than deliveries show");
  assert.match(
    all.stderr,
    /These logs have only deliveries\. Use --check agreement,fifo,total to check /,
  );
});

ioTest("logs without events can't be checked, which is an error", async () => {
  const strange = await judge({
    "0.jsonl": '{"event":"Deliver","process":0,"sender":0,"seq":1}\n',
  });
  assert.equal(strange.code, 1);
  assert.match(
    strange.stderr,
    /nothing can be checked: the events are called "Deliver" \(1\), but only/,
  );
  const [run] = runsOf(strange);
  assert.deepEqual(new Set(Object.values(run!.properties)), new Set(["inconclusive"]));
  assert.deepEqual([run!.lost, run!.duplicated, run!.roundsOutOfOrder], [null, null, null]);
  const facts = '{"processes":1,"incomplete":[],"latencyOf":"own-delivery","messagesPerPeer":9}';
  const empty = await judge({ "0.jsonl": "", "run.json": facts }, "--check", "total");
  assert.equal(empty.code, 1);
  assert.match(empty.stderr, /nothing can be checked: the logs in \S+ have no events$/m);
  assertRefused(
    await judge({ "a.csv": "a;b\n1;2\n" }),
    2,
    /The table has the columns a, b, but not /,
  );
});

ioTest("the same problem in many lines and files is reported in a few lines", async () => {
  const lines = Array.from({ length: 20 }, (_, i) => `started ${i}\n`).join("");
  const delivery = '{"event":"deliver","sender":1,"seq":1}\n';
  const files = [1, 2, 3, 4, 5, 6].map((process) => [`${process}.log`, lines + delivery]);
  const { code, stderr } = await judge(Object.fromEntries(files), "--check", "total,agreement");
  assert.equal(code, 1);
  assert.equal(stderr.match(/Not JSON/g)?.length, 10);
  assert.match(stderr, /warning: 110 more problems\n/);
  assert.match(
    stderr,
    /^these logs: integrity, agreement, FIFO order and total order can't be checked: process 1's log is damaged/m,
  );
  // Whatever the names of the files.
  for (const name of ["1.log", "peer.log"]) {
    assertRefused(await judge({ [name]: lines }), 2, /No log in \S+ can be read: \S+:1: Not JSON/);
  }
});

ioTest("a report names processes as the logs do", () =>
  inFolder(async (dir) => {
    await Deno.writeTextFile(`${dir}/a.csv`, DISAGREEING);
    const { code } = await runHere(["report", dir]);
    assert.equal(code, 0);
    const { runs: [order] } = await readReport(`${dir}/report.html`);
    assert.deepEqual(order!.processes.map(({ name }) => name), ["P1", "P2"]);
    assert.deepEqual(order!.processes.map(({ logName }) => logName), ["P1", "P2"]);
    const total = order!.verdicts.find(({ property }) => property === "total");
    assert.match(total!.sentence!, /^process P1 delivered P1:1 before P2:1/);
  }));

ioTest("a report on logs without events claims nothing", () =>
  inFolder(async (dir) => {
    await Deno.writeTextFile(
      `${dir}/all.csv`,
      "event,process,sender,seq\nDeliver,1,1,1\nDeliver,2,1,1\n",
    );
    assert.equal((await runHere(["report", dir])).code, 1);
    const { summary, runs: [order] } = await readReport(`${dir}/report.html`);
    assert.match(
      summary[0]!,
      /^these logs: nothing can be checked: the events are called "Deliver" \(2\)/,
    );
    assert.deepEqual(summary.slice(1), [
      "There are no events of these runs, so there are no diagrams.",
    ]);
    const reasons = order!.verdicts.map(({ outcome, reason }) => `${outcome}: ${reason}`);
    assert.deepEqual(new Set(reasons), new Set(["inconclusive: nothing can be checked"]));
  }));

ioTest("runs that a folder's own logs hide are named", () =>
  inFolder(async (dir) => {
    await Deno.writeTextFile(`${dir}/a.csv`, AGREEING);
    for (const name of ["lamport", "round-2", "notes"]) await Deno.mkdir(`${dir}/${name}`);
    const { stderr } = await runHere(["compare", "--logs", dir, "--check", "total"]);
    assert.deepEqual(
      stderr.match(/[^/]+: Not checked, because .* has logs of its own/g)?.map((line) =>
        line.split(":")[0]
      ),
      ["lamport", "round-2"],
    );
  }));

ioTest("of several runs in the same logs, the one without events is meant", async () => {
  const marks = (run: string, events = "") =>
    `{"event":"start","run":"${run}","order":"fifo","process":0,"peers":1,"name":"a"}\n${events}` +
    `{"event":"end","run":"${run}","process":0,"complete":${events !== ""}}\n`;
  const event = '{"event":"deliver","process":0,"sender":0,"seq":1}\n';
  const { stderr } = await judge({ "a.jsonl": marks("1", event) + marks("2") });
  assert.match(stderr, /fifo \(2\): nothing can be checked: .* have no events of this run$/m);
});

/** The log of a healthy group of one, as `peer --log` writes it. */
const MARKED = [
  '{"event":"start","run":"1","order":"fifo","process":0,"peers":1}',
  '{"event":"multicast","process":0,"seq":1}',
  '{"event":"deliver","process":0,"sender":0,"seq":1}',
  '{"event":"end","run":"1","process":0,"complete":true}',
  "",
].join("\n");
const PLAIN = MARKED.split("\n").slice(1, 3).join("\n");

ioTest("nothing passes if a line or a file that may matter wasn't read", async () => {
  const joined = MARKED.replaceAll("\n", "");
  const kinds = Array.from({ length: 60 }, (_, i) => `{"event":"kind${i}"}\n`).join("");
  const view = '{"event":"view","process":0,"number":1,"members":[0]}\n';
  const cases: Record<string, Record<string, string>> = {
    "a run after the last one": { "a.jsonl": MARKED + joined },
    "a run before the first one": { "a.jsonl": `${joined}\n${MARKED}` },
    "a file beside marked logs": { "a.jsonl": MARKED, "b.jsonl": joined },
    "run.json": { "0.jsonl": PLAIN, "run.json": '{"corrupted":[[0,1]],}' },
    "a log with another ending": { "0.jsonl": PLAIN, "1.log": '{"process":1,"sender":0,"seq":7}' },
    "a kind after many others": { "0.jsonl": `${kinds}{"event":"delivered"}\n${PLAIN}` },
    "a view": { "0.jsonl": `${view}${PLAIN}\n${view.replace("[0]", "0")}` },
    "joined rows": { "a.csv": "event,process,sender,seq\nmulticast,0,0,1\ndeliver,0,0,1,deliver" },
  };
  assert.equal((await judge({ "a.jsonl": MARKED, "notes.txt": "hello" })).code, 0);
  assert.equal((await judge({ "0.jsonl": PLAIN, "raw.log": PLAIN })).code, 0);
  assert.equal((await judge({ "a.jsonl": `${MARKED}{"event":"sta` })).code, 0);
  for (const [what, files] of Object.entries(cases)) {
    const { code, stdout } = await judge(files);
    assert.equal(code, 1, what);
    assert.match(stdout, /"event":"problem"/, what);
    assert.doesNotMatch(stdout, /"holds"/, what);
  }
  assertRefused(await judge({ "a.csv": "sender,seq,seq\n0,1,2\n" }), 2, /two columns called seq/);
});

testWith("POSIX files")(
  "a broken link instead of a log isn't skipped silently",
  () =>
    inFolder(async (dir) => {
      await Deno.writeTextFile(`${dir}/0.jsonl`, PLAIN);
      await Deno.symlink(`${dir}/nowhere`, `${dir}/1.jsonl`);
      const { code, stderr } = await runHere(["compare", "--logs", dir]);
      assert.equal(code, 1);
      assert.match(stderr, /1\.jsonl: Not checked: it is a broken link/);
    }),
);

ioTest(
  "the folder of an order is checked regardless of its logs' extensions",
  () =>
    inFolder(async (dir) => {
      for (const order of ["fifo", "causal"]) await Deno.mkdir(`${dir}/${order}`);
      await Deno.writeTextFile(`${dir}/fifo/0.jsonl`, PLAIN);
      await Deno.writeTextFile(`${dir}/causal/0.log`, `${PLAIN}\n${PLAIN.split("\n")[1]}`);
      assert.equal((await runHere(["compare", "--logs", dir])).code, 3);
    }),
);

ioTest("logs without deliveries don't pass", async () => {
  const received = await judge({ "0.jsonl": '{"event":"receive","sender":0,"seq":1}' });
  assert.equal(received.code, 1);
  assert.match(received.stderr, /neither multicasts nor deliveries/);
  const sent = await judge({ "0.jsonl": PLAIN.split("\n")[0]! }, "--check", "fifo,total");
  assert.equal(sent.code, 1);
  assert.match(sent.stderr, /no log has a delivery/);
});

ioTest("events of other kinds are listed", async () => {
  const { code, stderr } = await judge({ "0.jsonl": `{"event":"ping"}\n${PLAIN}` });
  assert.equal(code, 0);
  assert.match(stderr, /events of other kinds are ignored: "ping" \(1\)/);
});

ioTest("logs beyond a limit are refused, and the message states it", async () => {
  const lines = (length: number, line: (i: number) => string) =>
    Array.from({ length }, (_, i) => `${line(i)}\n`).join("");
  const senders = (count: number) => `process,sender,seq\n${lines(count, (i) => `p0,p${i},1`)}`;
  assert.equal((await judge({ "a.csv": senders(5000) })).code, 1, "judged");
  const start = (i: number, peers: number) =>
    `{"event":"start","run":"${i}","order":"fifo","process":0,"peers":${peers}}`;
  for (
    const files of [
      { "a.csv": senders(5001) },
      { "a.csv": senders(20_000) },
      { "a.jsonl": start(1, 5001) },
      { "0.jsonl": PLAIN, "run.json": '{"processes":5001}' },
    ] as Record<string, string>[]
  ) assertRefused(await judge(files), 2, /more than 5,000 processes/);
  const runs = lines(41, (i) => start(i, 5000));
  assertRefused(await judge({ "a.jsonl": runs }), 2, /more than 200,000 processes together/);
  const views = lines(
    10_001,
    (i) => `{"event":"view","process":0,"number":${i + 1},"members":[0]}`,
  );
  assertRefused(await judge({ "a.jsonl": views }), 2, /more than 10,000 views/);
});

const DELIVERIES = [0, 1].map((sender) => ({ event: "deliver", sender, seq: 1 }));
const linesOf = (events: readonly object[]) =>
  events.map((event) => `${JSON.stringify(event)}\n`).join("");
const TWO_LOGS = { "0.jsonl": linesOf(DELIVERIES), "1.jsonl": linesOf(DELIVERIES) };

ioTest("a skipped file that looks like a log is named, and prevents a pass", async () => {
  const reversed = DELIVERIES.toReversed();
  const cases: readonly (readonly [name: string, text: string])[] = [
    ["2.log", linesOf(reversed)],
    ["1.log", linesOf(reversed.map((event) => ({ ...event, process: 1 })))],
    ["2.json", JSON.stringify(reversed)],
    ["2.json", JSON.stringify(reversed, null, 2)],
    ["2.json", JSON.stringify({ events: reversed })],
    ["2.json", '[{"sender":1,"seq":1},{"sender":0,"seq":1}]'],
    ["2.jsonl.1", linesOf(reversed)],
    ["2.jsonl.zst", "(\u00b5/\u00fd"],
    ["2", linesOf(reversed)],
  ];
  for (const [name, text] of cases) {
    const { code, stdout, stderr } = await judge({ ...TWO_LOGS, [name]: text }, "--check", "total");
    assert.equal(code, 1, `${name}: ${text}`);
    assert.ok(`${stdout}${stderr}`.includes(`/${name}`), name);
  }
});

ioTest(
  "other files, and the output that a log was filtered from, don't prevent a pass",
  async () => {
    const { code } = await judge(
      {
        ...TWO_LOGS,
        "README": `A line looks like this:\n${linesOf(DELIVERIES.slice(1))}`,
        "report.html": `<script>\n${linesOf(DELIVERIES.slice(1))}</script>`,
        "run.json": "{}",
        "config.json": '[{"host":"a"}]',
        "0.err": 'listening\n{"level":"info","message":"sender 1, seq 1"}\n',
        "1.log": `listening\n${linesOf(DELIVERIES)}`,
      },
      "--check",
      "total",
    );
    assert.equal(code, 0);
  },
);

ioTest(
  "the folder of an order isn't passed over if its logs can't be read",
  () =>
    inFolder(async (dir) => {
      for (const order of ["fifo", "causal"]) await Deno.mkdir(`${dir}/${order}`);
      await Deno.writeTextFile(`${dir}/fifo/0.jsonl`, PLAIN);
      await Deno.writeTextFile(`${dir}/causal/0.json`, JSON.stringify(DELIVERIES));
      assertRefused(await runHere(["compare", "--logs", dir]), 2, /causal\/0\.json: Not checked/);
    }),
);
