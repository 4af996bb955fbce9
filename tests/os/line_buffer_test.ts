/** Tests of the line buffer. */

import assert from "node:assert/strict";
import fc from "fast-check";
import { LineBuffer, printableAscii } from "../../src/os/line_buffer.ts";
import { ANY_CHARACTER } from "../any_character.ts";

function textOf(lines: LineBuffer): string {
  return new TextDecoder("utf-8", { ignoreBOM: true }).decode(lines.take());
}

Deno.test("numbers are written in decimal digits", () => {
  const lines = new LineBuffer();
  fc.assert(fc.property(fc.maxSafeNat(), (value) => {
    lines.number(value);
    assert.equal(textOf(lines), String(value));
  }));
  lines.number(0);
  lines.number(Number.MAX_SAFE_INTEGER);
  assert.equal(textOf(lines), "09007199254740991");
});

Deno.test("texts of any characters and of any length follow one another", () => {
  fc.assert(fc.property(
    fc.array(fc.oneof(
      fc.string({ unit: ANY_CHARACTER }),
      fc.constantFrom("é", "\ud83d\ude00".repeat(3000), "a".repeat(10_000), "aé".repeat(5000)),
    )),
    (texts) => {
      const lines = new LineBuffer();
      for (const text of texts) lines.text(text);
      assert.equal(lines.isEmpty, texts.join("") === "");
      assert.equal(textOf(lines), texts.join("").toWellFormed());
      assert.ok(lines.isEmpty);
    },
  ));
});

Deno.test("bytes are appended unchanged if none needs escaping, and otherwise not at all", () => {
  const lines = new LineBuffer();
  const plain = printableAscii("\\");
  const isPlain = (text: string) => lines.appendIfUnescaped(new TextEncoder().encode(text), plain);
  assert.ok(isPlain("") && isPlain(" ~!") && isPlain("x".repeat(100_000)));
  for (const text of ["a\\b", "a\n", "\x7f", "\x00", "é", "a\tb"]) assert.ok(!isPlain(text), text);
  assert.ok(isPlain("."));
  assert.equal(textOf(lines), ` ~!${"x".repeat(100_000)}.`);
});

Deno.test("each byte is classified the same at every position, whatever its neighbors are", () => {
  const lines = new LineBuffer();
  const plain = printableAscii('"', "\\");
  for (let byte = 0; byte < 256; byte++) {
    const isPlain = /[ -~]/.test(String.fromCharCode(byte)) && byte !== 0x22 && byte !== 0x5c;
    for (const neighbor of " !#[]~") {
      for (let length = 1; length <= 9; length++) {
        for (let at = 0; at < length; at++) {
          const bytes = new TextEncoder().encode(neighbor.repeat(length)).with(at, byte);
          lines.text("é".repeat(at));
          assert.equal(lines.appendIfUnescaped(bytes, plain), isPlain, bytes.join());
          assert.deepEqual(lines.take().slice(2 * at), isPlain ? bytes : new Uint8Array());
        }
      }
    }
  }
});

Deno.test("what was taken doesn't change afterwards", () => {
  const lines = new LineBuffer();
  lines.text("first");
  const first = lines.take();
  lines.text("second");
  assert.equal(new TextDecoder().decode(first), "first");
});

Deno.test("lent bytes stay unchanged while the next lines are appended", () => {
  const lines = new LineBuffer();
  const decoder = new TextDecoder();
  let [lent, expected] = [lines.borrow(), ""];
  for (const length of [3, 5000, 2 ** 21, 1, 0, 2 ** 21, 7, 7, 7]) {
    const text = String(length).repeat(length).slice(0, length);
    lines.text(text);
    assert.equal(decoder.decode(lent), expected);
    [lent, expected] = [lines.borrow(), text];
    assert.ok(lines.isEmpty);
  }
});
