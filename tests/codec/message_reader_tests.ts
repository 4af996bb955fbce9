/** Properties that every decoder of untrusted messages must have. */

import assert from "node:assert/strict";
import fc from "fast-check";
import { decodeValue, encodeValue } from "../../src/codec/msgpack.ts";
import { effort } from "../effort.ts";

/** A reader, and what it is tested with. */
export interface MessageReader<Message extends object> {
  /** What it reads: "a ring's datagram". */
  readonly what: string;
  /** Decodes a message, or returns why it can't: it is malformed, or meant for another receiver. */
  readonly read: (bytes: Uint8Array) => Message | string;
  readonly write: (message: Message) => Uint8Array;
  /** Messages as they are sent. */
  readonly valid: readonly Uint8Array[];
  /** Malformed messages, by their defect. */
  readonly forged: Readonly<Record<string, Uint8Array>>;
  /** A valid prefix, so that random bytes after it get further into the decoder. */
  readonly beginning: readonly number[];
}

/** Declares the tests of a reader. */
export function testMessageReader<Message extends object>(
  { what, read, write, valid, forged, beginning }: MessageReader<Message>,
): void {
  for (const [name, bytes] of Object.entries(forged)) {
    Deno.test(`malformed in ${what}: ${name}`, () => {
      assert.equal(read(bytes), "malformed");
    });
  }

  Deno.test(`${what} cut off anywhere, or with anything behind it, is malformed`, () => {
    for (const bytes of valid) {
      for (let length = 0; length < bytes.length; length++) {
        assert.equal(read(bytes.subarray(0, length)), "malformed", `${length} bytes`);
      }
      for (let extra = 0; extra < 256; extra++) {
        assert.equal(read(Uint8Array.of(...bytes, extra)), "malformed", `${extra}`);
      }
    }
  });

  Deno.test(`random changes of ${what} give a valid one, or none`, () => {
    const edit = fc.tuple(fc.nat(300), fc.nat(2), fc.uint8Array({ maxLength: 6 }));
    const edits = fc.array(edit, { minLength: 1, maxLength: 4 });
    let stillValid = 0;
    fc.assert(
      fc.property(fc.constantFrom(...valid), edits, (original, edits) => {
        const bytes = [...original];
        for (const [at, remove, insert] of edits) {
          bytes.splice(at % bytes.length, remove, ...insert);
        }
        const message = read(Uint8Array.from(bytes));
        if (typeof message === "string") return;
        stillValid++;
        assert.deepEqual(read(write(message)), message);
      }),
      { numRuns: effort(10_000) },
    );
    assert.ok(stillValid > effort(100), `${stillValid} changes left a message valid`);
  });

  Deno.test(`random bytes never make the reader of ${what} throw`, () => {
    fc.assert(
      fc.property(fc.uint8Array({ maxLength: 100 }), (bytes) => {
        read(bytes);
        read(Uint8Array.of(...beginning, ...bytes));
      }),
      { numRuns: effort(1500) },
    );
  });
}

/** A message that is an array, with some elements replaced. */
export function withElements(bytes: Uint8Array, changes: Record<number, unknown>): Uint8Array {
  const values = decodeValue(bytes) as unknown[];
  return encodeValue(values.map((value, i) => i in changes ? changes[i] : value)).slice();
}
