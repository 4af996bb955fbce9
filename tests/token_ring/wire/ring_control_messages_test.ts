import assert from "node:assert/strict";
import fc from "fast-check";
import { decodeValue, encodeValue } from "../../../src/codec/msgpack.ts";
import {
  decodeRingReply,
  decodeRingRequest,
} from "../../../src/token_ring/wire/ring_control_messages.ts";
import { effort } from "../../effort.ts";
import { RING_REPLIES, RING_REQUESTS } from "./ring_control_fixture.ts";

const cases: [message: object, decode: (value: unknown) => object][] = [
  ...RING_REQUESTS.map((message) =>
    [message, decodeRingRequest] as [object, typeof decodeRingRequest]
  ),
  ...RING_REPLIES.map((message) => [message, decodeRingReply] as [object, typeof decodeRingReply]),
];

Deno.test("control messages round-trip", () => {
  for (const [message, decode] of cases) {
    assert.deepEqual(decode(decodeValue(encodeValue(message).slice())), message);
  }
});

Deno.test("control messages need each of their fields, with the right type", () => {
  const mayBeMissing = new Set(["holder", "fence", "hasQuorum"]);
  for (const [message, decode] of cases) {
    for (const field of Object.keys(message)) {
      const without = { ...message, [field]: undefined };
      const isStatus = "view" in message;
      if (!(isStatus && mayBeMissing.has(field))) assert.throws(() => decode(without), TypeError);
      for (const wrong of [NaN, {}, "\u001b[2J", "x".repeat(1001)]) {
        assert.throws(() => decode({ ...message, [field]: wrong }), TypeError, field);
      }
    }
  }
});

Deno.test("anything else is refused", () => {
  fc.assert(
    fc.property(fc.anything(), (value) => {
      for (const decode of [decodeRingRequest, decodeRingReply]) {
        try {
          decode(value);
          return; // The random value happened to be valid.
        } catch (error) {
          assert.ok(error instanceof TypeError);
        }
      }
    }),
    { numRuns: effort(2000) },
  );
});
