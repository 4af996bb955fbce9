import assert from "node:assert/strict";
import { buildOrderSteps } from "../../../../src/report/model/steps/order_steps.ts";
import { CHANGED, sceneOf } from "../../changed_group.ts";

Deno.test("a view's steps follow the old view's deliveries and precede the new view's messages", () => {
  const scene = sceneOf(CHANGED);
  const isShown = new Uint8Array(scene.index.messages).fill(1);
  const steps = buildOrderSteps({ scene, isShown, layout: { shownProcesses: [0, 1, 2, 3] } });
  const from = steps.findIndex(({ text }) => text.startsWith("View 2"));
  assert.deepEqual(
    steps.slice(from - 1).map(({ at, kind, text }) =>
      `${at} ${kind}: ${text.replace(/[;,] .*/, "")}`
    ),
    [
      "39 routine: p1 received 2:1",
      "60 fault: View 2: p0",
      "60 routine: p0 stalled for 20.0 ms before view 2",
      "62 routine: p1 stalled for 20.0 ms before view 2",
      "70 normal: p0 delivered 0:2",
      "72 normal: p1 delivered 0:2",
      "100 normal: View 3: p0",
      "100 routine: p0 stalled for 5.0 ms before view 3",
      "101 routine: p1 stalled for 5.0 ms before view 3",
      "105 routine: p2 again (3) joined in view 3",
      "110 normal: p0 multicast 0:3",
      "115 routine: p1 received 0:3",
      "116 routine: p2 again (3) received 0:3",
      "120 normal: p0 delivered 0:3",
      "121 normal: p1 delivered 0:3",
      "122 normal: p2 again (3) delivered 0:3",
    ],
  );
});
