import assert from "node:assert/strict";
import {
  codePointCount,
  findCoinciding,
  formatShortPair,
} from "../../../src/report/page/labels.ts";

const RISING = Array.from({ length: 101 }, (_, i) => i);
const moved = (by: number) => RISING.map((x) => x + by);

Deno.test("only indistinguishable curves are grouped", () => {
  assert.deepEqual(findCoinciding([RISING, moved(20), moved(0.1), moved(0.2)], 100), [[0, 2, 3]]);
  assert.deepEqual(findCoinciding([RISING, moved(5)], 100), []);
});

Deno.test("a few differing points don't separate two curves, but many do", () => {
  const tail = (from: number) => RISING.map((x) => x < from ? x : x + 30);
  assert.deepEqual(findCoinciding([RISING, tail(95)], 100), [[0, 1]]);
  assert.deepEqual(findCoinciding([RISING, tail(50)], 100), []);
});

Deno.test("long names are shortened in the middle", () => {
  assert.equal(formatShortPair("berlin", "rome", 13), "berlin → rome");
  assert.equal(formatShortPair("laboratory-one", "laboratory-two", 19), "labo…one → labo…two");
  assert.equal(formatShortPair("laboratory-one", "laboratory-two", 18), "lab…one → lab…two");
});

Deno.test("a short name leaves its spare space to the other one", () => {
  assert.equal(formatShortPair("laboratory-one", "rome", 18), "labor…y-one → rome");
  assert.equal(formatShortPair("rome", "laboratory-one", 18), "rome → labor…y-one");
});

Deno.test("no character is split", () => {
  const dice = "🎲".repeat(9);
  assert.equal(formatShortPair(dice, dice, 11), "🎲🎲…🎲 → 🎲🎲…🎲");
  assert.equal(codePointCount(dice), 9);
});
