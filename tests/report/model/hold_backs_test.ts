import assert from "node:assert/strict";
import { Random } from "../../../src/base/random.ts";
import { buildOrderAxis, buildTimeAxis } from "../../../src/report/model/axis.ts";
import { EventIndex, NONE } from "../../../src/report/model/event_index.ts";
import {
  computeQueueLengths,
  findEndOfWait,
  findHoldBacks,
} from "../../../src/report/model/hold_backs.ts";
import { effort } from "../../effort.ts";
import { columnsOf, randomColumns } from "./columns.ts";

Deno.test("a message delivered in the next step wasn't held back", () => {
  const index = new EventIndex(columnsOf("m0:1@0", "d0:1@0", "r0:1@1", "m0:2@0", "d0:1@1"), 2);
  assert.deepEqual(
    findHoldBacks(index).map(({ holdBacks }) => holdBacks.map(({ arrivalEvent }) => arrivalEvent)),
    [
      [3],
      [],
    ],
  );
});

Deno.test("a message delivered in the next step, but later in time, was held back", () => {
  const index = new EventIndex(
    columnsOf("m0:1@0 0", "r0:1@1 15", "r0:1@2 40", "d0:1@2 40", "d0:1@1 60", "d0:1@0 80"),
    3,
  );
  const held = findHoldBacks(index).map(({ holdBacks }) =>
    holdBacks.map(({ arrivalEvent, deliveryEvent }) => [arrivalEvent, deliveryEvent])
  );
  assert.deepEqual(held, [[[0, 5]], [[1, 4]], []]);
  // Each gets its own column, so that its bar is visible.
  const { positions } = buildOrderAxis(index);
  assert.deepEqual([positions[3]! - positions[2]!, positions[4]! - positions[1]! >= 1], [
    0.5,
    true,
  ]);
});

Deno.test("a process's own message waits from its multicast, and others from their receipt", () => {
  const index = new EventIndex(
    columnsOf("m0:1@0", "m1:1@1", "r0:1@1", "d0:1@1", "r1:1@0", "d0:1@0", "d1:1@1"),
    2,
  );
  const [first, second] = findHoldBacks(index);
  assert.deepEqual(first, {
    holdBacks: [
      { message: index.find(0, 1), arrivalEvent: 0, deliveryEvent: 5, row: 0, droppedAt: NONE },
      { message: index.find(1, 1), arrivalEvent: 4, deliveryEvent: NONE, row: 1, droppedAt: NONE },
    ],
    rows: 2,
  });
  assert.deepEqual(second, {
    holdBacks: [{
      message: index.find(1, 1),
      arrivalEvent: 1,
      deliveryEvent: 6,
      row: 0,
      droppedAt: NONE,
    }],
    rows: 1,
  });
});

Deno.test("a duplicate that arrives after the delivery doesn't wait", () => {
  const index = new EventIndex(columnsOf("m0:1@0", "r0:1@1", "d0:1@1", "r0:1@1"), 2);
  assert.deepEqual(findHoldBacks(index)[1]!.holdBacks, []);
});

Deno.test("an undelivered message waits until the run ends or its process crashes", () => {
  const index = new EventIndex(
    columnsOf("m0:1@0 0", "r0:1@1 5", "m0:2@0 10", "m0:3@0 20", "m0:4@0 30"),
    2,
  );
  const fault = { kind: "crash" as const, process: 1, links: [], at: 20, end: null };
  const time = buildTimeAxis(index)!;
  const order = buildOrderAxis(index);
  assert.deepEqual(findHoldBacks(index)[1]!.holdBacks.map(({ deliveryEvent }) => deliveryEvent), [
    NONE,
  ]);
  assert.equal(findEndOfWait(time, [], 1), 30);
  assert.equal(findEndOfWait(order, [], 1), order.end);
  assert.equal(findEndOfWait(time, [{ fault, from: 20 }], 1), 20);
  assert.equal(findEndOfWait(order, [{ fault, from: 20 }], 1), order.positions[3]);
  assert.equal(findEndOfWait(time, [{ fault, from: 20 }], 0), 30);
});

Deno.test("messages can be filtered out", () => {
  const index = new EventIndex(columnsOf("m0:1@0", "m0:2@0", "d0:2@0", "d0:1@0"), 1);
  const wanted = index.find(0, 1);
  assert.deepEqual(findHoldBacks(index, (message) => message === wanted)[0], {
    holdBacks: [{ message: wanted, arrivalEvent: 0, deliveryEvent: 3, row: 0, droppedAt: NONE }],
    rows: 1,
  });
});

Deno.test("bars in a row never overlap, and there are no more rows than waiting messages", () => {
  for (let seed = 1; seed <= effort(20); seed++) {
    const random = new Random(seed);
    const index = new EventIndex(randomColumns(random, 4, 200), 4);
    findHoldBacks(index).forEach((lane, process) => {
      const waiting = Array.from(
        { length: 201 },
        (_, time) =>
          lane.holdBacks.filter(({ arrivalEvent, deliveryEvent }) =>
            arrivalEvent <= time && (deliveryEvent === NONE || time < deliveryEvent)
          ),
      );
      for (const together of waiting) {
        const rows = together.map(({ row }) => row);
        assert.equal(new Set(rows).size, rows.length, `seed ${seed}, process ${process}`);
      }
      assert.equal(lane.rows, Math.max(...waiting.map(({ length }) => length)));
      const lengths = computeQueueLengths(index, process, lane);
      index.lane(process).forEach((event, rank) =>
        assert.equal(lengths[rank], waiting[event]!.length)
      );
    });
  }
});
