import assert from "node:assert/strict";
import fc from "fast-check";
import {
  encodeFrame,
  encodeFrames,
  FrameReader,
  MAX_FRAME_BYTES,
  splitFrames,
} from "../../src/codec/framing.ts";
import { decodeValue } from "../../src/codec/msgpack.ts";
import { longTest } from "../effort.ts";
import { hex, joined } from "./hex.ts";
import { retainedBufferBytes } from "../retained_memory.ts";

const MESSAGES: readonly unknown[] = [
  null,
  true,
  0,
  -1,
  127,
  128,
  -32,
  -33,
  65_535,
  65_536,
  2 ** 32,
  2 ** 48 - 1,
  Number.MAX_SAFE_INTEGER,
  Number.MIN_SAFE_INTEGER,
  0.1,
  -1e300,
  "",
  "a",
  "Zürich, 東京, 🐟",
  "x".repeat(31),
  "x".repeat(32),
  "x".repeat(256),
  "ü".repeat(40_000),
  [],
  [1, [2, [3, []]]],
  Array.from({ length: 16 }, (_, i) => i),
  Array.from({ length: 70_000 }, () => "v"),
  {},
  { type: "list" },
  { type: "x", nested: { list: [{ a: null }, { b: false }] } },
  Object.fromEntries(Array.from({ length: 300 }, (_, i) => [`key${i}`, i])),
  new Uint8Array(0),
  { data: Uint8Array.of(0, 255, 128) },
  new Uint8Array(300).fill(7),
  { big: new Uint8Array(100_000).fill(9) },
];

/** Pushes the chunks and returns all messages, decoded, as soon as they are there. */
function readAll(reader: FrameReader, chunks: Iterable<Uint8Array>): unknown[] {
  const messages: unknown[] = [];
  for (const chunk of chunks) {
    reader.push(chunk);
    for (let body = reader.read(); body !== undefined; body = reader.read()) {
      messages.push(decodeValue(body));
    }
  }
  return messages;
}

/** Counts the bytes that arrays of bytes copy, until it is disposed of. */
class Copies implements Disposable {
  bytes = 0;

  constructor() {
    const count = (bytes: number) => this.bytes += bytes;
    const { set, slice, copyWithin } = Uint8Array.prototype;
    // They are inherited: these stand in front of them.
    Object.assign(Uint8Array.prototype, {
      set(source: Uint8Array, at: number) {
        count(source.length);
        set.call(this, source, at);
      },
      slice(from: number, to: number) {
        const copy = slice.call(this, from, to);
        count(copy.length);
        return copy;
      },
      copyWithin(at: number, from: number, to: number) {
        count(to - from);
        return copyWithin.call(this, at, from, to);
      },
    });
  }

  [Symbol.dispose](): void {
    for (const name of ["set", "slice", "copyWithin"]) {
      Reflect.deleteProperty(Uint8Array.prototype, name);
    }
  }
}

function* cut(bytes: Uint8Array, size: number): Generator<Uint8Array> {
  for (let from = 0; from < bytes.length; from += size) yield bytes.subarray(from, from + size);
}

Deno.test("a frame is its length in four bytes, most significant first, and the message", () => {
  assert.equal(hex(encodeFrame({ type: "list" })), "0000000b 81a474797065a46c697374");
});

Deno.test("every kind of value comes back from a frame that arrives whole", () => {
  for (const message of MESSAGES) {
    assert.deepEqual(readAll(new FrameReader(), [encodeFrame(message)]), [message]);
  }
});

Deno.test("every kind of value comes back from a frame that arrives byte by byte", () => {
  for (const message of MESSAGES) {
    const reader = new FrameReader();
    assert.deepEqual(readAll(reader, cut(encodeFrame(message), 1)), [message]);
    assert.equal(reader.pendingBytes, 0);
  }
});

Deno.test("bytes after a frame are kept for the next one", () => {
  for (const message of MESSAGES) {
    const reader = new FrameReader();
    const after = encodeFrame("after");
    reader.push(joined(encodeFrame(message), after.subarray(0, 5)));
    assert.deepEqual(decodeValue(reader.read()!), message);
    assert.equal(reader.read(), undefined);
    assert.equal(reader.pendingBytes, 5);
    reader.push(after.subarray(5));
    assert.equal(decodeValue(reader.read()!), "after");
  }
});

Deno.test("a stream of frames comes back in order, wherever it is cut", () => {
  const stream = joined(...MESSAGES.slice(0, 20).map((message) => encodeFrame(message)));
  fc.assert(
    fc.property(fc.array(fc.integer({ min: 1, max: 60 }), { minLength: 1 }), (sizes) => {
      const chunks: Uint8Array[] = [];
      for (let from = 0, i = 0; from < stream.length; i++) {
        const size = sizes[i % sizes.length]!;
        chunks.push(stream.subarray(from, from + size));
        from += size;
      }
      assert.deepEqual(readAll(new FrameReader(), chunks), MESSAGES.slice(0, 20));
    }),
  );
});

Deno.test("the reader copies: the caller may use its buffer again, and messages stay as they were", () => {
  const reader = new FrameReader();
  const buffer = joined(encodeFrame(Uint8Array.of(1, 2, 3)), encodeFrame("next"));
  reader.push(buffer);
  buffer.fill(0);
  const first = decodeValue(reader.read()!) as Uint8Array;
  assert.equal(decodeValue(reader.read()!), "next");
  reader.push(encodeFrame(new Uint8Array(50).fill(99)));
  reader.read();
  assert.deepEqual([...first], [1, 2, 3]);
});

