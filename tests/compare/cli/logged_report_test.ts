import assert from "node:assert/strict";
import { Terminal } from "../../../src/cli/terminal/terminal.ts";
import { buildReportFromLogs } from "../../../src/compare/cli/logged_report.ts";
import { checkLoggedRun } from "../../../src/multicast/cli/run_verdicts.ts";
import { readRuns } from "../../../src/multicast/host/log_directory.ts";
import { shellQuote } from "../../../src/os/shell_quote.ts";
import type { ReportData } from "../../../src/report/report_data.ts";
import { FakeStreams } from "../../cli/fake_streams.ts";
import { inFolder } from "../../cli/reports.ts";
import { ioTest } from "../../permissions.ts";

/**
 * Lines of a log: `m1` multicasts message 1, `d0:1` delivers message 1 of process 0; a number behind
 * `+` is the time in milliseconds.
 */
function log(process: number, script: string): string {
  const lines = script.split(" ").map((word) => {
    const [action, at] = word.split("+");
    const [sender, seq] = action!.slice(1).split(":").map(Number);
    const event = action!.startsWith("m")
      ? { event: "multicast", process, seq: sender }
      : { event: "deliver", process, sender, seq };
    return JSON.stringify(at === undefined ? event : { ...event, at: Number(at) });
  });
  return `${lines.join("\n")}\n`;
}

/** The report on logs that lie in folders of a folder. */
async function reportOn(folder: string, files: Readonly<Record<string, string>>) {
  for (const [name, text] of Object.entries(files)) {
    await Deno.mkdir(`${folder}/${name}`.replace(/\/[^/]*$/, ""), { recursive: true });
    await Deno.writeTextFile(`${folder}/${name}`, text);
  }
  return await report(folder);
}

async function report(folder: string, order?: string): Promise<ReportData> {
  const terminal = new Terminal({ command: "mpcomm report", streams: new FakeStreams() });
  const runs = (await readRuns(folder)).filter((run) => order === undefined || run.order === order);
  return await buildReportFromLogs(runs.map((run) => checkLoggedRun(run)), terminal, {
    dir: folder,
  });
}

ioTest(
  "the title counts all messages where senders multicast different numbers of them",
  () =>
    inFolder(async (folder) => {
      const { title } = await reportOn(folder, {
        "0.jsonl": log(0, "m1 m2 m3 d0:1 d0:2 d0:3 d1:1"),
        "1.jsonl": log(1, "m1 d0:1 d0:2 d0:3 d1:1"),
      });
      assert.equal(title, "2 processes, 4 messages in all");
    }),
);

ioTest(
  "messages missing from a damaged log are neither lost nor out of order",
  () =>
    inFolder(async (folder) => {
      const { summary, runs } = await reportOn(folder, {
        "0.jsonl": log(0, "m1 d0:1"),
        "1.jsonl": "garbage\n",
      });
      const [{ summary: event, processes }] = runs as [typeof runs[0]];
      assert.deepEqual([event.lost, event.roundsOutOfOrder], [0, 0]);
      assert.deepEqual(summary, [
        "these logs: what p1 did is only partly known: its log has lines that can't be read, and messages " +
        "that may have been in them don't count as lost or out of order.",
      ]);
      assert.deepEqual(processes.map(({ isLogDamaged }) => isLogDamaged === true), [false, true]);
    }),
);

ioTest("times that make no sense are remarked", () =>
  inFolder(async (folder) => {
    const { summary } = await reportOn(folder, { "0.jsonl": log(0, "m1+1000 d0:1+500") });
    assert.match(
      summary.join(" "),
      /delivered before they were multicast\. A clock was changed, or/,
    );
    const { summary: sound } = await reportOn(folder, { "0.jsonl": log(0, "m1+1000 d0:1+1000") });
    assert.doesNotMatch(sound.join(" "), /clock/);
  }));

ioTest(
  "the command that made the logs makes the report again if it makes the same runs",
  () =>
    inFolder(async (folder) => {
      const command = "mpcomm lab --order fifo,lamport --seed 7";
      const notes = (order: string) =>
        JSON.stringify({ order, command: `${command} --report 'a b.html' --topology lan` });
      const files = (order: string) => ({
        [`${order}/0.jsonl`]: log(0, "m1 d0:1"),
        [`${order}/run.json`]: notes(order),
      });
      const { provenance } = await reportOn(folder, { ...files("fifo"), ...files("lamport") });
      assert.deepEqual(
        [provenance.command, provenance.facts],
        [`${command} --report 'a b.html' --topology lan`, []],
      );
      const part = (await report(folder, "fifo")).provenance;
      assert.deepEqual(
        [part.command, part.facts],
        [`mpcomm report ${shellQuote(folder)}`, [[
          "The logs were made by",
          `${command} --topology lan`,
        ]]],
      );
      await Deno.writeTextFile(`${folder}/fifo/run.json`, notes("causal"));
      assert.equal(
        (await report(folder)).provenance.command,
        `mpcomm report ${shellQuote(folder)}`,
        "another order was promised",
      );
    }),
);
