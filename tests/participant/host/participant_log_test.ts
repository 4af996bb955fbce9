import assert from "node:assert/strict";
import fc from "fast-check";
import { LineBuffer } from "../../../src/os/line_buffer.ts";
import { formatMarkerLine, parseMarkerLine } from "../../../src/participant/host/log_markers.ts";
import { ParticipantLog } from "../../../src/participant/host/participant_log.ts";
import {
  formatPayload,
  MessageLineWriter,
  parsePayload,
} from "../../../src/participant/host/participant_log_line.ts";
import { MAX_PAYLOAD_BYTES, type Message } from "../../../src/persistent/protocol/messages.ts";
import { MAX_EPOCH_ID_LENGTH, MAX_EPOCHS } from "../../../src/persistent/protocol/store_history.ts";
import { ANY_CHARACTER } from "../../any_character.ts";
import { ioTest } from "../../permissions.ts";
import { TemporaryFolder } from "../../temporary_folder.ts";
import { inTime } from "../../waiter.ts";
import { formatMessageLine } from "./message_line.ts";

const STORE = "store-1";

function message(seq: number, text = `text ${seq}`): Message {
  return { seq, at: 1_795_264_443_475 + seq, sender: "b", payload: new TextEncoder().encode(text) };
}

/** Tests with the path of a log that doesn't exist yet. */
function testLog(name: string, test: (path: string) => Promise<void>): void {
  ioTest(name, async () => {
    using folder = new TemporaryFolder();
    await test(`${folder}/a.log`);
  });
}

/** A log of messages 1 to `count` that is closed again. Returns its bytes. */
async function writeLog(path: string, count: number): Promise<Uint8Array> {
  const log = await ParticipantLog.open(path, "a");
  log.appendMarkers([{ type: "store", store: STORE, after: 0, id: "a" }]);
  log.append(Array.from({ length: count }, (_, index) => message(index + 1)));
  await log.flush();
  await log.close();
  return await Deno.readFile(path);
}

async function stateOf(path: string) {
  const log = await ParticipantLog.open(path, "a");
  await log.close();
  return log.state;
}

Deno.test("a message is a line of four columns that people and cut can read", () => {
  const line = formatMessageLine(message(7, "two\nlines\t\\\r\x1b[31m\u2028 é"));
  assert.equal(
    line,
    "7\t2026-11-21T12:34:03.482Z\tb\ttwo\\nlines\\t\\\\\\r\\x1b[31m\\xe2\\x80\\xa8 é\n",
  );
});

Deno.test("every payload is one line without control characters, and can be read back", () => {
  const pieces = fc.oneof(
    fc.string({ unit: ANY_CHARACTER }).map((text) => new TextEncoder().encode(text)),
    fc.uint8Array({ maxLength: 40 }),
    fc.constantFrom("\\", "\\n", "\\x41", "\n", "\0", "\u0085", "\ufeff", "a\r\n").map((text) =>
      new TextEncoder().encode(text)
    ),
  );
  fc.assert(fc.property(fc.array(pieces, { maxLength: 5 }), (parts) => {
    const payload = Uint8Array.from(parts.flatMap((part) => [...part]));
    const text = formatPayload(payload);
    assert.doesNotMatch(text, /[\p{Cc}\p{Zl}\p{Zp}]/u);
    assert.deepEqual(parsePayload(text), payload);
    const line = formatMessageLine({ seq: 12, at: 0, sender: "é", payload });
    assert.equal(line, `12\t1970-01-01T00:00:00.000Z\té\t${text}\n`);
  }));
});

Deno.test("the longest payload can be read back", () => {
  const payload = new Uint8Array(MAX_PAYLOAD_BYTES).fill(0x61);
  assert.equal(parsePayload(formatPayload(payload)).length, MAX_PAYLOAD_BYTES);
});

Deno.test("bytes that aren't UTF-8 don't cost an exception each", () => {
  const { prototype } = TextDecoder;
  const { decode } = prototype;
  let thrown = 0;
  prototype.decode = function (...input) {
    thrown++;
    const text = decode.apply(this, input);
    thrown--;
    return text;
  };
  try {
    const bytes = Array(1000).fill([0xff, 0x61, 0xc3, 0xa9, 0xed, 0xa0, 0x80, 0xe2, 0x82]).flat();
    const expected = String.raw`\xffaE\xed\xa0\x80\xe2\x82`.replace("E", "é").repeat(1000);
    assert.equal(formatPayload(Uint8Array.from(bytes)), expected);
  } finally {
    prototype.decode = decode;
  }
  assert.ok(thrown <= 1, `${thrown} exceptions`);
});

