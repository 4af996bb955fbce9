import assert from "node:assert/strict";
import { ViewTracker } from "../../../src/multicast/simulator/view_tracker.ts";
import type { Order } from "../../../src/base/process.ts";

/** 3 and 4 join the view of 0, 1 and 2. Only the `installers` have installed the second view. */
function mustContinue(order: Order, installers: number[], dead: number[]) {
  const tracker = new ViewTracker(order);
  const install = (number: number, ids: number[], processes: number[]) => {
    const members = ids.map((id) => ({ id, incarnation: 0, name: `${id}`, host: "h", port: id }));
    const view = { number, members, joined: [], departures: [], blockedSince: 0 };
    for (const p of processes) tracker.record(p, { type: "view", ...view });
  };
  const all = [0, 1, 2, 3, 4];
  install(1, [0, 1, 2], [0, 1, 2]);
  install(2, all, installers);
  return tracker.canMakeProgress(
    all.filter((p) => !dead.includes(p)),
    ({ id }) => dead.includes(id) ? "unreachable" : "alive",
  );
}

Deno.test("a member that is alone in an earlier view doesn't count for the joiners' majority", () => {
  assert.equal(mustContinue("sequencer", [0, 2, 3, 4], [0, 2]), false);
});

Deno.test("a member counts if it has installed the view, or can get the messages to do so", () => {
  assert.equal(mustContinue("sequencer", [0, 1, 2, 3, 4], [0, 2]), true);
  assert.equal(mustContinue("sequencer", [0, 2, 3, 4], [0, 4]), true);
  assert.equal(mustContinue("sequencer", [0, 3], [0, 4]), true);
  assert.equal(mustContinue("lamport", [0, 2, 3, 4], [0, 2]), true);
});
