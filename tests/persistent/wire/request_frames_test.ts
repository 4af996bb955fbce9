import assert from "node:assert/strict";
import fc from "fast-check";
import { encodeFrame } from "../../../src/codec/framing.ts";
import { decodeValue } from "../../../src/codec/msgpack.ts";
import { decodeCoordinatorRequest } from "../../../src/persistent/wire/persistent_messages.ts";
import { MsendReader, ReplyFrames } from "../../../src/persistent/wire/request_frames.ts";
import { ANY_CHARACTER } from "../../any_character.ts";
import { effort } from "../../effort.ts";

const name = fc.stringMatching(/^[!-~]{1,64}$/);
const msend = fc.record({
  type: fc.constant("msend"),
  request: name,
  id: name,
  session: name,
  token: name,
  payload: fc.uint8Array({ maxLength: 300, size: "max" }),
}, { requiredKeys: ["type", "request", "id", "payload"], noNullPrototype: true });

/** Without the fields that are undefined. */
function present(request: object) {
  return Object.fromEntries(Object.entries(request).filter(([, value]) => value !== undefined));
}

Deno.test("the fast path reads a plain msend among other bytes", () => {
  const reader = new MsendReader();
  fc.assert(fc.property(msend, (request) => {
    const frame = encodeFrame(request);
    const bytes = Uint8Array.of(1, ...frame, ...frame).subarray(1);
    assert.deepEqual(present(reader.read(bytes, 4, frame.length)!), request);
  }));
});

Deno.test("the library agrees with everything that the fast path reads", () => {
  const reader = new MsendReader();
  const changes = fc.array(fc.tuple(fc.nat(), fc.nat(255)), { maxLength: 2 });
  const check = fc.property(
    msend,
    changes,
    fc.integer({ min: -3, max: 3 }),
    (request, bytes, more) => {
      const frame = encodeFrame({ ...request, payload: request.payload.subarray(0, 3) });
      const all = Uint8Array.of(...frame, ...frame.subarray(4));
      for (const [at, byte] of bytes) all[4 + at % (frame.length - 4)] = byte;
      const end = frame.length + (bytes.length === 0 ? more : 0);
      const read = reader.read(all, 4, end);
      if (read !== null) {
        assert.deepEqual(present(read), decodeCoordinatorRequest(decodeValue(all.slice(4, end))));
      }
    },
  );
  fc.assert(check, { numRuns: effort(3000) });
});

Deno.test("the fast path writes the same replies as the library", () => {
  const text = fc.string({ unit: ANY_CHARACTER, minLength: 1, maxLength: 8 });
  const request = fc.oneof(name, text);
  const reply = fc.oneof(
    fc.record({ type: fc.constant("ok"), request, seq: fc.maxSafeNat(), store: request }),
    fc.record({ type: fc.constant("error"), request, reason: text }),
  );
  const frames = new ReplyFrames();
  fc.assert(fc.property(fc.array(reply), (replies) => {
    const plain = replies.map((one) => ({ ...one }));
    for (const one of plain) frames.add(one);
    assert.deepEqual([...frames.take()], plain.flatMap((one) => [...encodeFrame(one)]));
  }));
});
