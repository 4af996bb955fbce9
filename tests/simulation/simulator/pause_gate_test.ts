import assert from "node:assert/strict";
import { PauseGate } from "../../../src/simulation/simulator/pause_gate.ts";

Deno.test("work waits during a pause, and then runs in order", () => {
  const gate = new PauseGate();
  const log: number[] = [];
  assert.deepEqual([gate.pause(), gate.pause()], [true, false]);
  for (const i of [1, 2]) gate.run(() => log.push(i));
  assert.equal(log.length, 0);
  gate.resume();
  gate.run(() => log.push(3));
  assert.deepEqual(log, [1, 2, 3]);
});

Deno.test("a crash drops the queued work, even in the middle of resuming", () => {
  const gate = new PauseGate();
  gate.pause();
  gate.run(() => gate.crash());
  gate.run(() => assert.fail("the process has crashed"));
  gate.resume();
  gate.run(() => assert.fail("the process has crashed"));
});
