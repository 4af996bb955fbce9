import assert from "node:assert/strict";
import { PROPERTY_TITLES, propertyTitle } from "../../src/base/property_title.ts";
import { GOSSIP_PROPERTY_DESCRIPTIONS } from "../../src/gossip/history/gossip_history.ts";
import { ISOLATION_LEVELS } from "../../src/judge/checkers/isolation/levels.ts";
import { PROPERTIES } from "../../src/multicast/checkers/verdict.ts";
import { PERSISTENT_PROPERTIES } from "../../src/persistent/checkers/verdict.ts";
import { RING_PROPERTY_DESCRIPTIONS } from "../../src/token_ring/history/ring_history.ts";
import { ioTest } from "../permissions.ts";
import { filesBelow } from "../scripts/files_below.ts";

Deno.test("the properties of a protocol have different titles", () => {
  for (
    const ids of [
      PROPERTIES,
      PERSISTENT_PROPERTIES,
      ISOLATION_LEVELS,
      Object.keys(RING_PROPERTY_DESCRIPTIONS),
      Object.keys(GOSSIP_PROPERTY_DESCRIPTIONS),
    ]
  ) {
    assert.deepEqual(ids.filter((id) => !PROPERTY_TITLES.has(id)), []);
    assert.equal(new Set(ids.map(propertyTitle)).size, ids.length);
  }
});

ioTest("every property that a checker or a planted bug names has a title", async () => {
  const source = new URL("../../src/", import.meta.url);
  const ids = new Set<string>();
  for await (const path of filesBelow(source)) {
    if (!/\/(?:checkers|simulator|cli)\//.test(path)) continue;
    const code = await Deno.readTextFile(new URL(path, source));
    const mentions = code.matchAll(/\b(?:property(?::| =)|caughtBy:|expect\()\s*"([a-z-]+)"/g);
    for (const [, id] of mentions) ids.add(id!);
  }
  assert.ok(ids.size > 50, "the pattern must have found them");
  assert.deepEqual([...ids].filter((id) => !PROPERTY_TITLES.has(id)), []);
});

Deno.test("an unknown property is shown by its ID", () => {
  assert.equal(propertyTitle("constructor"), "constructor");
});