Deno.test("messages with different times get different timestamps", () => {
  const lines = [message(1), message(2), message(2), message(1)].map(formatMessageLine);
  const buffer = new LineBuffer();
  const writer = new MessageLineWriter(buffer);
  for (const seq of [1, 2, 2, 1]) writer.write(message(seq));
  assert.equal(new TextDecoder().decode(buffer.take()), lines.join(""));
});

testLog("pending lines are written when the log is closed", async (path) => {
  const log = await ParticipantLog.open(path, "a");
  log.appendMarkers([{ type: "store", store: STORE, after: 0, id: "a" }]);
  const reported: number[] = [];
  log.setListener({
    onDurable() {},
    onLogged: (messages) => reported.push(...messages.map(({ seq }) => seq)),
    onWarning: assert.fail,
  });
  log.append([message(1)]);
  await log.flush();
  log.append([message(2)]);
  log.append([message(3)]);
  await log.close();
  assert.deepEqual(reported, [1, 2, 3]);
  const lines = (await Deno.readTextFile(path)).split("\n").slice(1, -1);
  assert.deepEqual(lines, [1, 2, 3].map((seq) => formatMessageLine(message(seq)).trimEnd()));
});

Deno.test("known markers can be read back, and other comments are ignored", () => {
  for (
    const remark of [
      { type: "store", store: "x-1", after: 12, id: "a#b" },
      { type: "deregistered" },
    ] as const
  ) {
    assert.deepEqual(parseMarkerLine(formatMarkerLine(remark).slice(0, -1)), remark);
  }
  for (const other of ["#", "# store x after 1", "# store x after -1 for a", "# Deregistered"]) {
    assert.equal(parseMarkerLine(other), null);
  }
});

ioTest("a log resumes where it ended, whatever its length", async () => {
  using folder = new TemporaryFolder();
  for (const count of [0, 1, 2, 1500, 5000]) { // The last ones take several chunks.
    const path = `${folder}/${count}.log`;
    await writeLog(path, count);
    const time = count === 0 ? {} : { at: message(count).at };
    const state = { store: STORE, logged: count, isMember: true, ...time };
    assert.deepEqual(await stateOf(path), state);
  }
});

testLog("lines that are longer than what is read at a time are found too", async (path) => {
  const log = await ParticipantLog.open(path, "a");
  log.appendMarkers([{ type: "store", store: STORE, after: 3, id: "a" }]);
  log.append([message(4, "x".repeat(200_000)), message(5, "\u0001".repeat(300_000))]);
  await log.close();
  assert.equal((await stateOf(path)).logged, 5);
});

ioTest("a last line that is torn at any position is truncated", async () => {
  using folder = new TemporaryFolder();
  const whole = await writeLog(`${folder}/whole.log`, 3);
  const end = whole.lastIndexOf(10, whole.length - 2) + 1;
  const path = `${folder}/a.log`;
  for (let length = end; length < whole.length; length++) {
    await Deno.writeFile(path, whole.subarray(0, length));
    const log = await ParticipantLog.open(path, "a");
    assert.deepEqual([log.state.logged, log.repair?.bytes ?? 0], [2, length - end]);
    log.append([message(3)]);
    await log.flush();
    await log.close();
    assert.deepEqual(await Deno.readFile(path), whole);
  }
});

testLog("zeros are truncated, and the lines after them are kept in another file", async (path) => {
  const whole = await writeLog(path, 5);
  const third = whole.length - 60;
  whole.fill(0, third, third + 10);
  await Deno.writeFile(path, whole);
  const log = await ParticipantLog.open(path, "a");
  await log.close();
  assert.equal(log.state.logged, 3);
  const kept = await Deno.readFile(path);
  assert.ok(!kept.includes(0));
  assert.deepEqual(await Deno.readFile(log.repair!.savedTo!), whole.slice(kept.length));
});

