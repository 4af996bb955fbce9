import assert from "node:assert/strict";
import { LoneProcess } from "./lone_process.ts";

Deno.test("a process delivers its own messages immediately, and sends no order segments", () => {
  const process = new LoneProcess("fifo", 1, 3);
  process.multicast("a", "b");
  assert.deepEqual(process.delivered, ["1:a", "1:b"]);
  assert.deepEqual(process.sentSegments, ["a", "b"]);
});

Deno.test("a received segment is delivered within the turn, and no process is ever awaited", () => {
  const process = new LoneProcess("fifo", 0, 3);
  process.accept(2, "a");
  assert.deepEqual(process.delivered, ["2:a"]);
  assert.deepEqual(process.awaited, []);
});

Deno.test("room is unlimited, since nothing is held back", () => {
  const process = new LoneProcess("fifo", 0, 2, 4);
  for (let i = 0; i < 100; i++) process.accept(1, "a");
  assert.equal(process.delivered.length, 100);
  assert.ok(process.ordering.isWritable && process.ordering.freeSlots === Infinity);
});
