import assert from "node:assert/strict";
import { recoverState } from "../../../../src/member/protocol/durable/disaster_recovery.ts";
import { positionAt } from "../../../../src/member/protocol/durable/roster.ts";
import { Scene } from "./scene.ts";

Deno.test("a recovery keeps old positions, and raises new ones even if the clock is wrong", () => {
  const scene = new Scene({ members: 1 });
  scene.start("a");
  const original = scene.server("a").disk.synced.state!;
  const positions = (state) => [5, 6, 7].map((index) => positionAt(index, state.view.recoveries));
  const recovered = recoverState(original, 5, "new", 2e12);
  assert.deepEqual(positions(recovered), [5, 2e15, 2e15 + 1]);
  assert.deepEqual(positions(recoverState(recovered, 6, "new", 1e12)), [5, 2e15, 2e15 + 1e12]);
  for (const clockMs of [1000, 1e14]) {
    assert.deepEqual(positions(recoverState(original, 5, "new", clockMs)), [5, 1e12 + 5, 1e12 + 6]);
  }
});
