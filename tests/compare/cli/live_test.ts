import assert from "node:assert/strict";
import { join } from "node:path";
import { ON_TERMINAL } from "../../cli/on_terminal.ts";
import {
  assertClean,
  assertRefused,
  portInUse,
  RunningProcess,
  runsOf,
} from "../../cli/processes.ts";
import { inFolder } from "../../cli/reports.ts";
import { runHere, startHere } from "../../cli/run_here.ts";
import { ioTest } from "../../permissions.ts";
import { testWith } from "../../requirements.ts";
import { Group, plain } from "./group.ts";
import { look, ofType } from "./live_viewer.ts";

const RUNS = ["--live", "--messages", "10", "--order", "none,lamport"];

/** Where a process's page is. */
async function urlOf(process: Pick<RunningProcess, "event">): Promise<string> {
  return String((await process.event("live"))["url"]);
}

ioTest("a comparison without viewers runs normally", async () => {
  await using group = await Group.start(...plain(2));
  const { code, events, stderr } = await group.compare(...RUNS, "--live-wait", "1ms");
  assert.deepEqual(events.map(({ event }) => event), ["live", "run", "run"]);
  assert.match(String(events[0]!["url"]), /^http:\/\/127\.0\.0\.1:\d+\/[\w-]{22}\/$/);
  assert.match(stderr, /The page hasn't been opened: starting anyway/);
  for (const run of runsOf({ events })) assertClean(run, 20);
  assert.equal(code, 0);
});

ioTest("a viewer sees everything from the first registration to the report", async () => {
  await using group = await Group.start();
  const compare = startHere([
    "compare",
    "--json",
    "--manager",
    group.address,
    "--peers",
    "2",
    ...RUNS,
  ]);
  const url = await urlOf(compare);
  assert.match(await (await fetch(url)).text(), /<script type="application\/json" id="live">/);
  const messages = await look(url, ({ type }) => {
    if (type === "begin") { for (const name of ["p0", "p1"]) group.join("--name", name); }
  });
  assert.equal(messages[0]?.type, "begin");
  assert.deepEqual(ofType(messages, "members")[0]?.members, [], "nobody has registered yet");
  const orders = ofType(messages, "order");
  assert.deepEqual(orders.map(({ order }) => order), ["none", "lamport"]);
  assert.deepEqual(orders[0]!.processes.map(({ name }) => name), ["p0", "p1"]);
  const kinds = ofType(messages, "events").flatMap(({ kind }) => kind);
  // Each run: 20 multicasts, 20 receives, 40 deliveries.
  const counts = [0, 1, 2].map((kind) => kinds.filter((each) => each === kind).length);
  assert.deepEqual(counts, [40, 40, 80]);
  const { code, events } = await compare.end();
  assert.deepEqual(ofType(messages, "verdict").map(({ run }) => run), runsOf({ events }));
  assert.deepEqual(messages.at(-1), { type: "end" });
  const last = messages.at(-2);
  assert.ok(last?.type === "report");
  assert.deepEqual(last.report.runs.map(({ summary }) => summary), runsOf({ events }));
  assert.equal(code, 0);
});

ioTest("Ctrl-C stops a live run like any other, and viewers are notified", async () => {
  await using group = await Group.start(...plain(2));
  const compare = group.startCompareHere("--live", "--messages", "1000", "--interval", "1s");
  let isFirst = true;
  const messages = await look(await urlOf(compare), ({ type }) => {
    if (type !== "events" || !isFirst) return;
    isFirst = false;
    compare.kill("SIGINT");
  });
  assert.deepEqual(messages.slice(-2).map(({ type }) => type), ["report", "end"]);
  const { code, events } = await compare.end();
  assert.equal(runsOf({ events }).length, 1);
  assert.equal(code, 130);
  const cut = /^interrupted before its end/;
  assert.match(ofType(messages, "verdict")[0]!.problems[0]!, cut);
  const { report } = ofType(messages, "report")[0]!;
  assert.match(report.summary[0]!, /^lamport: interrupted before its end/);
  assert.match(report.runs[0]!.problems![0]!, cut);
});

testWith("POSIX signals")(
  "Ctrl-C while waiting for a viewer stops the lab, and no process is started",
  () =>
    inFolder(async (folder) => {
      const topology = join(folder, "topology");
      await Deno.writeTextFile(topology, "here here delay=1ms\n");
      await using lab = RunningProcess.start([
        "lab",
        "--peers",
        "3",
        "--live",
        "--json",
        "--topology",
        topology,
      ]);
      await urlOf(lab);
      // A process that is started now complains.
      await Deno.remove(topology);
      lab.kill("SIGINT");
      const { code, events, stderr } = await lab.end();
      assert.deepEqual(runsOf({ events }), []);
      assert.doesNotMatch(stderr, /topology "/i);
      assert.equal(code, 130);
    }),
);

ioTest("a failed comparison is reported to its viewers", async () => {
  await using group = await Group.start();
  const compare = startHere([
    ...[
      "compare",
      "--json",
      "--manager",
      group.address,
      "--peers",
      "2",
      "--messages",
      "1",
      "--live",
    ],
    "--timeout",
    "300ms",
  ]);
  const messages = await look(await urlOf(compare));
  const reason = "too few processes registered";
  assert.deepEqual(messages.slice(-2), [{ type: "failure", reason }, { type: "end" }]);
  assert.equal((await compare.end()).code, 1);
});

ioTest("an address that can't be had, or that has no page, is refused", async () => {
  const listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  const { port } = listener.addr;
  const taken = await runHere([
    "compare",
    "--manager",
    "127.0.0.1:1",
    "--live",
    "--live-listen",
    `127.0.0.1:${port}`,
  ]);
  assertRefused(taken, 1, portInUse("mpcomm compare", port));
  listener.close();
  for (const command of [["lab"], ["compare", "--manager", "127.0.0.1:1"]]) {
    const without = await runHere([...command, "--live-listen", "127.0.0.1:0"]);
    const name = `mpcomm ${command[0]}`;
    assertRefused(without, 2, `${name}: --live-listen: requires --live`);
    const uncounted = await runHere([...command, "--live", "--warm-up", "1"]);
    assertRefused(
      uncounted,
      2,
      `${name}: --warm-up: can't be combined with --live, which shows every run`,
    );
  }
});

testWith("a pseudo-terminal")(
  "on a terminal Enter starts a lab, and its report stays until Ctrl-C",
  async () => {
    const args = ["lab", "--peers", "2", "--topology", "lan", ...RUNS, "--no-color"];
    await using lab = RunningProcess.start(args, ON_TERMINAL);
    const url = /http:\S+/.exec(await lab.output(/Watch at http:\S+\//))![0];
    await lab.output(/or you press Enter/);
    await lab.type("\r");
    await lab.output(/The report stays available at\s+\S+\s+until\s+Ctrl-C/);
    const page = await (await fetch(url)).text();
    assert.match(page, /<script type="application\/json" id="report">/);
    assert.doesNotMatch(page, /connect-src/);
    const messages = await look(url);
    assert.deepEqual(messages.map(({ type }) => type), ["report", "end"]);
    await lab.type("\x03");
    const { code, stdout } = await lab.end();
    assert.match(stdout.replaceAll(/\s+/g, " "), /the same 20 messages in the same order/);
    assert.equal(code, 0, "the code is that of the run");
  },
);