testLog("a torn marker in a new log is truncated", async (path) => {
  for (const torn of ["#", "# st", "# store x after", "\0\0\0"]) {
    await Deno.writeTextFile(path, torn);
    assert.deepEqual(await stateOf(path), { store: null, logged: 0, isMember: false });
    assert.equal(await Deno.readTextFile(path), "");
  }
});

testLog("a store marker that has lost its epochs isn't saved as damage", async (path) => {
  const intact = "# store x after 0 for a\n# epochs e@0\n";
  await Deno.writeTextFile(path, `${intact}# store y after 0 for a\n# epo`);
  assert.equal((await stateOf(path)).store, "x");
  await assert.rejects(Deno.stat(`${path}.damaged`), Deno.errors.NotFound);
});

ioTest("another file is refused and left as it is", async () => {
  using folder = new TemporaryFolder();
  const path = `${folder}/notes.txt`;
  for (
    const content of [
      "hello",
      "hello\n",
      "# My notes\n\ntext\n",
      "1\t2026-11-21T12:34:03.482Z\tb\ttext\n",
      "# store x after 1 for a\nhello\n",
      "\0".repeat(5000),
    ]
  ) {
    await Deno.writeTextFile(path, content);
    await assert.rejects(
      ParticipantLog.open(path, "a"),
      { message: `Cannot use ${path}: it isn't the log of a participant` },
      JSON.stringify(content),
    );
    assert.equal(await Deno.readTextFile(path), content);
  }
  await assert.rejects(ParticipantLog.open(`${folder}`, "a"), /^Error: Cannot (use|write) /);
  await assert.rejects(ParticipantLog.open(`${folder}/no/a.log`, "a"), {
    message: `Cannot write ${folder}/no/a.log: no such file or folder`,
  });
});

testLog("the log of another ID is refused, and so is one that is open elsewhere", async (path) => {
  await writeLog(path, 1);
  await assert.rejects(ParticipantLog.open(path, "B"), {
    message: `Cannot use ${path}: it is the log of a, not of B`,
  });
  const log = await ParticipantLog.open(path, "a");
  const other = await ParticipantLog.open(path, "a");
  const message = `Cannot use ${path}: another process is using it`;
  assert.equal(other.lockError, message);
  await assert.rejects(other.claim(), { message });
  log.appendMarkers([{ type: "deregistered" }]);
  await log.close();
  await other.claim();
  assert.deepEqual([other.lockError, other.state], [null, { ...log.state, isMember: false }]);
  await other.close();
});

