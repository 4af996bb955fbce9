import assert from "node:assert/strict";
import { LivelockDetector, stepUntil } from "./bounded_loops.ts";

Deno.test("stepping ends with its condition, or fails and quotes it", () => {
  let count = 0;
  stepUntil(() => count === 3, () => count++);
  assert.equal(count, 3);
  assert.throws(() => stepUntil(() => count < 0, () => count++), /Still false .*count ?< ?0/);
});

Deno.test("many turns are a livelock only if the clock stalls", () => {
  const detector = new LivelockDetector();
  for (let i = 0; i < 200_000; i++) detector.turn(i >> 10);
  assert.throws(() => {
    for (let i = 0; i < 200_000; i++) detector.turn(7);
  }, /Livelock: .* at 7 ms/);
});
