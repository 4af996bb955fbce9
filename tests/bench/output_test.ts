import assert from "node:assert/strict";
import { advantage, medianAndRange } from "../../bench/peers/output.ts";

Deno.test("a ratio above 1 means that mpcomm is better, for rates and for times", () => {
  assert.equal(advantage(300, 200, "higher"), "1.5");
  assert.equal(advantage(300, 200, "lower"), "0.67");
  assert.equal(advantage(4, 870, "lower"), "218");
});

Deno.test("there is no ratio if a figure is missing", () => {
  assert.equal(advantage(NaN, 200, "higher"), "-");
  assert.equal(advantage(300, NaN, "lower"), "-");
});

Deno.test("a median has a range only if there were several runs", () => {
  assert.equal(medianAndRange([3000, 1000, 2000]), "2,000 (1,000-3,000)");
  assert.equal(medianAndRange([1.234], 2), "1.23");
});
