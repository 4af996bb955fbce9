import assert from "node:assert/strict";
import { SleepDetector } from "../../../src/token_ring/host/sleep_detector.ts";

/** A machine's clocks. */
class Machine {
  wall = { now: () => 0, forwardJumpsMs: 0 };
  steadyMs = 5000;
  startedMs = 900_000;
  readonly watch = new SleepDetector({
    wall: this.wall,
    // Linux rounds up.
    uptime: () => Math.ceil(this.startedMs / 1000),
    monotonic: () => this.steadyMs,
  });

  run(ms: number): void {
    this.steadyMs += ms;
    this.startedMs += ms;
  }

  sleep(ms: number): void {
    this.startedMs += ms;
    this.wall.forwardJumpsMs += ms;
  }
}

Deno.test("a sleep is reported once, with its length", () => {
  const machine = new Machine();
  machine.run(1234);
  assert.equal(machine.watch.sleptMs(), 0);
  for (const ms of [3_600_000, 2000, 700, 20]) {
    machine.sleep(ms);
    machine.run(17);
    assert.equal(machine.watch.sleptMs(), ms);
    assert.equal(machine.watch.sleptMs(), 0);
  }
});

Deno.test("a wall clock that was set ahead is no sleep, unless the step is too small to distinguish", () => {
  const machine = new Machine();
  for (let i = 0; i < 20; i++) {
    machine.run(137);
    machine.wall.forwardJumpsMs += 2000 + 1000 * i;
    assert.equal(machine.watch.sleptMs(), 0);
  }
  machine.wall.forwardJumpsMs += 1500;
  assert.equal(machine.watch.sleptMs(), 1500);
});
