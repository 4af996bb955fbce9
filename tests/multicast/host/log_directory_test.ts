import assert from "node:assert/strict";
import { gzipSync } from "node:zlib";
import { Journal } from "../../../src/history/journal.ts";
import type { NetworkTrace } from "../../../src/history/network_trace.ts";
import type { RunInfo } from "../../../src/history/run.ts";
import { readRuns, readTrace } from "../../../src/multicast/host/log_directory.ts";
import { writeRun } from "../../../src/multicast/host/run_folder.ts";
import { ioTest } from "../../permissions.ts";
import { TemporaryFolder } from "../../temporary_folder.ts";

const FACTS: RunInfo = {
  processes: 3,
  incomplete: new Set([2]),
  latencyOf: "last-delivery",
  metadata: { seed: 7 },
};

function journalOf(process: number, seqs: number[]): Journal {
  const journal = new Journal(process);
  if (process === 0) { for (const seq of seqs) journal.multicast(seq, seq, 1000 + seq, 64); }
  for (const seq of seqs) journal.deliver(0, seq, seq + 1, 2000.5 + seq);
  return journal;
}

const LINE = (process: number, seq = 1) =>
  `{"event":"deliver","process":${process},"sender":0,"seq":${seq}}\n`;

ioTest("runs round-trip, with one folder per order", async () => {
  using dir = new TemporaryFolder();
  const journals = [journalOf(0, [1, 2]), journalOf(1, [1]), journalOf(2, [])];
  await writeRun(`${dir}`, "lamport", journals, FACTS);
  const folder = await writeRun(`${dir}`, "none", journals.slice(0, 2), FACTS);
  assert.equal(folder, `${dir}/none`);
  const [none, lamport] = await readRuns(`${dir}`);
  assert.deepEqual([none!.order, lamport!.order], ["none", "lamport"]);
  assert.deepEqual([...none!.run.journals.keys()], [0, 1]);
  assert.deepEqual([...none!.run.incomplete], [2]);
  const { run, metadata, latencyOf, problems } = lamport!;
  assert.deepEqual([run.processes, latencyOf, problems], [3, "last-delivery", []]);
  assert.equal(metadata.seed, 7);
  for (const journal of journals) {
    assert.deepEqual(run.journals.get(journal.process)!.columns(), journal.columns());
  }
});

ioTest(
  "a smaller run leaves nothing of the larger one before it, and other files alone",
  async () => {
    using dir = new TemporaryFolder();
    await writeRun(`${dir}`, "none", [0, 1, 2].map((p) => journalOf(p, [1])), FACTS);
    await Deno.writeTextFile(`${dir}/none/notes.txt`, "mine");
    await writeRun(`${dir}`, "none", [journalOf(0, [1])], {
      ...FACTS,
      processes: 1,
      incomplete: new Set(),
    });
    const names = [...Deno.readDirSync(`${dir}/none`)].map(({ name }) => name).sort();
    assert.deepEqual(names, ["0.jsonl", "notes.txt", "run.json"]);
  },
);

const TRACE: NetworkTrace = {
  flights: [{
    from: 0,
    to: 2,
    sender: 0,
    seq: 1,
    sentAt: 1001,
    arrivedAt: null,
    outcome: "cut",
    isRetransmission: false,
    isDuplicate: false,
  }],
  left: 0,
  faults: [],
  healedAt: null,
};

ioTest("a network trace stays next to the logs until they are replaced", async () => {
  using dir = new TemporaryFolder();
  const folder = await writeRun(`${dir}`, "fifo", [journalOf(0, [1])], FACTS, TRACE);
  assert.deepEqual(await readTrace(folder, 3), TRACE);
  assert.deepEqual((await readRuns(`${dir}`))[0]!.problems, []);
  await writeRun(`${dir}`, "fifo", [journalOf(0, [1])], FACTS);
  assert.equal(await readTrace(folder, 3), null);
});

ioTest("an invalid trace is reported in one line that names it", async () => {
  using dir = new TemporaryFolder();
  const file = `${dir}/network.json`;
  await Deno.writeTextFile(file, "{}");
  await assert.rejects(readTrace(`${dir}`, 3), {
    message: `${file}: The trace: "flights" is not a list`,
  });
  await Deno.remove(file);
  await Deno.mkdir(file);
  await assert.rejects(readTrace(`${dir}`, 3), {
    message: `${file}: Not a file of at most 67108864 bytes`,
  });
  assert.equal(await readTrace(`${dir}/nowhere`, 3), null);
});

ioTest("a folder's own logs are one run of the order given, whatever their names", async () => {
  using dir = new TemporaryFolder();
  await Deno.writeTextFile(`${dir}/berlin.jsonl`, LINE(1));
  await Deno.writeTextFile(`${dir}/7.jsonl`, LINE(0));
  await Deno.mkdir(`${dir}/none`);
  await Deno.writeTextFile(`${dir}/none/0.jsonl`, LINE(0));
  const runs = await readRuns(`${dir}`, "fifo");
  assert.equal(runs.length, 1);
  assert.equal(runs[0]!.order, "fifo");
  assert.deepEqual([...runs[0]!.run.journals.keys()].sort(), [0, 1]);
  assert.equal((await readRuns(`${dir}`))[0]!.order, "unknown");
});

