import assert from "node:assert/strict";
import fc from "fast-check";
import { LosslessDecoder } from "../../src/history/lossless_decoder.ts";
import { parseLog } from "../../src/history/parse_log.ts";
import { ProcessNumbering } from "../../src/history/process_numbering.ts";
import { ANY_CHARACTER } from "../any_character.ts";

/** Reverses the decoder. */
function encode(text: string): number[] {
  return [...text].flatMap((character) => {
    const code = character.codePointAt(0)!;
    return code >= 0xdc80 && code <= 0xdcff
      ? [code - 0xdc00]
      : [...new TextEncoder().encode(character)];
  });
}

Deno.test("different bytes stay different, and valid text is unchanged", () => {
  const pieces = fc.array(fc.oneof(
    fc.uint8Array({ maxLength: 5 }),
    fc.string({ unit: ANY_CHARACTER, maxLength: 3 }).map((text) => new TextEncoder().encode(text)),
    fc.constantFrom([0xe2, 0x82], [0xf0, 0x9f, 0x98], [0xed, 0xa0, 0x80], [0xc0, 0x80])
      .map((bytes) => new Uint8Array(bytes)),
  ));
  fc.assert(fc.property(pieces, (pieces) => {
    const decoder = new LosslessDecoder();
    const text = pieces.map((piece) => decoder.decode(piece, { stream: true })).join("") +
      decoder.decode();
    const bytes = pieces.flatMap((piece) => [...piece]);
    const marked = bytes[0] === 0xef && bytes[1] === 0xbb && bytes[2] === 0xbf;
    assert.deepEqual(encode(text), marked ? bytes.slice(3) : bytes);
    const standard = new TextDecoder().decode(new Uint8Array(bytes));
    if (!standard.includes("\uFFFD")) assert.equal(text, standard);
  }));
});

Deno.test("a long text with one invalid byte is otherwise unchanged", () => {
  const text = "aé€😀".repeat(10_000);
  const bytes = [...new TextEncoder().encode(text)];
  const decoded = new LosslessDecoder().decode(new Uint8Array([...bytes, 0xff, ...bytes]));
  assert.ok(decoded === `${text}\udcff${text}`);
});

Deno.test("two names of a log in another code page are two processes", async () => {
  const line = (ending: number) => [
    ...new TextEncoder().encode('{"event":"multicast","seq":1,"process":"M'),
    ending,
    ...new TextEncoder().encode('"}\n'),
  ];
  const bytes = new Uint8Array([...line(0xfc), ...line(0xf6)]); // ü and ö in Windows-1252
  async function* pieces() {
    yield bytes;
  }
  const { parts } = await parseLog(pieces(), "a.jsonl", new ProcessNumbering(), "a");
  assert.equal(parts[0]!.journals.length, 2);
});
