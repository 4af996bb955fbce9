import assert from "node:assert/strict";
import { LagFreeClock } from "../../../src/gossip/protocol/lag_free_clock.ts";

Deno.test("without lag, or with little, it is the host's time", () => {
  const clock = new LagFreeClock(100, 50, 1000);
  for (const now of [1000, 1090, 1280, 1470]) {
    assert.equal(clock.toLagFreeTime(now), now);
    assert.equal(clock.isCatchingUp(now), false);
    assert.equal(clock.toHostTime(now + 100), now + 100);
    clock.expectCallAt(now + 100);
  }
});

Deno.test("lag doesn't count, and pending messages are read first", () => {
  const clock = new LagFreeClock(100, 50, 0);
  clock.toLagFreeTime(0);
  clock.expectCallAt(200);
  assert.equal(clock.toLagFreeTime(3200), 200, "3000 ms were lost");
  assert.equal(clock.isCatchingUp(3200), true);
  assert.equal(clock.toHostTime(200), 3250);
  assert.equal(clock.toHostTime(400), 3400);
  clock.expectCallAt(3250);
  assert.equal(clock.toLagFreeTime(3250), 250);
  assert.equal(clock.isCatchingUp(3250), false);
});

Deno.test("a process that always lags still makes progress", () => {
  const clock = new LagFreeClock(100, 50, 0);
  let due = 200;
  let done = 0;
  clock.expectCallAt(clock.toHostTime(due));
  for (let now = 0; done < 5; now += 500) {
    assert.ok(now < 20_000);
    const time = clock.toLagFreeTime(now);
    if (!clock.isCatchingUp(now) && time >= due) {
      done++;
      due = time + 200;
    }
    clock.expectCallAt(clock.toHostTime(due));
  }
});

Deno.test("a call before the expected time is no lag, however long ago the last call was", () => {
  const clock = new LagFreeClock(100, 50, 0);
  clock.expectCallAt(Infinity);
  assert.equal(clock.toLagFreeTime(100_000), 100_000);
  clock.expectCallAt(50_000);
  assert.equal(
    clock.toLagFreeTime(100_050),
    100_050,
    "a deadline that was already past when set causes no lag",
  );
});

Deno.test("rounding never makes the host call too early", () => {
  const clock = new LagFreeClock(100, 50, 0);
  clock.expectCallAt(0.1);
  clock.toLagFreeTime(1e9 / 7);
  for (let i = 1; i < 2000; i++) {
    const due = i / 3;
    clock.expectCallAt(Infinity);
    assert.ok(clock.toLagFreeTime(clock.toHostTime(due)) >= due);
  }
});