ioTest("without run.json the highest number seen is the last process", async () => {
  using dir = new TemporaryFolder();
  await Deno.writeTextFile(
    `${dir}/0.jsonl`,
    '{"event":"deliver","sender":3,"seq":1}\n{"event":"deliver","sender":0,"seq":1}\n',
  );
  await Deno.writeTextFile(`${dir}/1.jsonl`, "");
  const [{ run, latencyOf, damaged }] = await readRuns(`${dir}`) as [never];
  assert.equal((run as { processes: number }).processes, 4);
  // Nothing says whether 0 finished, or had to wait for those that left nothing.
  assert.equal((run as { incomplete: Set<number> }).incomplete.size, 4);
  assert.equal(latencyOf, "own-delivery");
  assert.equal((damaged as Set<number>).size, 0);
});

ioTest("a truncated log is damaged, and its event count is reported", async () => {
  using dir = new TemporaryFolder();
  const journals = [journalOf(0, [1, 2]), journalOf(1, [1, 2]), journalOf(2, [])];
  const folder = await writeRun(`${dir}`, "fifo", journals, { ...FACTS, incomplete: new Set() });
  const file = `${folder}/1.jsonl`;
  for (const lines of [1, 0]) {
    const text = await Deno.readTextFile(file);
    await Deno.writeTextFile(
      file,
      text.split("\n").slice(0, lines).map((l) => `${l}\n`).join(""),
    );
    const [read] = await readRuns(`${dir}`);
    assert.deepEqual([[...read!.damaged], [...read!.run.incomplete]], [[1], [1]]);
    // One without any event says nothing, not even that nothing happened.
    assert.deepEqual(read!.run.journals.get(1)?.length, lines || undefined);
    const reason = `Events are missing: the log has ${lines} of 2`;
    assert.deepEqual(read!.problems, [{ file, line: 0, reason }]);
  }
});

ioTest("a damaged log is read, and its process is damaged and incomplete", async () => {
  using dir = new TemporaryFolder();
  await Deno.writeTextFile(`${dir}/0.jsonl`, LINE(0) + "??\n" + LINE(0, 2));
  await Deno.writeTextFile(`${dir}/1.jsonl`, LINE(1) + LINE(1, 2).slice(0, 20));
  await Deno.writeTextFile(`${dir}/2.jsonl`, LINE(2));
  const [read] = await readRuns(`${dir}`);
  assert.deepEqual([...read!.damaged], [0, 1]);
  assert.deepEqual([...read!.run.incomplete], [0, 1]);
  assert.equal(read!.problemCount, 2);
  assert.deepEqual(read!.problems, [
    { file: `${dir}/0.jsonl`, line: 2, reason: "Not JSON" },
    { file: `${dir}/1.jsonl`, line: 2, reason: "Not JSON" },
  ]);
  assert.equal(read!.run.journals.get(0)!.length, 2);
});

