import assert from "node:assert/strict";
import type { TracedFault } from "../../../src/history/network_trace.ts";
import { EventIndex } from "../../../src/report/model/event_index.ts";
import { createScene, findMessagesInTransit } from "../../../src/report/model/scene.ts";
import type { MulticastRunReport } from "../../../src/report/report_data.ts";
import { columnsOf } from "./columns.ts";

const INDEX = new EventIndex(
  columnsOf("m0:1@0", "d0:1@0", "r0:1@1", "m1:1@1", "d0:1@2", "r1:1@2"),
  3,
);

Deno.test("a message is in transit to each process that has no event for it", () => {
  assert.deepEqual(findMessagesInTransit(INDEX, () => true), [{ multicastEvent: 3, receiver: 0 }]);
});

Deno.test("no message is in transit to a process that doesn't report all events", () => {
  assert.deepEqual(findMessagesInTransit(INDEX, (process) => process !== 0), []);
});

Deno.test("after a crash, the diagram opens there, unless a promised property was violated", () => {
  const opens = (isPromised: boolean, kind: TracedFault["kind"]) => {
    const violatingDeliveries = [{ process: 1, position: 0, message: "0:1" }];
    const report = {
      processes: [0, 1].map((p) => ({ name: `p${p}` })),
      verdicts: [{ property: "total", outcome: "violated", isPromised, violatingDeliveries }],
      summary: { order: "fifo", latencyOf: "last-delivery", messages: 1 },
      log: { total: 4, startAt: 0 },
      trace: { flights: [], left: 0, faults: [{ kind, process: 0, links: [], at: 2, end: null }] },
    } as unknown as MulticastRunReport;
    return createScene(report, columnsOf("m0:1@0 0", "d0:1@0 0", "r0:1@1 1", "d0:1@1 1"))
      .initialViolation;
  };
  assert.equal(opens(false, "crash"), null);
  for (const kind of ["crash", "pause"] as const) assert.equal(opens(true, kind)?.event, 3);
  assert.equal(opens(false, "pause")?.event, 3);
});
