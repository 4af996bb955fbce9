import assert from "node:assert/strict";
import { Random } from "../../../src/base/random.ts";
import { ReplayWindow } from "../../../src/codec/encryption/replay_window.ts";

Deno.test("a number is accepted once, and only above the floor", () => {
  const window = new ReplayWindow(100);
  assert.deepEqual([99, 100, 101, 103, 102, 102, 101].map((n) => window.accept(n)), [
    ...[false, false, true, true, true, false, false],
  ]);
});

Deno.test("a number that is far behind counts as repeated", () => {
  const window = new ReplayWindow(0);
  assert(window.accept(2 ** 40));
  assert(window.accept(2 ** 40 - 30_000));
  assert(!window.accept(2 ** 40 - 32_768));
  assert(!window.accept(1));
});

Deno.test("a window agrees with a set, for any order of numbers", () => {
  const random = new Random([23]);
  const window = new ReplayWindow(0);
  const had = new Set<number>();
  let highest = 0;
  for (let i = 0; i < 100_000; i++) {
    const step = random.below(1000) === 0 ? 100_000 : 40;
    const number = Math.max(1, highest - random.below(32_700) * random.below(2) + step);
    if (number <= highest - 32_736) continue;
    assert.equal(window.accept(number), !had.has(number), `${number} after ${highest}`);
    had.add(number);
    highest = Math.max(highest, number);
  }
});
