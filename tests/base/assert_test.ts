import nodeAssert from "node:assert/strict";

import { assert, BrokenInvariant } from "../../src/base/assert.ts";

Deno.test("an assertion that holds does nothing", () => {
  assert(true, "the truth is true");
});

Deno.test("a failed assertion throws its statement", () => {
  nodeAssert.throws(
    () => assert(Math.max() > 0, "the largest of nothing is positive"),
    (error) =>
      error instanceof BrokenInvariant && error instanceof Error &&
      error.name === "BrokenInvariant" && error.message === "the largest of nothing is positive",
  );
});
