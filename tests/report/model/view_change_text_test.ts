import assert from "node:assert/strict";
import {
  computeViewChangeCost,
  describeInstallation,
  describeMembershipChanges,
  describeView,
  describeViewChangeCosts,
} from "../../../src/report/model/view_change_text.ts";
import { CHANGED, sceneOf } from "../changed_group.ts";

const { report, names } = sceneOf(CHANGED);
const views = report.views!;
const startOf = (view: number, process: number) => {
  const start = views[view]!.installations.find((each) => each.process === process)!;
  return describeInstallation(start, views[view]!, views, names);
};

Deno.test("a view is described by its members and by who joined or left", () => {
  assert.deepEqual(views.map((view) => describeView(view, views, names)), [
    "View 1: p0, p1, p2",
    "View 2: p0, p1 (p2 crashed)",
    "View 3: p0, p1, p2 again (3) (p2 again (3) joined)",
  ]);
});

Deno.test("members that left for the same reason are listed together", () => {
  const left = [0, 2, 1].map((process, i) => ({
    process,
    why: (["silent", "ended"] as const)[i & 1]!,
  }));
  const view = { ...views[2]!, left, joined: [0, 3, 1] };
  assert.deepEqual(describeMembershipChanges(view, views, names), [
    "p0 and p1 were silent",
    "p2 crashed",
    "p0 and p1 rejoined",
    "p2 again (3) joined",
  ]);
});

Deno.test("a stall is described by its length, its reason and the waiting messages", () => {
  assert.equal(
    startOf(1, 0),
    "p0 stalled for 20.0 ms before view 2, because p2 crashed; 1 message waited for it, for up to 30.0 ms",
  );
  assert.match(startOf(2, 1), /^p1 .* because p2 again \(3\) joined; no message waited for it$/);
  assert.equal(
    startOf(2, 3),
    "p2 again (3) joined in view 3, and recovered 2 missed deliveries by state transfer",
  );
});

Deno.test("the cost of view changes to the survivors is summarized", () => {
  assert.equal(
    describeViewChangeCosts(views),
    "the longest stall was 20.0 ms, and messages waited for up to 30.0 ms",
  );
  assert.equal(describeViewChangeCosts(views.slice(1)), "the longest stall was 5.0 ms");
  assert.equal(describeViewChangeCosts(views.slice(0, 1)), null);
  assert.deepEqual(computeViewChangeCost(views[1]!), {
    stallMs: 20,
    waitingMessages: 1,
    longestWaitMs: 30,
  });
  assert.equal(computeViewChangeCost({ ...views[1]!, installations: [] }), null);
});
