import assert from "node:assert/strict";
import { NONE } from "../../../src/report/model/event_index.ts";
import { GroupHistory } from "../../../src/report/model/group_history.ts";
import { findHoldBacks } from "../../../src/report/model/hold_backs.ts";
import { CHANGED, sceneOf } from "../changed_group.ts";
import { eventName } from "./columns.ts";

const scene = sceneOf(CHANGED);
const { index } = scene;
const group = scene.group!;
const nameOf = (event: number) => event === NONE ? "none" : eventName(index.columns, event);

Deno.test("a view is installed between two events of each member", () => {
  const [, second, third] = group.views;
  const around = (view: typeof second) =>
    view!.installations.map(({ eventBefore, eventAfter }) =>
      `${nameOf(eventBefore)}, ${nameOf(eventAfter)}`
    );
  assert.deepEqual(around(second), ["m0:2@0, d0:2@0", "r2:1@1, d0:2@1"]);
  assert.deepEqual(around(third), ["d0:2@0, m0:3@0", "d0:2@1, r0:3@1", "d0:2@3, r0:3@3"]);
  assert.equal(nameOf(second!.stallEvent), "d0:2@0");
});

Deno.test("a process's membership and exit reason are known", () => {
  assert.deepEqual([0, 1, 2, 3].map((process) => group.isMember(process)), [
    true,
    true,
    false,
    true,
  ]);
  assert.deepEqual([0, 2].map((process) => group.exitReason(process)), [null, "crashed"]);
  assert.equal(group.wasExcluded(2), false);
});

Deno.test("deliveries by state transfer aren't shown as events", () => {
  const restored = [...group.isRestored.keys()].filter((event) => group.isRestored[event] === 1);
  assert.deepEqual(restored.map(nameOf), ["d0:1@3", "d0:2@3"]);
  assert.equal(scene.shownEvents.length, index.length - 2);
});

Deno.test("a crashed sender's message waits until the view change discards it", () => {
  const [, lane] = findHoldBacks(index, undefined, (arrival) => group.droppedAt(arrival));
  const dropped = lane!.holdBacks.filter(({ deliveryEvent }) => deliveryEvent === NONE);
  assert.deepEqual(dropped.map(({ arrivalEvent }) => nameOf(arrivalEvent)), ["r2:1@1"]);
  assert.deepEqual(dropped.map(({ droppedAt }) => nameOf(droppedAt)), ["d0:2@1"]);
});

Deno.test("an excerpt has no views that were installed after it", () => {
  const log = {
    total: 100,
    first: 0,
    count: index.length,
    startAt: 0,
    deliveredBefore: [],
    base64: "",
  };
  const later = { ...scene.report.views![2]!, number: 4 };
  const installations = later.installations.map((start) => ({ ...start, position: 90 }));
  const views = [...scene.report.views!, { ...later, installations }];
  assert.equal(new GroupHistory(index, views, log).views.length, 3);
  assert.equal(new GroupHistory(index, views, { ...log, total: index.length }).views.length, 4);
});
