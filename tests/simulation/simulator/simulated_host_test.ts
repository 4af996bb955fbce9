import assert from "node:assert/strict";
import { Random } from "../../../src/base/random.ts";
import { MachineClock, SimulatedHost } from "../../../src/simulation/simulator/simulated_host.ts";
import { VirtualTime } from "../../../src/simulation/simulator/virtual_time.ts";

/** Sets its timer for 100 ms by its own clock. */
class Alarm extends SimulatedHost {
  readonly time: VirtualTime;
  readonly #firings: number[] = [];

  constructor({ rate = 1, lateMaxMs = 0, seed = 1 } = {}) {
    const time = new VirtualTime();
    super(new MachineClock(time, rate, 0), lateMaxMs, new Random([seed]));
    this.time = time;
    this.wakeBy(100);
  }

  /** Returns the virtual times at which the timer fires. */
  run() {
    while (this.time.step());
    return this.#firings;
  }

  restart() {
    this.reset();
    this.wakeBy(200);
  }

  protected onTimer() {
    this.#firings.push(Math.round(this.time.nowMs));
  }
}

Deno.test("a timer follows the clock of its host", () => {
  assert.deepEqual(new Alarm({ rate: 1.25 }).run(), [80]);
});

Deno.test("a late timer fires within its limit, and never early", () => {
  const times = Array.from(
    { length: 50 },
    (_, seed) => new Alarm({ lateMaxMs: 20, seed }).run()[0],
  );
  assert.ok(times.every((atMs) => atMs >= 100 && atMs <= 120));
  assert.ok(times.some((atMs) => atMs > 110));
});

Deno.test("two pauses hold a timer until both end, everything heals, or the process restarts", () => {
  for (const [action, firesAtMs] of [["resume", 300], ["heal", 150], ["restart", 200]]) {
    const alarm = new Alarm();
    alarm.pause();
    alarm.pause();
    alarm.time.at(150, () => alarm[action]());
    alarm.time.at(300, () => alarm.resume());
    assert.deepEqual(alarm.run(), [firesAtMs]);
  }
});
