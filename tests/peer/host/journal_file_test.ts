import assert from "node:assert/strict";
import { Journal } from "../../../src/history/journal.ts";
import { formatJournal } from "../../../src/history/json_lines.ts";
import { JournalFile } from "../../../src/peer/host/journal_file.ts";
import { untilFile } from "../../file_text.ts";
import { ioTest } from "../../permissions.ts";
import { TemporaryFolder } from "../../temporary_folder.ts";

const START = { run: 0xabc, order: "fifo", process: 1, size: 2, name: "b" } as const;
const FIRST_LINE =
  '{"event":"start","run":"000000000abc","order":"fifo","process":1,"peers":2,"name":"b"}\n';
const lastLine = (isComplete: boolean) =>
  `{"event":"end","run":"000000000abc","process":1,"complete":${isComplete}}\n`;

function failOnWarning(reason: string): void {
  throw new Error(reason);
}

/** Lets every write to a file fail as on a full disk. */
function fullDisk(): Disposable {
  const { write } = Deno.FsFile.prototype;
  const fail = () => Promise.reject(new Error("No space left on device (os error 28)"));
  Deno.FsFile.prototype.write = fail;
  return { [Symbol.dispose]: () => Deno.FsFile.prototype.write = write };
}

ioTest("a run's events are written during the run, each once", async () => {
  using dir = new TemporaryFolder();
  const path = `${dir}/b.jsonl`;
  const log = await JournalFile.open(path, failOnWarning);
  log.create();
  const journal = new Journal(1);
  log.startRun(START, journal);
  await untilFile(path, (text) => text.endsWith(FIRST_LINE));
  for (let seq = 1; seq <= 3; seq++) {
    journal.multicast(seq, NaN, 1000.5 + seq, 8);
    await untilFile(path, (text) => text.endsWith(`"seq":${seq},"at":${1000.5 + seq},"size":8}\n`));
  }
  journal.deliver(0, 1, NaN, 2000);
  log.endRun(journal, true);
  await log.close();
  const events = [...formatJournal(journal)].join("");
  assert.equal(await Deno.readTextFile(path), FIRST_LINE + events + lastLine(true));
});

ioTest("views are in the file where they began, each once", async () => {
  using dir = new TemporaryFolder();
  const path = `${dir}/b.jsonl`;
  const log = await JournalFile.open(path, failOnWarning);
  log.create();
  const journal = new Journal(1);
  log.startRun(START, journal);
  const view = { restored: 0, members: [0, 1], left: [], since: 0, at: 1000 };
  for (let number = 1; number <= 3; number++) {
    journal.recordView({ ...view, after: journal.length, number });
    await untilFile(
      path,
      (text) => text.endsWith(`"number":${number},"members":[0,1],"since":0,"at":1000}\n`),
    );
    if (number !== 2) journal.deliver(0, number, NaN, 2000);
  }
  log.endRun(journal, true);
  await log.close();
  const lines = [...formatJournal(journal, 0, journal.length, journal.views)].join("");
  assert.equal(await Deno.readTextFile(path), FIRST_LINE + lines + lastLine(true));
});

ioTest("a run starts on a new line after a killed process's partial line", async () => {
  using dir = new TemporaryFolder();
  const path = `${dir}/b.jsonl`;
  await Deno.writeTextFile(path, '{"event":"deli');
  const log = await JournalFile.open(path, failOnWarning);
  log.startRun(START, new Journal(1));
  await log.close();
  assert.equal(
    await Deno.readTextFile(path),
    `{"event":"deli\n${FIRST_LINE}${lastLine(false)}`,
    "and a run that is on when the process ends was not complete",
  );
});

ioTest("a full disk is reported for each run, and blocks nothing", async () => {
  using dir = new TemporaryFolder();
  const path = `${dir}/b.jsonl`;
  const warnings: string[] = [];
  const log = await JournalFile.open(path, (reason) => warnings.push(reason));
  using _disk = fullDisk();
  for (let run = 1; run <= 2; run++) {
    const journal = new Journal(1);
    log.startRun({ ...START, run }, journal);
    journal.deliver(0, 1, NaN, 2000);
    log.endRun(journal, true);
  }
  await log.close();
  assert.deepEqual(warnings, Array(2).fill(`Cannot write ${path}: no space left on device`));
  assert.equal(log.hasFailed, true);
});