ioTest("a run.json that makes no sense is reported, and leaves every verdict open", async () => {
  using dir = new TemporaryFolder();
  await Deno.writeTextFile(`${dir}/0.jsonl`, LINE(0));
  await Deno.writeTextFile(`${dir}/1.jsonl`, LINE(1));
  const cases: [text: string, reason: string][] = [
    ["{", "Not JSON"],
    ['{"processes":-1}', '"processes" is not a whole number from 1 to 65536'],
    [
      '{"processes":1,"incomplete":[],"latencyOf":"own-delivery"}',
      '"processes" is 1, but process 1 has a log',
    ],
  ];
  for (const [text, reason] of cases) {
    await Deno.writeTextFile(`${dir}/run.json`, text);
    const [read] = await readRuns(`${dir}`);
    assert.deepEqual(read!.problems, [{ file: `${dir}/run.json`, line: 1, reason }]);
    assert.equal(read!.problemCount, 1);
    assert.deepEqual([read!.run.processes, read!.run.incomplete.size], [2, 2]);
    assert.match(read!.unobservedReason!, /run\.json can't be read$/);
  }
});

ioTest("a file without an identifiable process is reported, and the rest is read", async () => {
  using dir = new TemporaryFolder();
  await Deno.writeTextFile(`${dir}/empty.jsonl`, "");
  await Deno.writeTextFile(`${dir}/0.jsonl`, LINE(0));
  await Deno.writeTextFile(`${dir}/._0.jsonl`, "a Mac was here");
  const [read] = await readRuns(`${dir}`);
  const reason = "No event says which process wrote this log";
  assert.deepEqual(read!.problems, [{ file: `${dir}/empty.jsonl`, line: 0, reason }]);
  assert.equal(read!.problemCount, 1);
});

ioTest("an uncheckable folder is reported in one line that names the cause", async () => {
  using dir = new TemporaryFolder();
  const fails = async (path: string, message: string) => {
    await assert.rejects(readRuns(path), { name: "Error", message });
  };
  await fails(`${dir}/nowhere`, `There is no ${dir}/nowhere`);
  await Deno.writeTextFile(`${dir}/file`, "");
  await fails(`${dir}/file`, `${dir}/file is not a folder`);
  const missing = `No logs (*.jsonl, *.csv, *.log) in ${dir}`;
  await fails(`${dir}`, `${missing}, only file`);
  await Deno.mkdir(`${dir}/none`);
  await fails(`${dir}/none`, `${missing}/none`);
  await Deno.writeTextFile(`${dir}/none/run.json`, "{}");
  await fails(`${dir}`, `${missing}, only none/, file`);
  await Deno.remove(`${dir}/none/run.json`);
  await Deno.writeTextFile(`${dir}/none/a.jsonl`, "rubbish\n");
  await fails(
    `${dir}`,
    `No log in ${dir}/none can be read: ${dir}/none/a.jsonl:1: Not JSON (each line has to be an ` +
      'event such as {"event":"deliver","process":1,"sender":0,"seq":1}, or a row of a table that ' +
      "begins with process,sender,seq; other text needs a file for each process, or --pattern)",
  );
  await Deno.writeTextFile(`${dir}/none/a.jsonl`, LINE(1));
  await Deno.writeTextFile(`${dir}/none/b.jsonl`, LINE(1));
  await fails(
    `${dir}`,
    `${dir}/none/a.jsonl and ${dir}/none/b.jsonl both belong to process 1: if they are from different ` +
      "runs, put each run in a separate folder",
  );
});

ioTest("a folder that can't be written to is one line that names it", async () => {
  using dir = new TemporaryFolder();
  await Deno.writeTextFile(`${dir}/none`, "a file in the way");
  await assert.rejects(writeRun(`${dir}`, "none", [], FACTS), (error: Error) => {
    assert.ok(error.message.includes(`${dir}/none`) && !error.message.includes("\n"));
    return true;
  });
});

ioTest("later rounds are read too, and numbered", async () => {
  using dir = new TemporaryFolder();
  const rounds = [`${dir}`, `${dir}/round-2`, `${dir}/round-10`];
  for (const [i, round] of rounds.entries()) {
    const facts = { ...FACTS, processes: 1, incomplete: new Set<number>() };
    await writeRun(round, "none", [journalOf(0, [1, 2, 3].slice(0, i + 1))], facts);
  }
  await writeRun(rounds[1]!, "fifo", [journalOf(0, [1])], { ...FACTS, incomplete: new Set() });
  const runs = await readRuns(`${dir}`);
  assert.deepEqual(
    runs.map(({ order, number, run }) => [order, number, run.journals.get(0)!.length]),
    [["none", 1, 2], ["none", 2, 4], ["fifo", 2, 2], ["none", 10, 6]],
  );
  const [alone] = await readRuns(rounds[2]!);
  assert.equal(alone!.number, null);
});

/** Text as PowerShell 5 writes it. */
function toUtf16(text: string): Uint8Array {
  return new Uint8Array(Uint16Array.from(`\ufeff${text}`, (char) => char.charCodeAt(0)).buffer);
}

ioTest("logs and run.json may be in UTF-16, have a byte order mark, or be packed", async () => {
  using dir = new TemporaryFolder();
  const folder = await writeRun(
    `${dir}`,
    "fifo",
    [0, 1, 2].map((p) => journalOf(p, [1, 2])),
    FACTS,
  );
  const expected = await readRuns(`${dir}`);
  const change = async (
    name: string,
    to: (text: string) => Uint8Array | string,
    newName = name,
  ) => {
    const text = (await Deno.readTextFile(`${folder}/${name}`)).replace("\ufeff", "");
    await Deno.remove(`${folder}/${name}`);
    const changed = to(text);
    const bytes = typeof changed === "string" ? new TextEncoder().encode(changed) : changed;
    await Deno.writeFile(`${folder}/${newName}`, bytes);
  };
  await change("run.json", (text) => `\ufeff${text}`);
  await change("0.jsonl", toUtf16);
  await change("1.jsonl", (text) => `\ufeff${text}`);
  await change("2.jsonl", (text) => gzipSync(text), "2.jsonl.gz");
  assert.deepEqual(await readRuns(`${dir}`), expected);
  await change("run.json", toUtf16);
  assert.deepEqual(await readRuns(`${dir}`), expected);
});

ioTest("logs may have other endings if there are no others", async () => {
  using dir = new TemporaryFolder();
  for (const process of [0, 1]) await Deno.writeTextFile(`${dir}/p${process}.log`, LINE(process));
  assert.equal((await readRuns(`${dir}`))[0]!.run.journals.size, 2);
  await Deno.writeTextFile(`${dir}/0.jsonl`, LINE(0));
  assert.equal((await readRuns(`${dir}`))[0]!.run.journals.size, 1);
});
