import assert from "node:assert/strict";
import { Journal } from "../../../../src/history/journal.ts";
import { ReceivedFiles } from "../../../../src/lab/cli/relay/received_files.ts";
import { writeRun } from "../../../../src/multicast/host/run_folder.ts";
import { inFolder } from "../../../cli/reports.ts";
import { ioTest } from "../../../permissions.ts";

const BYTES = new TextEncoder().encode("{}\n");

ioTest("requested files are written, replacing those of an older run", async () => {
  await inFolder(async (folder) => {
    const out = `${folder}/logs`;
    const report = `${folder}/report.html`;
    await writeRun(out, "lamport", [new Journal(0), new Journal(7)], {
      processes: 8,
      incomplete: new Set(),
      latencyOf: "own-delivery",
      metadata: {},
    });
    await Deno.writeTextFile(`${out}/lamport/notes.txt`, "something that is longer\n");
    using files = new ReceivedFiles({ out, report, order: ["lamport"] });
    for (const name of ["lamport/0.jsonl", "lamport/run.json", "report"]) {
      await files.startFile(name);
      for (const part of ['{"a":', "1}\n"]) files.append(new TextEncoder().encode(part));
      await files.finishFile();
    }
    assert.equal(files.failure, null);
    assert.deepEqual(await contents(`${out}/lamport`), {
      "0.jsonl": '{"a":1}\n',
      "notes.txt": "something that is longer\n",
      "run.json": '{"a":1}\n',
    });
    assert.equal(await Deno.readTextFile(report), '{"a":1}\n');
  });
});

/** What nobody asked for. */
const FOREIGN = [
  "",
  "report",
  "0.jsonl",
  "/etc/0.jsonl",
  "fifo/0.jsonl",
  "lamport",
  "lamport/",
  "lamport/x",
  "lamport/../0.jsonl",
  "../0.jsonl",
  "lamport/../../0.jsonl",
  "lamport/a/0.jsonl",
  "lamport/0.jsonl/..",
  "lamport/network.jsonl",
  "lamport/-1.jsonl",
  "lamport\\0.jsonl",
];

ioTest("unrequested files are not written, and the first is named", async () => {
  await inFolder(async (folder) => {
    for (const name of FOREIGN) {
      const wanted = { out: `${folder}/logs`, report: undefined, order: ["lamport"] };
      using files = new ReceivedFiles(wanted);
      await files.startFile(name);
      files.append(BYTES);
      await files.finishFile();
      assert.match(files.failure!, /sent ".*", which wasn't requested$/, name);
    }
    using none = new ReceivedFiles({ out: undefined, report: undefined, order: ["lamport"] });
    await none.startFile("lamport/0.jsonl");
    assert.notEqual(none.failure, null);
    assert.deepEqual(await contents(folder), {});
  });
});

ioTest("an unwritable report is named, and the logs still arrive", async () => {
  await inFolder(async (folder) => {
    const out = `${folder}/logs`;
    const report = `${folder}/no/report.html`;
    using files = new ReceivedFiles({ out, report, order: ["lamport"] });
    for (const name of ["report", "lamport/0.jsonl", "lamport/run.json"]) {
      await files.startFile(name);
      files.append(BYTES);
      await files.finishFile();
    }
    assert.equal(files.failure, `Cannot write ${report}: no such file or folder`);
    assert.deepEqual(await contents(`${out}/lamport`), { "0.jsonl": "{}\n", "run.json": "{}\n" });
  });
});

ioTest("logs and reports replace older ones only when they are complete", async () => {
  await inFolder(async (folder) => {
    const out = folder;
    const report = `${folder}/report.html`;
    await Deno.writeTextFile(report, "old");
    const reported: string[] = [];
    {
      using files = new ReceivedFiles(
        { out, report, order: ["lamport"] },
        (path) => reported.push(path),
      );
      for (const name of ["lamport/0.jsonl", "report", "lamport/1.jsonl"]) {
        await files.startFile(name);
        files.append(BYTES);
        assert.equal((await contents(`${folder}/lamport`))[name.slice(8)], undefined);
      }
      assert.equal(await Deno.readTextFile(report), "old");
    }
    assert.deepEqual([await contents(`${folder}/lamport`), reported], [{}, []]);
    using files = new ReceivedFiles({ out, report, order: [] }, (path) => reported.push(path));
    await files.startFile("report");
    files.append(BYTES);
    await files.finishFile();
    assert.deepEqual([await Deno.readTextFile(report), reported], ["{}\n", [report]]);
  });
});

async function contents(folder: string): Promise<Record<string, string>> {
  const found: Record<string, string> = {};
  const entries = await Array.fromAsync(Deno.readDir(folder));
  const names = entries.filter(({ isFile }) => isFile).map(({ name }) => name).toSorted();
  for (const name of names) found[name] = await Deno.readTextFile(`${folder}/${name}`);
  return found;
}
