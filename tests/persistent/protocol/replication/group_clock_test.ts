import assert from "node:assert/strict";
import { GroupClock } from "../../../../src/persistent/protocol/replication/group_clock.ts";

Deno.test("clocks that may agree are assumed to agree", () => {
  const clock = new GroupClock();
  clock.addSample(1005, 1000, 1010);
  assert.equal(clock.read(2000), 2000);
});

Deno.test("a leader's time is known within the round trip, whether it is ahead or behind", () => {
  for (const [time, expected] of [[9005, 9995], [5, 1005]] as const) {
    const clock = new GroupClock();
    clock.addSample(time, 1000, 1010);
    assert.equal(clock.read(2000), expected);
  }
});

Deno.test("a slow answer changes nothing, unless it contradicts what is known", () => {
  const clock = new GroupClock();
  clock.addSample(6000, 1000, 1000);
  clock.addSample(6300, 1200, 2000);
  assert.equal(clock.read(2000), 7000);
  clock.addSample(20_000, 2200, 3000);
  assert.equal(clock.read(3000), 20_000);
});

Deno.test("a term starts no earlier than the store's latest time, and continues from there", () => {
  const clock = new GroupClock();
  clock.startTerm(5000, 1000);
  assert.equal(clock.read(1100), 5100);
});

Deno.test("no time passes when the machine's clock is set ahead", () => {
  const clock = new GroupClock();
  clock.setAhead(60_000);
  assert.equal(clock.read(61_000), 1000);
});
