import assert from "node:assert/strict";
import { ParticipantLog } from "../../../src/participant/host/participant_log.ts";
import type { Message } from "../../../src/persistent/protocol/messages.ts";
import { ioTest } from "../../permissions.ts";
import { testWith } from "../../requirements.ts";
import { TemporaryFolder } from "../../temporary_folder.ts";
import { inTime } from "../../waiter.ts";

const STORE = "store-5";

/**
 * What other programs do to a log while messages arrive, and the expected sequence numbers in the
 * old file, if there is one, and at the log's path.
 */
const MEDDLING: readonly {
  readonly what: string;
  readonly act: (path: string) => void;
  readonly old?: string;
}[] = [
  { what: "removed", act: (path) => Deno.removeSync(path) },
  { what: "renamed", act: (path) => Deno.renameSync(path, `${path}.1`), old: "41 42 43" },
  {
    what: "rotated with create",
    act: (path) => {
      Deno.renameSync(path, `${path}.1`);
      Deno.createSync(path).close();
    },
    old: "41 42 43",
  },
  {
    what: "rotated with copytruncate",
    act: (path) => {
      Deno.copyFileSync(path, `${path}.1`);
      Deno.truncateSync(path);
    },
    old: "41 42 43",
  },
];

const message = (seq: number): Message => ({
  seq,
  at: 1_797_800_000_000 + seq,
  sender: "mia",
  payload: new TextEncoder().encode(`number ${seq}`),
});

function numbersIn(path: string): string {
  const lines = Deno.readTextFileSync(path).split("\n");
  return lines.map((line) => /^\d+/.exec(line)?.[0]).filter(Boolean).join(" ");
}

async function openLog(folder: string, onWarning: (reason: string) => void = assert.fail) {
  const log = await ParticipantLog.open(`${folder}/mia.log`, "mia");
  const reported: number[] = [];
  log.setListener({
    onDurable() {},
    onLogged: (messages) => reported.push(...messages.map(({ seq }) => seq)),
    onWarning,
  });
  return { log, reported, path: `${folder}/mia.log` };
}

for (const { what, act, old } of MEDDLING) {
  const test = what === "removed" ? testWith("POSIX files") : ioTest;
  test(`a log that is ${what} continues at its path, and records where`, async () => {
    using folder = new TemporaryFolder();
    const { log, reported, path } = await openLog(`${folder}`);
    log.appendMarkers([{ type: "store", store: STORE, after: 40, id: "mia" }]);
    log.append([41, 42, 43].map(message));
    await log.flush();
    act(path);
    log.append([message(44)]);
    await log.flush();
    assert.equal(numbersIn(path), "44");
    if (old !== undefined) assert.equal(numbersIn(`${path}.1`), old);
    log.append([message(45)]);
    await log.close();
    assert.deepEqual(reported, [41, 42, 43, 44, 45]);
    const again = await ParticipantLog.open(path, "mia");
    const { at } = message(45);
    assert.deepEqual(again.state, { store: STORE, logged: 45, isMember: true, at });
    await again.close();
    assert.match(Deno.readTextFileSync(path), /^# store store-5 after 43 for mia\n44\t/);
  });
}

ioTest("messages aren't acknowledged until they can be written at the log's path", async () => {
  using folder = new TemporaryFolder();
  Deno.mkdirSync(`${folder}/mount`);
  const warning = Promise.withResolvers<string>();
  const { log, reported, path } = await openLog(`${folder}/mount`, warning.resolve);
  log.appendMarkers([{ type: "store", store: STORE, after: 0, id: "mia" }]);
  log.append([message(1)]);
  await log.flush();
  Deno.renameSync(`${folder}/mount`, `${folder}/gone`);
  log.append([message(2)]);
  assert.match(
    await inTime(warning.promise, "warning"),
    /^Cannot write .*: no such file or folder; the coordinator keeps/,
  );
  assert.deepEqual(reported, [1]);
  assert.equal(numbersIn(`${folder}/gone/mia.log`), "1");
  Deno.renameSync(`${folder}/gone`, `${folder}/mount`);
  await log.flush();
  assert.deepEqual(reported, [1, 2]);
  assert.equal(numbersIn(path), "1 2");
  await log.close();
});

ioTest("a log that was saved in an editor continues, unless it is in UTF-16", async () => {
  using folder = new TemporaryFolder();
  const { log, path } = await openLog(`${folder}`);
  log.appendMarkers([{ type: "store", store: STORE, after: 0, id: "mia" }]);
  log.append([message(1), message(2)]);
  await log.close();
  const text = Deno.readTextFileSync(path);
  Deno.writeTextFileSync(path, `\uFEFF${text.replaceAll("\n", "\r\n")}\r\n\n`);
  const again = await openLog(`${folder}`);
  const { at } = message(2);
  assert.deepEqual(again.log.state, { store: STORE, logged: 2, isMember: true, at });
  await again.log.close();
  const utf16 = new Uint8Array(
    new Uint16Array([0xfeff, ...Array.from(text, (c) => c.charCodeAt(0))]).buffer,
  );
  Deno.writeFileSync(path, utf16);
  await assert.rejects(openLog(`${folder}`), /saved in UTF-16: save it in UTF-8/);
  assert.deepEqual(Deno.readFileSync(path), utf16);
});
