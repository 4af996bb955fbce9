import assert from "node:assert/strict";
import { Journal } from "../../../src/history/journal.ts";
import type { RunInfo } from "../../../src/history/run.ts";
import { readRuns } from "../../../src/multicast/host/log_directory.ts";
import {
  checkRunFolder,
  createDraft,
  roundFolder,
  writeRun,
} from "../../../src/multicast/host/run_folder.ts";
import { ioTest } from "../../permissions.ts";
import { TemporaryFolder } from "../../temporary_folder.ts";

/** Writes a run of so many processes, which all deliver `messages` messages. */
async function write(dir: string, processes: number, messages = 2): Promise<string> {
  const journals = Array.from({ length: processes }, (_, process) => {
    const journal = new Journal(process);
    for (let seq = 1; seq <= messages; seq++) {
      if (process === 0) journal.multicast(seq, NaN, 100 * seq, 8);
      journal.deliver(0, seq, NaN, 100 * seq + process);
    }
    return journal;
  });
  const facts: RunInfo = {
    processes,
    incomplete: new Set(),
    latencyOf: "last-delivery",
    metadata: { version: "0.1.0" },
  };
  return await writeRun(dir, "fifo", journals, facts);
}

/** All files below a folder, sorted. */
function filesIn(folder: string, prefix = ""): string[] {
  return [...Deno.readDirSync(folder)].flatMap(({ name, isDirectory }) =>
    isDirectory ? filesIn(`${folder}/${name}`, `${prefix}${name}/`) : [prefix + name]
  ).toSorted();
}

ioTest("a log that isn't ours is named before a run, and stays", async () => {
  using dir = new TemporaryFolder();
  const folder = await write(`${dir}`, 3);
  const own = await Deno.readTextFile(`${folder}/1.jsonl`);
  await Deno.writeTextFile(`${folder}/notes.txt`, "mine");
  await checkRunFolder(`${dir}`, ["fifo"]);
  const foreign = [
    ["5.jsonl", '{"event":"deliver","sender":0,"seq":1}\n'],
    ["ada.jsonl", ""],
    ["network.json", "{}"],
    ["1.jsonl", own.replace("101", "11")], // The same number of events, but another process's.
  ] as const;
  for (const [name, text] of foreign) {
    const before = await Deno.readTextFile(`${folder}/${name}`).catch(() => null);
    await Deno.writeTextFile(`${folder}/${name}`, text);
    await checkRunFolder(`${dir}`, ["lamport"]);
    const refusal = (error: Error) =>
      error.message.startsWith(`${folder}/${name} wasn't written by mpcomm`);
    await assert.rejects(checkRunFolder(`${dir}`, ["lamport", "fifo"]), refusal);
    await assert.rejects(write(`${dir}`, 1), refusal);
    assert.equal(await Deno.readTextFile(`${folder}/${name}`), text);
    await Deno.remove(`${folder}/${name}`);
    if (before !== null) await Deno.writeTextFile(`${folder}/${name}`, before);
  }
  // The run that had nowhere to go takes its place now.
  await checkRunFolder(`${dir}`, ["fifo"]);
  await createDraft(`${dir}`, "fifo");
  assert.deepEqual(filesIn(folder), ["0.jsonl", "notes.txt", "run.json"]);
});

ioTest("a folder with a run.json that a person wrote is left alone", async () => {
  using dir = new TemporaryFolder();
  await Deno.mkdir(`${dir}/fifo`);
  await Deno.writeTextFile(`${dir}/fifo/0.jsonl`, '{"event":"multicast","seq":1}\n');
  await Deno.writeTextFile(`${dir}/fifo/run.json`, '{"processes":1,"events":[1]}');
  await assert.rejects(
    checkRunFolder(`${dir}`, ["fifo"]),
    /fifo\/0\.jsonl wasn't written by mpcomm/,
  );
});

