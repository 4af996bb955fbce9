import assert from "node:assert/strict";
import { setImmediate } from "node:timers/promises";
import { findLine } from "../../../src/lab/host/child_output.ts";

Deno.test("no read is pending between the match and a postponed drain", async () => {
  let reads = 0;
  const stream = new ReadableStream<Uint8Array>({
    pull: (source) => ++reads === 1 ? source.enqueue(Uint8Array.of(97, 10)) : source.close(),
  }, { highWaterMark: 0 });
  const exited = Promise.withResolvers<void>();
  assert.equal(await findLine(stream, (line) => line, exited.promise), "a");
  await setImmediate();
  assert.equal(reads, 1);
  exited.resolve();
  await setImmediate();
  assert.equal(reads, 2);
});
