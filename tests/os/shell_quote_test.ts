import assert from "node:assert/strict";
import { shellQuote } from "../../src/os/shell_quote.ts";
import { testWith } from "../requirements.ts";

const WORDS = [
  ...["", "plain", "a b", "it's", "''", "'\\''", '"', "--", "x=y", "ü 日本"],
  ...["$HOME", "$(exit 1)", "`exit 1`", "&& exit 1", "; exit 1", "\\", "\\n"],
  ...["a\nb", "\n", "\t", "*", "?", "~", "!", "#", "|"],
];

testWith("a POSIX shell")("a shell reads quoted words as they were", async () => {
  const script = WORDS.map((word) => `printf '%s\\0' ${shellQuote(word)}`).join("\n");
  // Through a second shell too, as on a host that ssh leads to.
  for (const args of [["-c", script], ["-c", `exec sh -c ${shellQuote(script)}`]]) {
    const { stdout, code } = await new Deno.Command("sh", { args }).output();
    assert.deepEqual(new TextDecoder().decode(stdout).split("\0"), [...WORDS, ""]);
    assert.equal(code, 0);
  }
});

Deno.test("plain words stay plain", () => {
  assert.equal(shellQuote("--listen=[::1]:5680"), "'--listen=[::1]:5680'");
  assert.equal(shellQuote("ap-northeast-1"), "ap-northeast-1");
});
