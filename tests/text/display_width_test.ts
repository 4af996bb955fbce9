import assert from "node:assert/strict";
import { displayWidth, truncateToWidth } from "../../src/text/display_width.ts";

Deno.test("columns are counted as terminals do", () => {
  const widths = {
    "": 0,
    "abc": 3,
    "日本": 4,
    "e\u0301": 1,
    "👋": 2,
    "👩‍🔬👍🏽🇧🇷": 6,
    "Größe–": 6,
    "\x1b[1m日\x1b[22m": 2,
  };
  for (const [text, width] of Object.entries(widths)) assert.equal(displayWidth(text), width, text);
});

Deno.test("text is truncated by columns, between characters", () => {
  assert.equal(truncateToWidth("abcde", 5), "abcde");
  assert.equal(truncateToWidth("abcdef", 5), "abcd…");
  assert.equal(truncateToWidth("日本語", 4), "日…");
  assert.equal(truncateToWidth("👩‍🔬👩‍🔬", 3), "👩‍🔬…");
});