ioTest("a run that b6ae84b wrote is replaced, unless its logs have changed", async () => {
  using dir = new TemporaryFolder();
  const folder = await write(`${dir}`, 3);
  const facts = JSON.parse(await Deno.readTextFile(`${folder}/run.json`));
  delete facts.files;
  await Deno.writeTextFile(`${folder}/run.json`, JSON.stringify(facts));
  await Deno.writeTextFile(`${folder}/2.jsonl`, "{}\n", { append: true });
  await assert.rejects(checkRunFolder(`${dir}`, ["fifo"]), /fifo\/2\.jsonl wasn't written/);
  facts.events[2]++;
  await Deno.writeTextFile(`${folder}/run.json`, JSON.stringify(facts));
  await checkRunFolder(`${dir}`, ["fifo"]);
  await write(`${dir}`, 1);
  assert.deepEqual(filesIn(folder), ["0.jsonl", "run.json"]);
});

ioTest("a run without events replaces no other one, unless nothing was to be done", async () => {
  using dir = new TemporaryFolder();
  const facts: RunInfo = {
    processes: 2,
    incomplete: new Set([0, 1]),
    latencyOf: "last-delivery",
    metadata: {},
  };
  const refused = () => writeRun(`${dir}`, "fifo", [new Journal(1)], facts);
  await refused();
  const folder = await refused();
  assert.deepEqual(filesIn(folder), ["1.jsonl", "run.json"]);
  await write(`${dir}`, 2);
  await assert.rejects(refused(), {
    message: `The run left no events, so ${folder} keeps the earlier one`,
  });
  assert.equal((await readRuns(`${dir}`))[0]!.run.journals.get(0)!.length, 4);
  assert.deepEqual(filesIn(folder), ["0.jsonl", "1.jsonl", "run.json"]);
  await write(`${dir}`, 1, 0);
  assert.deepEqual(filesIn(folder), ["0.jsonl", "run.json"]);
});

ioTest(
  "of concurrent writers to one folder, the last one's run is complete",
  async () => {
    using dir = new TemporaryFolder();
    await Promise.all([
      ...[1, 2, 3, 4].map((processes) => write(`${dir}`, processes, 500)),
      ...[1, 2, 3, 4].map(() => checkRunFolder(`${dir}`, ["fifo"])),
    ]);
    const [{ run, problems }] = await readRuns(`${dir}`) as [
      Awaited<ReturnType<typeof readRuns>>[0],
    ];
    assert.deepEqual([run.journals.size, problems], [run.processes, []]);
    assert.equal(filesIn(`${dir}`).length, run.processes + 1);
  },
);

ioTest("a new command's run replaces those of all earlier rounds, and nothing else", async () => {
  using dir = new TemporaryFolder();
  for (const round of [1, 2, 3]) await write(roundFolder(`${dir}`, round), 2, round);
  assert.equal(filesIn(`${dir}`).length, 9);
  await Deno.writeTextFile(`${dir}/round-2/fifo/notes.txt`, "mine");
  await write(`${dir}`, 1);
  assert.deepEqual(filesIn(`${dir}`), ["fifo/0.jsonl", "fifo/run.json", "round-2/fifo/notes.txt"]);
});

ioTest("wherever a process is killed while it replaces a run, one of both is whole", async () => {
  let outcomes = "";
  for (let actions = 0; !outcomes.endsWith("."); actions++) {
    using dir = new TemporaryFolder();
    await write(`${dir}`, 3, 1);
    const isDone = await killedAfter(actions, () => write(`${dir}`, 2, 4));
    for (const { run, problems } of await readRuns(`${dir}`).catch(() => [])) {
      const { processes, journals } = run;
      assert.deepEqual(problems, [], "no log is beside a run.json that doesn't know it");
      const length = processes === 3 ? 1 : 4;
      for (const { process, length: found } of journals.values()) {
        assert.equal(found, process === 0 ? 2 * length : length);
      }
    }
    await checkRunFolder(`${dir}`, ["fifo"]);
    await createDraft(`${dir}`, "fifo");
    const [{ run }] = await readRuns(`${dir}`) as [Awaited<ReturnType<typeof readRuns>>[0]];
    assert.equal(run.journals.size, run.processes);
    assert.equal(filesIn(`${dir}`).length, run.processes + 1);
    outcomes += `${run.processes}${isDone ? "." : ""}`;
  }
  assert.match(outcomes, /^3{4,}2{4,}\.$/, "the old one first, then the new one");
});

/**
 * Has every change of a file fail after so many, as if the process were gone; it leaves half of what
 * it was writing. Returns whether the work was done before.
 */
async function killedAfter(actions: number, work: () => Promise<unknown>): Promise<boolean> {
  const real = { ...Deno };
  const names = ["mkdir", "remove", "writeTextFile", "open"] as const;
  for (const name of names) {
    const act = real[name] as (...args: unknown[]) => Promise<void>;
    const value = async (...args: unknown[]) => {
      const isRead = name === "open" && !(args[1] as Deno.OpenOptions | undefined)?.write;
      if (isRead || actions-- > 0) return await act(...args);
      if (actions === -1 && name === "open") await real.writeTextFile(args[0] as string, '{"eve');
      if (actions === -1 && name === "writeTextFile") {
        const text = (await Array.fromAsync(args[1] as Iterable<string>)).join("");
        await act(args[0], text.slice(0, text.length / 2));
      }
      throw new Error("killed");
    };
    Object.defineProperty(Deno, name, { value, configurable: true, writable: true });
  }
  Deno.renameSync = (from, to) => {
    if (actions-- <= 0) throw new Error("killed");
    real.renameSync(from, to);
  };
  try {
    await work();
    return true;
  } catch {
    return false;
  } finally {
    Deno.renameSync = real.renameSync;
    for (const name of names) {
      Object.defineProperty(Deno, name, { value: real[name], configurable: true, writable: true });
    }
  }
}
