/** Test helpers for the messages of any protocol. */

import assert from "node:assert/strict";
import { encodeFrame } from "../../../src/codec/framing.ts";
import { decodeValue } from "../../../src/codec/msgpack.ts";

/** Encodes and decodes a message. */
export function roundTrip(message: unknown): unknown {
  return decodeValue(encodeFrame(message).subarray(4));
}

/** Asserts that decoding fails with an error that starts with `prefix` and names the field. */
export function assertInvalidField(decode: () => unknown, field: string, prefix = ""): void {
  assert.throws(decode, ({ name, message }: Error) => {
    return name === "TypeError" && message.startsWith(prefix) &&
      message.includes(`Field ${field}`);
  }, field);
}
