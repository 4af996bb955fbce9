import assert from "node:assert/strict";
import { setImmediate } from "node:timers/promises";
import { ioTest } from "../permissions.ts";
import { assertModifiedRecordsAreRejected, connectPair } from "./stream_pair.ts";

function patterned(length: number, seed = 0) {
  return new Uint8Array(length).map((_, i) => (i + seed) % 251);
}

async function writeAll(writer, bytes: Uint8Array) {
  for (let at = 0; at < bytes.length;) at += await writer.write(bytes.subarray(at));
}

async function readAll(reader, length: number, targetBytes = 65_536) {
  const bytes = new Uint8Array(length);
  for (let at = 0; at < length;) at += await reader.read(bytes.subarray(at, at + targetBytes));
  return bytes;
}

Deno.test("an encrypted stream keeps its bytes, however writes, packets and reads are cut", async () => {
  const lengths = [1, 4078, 4079, 16_384, 16_385, 65_536, 65_537, 2];
  const bytes = patterned(lengths.reduce((sum, length) => sum + length));
  for (const maxReadBytes of [997, 4096, 16_402, Infinity]) {
    for (const targetBytes of [100, 16_383, 16_384, 65_536]) {
      const { writer, reader, wire } = await connectPair();
      wire.maxReadBytes = maxReadBytes;
      let at = 0;
      for (const length of lengths) await writeAll(writer, bytes.subarray(at, at += length));
      assert.deepEqual(await readAll(reader, bytes.length, targetBytes), bytes);
    }
  }
});

Deno.test("four records go out in one write", async () => {
  const { writer, wire } = await connectPair();
  assert.equal(await writer.write(patterned(100_000)), 65_536);
  assert.deepEqual([wire.writeBuffers.length, wire.bytes.length], [1, 65_536 + 4 * 18]);
});

Deno.test("an idle connection holds no large buffer", async () => {
  const pairs = [await connectPair(), await connectPair()];
  for (const { writer, reader, wire } of pairs) {
    await writeAll(writer, patterned(60_000));
    await readAll(reader, 60_000);
    void reader.read(new Uint8Array(65_536));
    await setImmediate();
    assert.ok(wire.readBuffer!.byteLength <= 4096);
  }
  assert.ok(pairs[0].wire.writeBuffers[0] === pairs[1].wire.writeBuffers[0]);
});

Deno.test("a blocked write and a partly read record keep their bytes while others pass", async () => {
  const [blocked, partial, other] = [await connectPair(), await connectPair(), await connectPair()];
  const writable = Promise.withResolvers<void>();
  blocked.wire.writable = writable.promise;
  const written = writeAll(blocked.writer, patterned(60_000, 1));
  await writeAll(partial.writer, patterned(60_000, 2));
  await readAll(partial.reader, 20_000, 100);
  await writeAll(other.writer, patterned(60_000, 3));
  assert.deepEqual(await readAll(other.reader, 60_000), patterned(60_000, 3));
  writable.resolve();
  await written;
  assert.deepEqual(await readAll(blocked.reader, 60_000), patterned(60_000, 1));
  assert.deepEqual(await readAll(partial.reader, 40_000), patterned(60_000, 2).subarray(20_000));
});

Deno.test("no byte of a modified record reaches the reader", assertModifiedRecordsAreRejected);

ioTest("no byte of a modified record reaches the reader without OpenSSL either", async () => {
  const worker = new Worker(new URL("fallback_cipher_worker.ts", import.meta.url), {
    type: "module",
  });
  try {
    await new Promise((resolve, reject) => {
      worker.onmessage = resolve;
      worker.onerror = (event) => {
        event.preventDefault();
        reject(new Error(event.message));
      };
    });
  } finally {
    worker.terminate();
  }
});
