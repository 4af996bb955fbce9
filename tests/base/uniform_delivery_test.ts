import assert from "node:assert/strict";
import { uniformDeliveryMs } from "../../src/base/uniform_delivery.ts";

/** Returns the delays between processes at these points of a line. */
function onLine(...points: number[]): number[][] {
  return points.map((from) => points.map((to) => Math.abs(from - to)));
}

Deno.test("uniform delivery waits until everyone knows that half of the group has the message", () => {
  const cases: [points: number[], sender: number, expectedMs: number, why: string][] = [
    [[0], 0, 0, "a lone process waits for nobody"],
    [[0, 10], 0, 20, "in a group of two, both must have it"],
    [[0, 10, 100], 0, 100, "the farthest process learns last"],
    [[0, 10, 100], 2, 180, "a distant sender waits for a round trip to its nearest neighbour"],
    [[0, 1, 50, 51], 0, 51, "two of four are enough"],
    [[0, 1, 50, 51, 52], 0, 100, "of five, it takes three"],
  ];
  for (const [points, sender, expectedMs, why] of cases) {
    assert.equal(uniformDeliveryMs(onLine(...points), sender), expectedMs, why);
  }
});
