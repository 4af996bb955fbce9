import assert from "node:assert/strict";
import { parseGenerateRate } from "../../../src/cli/values/generate_rate.ts";

Deno.test("--generate takes a rate, a mean interval, or off", () => {
  const perSecond = { "2/s": 2, "500ms": 2, "30s": 1 / 30, "2/min": 1 / 30, "1ms": 1000, "off": 0 };
  for (const [text, rate] of Object.entries(perSecond)) {
    assert.equal(parseGenerateRate(text), rate, text);
  }
});

Deno.test("--generate refuses a bare number, zero, and values out of bounds", () => {
  for (const text of ["", "2", "often", "2/day", "-1s"]) {
    assert.throws(() => parseGenerateRate(text), /expected a rate such as 2\/s .* 30s, or off/);
  }
  for (const text of ["0s", "0/s", "1001/s", "500us", "1441m"]) {
    assert.throws(() => parseGenerateRate(text), RangeError);
  }
});