Deno.test("a length of 0 is refused, again and again", () => {
  const reader = new FrameReader();
  reader.push(new Uint8Array(4));
  assert.throws(() => reader.read(), new RangeError("A frame announces 0 bytes"));
  reader.push(encodeFrame("hello"));
  assert.throws(() => reader.read(), RangeError);
});

Deno.test("a length beyond the limit is refused before its bytes come, behind the frames before it", () => {
  const reader = new FrameReader(100);
  reader.push(joined(encodeFrame("before"), Uint8Array.of(0, 0, 0, 101)));
  assert.equal(decodeValue(reader.read()!), "before");
  const error = new RangeError("A frame announces 101 bytes, but the limit is 100");
  assert.throws(() => reader.read(), error);
  assert.throws(() => reader.read(), error);
});

Deno.test("a length of 2^32 - 1 is a large number, not -1", () => {
  const reader = new FrameReader();
  reader.push(new Uint8Array(4).fill(255));
  assert.throws(() => reader.read(), /announces 4294967295 bytes/);
});

Deno.test("a message exactly as large as the limit passes, one byte more is refused at both ends", () => {
  const largest = new Uint8Array(MAX_FRAME_BYTES - 5); // A binary's header takes 5 bytes.
  const reader = new FrameReader();
  reader.push(encodeFrame(largest));
  assert.equal(reader.read()?.length, MAX_FRAME_BYTES);
  assert.throws(() => encodeFrame(new Uint8Array(MAX_FRAME_BYTES - 4)), RangeError);
  assert.throws(() => {
    reader.push(encodeFrame(new Uint8Array(MAX_FRAME_BYTES - 4), MAX_FRAME_BYTES + 1));
    reader.read();
  }, /announces 1048577 bytes/);
});

Deno.test("bytes that trickle in one by one are copied a few times each", () => {
  const payload = new Uint8Array(100_000).fill(1);
  const chunks = cut(encodeFrame(payload), 1);
  using copies = new Copies();
  const messages = readAll(new FrameReader(), chunks);
  assert.ok(copies.bytes < 10 * payload.length, `${copies.bytes} bytes were copied`);
  assert.deepEqual(messages, [payload]);
});

Deno.test("ten thousand frames in ten thousand chunks that never match their borders come back", () => {
  const frames = Array.from({ length: 10_000 }, (_, i) => encodeFrame({ i }));
  const stream = joined(...frames);
  const chunks = cut(stream, Math.ceil(stream.length / 10_000) + 1);
  const messages = readAll(new FrameReader(), chunks);
  assert.deepEqual(messages, frames.map((_, i) => ({ i })));
});

Deno.test("random bytes never make the reader hang or hold more than it was given", () => {
  fc.assert(
    fc.property(fc.array(fc.uint8Array({ maxLength: 200 })), (chunks) => {
      const reader = new FrameReader(64);
      try {
        for (const chunk of chunks) {
          reader.push(chunk);
          for (let body = reader.read(); body !== undefined; body = reader.read()) {
            assert.ok(body.length >= 1 && body.length <= 64);
          }
          assert.ok(reader.pendingBytes < 4 + 64);
        }
      } catch (error) {
        assert.ok(error instanceof RangeError);
        assert.match(error.message, /^A frame announces/);
      }
    }),
  );
});

/** The memory that readers hold after each was announced a long message and sent nothing. */
function heldAfterPromises(makeReader: () => { push(bytes: Uint8Array): void }): number {
  const promise = new Uint8Array(4);
  new DataView(promise.buffer).setUint32(0, MAX_FRAME_BYTES);
  const before = retainedBufferBytes();
  const readers = Array.from({ length: 100 }, makeReader);
  for (const reader of readers) reader.push(promise);
  const held = retainedBufferBytes() - before;
  for (const reader of readers) reader.push(promise.subarray(0, 0)); // They are all still needed.
  return held;
}

longTest("announcing a long message allocates no memory before it arrives", () => {
  /** The bug that this would catch. */
  class TrustingReader {
    #buffer = new Uint8Array(0);
    push(bytes: Uint8Array): void {
      if (bytes.length > 0) this.#buffer = new Uint8Array(new DataView(bytes.buffer).getUint32(0));
    }
    get size(): number {
      return this.#buffer.length;
    }
  }
  assert.ok(heldAfterPromises(() => new FrameReader()) < MAX_FRAME_BYTES);
  assert.ok(heldAfterPromises(() => new TrustingReader()) >= 50 * MAX_FRAME_BYTES);
});

Deno.test("many frames are written at once, and read at once, wherever the stream is cut", () => {
  const values = [{ a: 1 }, "x".repeat(300), [new Uint8Array(70)], null];
  const frames = encodeFrames(values);
  assert.deepEqual([...frames], values.flatMap((value) => [...encodeFrame(value)]));
  for (let cut = 0; cut <= frames.length; cut++) {
    const reader = new FrameReader();
    const bodies = [frames.subarray(0, cut), frames.subarray(cut)].flatMap((chunk) => {
      reader.push(chunk);
      return splitFrames(reader.readAll() ?? new Uint8Array());
    });
    assert.deepEqual(bodies.map((body) => decodeValue(body)), values);
  }
});

Deno.test("frames before a wrong length are read, and then it is refused", () => {
  const reader = new FrameReader();
  reader.push(Uint8Array.of(...encodeFrame(1), 0, 0, 0, 0));
  assert.deepEqual(reader.readAll(), encodeFrame(1));
  assert.throws(() => reader.readAll(), /announces 0 bytes/);
});
