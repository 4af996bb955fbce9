import assert from "node:assert/strict";
import fc from "fast-check";
import { escapeControls, quote, TerminalSanitizer } from "../../src/cli/quote.ts";
import { ANY_CHARACTER } from "../any_character.ts";

Deno.test("untrusted text can't send control sequences to the terminal", () => {
  assert.equal(escapeControls("a\nb\r\n\tc"), "a\\nb\\r\\n\\tc");
  assert.equal(escapeControls("\x1b]0;title\x07\x9b2J"), "\\u001b]0;title\\u0007\\u009b2J");
  assert.equal(escapeControls("gpj\u202etxt.\u2066"), "gpj\\u202etxt.\\u2066");
  assert.equal(escapeControls("Grüße, 日本, 👋🏽"), "Grüße, 日本, 👋🏽");
  fc.assert(fc.property(fc.string({ unit: ANY_CHARACTER }), (text) => {
    assert.doesNotMatch(escapeControls(text), /[\p{Cc}\u2028\u2029]/u);
  }));
});

Deno.test("quoting reveals invisible characters", () => {
  assert.equal(quote("a\u200bb\n\ufeff"), '"a\\u200bb\\n\\ufeff"');
  assert.equal(quote('é "👩‍🔬"'), '"é \\"👩‍🔬\\""');
});

/** Returns what is printed for a stream that arrives in chunks of the given size. */
function printed(text: string, partBytes: number): string {
  const bytes = new TextEncoder().encode(text);
  const harmless = new TerminalSanitizer();
  const decoder = new TextDecoder();
  let shown = "";
  for (let from = 0; from < bytes.length; from += partBytes) {
    shown += decoder.decode(harmless.push(bytes.subarray(from, from + partBytes)), {
      stream: true,
    });
  }
  return shown;
}

Deno.test("mpcomm's own output passes through a relay unchanged, however it is split", () => {
  const text = "\r\x1b[K\x1b[1m日本 ü\x1b[22m\t\x1b[31mred\x1b[39m 🙂\n";
  for (let size = 1; size <= text.length; size++) assert.equal(printed(text, size), text);
});

Deno.test("other control sequences are escaped", () => {
  for (let size = 1; size <= 5; size++) {
    assert.equal(printed("\x1b]0;title\x07.", size), "\\u001b]0;title\\u0007.");
    assert.equal(printed("\x1b[2J\x1b[1;1H\u009b5n", size), "\\u001b[2J\\u001b[1;1H\\u009b5n");
  }
});
