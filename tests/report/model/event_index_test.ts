import assert from "node:assert/strict";
import { EventIndex, NONE } from "../../../src/report/model/event_index.ts";
import { columnsOf } from "./columns.ts";

Deno.test("a receipt is caused by the multicast, and a delivery only if there was no receipt", () => {
  const index = new EventIndex(
    columnsOf("m0:1@0", "r0:1@1", "d0:1@1", "d0:1@2", "d0:1@0"),
    3,
  );
  assert.deepEqual([...index.causeOf], [NONE, 0, NONE, 0, NONE]);
  assert.deepEqual([...index.arrivalOf], [NONE, NONE, 1, NONE, 0]);
  assert.deepEqual([...index.deliveryOf], [4, 2, NONE, NONE, NONE]);
});

Deno.test("a duplicated message arrives at its first receipt, and is delivered once", () => {
  const index = new EventIndex(
    columnsOf("m0:1@0", "r0:1@1", "r0:1@1", "d0:1@1", "d0:1@1"),
    2,
  );
  assert.deepEqual([...index.arrivalOf], [NONE, NONE, NONE, 1, NONE]);
  assert.deepEqual([...index.deliveryOf], [NONE, 3, NONE, NONE, NONE]);
  assert.deepEqual([...index.causeOf], [NONE, 0, 0, NONE, NONE]);
});

Deno.test("an event that precedes its cause has no cause", () => {
  const index = new EventIndex(columnsOf("r0:1@1", "m0:1@0", "r5:3@1"), 2);
  assert.deepEqual([...index.causeOf], [NONE, NONE, NONE]);
  assert.equal(index.multicastOf(index.find(0, 1)), 1);
  assert.equal(index.multicastOf(index.find(5, 3)), NONE);
  assert.equal(index.find(0, 2), -1);
  assert.equal(index.find(7, 1), -1);
});

Deno.test("positions continue from the deliveries before the first event", () => {
  const columns = columnsOf("m0:9@0", "d0:9@1", "d0:9@0", "m1:4@1", "d1:4@1");
  const index = new EventIndex(columns, 2, [10, 20]);
  assert.deepEqual([...index.positionOf], [-1, 20, 10, -1, 21]);
  assert.equal(index.deliveryAt(1, 21), 4);
  assert.equal(index.deliveryAt(1, 19), NONE);
  assert.equal(index.deliveryAt(1, 22), NONE);
  assert.equal(index.deliveryAt(9, 0), NONE);
});

Deno.test("lanes and neighbours are a process's own events", () => {
  const index = new EventIndex(columnsOf("m0:1@0", "m1:1@1", "r0:1@1", "d1:1@1"), 3);
  assert.deepEqual([...index.lane(1)], [1, 2, 3]);
  assert.deepEqual([...index.lane(2)], []);
  assert.equal(index.neighbourOf(2, 1), 3);
  assert.equal(index.neighbourOf(2, -2), NONE);
  assert.deepEqual([...index.eventsOf(index.find(1, 1))], [1, 3]);
  assert.equal(index.nameOf(index.messageOf[2]!), "0:1");
});

Deno.test("messages have the names that the logs use", () => {
  const index = new EventIndex(columnsOf("m1:7@1", "d1:7@0"), 2, [], ["1", "2"]);
  assert.equal(index.nameOf(index.messageOf[0]!), "2:7");
});
