import assert from "node:assert/strict";
import { formatBitRate, parseBitRate } from "../../../src/cli/values/bit_rate.ts";

Deno.test("rates of links are read and written", () => {
  for (
    const [text, bytesPerSecond] of [
      ["8kbit", 1000],
      ["500kbit", 62_500],
      ["1.5Mbit", 187_500],
      ["100Mbit", 12_500_000],
      ["2.5Gbit", 312_500_000],
      ["100Gbit", 12_500_000_000],
    ] as const
  ) {
    assert.equal(parseBitRate(text), bytesPerSecond);
    assert.equal(parseBitRate(`${text}/s`), bytesPerSecond);
    assert.equal(formatBitRate(bytesPerSecond), text);
  }
});

Deno.test("every whole number of kbit is read as it is written", () => {
  for (let kbit = 8; kbit < 3e7; kbit = Math.ceil(kbit * 1.01)) {
    assert.equal(parseBitRate(formatBitRate(125 * kbit)), 125 * kbit);
  }
});

Deno.test("anything else is refused", () => {
  for (const text of ["", "100", "100M", "12MB", "100mbit", "-1Mbit", "1e3kbit", "1 Mbit"]) {
    assert.throws(() => parseBitRate(text), SyntaxError, text);
  }
  for (const text of ["7kbit", "0Mbit", "101Gbit"]) {
    assert.throws(() => parseBitRate(text), RangeError, text);
  }
});
