import assert from "node:assert/strict";
import type { ReportOptions } from "../../../src/app/cli/run_report.ts";
import { runReport } from "../../../src/app/cli/run_report.ts";
import { type Order, ORDERS } from "../../../src/base/process.ts";
import { Terminal } from "../../../src/cli/terminal/terminal.ts";
import { Journal } from "../../../src/history/journal.ts";
import { writeRun } from "../../../src/multicast/host/run_folder.ts";
import { checkOutputFile } from "../../../src/report/cli/write_report.ts";
import { FakeStreams } from "../../cli/fake_streams.ts";
import { inFolder } from "../../cli/reports.ts";
import { ioTest } from "../../permissions.ts";

/** Runs the command in this process, and returns its events and its text. */
async function report(options: Pick<ReportOptions, "dir"> & Partial<ReportOptions>) {
  const streams = new FakeStreams();
  const terminal = new Terminal({ command: "mpcomm report", json: true, streams });
  const full = { out: undefined, shiviz: undefined, order: undefined, ...options };
  assert.equal(await runReport(full as ReportOptions, terminal), 0);
  const events = streams.out.trim().split("\n").map((line) => JSON.parse(line));
  return { events, said: streams.err.trim().split("\n") };
}

/** Saves a run of one process with the given number of messages, two events each. */
async function writeMessages(folder: string, order: Order, messages: number): Promise<void> {
  const journal = new Journal(0);
  for (let seq = 1; seq <= messages; seq++) {
    journal.multicast(seq, seq, seq, 1);
    journal.deliver(0, seq, seq, seq);
  }
  const facts = { processes: 1, incomplete: new Set<number>(), metadata: {} };
  await writeRun(folder, order, [journal], { ...facts, latencyOf: "last-delivery" });
}

ioTest(
  "checking that a file is writable leaves no new file and keeps an existing one",
  () =>
    inFolder(async (folder) => {
      await checkOutputFile(`${folder}/new.html`);
      assert.deepEqual([...Deno.readDirSync(folder)], []);
      await Deno.writeTextFile(`${folder}/empty.html`, "");
      await checkOutputFile(`${folder}/empty.html`);
      assert.deepEqual([...Deno.readDirSync(folder)].map(({ name }) => name), ["empty.html"]);
    }),
);

ioTest(
  "the page is in the folder, however many slashes its name ends with",
  () =>
    inFolder(async (folder) => {
      await writeMessages(folder, "fifo", 1);
      const file = `${folder}/report.html`;
      for (const dir of [folder, `${folder}/`, `${folder}//`]) {
        const { events, said } = await report({ dir });
        assert.deepEqual(events, [{ event: "report", file }]);
        assert.deepEqual(said, [`Report: ${file}`]);
      }
      assert.ok((await Deno.stat(file)).size > 0);
    }),
);

ioTest(
  "the ShiViz export reports how much of each run it includes",
  () =>
    inFolder(async (folder) => {
      const [none, fifo] = ORDERS;
      const file = `${folder}/run.log`;
      await writeMessages(folder, none, 2000);
      await writeMessages(folder, fifo, 2000);
      const both = await report({ dir: folder, shiviz: file });
      assert.deepEqual(both.events, [{
        event: "shiviz",
        file,
        runs: [
          { title: none, events: 2500, total: 4000 },
          { title: fifo, events: 2500, total: 4000 },
        ],
      }]);
      const hint = /Use --order to include only one run/;
      assert.equal(both.said[0], `For ShiViz: ${file}`);
      assert.equal(both.said.length, 4);
      assert.match(both.said[3]!, hint);

      const whole = await report({ dir: folder, shiviz: file, order: fifo });
      assert.deepEqual(whole.said, [`For ShiViz: ${file}`]);
      await writeMessages(folder, fifo, 3000);
      const cut = await report({ dir: folder, shiviz: file, order: fifo });
      assert.equal(cut.said.length, 2, "there is no run that could be left out");
      assert.doesNotMatch(cut.said[1]!, hint);
      await writeMessages(folder, fifo, 1);
      await writeMessages(folder, none, 1);
      assert.equal((await report({ dir: folder, shiviz: file })).said.length, 1, "all is there");
    }),
);
