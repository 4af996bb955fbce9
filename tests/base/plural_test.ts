import assert from "node:assert/strict";
import { plural } from "../../src/base/plural.ts";

Deno.test("plural picks the noun's form and separates thousands", () => {
  assert.equal(plural(0, "round"), "0 rounds");
  assert.equal(plural(1, "process", "processes"), "1 process");
  assert.equal(plural(1_234_567, "process", "processes"), "1,234,567 processes");
});