testLog("a log records the membership and the store", async (path) => {
  await writeLog(path, 2);
  const log = await ParticipantLog.open(path, "a");
  assert.equal(log.state.logged, 2);
  log.appendMarkers([{ type: "deregistered" }]);
  const two = { store: STORE, logged: 2, at: message(2).at };
  assert.deepEqual(log.state, { ...two, isMember: false });
  log.appendMarkers([{ type: "store", store: STORE, after: 9, id: "a" }]);
  log.append([message(10)]);
  await log.flush();
  const ten = { store: STORE, logged: 10, at: message(10).at };
  assert.deepEqual(await closeAndRead(log, path), { ...ten, isMember: true });
  const again = await ParticipantLog.open(path, "a");
  again.appendMarkers([{ type: "store", store: "store-2", after: 3, id: "a" }]);
  again.appendMarkers([{ type: "deregistered" }]);
  await again.flush();
  assert.deepEqual(await closeAndRead(again, path), {
    store: "store-2",
    logged: 3,
    isMember: false,
  });
  const remarks = (await Deno.readTextFile(path)).split("\n").filter((line) => /^#/.test(line));
  assert.deepEqual(remarks, [
    `# store ${STORE} after 0 for a`,
    "# deregistered",
    `# store ${STORE} after 9 for a`,
    "# store store-2 after 3 for a",
    "# deregistered",
  ]);
});

testLog("a log keeps its store's epochs, also in the file that replaces it", async (path) => {
  const epochs = Array.from({ length: MAX_EPOCHS }, (_, i) => ({
    id: `${i}@`.padEnd(MAX_EPOCH_ID_LENGTH, "x"),
    after: 10 ** 14 + i,
  }));
  const log = await ParticipantLog.open(path, "a");
  log.appendMarkers([
    { type: "store", store: STORE, after: 0, id: "a" },
    { type: "epochs", epochs: epochs.slice(0, 1) },
    { type: "epochs", epochs },
  ]);
  await log.flush();
  await Deno.rename(path, `${path}.old`);
  log.append([message(1)]);
  await log.flush();
  assert.deepEqual((await closeAndRead(log, path)).epochs, epochs);
});

Deno.test("each kind of marker is read as it was written", () => {
  const remarks = [
    { type: "epochs", epochs: [] },
    { type: "restored", after: 5, upTo: 5 },
    { type: "restored", after: 0, upTo: 8 },
    { type: "deleted", first: 4, last: 9 },
  ] as const;
  for (const remark of remarks) {
    assert.deepEqual(parseMarkerLine(formatMarkerLine(remark).trimEnd()), remark);
  }
});

/** Closes a log, and returns the state that the next process reads. */
async function closeAndRead(log: ParticipantLog, path: string) {
  await log.close();
  const state = await stateOf(path);
  assert.deepEqual(state, log.state);
  return state;
}

/** Does something while the next write waits for the disk. */
function duringSync(act: () => void): Promise<void> {
  const { prototype } = Deno.FsFile;
  const { syncData } = prototype;
  return new Promise((resolve) => {
    prototype.syncData = function () {
      prototype.syncData = syncData;
      resolve(act());
      return this.syncData();
    };
  });
}

testLog(
  "messages are reported as durable with their own store, although another has started",
  async (path) => {
    const log = await ParticipantLog.open(path, "a");
    const logged: number[] = [];
    const durable: unknown[] = [];
    log.setListener({
      onDurable: (seq, store) => durable.push([seq, store]),
      onLogged: (messages) => logged.push(...messages.map(({ seq }) => seq)),
      onWarning: assert.fail,
    });
    log.appendMarkers([{ type: "store", store: STORE, after: 0, id: "a" }]);
    log.append([message(1)]);
    await duringSync(() => {
      log.append([message(2)]);
      log.appendMarkers([{ type: "store", store: "store-2", after: 6, id: "a" }]);
      log.append([message(7)]);
    });
    await log.flush();
    log.append([message(8)]);
    await log.close();
    assert.deepEqual(logged, [1, 2, 7, 8]);
    assert.deepEqual(durable, [[1, STORE], [7, "store-2"], [8, "store-2"]]);
  },
);

testLog("the frames of one push wait for the disk together", async (path) => {
  const log = await ParticipantLog.open(path, "a");
  const reported: number[] = [];
  log.setListener({
    onDurable() {},
    onLogged: ({ length }) => reported.push(length),
    onWarning: assert.fail,
  });
  log.appendMarkers([{ type: "store", store: STORE, after: 0, id: "a" }]);
  for (const seq of [1, 2, 3]) log.append([await Promise.resolve(message(seq))]);
  await log.close();
  assert.deepEqual(reported, [3]);
});

testLog("messages are reported once they are in the file, each once and in order", async (path) => {
  const log = await ParticipantLog.open(path, "a");
  const reported: number[] = [];
  log.setListener({
    onDurable() {},
    onLogged: (messages) => {
      const text = Deno.readTextFileSync(path);
      for (const each of messages) {
        assert.ok(text.includes(formatMessageLine(each)));
        reported.push(each.seq);
      }
    },
    onWarning: assert.fail,
  });
  log.appendMarkers([{ type: "store", store: STORE, after: 0, id: "a" }]);
  const numbers = Array.from({ length: 300 }, (_, index) => index + 1);
  for (const number of numbers) {
    log.append([message(number)]);
    if (number % 7 === 0) await log.flush();
  }
  await log.flush();
  assert.deepEqual(reported, numbers);
  await log.close();
});

testLog("after a batch is abandoned, no later one is written", async (path) => {
  await writeLog(path, 1);
  const log = await ParticipantLog.open(path, "a");
  const failed = Promise.withResolvers<string>();
  log.setListener({ onDurable() {}, onLogged: () => {}, onWarning: failed.resolve });
  Deno.renameSync(path, `${path}.moved`);
  Deno.mkdirSync(path);
  log.append([message(2)]);
  await inTime(failed.promise, "failure");
  log.append([message(3)]);
  Deno.removeSync(path);
  Deno.renameSync(`${path}.moved`, path);
  await log.close();
  assert.equal((await stateOf(path)).logged, 1);
  assert.match(log.failure!, /^Cannot (write|use) /);
});
