/** What tests do with messages of any protocol. */

import assert from "node:assert/strict";
import { encodeFrame } from "../../../src/codec/framing.ts";
import { decodeValue } from "../../../src/codec/msgpack.ts";

/** A message as it arrives. */
export function travel(message: unknown): unknown {
  return decodeValue(encodeFrame(message).subarray(4));
}

/** Decoding fails, and the error begins with `beginning` and says what is wrong with which field. */
export function assertWrong(decode: () => unknown, field: string, beginning = ""): void {
  assert.throws(decode, ({ name, message }: Error) => {
    return name === "TypeError" && message.startsWith(beginning) &&
      message.includes(`Field ${field}`);
  }, field);
}
