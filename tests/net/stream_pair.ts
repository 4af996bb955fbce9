/** Both ends of an encrypted connection in memory, and a scenario in which its records are modified. */

import assert from "node:assert/strict";
import { MAX_RECORD_PLAINTEXT_BYTES } from "../../src/codec/encryption/record_seal.ts";
import type { ByteStream } from "../../src/net/authenticator.ts";
import { createGroupCipher } from "../../src/net/encrypted_stream.ts";

/** One direction of a connection. */
export class Wire {
  #bytes = new Uint8Array(0);
  #arrival = Promise.withResolvers<void>();
  /** The memory that the latest read was given, and that of each write. */
  readBuffer: ArrayBufferLike | null = null;
  writeBuffers: ArrayBufferLike[] = [];
  maxReadBytes = Infinity;
  /** A write takes its bytes only after this, like one to a full socket. */
  writable = Promise.resolve();

  /** What has been written, and not read yet. */
  get bytes() {
    return this.#bytes;
  }

  async write(bytes: Uint8Array) {
    this.writeBuffers.push(bytes.buffer);
    await this.writable;
    const joined = new Uint8Array(this.#bytes.length + bytes.length);
    joined.set(this.#bytes);
    joined.set(bytes, this.#bytes.length);
    this.#bytes = joined;
    this.#arrival.resolve();
    return bytes.length;
  }

  async read(target: Uint8Array) {
    this.readBuffer = target.buffer;
    while (this.#bytes.length === 0) await (this.#arrival = Promise.withResolvers()).promise;
    const chunk = this.#bytes.subarray(0, Math.min(target.length, this.maxReadBytes));
    target.set(chunk);
    this.#bytes = this.#bytes.subarray(chunk.length);
    return chunk.length;
  }
}

export async function connectPair() {
  const cipher = createGroupCipher(new Uint8Array(32).fill(7));
  const [wire, back] = [new Wire(), new Wire()];
  const endOf = (incoming: Wire, outgoing: Wire) =>
    ({
      read: (target: Uint8Array) => incoming.read(target),
      write: (bytes: Uint8Array) => outgoing.write(bytes),
    }) as ByteStream;
  let tamperedCount = 0;
  const [writer, reader] = await Promise.all([
    cipher.connect(endOf(back, wire), () => assert.fail("the reply was modified")),
    cipher.accept(endOf(wire, back), () => tamperedCount++),
  ]);
  assert.ok(reader !== null && typeof reader !== "string", "the handshake failed");
  wire.writeBuffers = [];
  return { wire, writer, reader, tamperedCount: () => tamperedCount };
}

/** Each record's plaintext is its number, counted from 1, over and over. */
function numberedRecords(length: number) {
  return new Uint8Array(length).map((_, i) => 1 + Math.floor(i / MAX_RECORD_PLAINTEXT_BYTES));
}

/** Changes the first, a middle and the last byte of each record of a write, one at a time. */
export async function assertModifiedRecordsAreRejected() {
  for (const length of [1000, 3 * MAX_RECORD_PLAINTEXT_BYTES + 1000]) {
    const plaintext = numberedRecords(length);
    for (let record = 0; record < plaintext.at(-1)!; record++) {
      const start = record * (2 + MAX_RECORD_PLAINTEXT_BYTES + 16) + 2;
      const end = Math.min(start + MAX_RECORD_PLAINTEXT_BYTES, length + 18 * record + 2) + 16;
      for (const offset of [start, start + 500, end - 1]) {
        for (const targetBytes of [700, 65_536]) {
          await assertRejected(plaintext, record, offset, targetBytes);
        }
      }
    }
  }
}

async function assertRejected(plaintext, record: number, offset: number, targetBytes: number) {
  const pair = await connectPair();
  assert.equal(await pair.writer.write(plaintext), plaintext.length);
  pair.wire.bytes[offset] ^= 0x80;
  const target = new Uint8Array(targetBytes);
  let readBytes = 0;
  await assert.rejects(async () => {
    while (readBytes < plaintext.length) readBytes += (await pair.reader.read(target))!;
  }, /tampered/);
  assert.equal(pair.tamperedCount(), 1);
  assert.ok(readBytes <= record * MAX_RECORD_PLAINTEXT_BYTES);
  assert.ok(target.every((byte) => byte <= record), "the buffer has bytes of the modified record");
  await assert.rejects(() => pair.reader.read(target), /tampered/);
}
