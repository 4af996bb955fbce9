import assert from "node:assert/strict";
import { Random } from "../../../src/base/random.ts";
import {
  buildOrderAxis,
  buildTimeAxis,
  clocksAgree,
  upperBound,
} from "../../../src/report/model/axis.ts";
import { EventIndex, NONE } from "../../../src/report/model/event_index.ts";
import { columnsOf, randomColumns } from "./columns.ts";

Deno.test("concurrent events share a column, and effects are right of their causes", () => {
  const index = new EventIndex(
    columnsOf("m0:1@0", "m1:1@1", "r0:1@1", "r1:1@0", "d1:1@0", "m0:2@0"),
    2,
  );
  assert.deepEqual([...buildOrderAxis(index).positions], [0, 0, 1, 1, 1.5, 2]);
});

Deno.test("positions increase along every lane, and from causes to effects", () => {
  for (let seed = 1; seed <= 20; seed++) {
    const random = new Random(seed);
    const index = new EventIndex(randomColumns(random, 1 + random.below(6), 150), 6);
    const { positions, end } = buildOrderAxis(index);
    for (let e = 0; e < index.length; e++) {
      const before = index.neighbourOf(e, -1);
      const cause = index.causeOf[e]!;
      if (before !== NONE) {
        assert.ok(positions[before]! < positions[e]!, `seed ${seed}, event ${e}`);
      }
      if (cause !== NONE) assert.ok(positions[cause]! < positions[e]!, `seed ${seed}, event ${e}`);
      if (e > 0) assert.ok(Math.floor(positions[e - 1]!) <= Math.floor(positions[e]!));
      assert.ok(positions[e]! <= end);
    }
  }
});

Deno.test("hidden events take no space", () => {
  const index = new EventIndex(
    columnsOf("m0:1@0", "m0:2@0", "m0:3@0", "r0:1@1", "r0:2@1", "r0:3@1"),
    2,
  );
  const { positions } = buildOrderAxis(index, (e) => index.seqOf(index.messageOf[e]!) === 3);
  assert.deepEqual([positions[2], positions[5]], [0, 1]);
  assert.ok(
    positions[0]! <= positions[1]! && positions[1]! <= positions[2]!,
    "lanes still run to the right",
  );
});

Deno.test("a requested gap is left before an event, even a hidden one", () => {
  const index = new EventIndex(columnsOf("m0:1@0", "m1:1@1", "m0:2@0", "m1:2@1"), 2);
  const placesOf = (
    isShown: (event: number) => boolean,
  ) => [...buildOrderAxis(index, isShown, new Map([[2, 3]])).positions];
  assert.deepEqual(placesOf(() => true), [0, 0, 3, 3]);
  assert.equal(placesOf((event) => event !== 2)[3], 3);
});

Deno.test("a time between two events lies between their columns", () => {
  const index = new EventIndex(columnsOf("m0:1@0 10", "m0:2@0 20", "m0:3@0 40"), 1);
  const { positionAt, end } = buildOrderAxis(index);
  assert.deepEqual([5, 10, 15, 20, 30, 40].map(positionAt), [0, 0, 0.5, 1, 1.5, 2]);
  assert.equal(positionAt(41), end);
});

Deno.test("the time axis needs all times, and never runs backwards on a lane", () => {
  assert.equal(buildTimeAxis(new EventIndex(columnsOf("m0:1@0 10", "m0:2@0"), 1)), null);
  assert.equal(buildTimeAxis(new EventIndex(columnsOf(), 1)), null);
  const axis = buildTimeAxis(new EventIndex(columnsOf("m0:1@0 10", "m0:2@0 4", "m1:1@1 7"), 2))!;
  assert.deepEqual([...axis.positions], [10, 10, 7]);
  assert.deepEqual([axis.start, axis.end], [7, 10]);
});

Deno.test("clocks disagree if a message arrives before its multicast", () => {
  const agree = (...events: string[]) => clocksAgree(new EventIndex(columnsOf(...events), 2));
  assert.ok(agree("m0:1@0 10", "r0:1@1 10"));
  assert.ok(!agree("m0:1@0 10", "r0:1@1 9"));
});

Deno.test("the upper bound of a value is found", () => {
  const values = [1, 2, 2, 5];
  assert.deepEqual([0, 1, 2, 4, 5].map((value) => upperBound(values, value)), [0, 1, 3, 3, 4]);
});
