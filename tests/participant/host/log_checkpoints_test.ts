/** A start reads only the end of a long log, and finds the same state as in the whole log. */

import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import fc from "fast-check";
import {
  formatCheckpointLine,
  formatMarkerLine,
} from "../../../src/participant/host/log_markers.ts";
import { readLog } from "../../../src/participant/host/log_reader.ts";
import { listParts, type Rotation } from "../../../src/participant/host/log_rotation.ts";
import { ParticipantLog } from "../../../src/participant/host/participant_log.ts";
import { readLogTail } from "../../../src/participant/host/participant_log_line.ts";
import type { LogMarker } from "../../../src/persistent/protocol/log_state.ts";
import { MAX_PAYLOAD_BYTES, type Message } from "../../../src/persistent/protocol/messages.ts";
import { MAX_EPOCH_ID_LENGTH, MAX_EPOCHS } from "../../../src/persistent/protocol/store_history.ts";
import { ioTest } from "../../permissions.ts";
import { TemporaryFolder } from "../../temporary_folder.ts";
import { formatMessageLine } from "./message_line.ts";

const MIB = 2 ** 20;

/** The 5 MiB in which a crash may have left zeros, and the 4 MiB since the last checkpoint. */
const MAX_READ_BYTES = 9.25 * MIB;

const EPOCHS = [{ id: "e", after: 0 }];
const HEADER: LogMarker[] = [
  { type: "store", store: "s", after: 0, id: "a" },
  { type: "epochs", epochs: EPOCHS },
];
const PAYLOAD = new Uint8Array(MAX_PAYLOAD_BYTES).fill(120);

function message(seq: number, payload = PAYLOAD): Message {
  return { seq, at: 1000 + seq, sender: "b", payload };
}

function stateAfter(seq: number) {
  return { store: "s", logged: seq, at: 1000 + seq, isMember: true, epochs: EPOCHS };
}

/** Logs this many more messages of 1 MiB in one run, each in a separate write. */
async function logMore(path: string, count: number, rotation?: Rotation): Promise<void> {
  const log = await ParticipantLog.open(path, "a", rotation);
  if (log.state.store === null) log.appendMarkers(HEADER);
  for (let i = 0; i < count; i++) {
    log.append([message(log.state.logged + 1)]);
    await log.flush();
  }
  await log.close();
}

/** Writes six messages of 1 MiB without checkpoints, as releases do. */
function writeReleasedLog(path: string): void {
  const lines = [1, 2, 3, 4, 5, 6].map((seq) => formatMessageLine(message(seq)));
  Deno.writeTextFileSync(path, [...HEADER.map(formatMarkerLine), ...lines].join(""));
}

/** Opens the log, and asserts its state and that little was read. */
async function assertQuickStart(path: string, lastSeq: number): Promise<void> {
  const { prototype } = Deno.FsFile;
  const { read } = prototype;
  let readBytes = 0;
  using cleanup = new DisposableStack();
  cleanup.defer(() => void (prototype.read = read));
  prototype.read = async function (buffer) {
    const count = await read.call(this, buffer);
    readBytes += count ?? 0;
    return count;
  };
  const log = await ParticipantLog.open(path, "a");
  await log.close();
  assert.deepEqual(log.state, stateAfter(lastSeq));
  assert.ok(readBytes > 0 && readBytes <= MAX_READ_BYTES, `${readBytes} bytes were read`);
}

async function entriesOf(path: string): Promise<(number | string)[]> {
  const entries = (await Array.fromAsync(readLog(path))).flat();
  return entries.map((entry) => entry.type === "message" ? entry.message.seq : entry.type);
}

