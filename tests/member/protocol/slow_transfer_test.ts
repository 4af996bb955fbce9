/** A joiner waits for its state for as long as any of it arrives. */

import assert from "node:assert/strict";
import { areTogether, begin } from "./scenes.ts";
import { VirtualPrograms } from "./virtual_programs.ts";

/** Starts a joiner behind a link that passes one full datagram per interval, and drops the rest. */
function joinSlowly(intervalMs: number) {
  const world = new VirtualPrograms({ kind: "open" });
  const [a] = begin(world, "a");
  a.say("x".repeat(70_000));
  world.run(100);
  let busyUntil = 0;
  world.setNetworkModel((_from, _to, now, bytes) => {
    if (bytes.length < 1000) return [50];
    if (now < busyUntil) return [];
    busyUntil = now + intervalMs;
    return [50];
  });
  return { world, a, b: world.start("b") };
}

Deno.test("a state arrives even if one of its parts takes longer than the timeout", () => {
  const { world, a, b } = joinSlowly(2000);
  assert.ok(world.runUntil(() => areTogether(a, b), 600_000));
  assert.deepEqual(b.list, a.list);
  assert.equal(b.group.self.incarnation, 0);
});

Deno.test("a joiner starts over if nothing more of the state arrives", () => {
  const { world, b } = joinSlowly(Infinity);
  assert.ok(world.runUntil(() => b.group.self.incarnation > 0, 70_000));
});
