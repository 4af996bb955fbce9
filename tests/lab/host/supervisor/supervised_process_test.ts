import assert from "node:assert/strict";
import {
  type SupervisedConnection,
  SupervisedProcess,
} from "../../../../src/lab/host/supervisor/supervised_process.ts";
import { EXIT_PREFIX } from "../../../../src/lab/host/supervisor/supervisor.ts";
import { RELAY_MARKER } from "../../../../src/net/relay_frames.ts";
import { longTest } from "../../../effort.ts";
import { retainedBufferBytes } from "../../../retained_memory.ts";

const PART_BYTES = 2 ** 20;
const PARTS = 200;
const MEASURED_BYTES = 150 * PART_BYTES;

/** A connection over which a process sends many large parts, and ends. */
function connection(): SupervisedConnection {
  const mark = new TextEncoder().encode(`${RELAY_MARKER}\n`);
  const end = new TextEncoder().encode(`${EXIT_PREFIX}0 ${PARTS * PART_BYTES}\n`);
  const session = {
    stdin: new WritableStream<Uint8Array>(),
    stdout: ReadableStream.from((function* () {
      yield mark;
      for (let i = 0; i < PARTS; i++) yield new Uint8Array(PART_BYTES);
    })()),
    stderr: ReadableStream.from([mark, end]),
    status: Promise.resolve({ code: 0 }),
  };
  return { spawn: () => session, closeReason: null } as unknown as SupervisedConnection;
}

longTest("output that was read doesn't stay in memory", async () => {
  const child = new SupervisedProcess(
    { getConnection: () => Promise.resolve(connection()) },
    () => "",
  );
  const before = retainedBufferBytes();
  let received = 0;
  let kept = Infinity;
  for await (const { length } of child.stdout) {
    received += length;
    // Measure while the process runs: its exit releases whatever a pending promise holds.
    if (received === MEASURED_BYTES) kept = retainedBufferBytes() - before;
  }
  assert.equal(received, PARTS * PART_BYTES);
  assert.equal((await child.status).code, 0);
  assert.ok(kept < MEASURED_BYTES / 10, `${kept} of ${MEASURED_BYTES} bytes`);
});
