import assert from "node:assert/strict";
import { Random } from "../../../src/base/random.ts";
import { DigestIndex, MAX_RANGES, SeenRumors } from "../../../src/gossip/protocol/seen_rumors.ts";

function id(origin: string, run: number, seq: number) {
  return { origin, run, seq };
}

Deno.test("a rumor is new once", () => {
  const seen = new SeenRumors();
  assert.equal(seen.add(id("ada", 1, 1)), true);
  assert.equal(seen.add(id("ada", 1, 1)), false);
  assert.equal(seen.add(id("ada", 2, 1)), true, "another process of hers");
  assert.equal(seen.add(id("bob", 1, 1)), true);
  assert.equal(seen.has(id("ada", 1, 1)), true);
  assert.equal(seen.has(id("ada", 1, 2)), false);
  assert.equal(seen.has(id("eve", 1, 1)), false);
});

Deno.test("consecutive rumors form one range, in any order of arrival", () => {
  const seen = new SeenRumors();
  for (const seq of [5, 1, 3, 2, 4, 9, 8, 20]) seen.add(id("ada", 7, seq));
  assert.deepEqual(seen.digest(), [{ origin: "ada", run: 7, ranges: [[1, 5], [8, 9], [20, 20]] }]);
});

Deno.test("it agrees with a plain set, for any order of arrival", () => {
  const random = new Random(3);
  for (let round = 0; round < 50; round++) {
    const seen = new SeenRumors();
    const all = new Set<number>();
    for (let i = 0; i < 200; i++) {
      const seq = 1 + random.below(150);
      assert.equal(seen.add(id("ada", 1, seq)), !all.has(seq));
      all.add(seq);
    }
    const index = new DigestIndex(seen.digest());
    for (let seq = 1; seq <= 151; seq++) {
      assert.equal(seen.has(id("ada", 1, seq)), all.has(seq));
      assert.equal(index.has(id("ada", 1, seq)), all.has(seq));
    }
    const { ranges } = seen.digest()[0]!;
    for (const [i, [first, last]] of ranges.entries()) {
      assert.ok(
        first <= last && (i === 0 || first > ranges[i - 1]![1] + 1),
        "none touches the next",
      );
    }
  }
});

Deno.test("a node finds its missing rumors in another node's digest", () => {
  const ada = new SeenRumors();
  const bob = new SeenRumors();
  assert.equal(ada.isMissingAnyOf(bob.digest()), false);
  for (const seq of [1, 2, 3]) ada.add(id("x", 1, seq));
  assert.equal(bob.isMissingAnyOf(ada.digest()), true);
  for (const seq of [1, 3]) bob.add(id("x", 1, seq));
  assert.equal(bob.isMissingAnyOf(ada.digest()), true);
  assert.equal(ada.isMissingAnyOf(bob.digest()), false);
  bob.add(id("x", 1, 2));
  assert.equal(bob.isMissingAnyOf(ada.digest()), false);
  bob.add(id("y", 1, 1));
  assert.equal(ada.isMissingAnyOf(bob.digest()), true);
});

Deno.test("beyond the process limit, the least recently heard process is forgotten", () => {
  const seen = new SeenRumors(2);
  seen.add(id("a", 1, 1));
  seen.add(id("b", 1, 1));
  seen.add(id("a", 1, 2));
  seen.add(id("c", 1, 1));
  assert.deepEqual(seen.digest().map(({ origin }) => origin), ["a", "c"]);
});

Deno.test("beyond the range limit, the oldest gap counts as seen", () => {
  const seen = new SeenRumors();
  for (let i = 0; i < 2 * MAX_RANGES; i++) assert.equal(seen.add(id("ada", 1, 1 + 2 * i)), true);
  assert.equal(seen.digest()[0]!.ranges.length, MAX_RANGES);
  assert.equal(seen.has(id("ada", 1, 2)), true);
  assert.equal(seen.has(id("ada", 1, 4 * MAX_RANGES - 2)), false);
});
