import assert from "node:assert/strict";
import type { Millis } from "../../src/base/process.ts";
import { Random } from "../../src/base/random.ts";
import { type MachineClocks, WallClock } from "../../src/os/wall_clock.ts";

const SECOND: Millis = 1000;
const HOUR: Millis = 3600 * SECOND;

/** Fake system clocks. A reading takes half a microsecond, or once much longer. */
class Machine implements MachineClocks {
  #steady = 5000.25;
  #exact = 1_797_800_000_000.5;
  stopMs = 0;

  pass(ms: Millis, exactMs = ms): void {
    this.#steady += ms;
    this.#exact += exactMs;
  }

  get time(): Millis {
    return this.#exact;
  }

  monotonic(): Millis {
    const steady = this.#steady;
    this.pass(0.0005 + this.stopMs);
    this.stopMs = 0;
    return steady;
  }

  coarse(): Millis {
    return Math.floor(this.exact());
  }

  exact(): Millis {
    this.pass(0.0005);
    return this.#exact;
  }
}

function about(actual: Millis, expected: Millis, within: Millis): void {
  assert.ok(Math.abs(actual - expected) <= within, `${actual} is not about ${expected}`);
}

Deno.test("after the machine has slept, the clock shows its time, and for how long it slept", () => {
  const machine = new Machine();
  const clock = new WallClock(machine);
  machine.pass(70);
  about(clock.now(), machine.time, 0.01);
  assert.equal(clock.forwardJumpsMs, 0);
  machine.pass(3, 8 * HOUR);
  about(clock.now(), machine.time, 0.01);
  about(clock.forwardJumpsMs, 8 * HOUR, 5);
  machine.pass(0, 40);
  about(clock.now(), machine.time, 0.01);
  about(clock.forwardJumpsMs, 8 * HOUR + 40, 5);
  assert.equal(clock.backwardJumpsMs, 0);
});

Deno.test("a clock that was set back makes time pass more slowly until it has caught up", () => {
  const machine = new Machine();
  const clock = new WallClock(machine);
  const before = clock.now();
  machine.pass(0, -HOUR);
  about(clock.now(), before, 0.1);
  about(clock.backwardJumpsMs, HOUR, 0.1);
  for (let i = 0; i < 5; i++) {
    machine.pass(HOUR);
    about(clock.now(), before + (i + 1) * 0.9 * HOUR, 1);
  }
  machine.pass(5 * HOUR + SECOND);
  about(clock.now(), machine.time, 0.01);
  assert.equal(clock.forwardJumpsMs, 0);
});

Deno.test("slewing is followed without reporting a jump", () => {
  const machine = new Machine();
  const clock = new WallClock(machine);
  for (const pace of [1.0005, 0.9995]) {
    for (let i = 0; i < 1000; i++) {
      machine.pass(100, 100 * pace);
      about(clock.now(), machine.time, 0.6);
    }
  }
  machine.pass(10 * HOUR, 10 * HOUR * 1.0005);
  about(clock.now(), machine.time, 0.01);
  assert.deepEqual([clock.forwardJumpsMs, clock.backwardJumpsMs], [0, 0]);
});

Deno.test("a process that is paused between two readings sees no jump", () => {
  const machine = new Machine();
  const clock = new WallClock(machine);
  machine.stopMs = 7 * SECOND;
  clock.now();
  about(clock.now(), machine.time, 0.01);
  assert.deepEqual([clock.forwardJumpsMs, clock.backwardJumpsMs], [0, 0]);
});

Deno.test("the clock never runs backwards, whatever the machine's does", () => {
  const random = new Random(18);
  const machine = new Machine();
  const clock = new WallClock(machine);
  let last = clock.now();
  for (let i = 0; i < 20_000; i++) {
    const jumpMs = random.below(50) === 0 ? (random.float() - 0.5) * 10 ** random.below(8) : 0;
    if (random.below(100) === 0) machine.stopMs = random.below(100);
    const ms = random.float() * 10 ** random.below(4);
    machine.pass(ms, ms + jumpMs);
    const { time } = machine;
    const now = clock.now();
    assert.ok(now >= last, `${now} after ${last} in step ${i}`);
    assert.ok(now >= time - 3, `${now} is behind ${time} in step ${i}`);
    last = now;
  }
});

Deno.test("clocks made at different times agree within a fraction of a millisecond", () => {
  const clocks = Array.from({ length: 50 }, () => new WallClock());
  const steady = performance.now();
  const times = clocks.map((clock) => clock.at(steady));
  about(Math.max(...times), Math.min(...times), 0.5);
  about(times[0]!, Date.now(), 1000);
});
