import assert from "node:assert/strict";
import { parseScenario } from "../../src/playground/model/scenario.ts";
import { OrderRun } from "../../src/playground/worker/order_run.ts";
import { Replay } from "../../src/playground/worker/replay.ts";
import { ioTest } from "../permissions.ts";

ioTest("a browser without the newest methods of maps simulates the same run", async () => {
  const simulate = () =>
    new Replay(parseScenario("order?order=lamport&drop=0/1@1s"), OrderRun).timeline().traceHash;
  const traceHash = simulate();
  for (const { prototype } of [Map, WeakMap]) {
    for (const name of ["getOrInsert", "getOrInsertComputed"]) {
      Reflect.deleteProperty(prototype, name);
    }
  }
  assert.throws(simulate, TypeError);
  await import("../../src/base/polyfills.ts");
  assert.equal(simulate(), traceHash);
});
