import assert from "node:assert/strict";
import fc from "fast-check";
import { encodeFrame, MAX_FRAME_BYTES } from "../../../src/codec/framing.ts";
import { decodeValue } from "../../../src/codec/msgpack.ts";
import { MAX_PAYLOAD_BYTES, type Message } from "../../../src/persistent/protocol/messages.ts";
import { DeliverEncoder, readDeliver } from "../../../src/persistent/wire/deliver_frames.ts";
import { decodeDeliveryMessage } from "../../../src/persistent/wire/persistent_messages.ts";
import { ANY_CHARACTER } from "../../any_character.ts";
import { effort } from "../../effort.ts";

function message(seq: number, sizeBytes: number, at = 1_732_100_000_123, sender = "ada"): Message {
  return { seq, at, sender, payload: new Uint8Array(sizeBytes).fill(seq) };
}

function decode(frame: Uint8Array): readonly Message[] {
  const decoded = decodeDeliveryMessage(decodeValue(frame.subarray(4)));
  assert.ok(decoded.type === "deliver");
  return decoded.messages;
}

const anyId = fc.string({ unit: ANY_CHARACTER, minLength: 1, maxLength: 60 })
  .filter((id) => id.length <= 64 && !/[\s\p{Cc}\p{Zl}\p{Zp}]/u.test(id));

Deno.test("the fast path writes the same bytes as the library for any messages", () => {
  const frames = new DeliverEncoder();
  const anyMessage = fc.tuple(
    fc.oneof(fc.nat(300), fc.nat(70_000), fc.nat(2 ** 31 - 1), fc.maxSafeNat()),
    anyId,
    fc.oneof(fc.uint8Array({ maxLength: 300 }), fc.constant(new Uint8Array(70_000))),
  );
  const anyFirst = fc.oneof(fc.integer({ min: 1, max: 300 }), fc.constant(2 ** 32), fc.nat(1e9));
  fc.assert(
    fc.property(anyFirst, fc.array(anyMessage, { minLength: 1, maxLength: 3 }), (from, rows) => {
      const first = from + 1;
      const messages = rows.map(([at, sender, payload], i) => ({
        seq: first + i,
        at,
        sender,
        payload,
      }));
      const written = frames.encode(messages);
      const flat = rows.flat();
      assert.equal(written.length, 1);
      assert.equal(
        written[0]!.toHex(),
        encodeFrame({ type: "deliver", first, messages: flat }).toHex(),
      );
      assert.deepEqual(decode(written[0]!), messages);
    }),
  );
});

Deno.test("messages are spread over frames of a moderate size, each with its first number", () => {
  const messages = Array.from({ length: 1000 }, (_, i) => message(i + 5, 1000));
  const frames = new DeliverEncoder().encode(messages);
  assert.ok(frames.length > 3);
  for (const frame of frames) assert.ok(frame.length <= 256 * 1024);
  assert.deepEqual(frames.flatMap(decode), messages);
});

Deno.test("the largest message of the longest name fits a frame", () => {
  const largest = message(2 ** 40, MAX_PAYLOAD_BYTES, 2 ** 42, "\u6f22".repeat(64));
  const small = message(2 ** 40 + 1, 1);
  const frames = new DeliverEncoder().encode([largest, small]);
  assert.equal(frames.length, 2);
  for (const frame of frames) assert.ok(frame.length - 4 <= MAX_FRAME_BYTES);
  assert.deepEqual(frames.flatMap(decode), [largest, small]);
});

Deno.test("frames don't share memory with the encoder", () => {
  const frames = new DeliverEncoder();
  const [first] = frames.encode([message(1, 10)]);
  const before = first!.toHex();
  frames.encode([message(2, 10)]);
  assert.equal(first!.toHex(), before);
});

Deno.test("the fast path reads the same as the library, even from corrupted frames", () => {
  const message = fc.record({
    at: fc.oneof(fc.nat(), fc.maxSafeNat()),
    sender: fc.constantFrom("a", "ada", "x".repeat(64)),
    payload: fc.uint8Array({ maxLength: 3 }),
  });
  const messages = fc.array(message, { minLength: 1, maxLength: 7 });
  const changes = fc.array(fc.tuple(fc.nat(), fc.nat(255)), { maxLength: 2 });
  const writer = new DeliverEncoder();
  const check = fc.property(fc.nat(), messages, changes, (after, some, bytes) => {
    const sent = some.map((one, i) => ({ seq: after + 1 + i, ...one }));
    const body = writer.encode(sent)[0]!.subarray(4);
    assert.deepEqual(readDeliver(body), sent);
    assert.equal(readDeliver(body.subarray(0, -1)), null);
    for (const [at, byte] of bytes) body[at % body.length] = byte;
    const read = readDeliver(body);
    if (read === null) return;
    assert.deepEqual(
      { type: "deliver", messages: read },
      decodeDeliveryMessage(decodeValue(body.slice())),
    );
  });
  fc.assert(check, { numRuns: effort(2000) });
});
