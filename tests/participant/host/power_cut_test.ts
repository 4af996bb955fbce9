/** What a participant acknowledges survives a power cut. */

import assert from "node:assert/strict";
import { listParts, type Rotation } from "../../../src/participant/host/log_rotation.ts";
import { ParticipantLog } from "../../../src/participant/host/participant_log.ts";
import { QueueFile } from "../../../src/participant/host/queue_file.ts";
import { formatQueueHeader, formatQueueLine } from "../../../src/participant/host/queue_lines.ts";
import { type PowerCutModel, powerCutTest } from "../../power_cut.ts";

const PAYLOAD = new Uint8Array(300).fill(120);

/** Logs five messages, and checks the disk at each acknowledgement. */
async function logMessages(
  path: string,
  disk: PowerCutModel,
  options: { rotation?: Rotation; afterEach?: () => void } = {},
): Promise<void> {
  const log = await ParticipantLog.open(path, "a", options.rotation);
  const atRisk: string[][] = [];
  log.setListener({
    onDurable: () => atRisk.push(disk.atRisk),
    onLogged() {},
    onWarning: assert.fail,
  });
  log.appendMarkers([{ type: "store", store: "s", after: 0, id: "a" }]);
  for (let seq = 1; seq <= 5; seq++) {
    log.append([{ seq, at: 1000, sender: "b", payload: PAYLOAD }]);
    await log.flush();
    options.afterEach?.();
  }
  await log.close();
  assert.deepEqual(atRisk, [[], [], [], [], []]);
}

powerCutTest(
  "a new log and its parts are durable at each acknowledgement",
  async (folder, disk) => {
    await logMessages(`${folder}/a.log`, disk, { rotation: 1024 });
    assert.equal((await listParts(`${folder}/a.log`)).length, 1);
  },
);

powerCutTest(
  "a log that is removed is durable again at the next acknowledgement",
  (folder, disk) => {
    const path = `${folder}/a.log`;
    return logMessages(path, disk, { afterEach: () => Deno.removeSync(path) });
  },
);

powerCutTest("a new log behind a symbolic link is durable in its own folder", (folder, disk) => {
  Deno.mkdirSync(`${folder}/logs`);
  Deno.symlinkSync("logs/real.log", `${folder}/a.log`);
  disk.writeBack();
  return logMessages(`${folder}/a.log`, disk);
});

powerCutTest("a start syncs the log that a killed process has left", async (folder, disk) => {
  // The next request tells the coordinator that the log has message 1.
  const text = "# store s after 0 for a\n1\t1970-01-01T00:00:01.000Z\tb\tx\n";
  Deno.writeTextFileSync(`${folder}/a.log`, text);
  const log = await ParticipantLog.open(`${folder}/a.log`, "a");
  await log.close();
  assert.equal(log.state.logged, 1);
  disk.assertDurable();
});

powerCutTest("each change of a queue is durable when it resolves", async (folder, disk) => {
  const queue = new QueueFile(`${folder}/a.log`, "a");
  const changes = [
    () => queue.add("r1", PAYLOAD),
    () => queue.add("r2", PAYLOAD),
    () => queue.markSending(),
    () => queue.removeFirst(),
    () => Deno.remove(queue.path).then(() => queue.markSending()),
    () => queue.removeFirst(),
  ];
  for (const change of changes) {
    await change();
    disk.assertDurable();
  }
  await queue.close();
  assert.deepEqual([...Deno.readDirSync(folder)], []);
});

powerCutTest("a start syncs the queue that a killed process has left", async (folder, disk) => {
  const queue = new QueueFile(`${folder}/a.log`, "a");
  const line = formatQueueLine({ request: "r1", payload: PAYLOAD, mayHaveBeenSent: true });
  Deno.writeTextFileSync(queue.path, formatQueueHeader("a") + line);
  await queue.load();
  await queue.close();
  assert.equal(queue.messages.length, 1);
  disk.assertDurable();
});
