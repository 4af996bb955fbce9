import assert from "node:assert/strict";
import { fnv1a } from "../../src/base/fnv.ts";

Deno.test("fnv1a matches the reference vectors", () => {
  const hashes = ["", "a", "foobar"].map((text) => fnv1a(new TextEncoder().encode(text)));
  assert.deepEqual(hashes, [0x811c9dc5, 0xe40c292c, 0xbf9cf968]);
});
