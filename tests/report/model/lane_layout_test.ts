import assert from "node:assert/strict";
import { findLabelPosition, layOutLanes } from "../../../src/report/model/lane_layout.ts";

Deno.test("the space below the last lane is no larger than needed", () => {
  const heightBelow = (hasBars: boolean) => {
    const { yByProcess, height } = layOutLanes(3, [0, 2], { faultRows: 0, hasBars });
    return height - yByProcess[2]!;
  };
  const { gap, barSpace } = layOutLanes(3, [0, 2], { faultRows: 0, hasBars: true });
  assert.ok(heightBelow(true) >= barSpace - 1);
  assert.ok(heightBelow(false) < gap / 2);
});

const taken = [[100, 120], [160, 180]] as const;

Deno.test("a label takes its wanted position, or a nearby one if it may move", () => {
  const fixed = { minGap: 5, maxShift: 0 };
  assert.equal(findLabelPosition(50, 10, taken, fixed), 50);
  assert.equal(findLabelPosition(125, 10, taken, fixed), null);
  assert.equal(findLabelPosition(125, 10, taken, { minGap: 5, maxShift: 20 }), 135);
  assert.equal(findLabelPosition(95, 10, taken, { minGap: 5, maxShift: 20 }), 85);
});

Deno.test("there may be no room within reach", () => {
  assert.equal(findLabelPosition(110, 10, taken, { minGap: 5, maxShift: 20 }), null);
  assert.equal(
    findLabelPosition(140, 20, taken, { minGap: 5, maxShift: 20 }),
    null,
    "between two others",
  );
});
