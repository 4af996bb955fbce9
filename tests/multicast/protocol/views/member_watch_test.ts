import assert from "node:assert/strict";
import { MemberWatch } from "../../../../src/multicast/protocol/views/member_watch.ts";

Deno.test("after an hour's pause, a member suspects a dead one as soon as any other would", () => {
  const watch = new MemberWatch(0, [0, 0], 1000, () => {}, 0);
  for (let now = 0; now <= 500; now += 100) {
    watch.hear(1, now);
    watch.tick(now);
  }
  // Then it sleeps. What had come until then is read first.
  const woken = 3_600_000;
  watch.hear(1, woken);
  watch.tick(woken);
  assert.ok(!watch.isUnheard(1));
  for (let now = woken; now <= woken + 3500; now += 10) watch.tick(now);
  assert.ok(watch.isUnheard(1));
});

Deno.test("after a pause, a member doesn't suspect others before they can be heard", () => {
  const watch = new MemberWatch(0, [0, 0], 1000, () => {}, 0);
  watch.hear(1, 0);
  watch.tick(0);
  watch.tick(5000);
  assert.ok(!watch.isUnheard(1));
  watch.hear(1, 5050);
  watch.tick(5900);
  assert.ok(!watch.isUnheard(1));
});

Deno.test("a member that suspects all others and hears none is excluded by those that hear it", () => {
  const hearer = new MemberWatch(1, [0, 0, 0], 1000, () => {}, 0);
  let now = 0;
  const deaf = new MemberWatch(0, [0, 0, 0], 1000, (to, body) => {
    if (to !== 1) return;
    hearer.hear(0, now);
    if (body.type === "missed") hearer.learn(0, body.silent, body.ended, now);
  }, 0);
  deaf.suspect(1, now);
  deaf.suspect(2, now);
  for (; now <= 2000; now += 10) deaf.tick(now);
  assert.ok(hearer.isUnheard(0));
  assert.ok(!hearer.hasEnded(2));
});