function checkpointsIn(path: string): string[] {
  return Deno.readTextFileSync(path).match(/^# checkpoint .*/gm) ?? [];
}

for (const runs of [[7], [2, 2, 2, 1]]) {
  ioTest(`a start reads only the end of a log that runs of ${runs} MiB have written`, async () => {
    using folder = new TemporaryFolder();
    const path = `${folder}/a.log`;
    for (const count of runs) await logMore(path, count);
    await assertQuickStart(path, 7);
    assert.deepEqual(checkpointsIn(path), [
      "# checkpoint s after 5 for a at 1005 epochs e@0 member",
    ]);
    assert.deepEqual(await entriesOf(path), ["store", "epochs", 1, 2, 3, 4, 5, 6, 7]);
  });
}

ioTest("a log without checkpoints is read whole only once, even if nothing arrives", async () => {
  using folder = new TemporaryFolder();
  const path = `${folder}/a.log`;
  writeReleasedLog(path);
  await logMore(path, 0);
  await assertQuickStart(path, 6);
  // A crash tears the checkpoint.
  Deno.truncateSync(path, Deno.statSync(path).size - 5);
  await logMore(path, 0);
  await assertQuickStart(path, 6);
  assert.equal(checkpointsIn(path).length, 1);
});

ioTest("only the process that holds a log's lock writes a checkpoint", async () => {
  using folder = new TemporaryFolder();
  const path = `${folder}/a.log`;
  const holder = await ParticipantLog.open(path, "a");
  writeReleasedLog(path);
  const second = await ParticipantLog.open(path, "a");
  assert.deepEqual(checkpointsIn(path), []);
  await holder.close();
  await second.claim();
  await second.close();
  await assertQuickStart(path, 6);
});

ioTest("a checkpoint at the start doesn't move yesterday's messages to today", async () => {
  using folder = new TemporaryFolder();
  const path = `${folder}/a.log`;
  writeReleasedLog(path);
  Deno.utimeSync(path, new Date(), new Date("2020-02-28T12:00:00Z"));
  await logMore(path, 0, "daily");
  await assertQuickStart(path, 6);
  assert.deepEqual(await listParts(path), [`${path}.2020-02-28.000001`]);
  await logMore(path, 1, "daily");
  assert.equal(checkpointsIn(path).length, 1);
});

ioTest("a log opens on a full disk, and gets its checkpoint with the next message", async () => {
  using folder = new TemporaryFolder();
  const path = `${folder}/a.log`;
  writeReleasedLog(path);
  const { prototype } = Deno.FsFile;
  const { writeSync } = prototype;
  prototype.writeSync = () => {
    throw new Error("no space left");
  };
  const log = await ParticipantLog.open(path, "a").finally(() => prototype.writeSync = writeSync);
  assert.deepEqual(checkpointsIn(path), []);
  log.append([message(7)]);
  await log.close();
  await assertQuickStart(path, 7);
});

/** The owner and the state at the end of a log with this text. */
async function tailOf(text: string) {
  const bytes = Buffer.from(text);
  let position = 0;
  const { id, state } = await readLogTail({
    seek: (offset) => Promise.resolve(position = Number(offset)),
    read(buffer) {
      const count = bytes.copy(buffer, 0, position);
      position += count;
      return Promise.resolve(count || null);
    },
  }, bytes.length);
  return { id, state };
}

Deno.test("a checkpoint stands for the lines before it, and a cut one changes nothing", async () => {
  const longestEpoch = { id: "e".repeat(MAX_EPOCH_ID_LENGTH), after: 10 ** 15 - 1 };
  const id = "\u{20000}".repeat(32);
  const epochs = fc.constantFrom([], EPOCHS, Array(MAX_EPOCHS).fill(longestEpoch))
    .map((epochs) => formatMarkerLine({ type: "epochs", epochs }));
  const store = fc.tuple(fc.constantFrom("s", "t".repeat(64)), fc.nat(9), epochs)
    .map(([store, after, line]) => formatMarkerLine({ type: "store", store, after, id }) + line);
  const other = fc.oneof(store, epochs, fc.constantFrom("# deregistered\n", "MESSAGE", "MESSAGE"));
  const lines = fc.array(other, { maxLength: 4 });
  await fc.assert(
    fc.asyncProperty(store, lines, lines, fc.nat(), async (first, earlier, later, cut) => {
      let seq = 10;
      const join = (texts: string[]) =>
        texts.join("").replaceAll(
          "MESSAGE",
          () => formatMessageLine(message(seq++, new Uint8Array())),
        );
      const [before, after] = [join([first, ...earlier]), join(later)];
      const checkpoint = formatCheckpointLine((await tailOf(before)).state, id);
      const expected = await tailOf(before + after);
      assert.deepEqual(await tailOf(checkpoint + after), expected);
      const start = checkpoint.slice(0, 1 + cut % (checkpoint.length - 1));
      assert.deepEqual(await tailOf(`${before}${start}\n${after}`), expected);
      assert.deepEqual(await tailOf(before + start), await tailOf(before));
    }),
  );
});
