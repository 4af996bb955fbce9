import assert from "node:assert/strict";
import { FaultSpans } from "../../../src/simulation/simulator/fault_spans.ts";
import { VirtualTime } from "../../../src/simulation/simulator/virtual_time.ts";

Deno.test("a fault spans from its start to its end, and doesn't start twice", () => {
  const time = new VirtualTime();
  const spans = new FaultSpans(time);
  time.at(5, () => spans.start("pause", 1));
  time.at(6, () => spans.start("pause", 1));
  time.at(7, () => spans.start("crash", 2));
  time.at(9, () => spans.end("pause", 1));
  time.at(9, () => spans.end("pause", 3));
  time.at(10, () => spans.endDowntime(2));
  time.at(11, () => spans.addLinkFault("cut", [{ from: 0, to: 1 }], 20));
  time.at(12, () => spans.start("leave", 2));
  while (time.step()) {
    // Run all actions.
  }
  assert.deepEqual(spans.all, [
    { kind: "pause", process: 1, links: [], at: 5, end: 9 },
    { kind: "crash", process: 2, links: [], at: 7, end: 10 },
    { kind: "cut", process: null, links: [{ from: 0, to: 1 }], at: 11, end: 20 },
    { kind: "leave", process: 2, links: [], at: 12, end: null },
  ]);
});
