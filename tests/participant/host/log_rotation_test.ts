import assert from "node:assert/strict";
import { readLog } from "../../../src/participant/host/log_reader.ts";
import { listParts, type Rotation } from "../../../src/participant/host/log_rotation.ts";
import { ParticipantLog } from "../../../src/participant/host/participant_log.ts";
import { failFolderSyncs } from "../../failing_disk.ts";
import { ioTest } from "../../permissions.ts";
import { has, testWith } from "../../requirements.ts";
import { TemporaryFolder } from "../../temporary_folder.ts";

/** Logs this many more messages, each in a separate write. Returns the warnings. */
async function logMore(path: string, count: number, rotation?: Rotation): Promise<string[]> {
  const log = await ParticipantLog.open(path, "a", rotation);
  const warnings: string[] = [];
  log.setListener({
    onDurable() {},
    onLogged: () => {},
    onWarning: (reason) => warnings.push(reason),
  });
  if (!log.state.isMember) log.appendMarkers([{ type: "store", store: "s", after: 0, id: "a" }]);
  for (let i = 0; i < count; i++) {
    const payload = new Uint8Array(300).fill(120);
    log.append([{ seq: log.state.logged + 1, at: 1000, sender: "b", payload }]);
    await log.flush();
  }
  await log.close();
  return warnings;
}

async function numbersIn(path: string): Promise<number[]> {
  const entries = (await Array.fromAsync(readLog(path))).flat();
  return entries.flatMap((entry) => entry.type === "message" ? [entry.message.seq] : []);
}

const upTo = (last: number) => Array.from({ length: last }, (_, i) => i + 1);
const namesIn = (folder: TemporaryFolder) =>
  [...Deno.readDirSync(`${folder}`)].map(({ name }) => name).sort();

ioTest("a log is rotated before it exceeds its size, and continues without its parts", async () => {
  using folder = new TemporaryFolder();
  const path = `${folder}/a.log`;
  await Deno.writeTextFile(path, "", { mode: 0o660 });
  assert.deepEqual(await logMore(path, 10, 1024), []);
  assert.deepEqual(await numbersIn(path), upTo(10));
  const parts = await listParts(path);
  assert.equal(parts.length, 3);
  for (const { size, mode } of [...parts, path].map((each) => Deno.statSync(each))) {
    assert.ok(size <= 1024);
    if (has("POSIX files")) assert.equal(mode! & 0o777, 0o660);
  }
  for (const part of parts) await Deno.remove(part);
  await logMore(path, 1);
  assert.deepEqual(await numbersIn(path), [10, 11]);
});

ioTest(
  "a daily part is named after its day, and sorts last even if the clock was set back",
  async () => {
    using folder = new TemporaryFolder();
    const path = `${folder}/a.log`;
    for (const day of ["2020-02-28", "2020-02-29", "2020-01-01"]) {
      await logMore(path, 1, "daily");
      await Deno.utime(path, new Date(day), new Date(`${day}T23:59:59Z`));
      await logMore(path, 0, "daily");
    }
    await logMore(path, 1, "daily");
    const suffixes = ["", ".2020-02-28.000001", ".2020-02-29.000001", ".2020-02-29.000002"];
    assert.deepEqual(namesIn(folder), suffixes.map((suffix) => `a.log${suffix}`));
    assert.deepEqual(await numbersIn(path), upTo(4));
  },
);

ioTest("a crash at any step of a rotation loses and repeats nothing", async () => {
  for (
    const draft of [
      null,
      "",
      "# store s af",
      "# store s after 2 for a\n3\t1970-01-01T00:00:01.000Z\tb\tx\n",
    ]
  ) {
    using folder = new TemporaryFolder();
    const path = `${folder}/a.log`;
    await logMore(path, 2);
    await Deno.link(path, `${path}.2020-01-01.000001`);
    if (draft !== null) await Deno.writeTextFile(`${path}.rotating`, draft);
    assert.deepEqual(await numbersIn(path), upTo(2));
    await logMore(path, 1);
    assert.deepEqual(namesIn(folder), ["a.log"]);
    await logMore(path, 1, 1024);
    assert.deepEqual(await numbersIn(path), upTo(4));
  }
});

ioTest("a log that can't be rotated warns once, and continues", async () => {
  using folder = new TemporaryFolder();
  const path = `${folder}/a.log`;
  await Deno.mkdir(`${path}.rotating/in the way`, { recursive: true });
  const warnings = await logMore(path, 8, 1024);
  assert.match(warnings.join("\n"), /^Cannot rotate .*; logging continues in the same file$/);
  assert.deepEqual([await listParts(path), await numbersIn(path)], [[], upTo(8)]);
});

testWith("POSIX files")("a log behind a symbolic link is rotated where it is", async () => {
  using folder = new TemporaryFolder();
  await Deno.writeTextFile(`${folder}/real.log`, "");
  await Deno.symlink("real.log", `${folder}/a.log`);
  await logMore(`${folder}/a.log`, 5, 1024);
  for (const name of ["a", "real"]) {
    assert.deepEqual(await numbersIn(`${folder}/${name}.log`), upTo(5));
  }
});

ioTest(
  "a log that is being rotated is read without gaps, and no other process gets it",
  async () => {
    using folder = new TemporaryFolder();
    const path = `${folder}/a.log`;
    await logMore(path, 1);
    const log = await ParticipantLog.open(path, "a", 1);
    const second = await ParticipantLog.open(path, "a");
    for (let seq = 2; seq < 40; seq++) {
      log.append([{ seq, at: 1000, sender: "b", payload: new Uint8Array() }]);
      let isWritten = false;
      void log.flush().then(() => isWritten = true);
      while (!isWritten) {
        const numbers = await numbersIn(path);
        assert.deepEqual(numbers, upTo(Math.max(seq - 1, numbers.length)));
        await assert.rejects(second.claim(), /another process/);
      }
    }
    await log.close();
  },
);

ioTest("a folder that can't be synced is reported, and no message is logged twice", async () => {
  // The first sync is for the new log, and the others are those of its first rotation.
  for (const failing of [1, 2, 3]) {
    using folder = new TemporaryFolder();
    using _disk = failFolderSyncs("EIO", (number) => number === failing);
    const path = `${folder}/a.log`;
    if (failing === 1) await assert.rejects(logMore(path, 5, 1024), /Cannot write .*: injected/);
    else {
      assert.match((await logMore(path, 5, 1024)).join(), /Cannot rotate .*: injected/);
      assert.deepEqual(await numbersIn(path), upTo(5));
    }
  }
});
