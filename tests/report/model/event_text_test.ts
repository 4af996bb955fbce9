import assert from "node:assert/strict";
import { formatInteger } from "../../../src/base/plural.ts";
import { findCausalCones } from "../../../src/report/model/causal_cones.ts";
import { EventIndex } from "../../../src/report/model/event_index.ts";
import {
  describeCones,
  describeEvent,
  type EventContext,
  formatMillis,
} from "../../../src/report/model/event_text.ts";
import { CHANGED, sceneOf } from "../changed_group.ts";
import { columnsOf, eventName } from "./columns.ts";

const COLUMNS = columnsOf(
  "m2:17@2 100",
  "d2:17@2 100",
  "r2:17@0 124",
  "m0:1@0 130",
  "d2:17@0 185",
  "d2:17@1 200",
);
const INDEX = new EventIndex(COLUMNS, 3, [40, 0, 0]);
const CONTEXT: EventContext = {
  index: INDEX,
  names: ["p0", "p1", "p2"],
  sharesClock: true,
  extent: "whole",
  unloggedCauses: null,
  group: null,
};

Deno.test("a delivery is described with its round, age and hold-back time", () => {
  assert.equal(
    describeEvent(CONTEXT, 4),
    "p0 delivered 2:17 (round 41, 85.0 ms after its multicast, held back for 61.0 ms)",
  );
  assert.equal(
    describeEvent(CONTEXT, 1),
    "p2 delivered 2:17 (round 1, immediately after its multicast)",
  );
});

Deno.test("a multicast is described with its deliveries, and a receipt with its wait", () => {
  assert.equal(
    describeEvent(CONTEXT, 0),
    "p2 multicast 2:17 (delivered by 3 of 3 processes, the last one 100 ms later)",
  );
  assert.equal(
    describeEvent(CONTEXT, 2),
    "p0 received 2:17 (24.0 ms after its multicast, held back for 61.0 ms)",
  );
});

Deno.test("clocks that disagree aren't compared, and logical clocks are shown", () => {
  COLUMNS.time[4] = 12;
  assert.equal(
    describeEvent({ ...CONTEXT, sharesClock: false }, 4),
    "p0 delivered 2:17 (round 41, held back for 61.0 ms, logical time 12)",
  );
  COLUMNS.time[4] = NaN;
});

Deno.test("descriptions mention missing events", () => {
  const index = new EventIndex(columnsOf("r0:1@1 5", "d0:2@1 6"), 2);
  const context: EventContext = { ...CONTEXT, index, names: [] };
  assert.equal(
    describeEvent(context, 0),
    "p1 received 0:1 (its multicast is not among these events, no delivery follows)",
  );
  assert.equal(
    describeEvent(context, 1),
    "p1 delivered 0:2 (round 1, its multicast is not among these events)",
  );
});

Deno.test("counts in a part of a run are qualified as such", () => {
  const index = new EventIndex(columnsOf("m2:17@2 100", "d2:17@2 100", "r2:17@0 124"), 3);
  const part: EventContext = { ...CONTEXT, index, extent: "part" };
  assert.equal(
    describeEvent(part, 0),
    "p2 multicast 2:17 (delivered by 1 of 3 processes in this part of the run, the last one 0.00 ms " +
      "later)",
  );
  assert.equal(
    describeEvent(part, 2),
    "p0 received 2:17 (24.0 ms after its multicast, no delivery follows in this part of the run)",
  );
  assert.equal(
    describeEvent({ ...CONTEXT, extent: "part" }, 0),
    "p2 multicast 2:17 (delivered by 3 of 3 processes, the last one 100 ms later)",
    "what all did is done",
  );
  assert.equal(
    describeCones(part, findCausalCones(index, 0)),
    "Causal past: 0 events, future: 2 events, concurrent: 0 events, in this part of the run",
  );
  assert.match(describeEvent({ ...part, extent: "growing" }, 0), /by 1 of 3 processes so far,/);
});

Deno.test("descriptions mention causes that logs don't record", () => {
  assert.equal(
    describeCones(
      { extent: "whole", unloggedCauses: "acknowledgements" },
      findCausalCones(INDEX, 2),
    ),
    "Causal past: 1 event, future: 2 events, concurrent: 2 events. This counts only " +
      "messages, since logs don't contain acknowledgements, which deliveries also depend on",
  );
});

Deno.test("the causal past and future are described by their sizes", () => {
  assert.equal(
    describeCones(CONTEXT, findCausalCones(INDEX, 2)),
    "Causal past: 1 event, future: 2 events, concurrent: 2 events",
  );
});

Deno.test("numbers and durations are formatted for reading", () => {
  assert.equal(formatInteger(18000), "18,000");
  assert.equal(formatInteger(999), "999");
  assert.deepEqual([0.25, 5, 84.21, 123.4, 12345, -2e6, 1e15].map(formatMillis), [
    "0.25 ms",
    "5.0 ms",
    "84.2 ms",
    "123 ms",
    "12.3 s",
    "-2,000.0 s",
    "11,574,074 days",
  ]);
});

Deno.test("deliveries by state transfer are described as such, and aren't counted", () => {
  const scene = sceneOf(CHANGED);
  const describe = (name: string) =>
    describeEvent(
      scene,
      scene.index.columns.kind.findIndex((_, event) =>
        eventName(scene.index.columns, event) === name
      ),
    );
  assert.equal(
    describe("d0:2@3"),
    "p2 again (3) delivered 0:2 (round 2, missed, and recovered by state transfer)",
  );
  assert.equal(
    describe("m0:2@0"),
    "p0 multicast 0:2 (delivered by 2 processes, the last one 42.0 ms later)",
  );
});
