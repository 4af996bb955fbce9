import assert from "node:assert/strict";
import {
  encodeFrames,
  type Frame,
  FRAME_KINDS,
  FrameDecoder,
  RELAY_MARKER,
  skipPreamble,
} from "../../src/net/relay_frames.ts";
import { joined } from "../codec/hex.ts";

/**
 * Decodes a stream that arrives in chunks of the given size. Consecutive frames of one kind are
 * merged.
 */
function decoded(stream: Uint8Array, partBytes: number): [kind: string, text: string][] {
  const decoder = new FrameDecoder();
  const frames: [string, string][] = [];
  for (let from = 0; from < stream.length; from += partBytes) {
    for (const { kind, bytes } of decoder.push(stream.subarray(from, from + partBytes))) {
      const text = new TextDecoder("latin1").decode(bytes);
      const last = frames.at(-1);
      if (last?.[0] === kind) last[1] += text;
      else frames.push([kind, text]);
    }
  }
  return frames;
}

Deno.test("data passes through a relay unchanged, however it is split", () => {
  const text = "table \x00\x01\n";
  const frames = FRAME_KINDS.map((kind) => encodeFrames(kind, new TextEncoder().encode(text)));
  const stream = joined(...frames);
  const expected = FRAME_KINDS.map((kind) => [kind, text]);
  for (let size = 1; size <= stream.length; size++) {
    assert.deepEqual(decoded(stream, size), expected);
  }
});

Deno.test("a shell's preamble is skipped, even if it resembles the marker", async () => {
  const text = `Welcome\n${RELAY_MARKER}mpcomm mpcomm rel${RELAY_MARKER}\nx\n${RELAY_MARKER}\n`;
  const stream = new TextEncoder().encode(text);
  for (const size of [1, 7, stream.length]) {
    const parts = Array.from(
      { length: Math.ceil(stream.length / size) },
      (_, i) => stream.subarray(i * size, (i + 1) * size),
    );
    const behind = await Array.fromAsync(skipPreamble(ReadableStream.from(parts)));
    assert.equal(new TextDecoder().decode(joined(...behind)), `x\n${RELAY_MARKER}\n`);
  }
  const endless = ReadableStream.from([new Uint8Array(600_000), new Uint8Array(600_000)]);
  await assert.rejects(Array.fromAsync(skipPreamble(endless)), /No frame arrived/);
});

Deno.test("payloads of any length round-trip", () => {
  for (const count of [0, 1, 65_535, 65_536, 65_537, 200_000]) {
    const bytes = Uint8Array.from({ length: count }, (_, i) => i % 251);
    const decoder = new FrameDecoder();
    const frames: Frame[] = [...decoder.push(encodeFrames("data", bytes))];
    assert.deepEqual(joined(...frames.map((frame) => frame.bytes)), bytes);
    assert.ok(frames.length >= 1, "an empty one is one too");
  }
});

Deno.test("a truncated stream is detected", () => {
  const stream = encodeFrames("stdout", new Uint8Array(9));
  for (
    const [length, isWhole] of [[0, true], [2, false]] as const
  ) {
    const decoder = new FrameDecoder();
    assert.deepEqual([...decoder.push(stream.subarray(0, length))], []);
    assert.equal(decoder.isAtBoundary, isWhole, `${length} bytes`);
    assert.equal([...decoder.push(stream.subarray(length))].length, 1);
    assert.ok(decoder.isAtBoundary);
  }
});

Deno.test("data that isn't a frame is rejected", () => {
  for (
    const nonsense of [[9, 0, 0, 0, 1], [0, 0, 0, 0, 0], [1, 0, 1, 0, 1], [255, 255, 255, 255, 255]]
  ) {
    const stream = Uint8Array.from(nonsense);
    assert.throws(() => [...new FrameDecoder().push(stream)], TypeError);
  }
});
