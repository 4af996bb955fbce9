/** Reads of programs without a disk, in virtual time. */

import assert from "node:assert/strict";
import { TOTAL_ORDERS } from "../../../src/base/order_traits.ts";
import { areTogether, begin, Partition } from "./scenes.ts";
import { VirtualPrograms } from "./virtual_programs.ts";

const NAMES = ["a", "b", "c"] as const;

for (const order of TOTAL_ORDERS) {
  Deno.test(`an excluded member answers a read only after it has caught up: ${order}`, () => {
    for (const staleIndex of NAMES.keys()) { // One of them is the sequencer.
      const partition = new Partition();
      const world = new VirtualPrograms({ names: [...NAMES], order, ...partition.network });
      const others = [...begin(world, ...NAMES)];
      const [stale] = others.splice(staleIndex, 1);
      // While it is paused, it notices neither the time nor its exclusion.
      stale.isStopped = true;
      partition.isolate(stale);
      assert.ok(world.runUntil(() => areTogether(...others)));
      others[0].say("new");
      assert.ok(world.runUntil(() => others[0].list.length === 1));
      stale.isStopped = false;
      const read = stale.read();
      world.run(20_000);
      assert.equal(read.seen, null);
      partition.heal();
      assert.ok(world.runUntil(() => read.seen !== null));
      assert.equal(read.seen, 1);
    }
  });

  Deno.test(`a read is answered although only the others delivered its barrier: ${order}`, () => {
    const partition = new Partition();
    const world = new VirtualPrograms({ names: [...NAMES], order, ...partition.network });
    const [a, b, c] = begin(world, ...NAMES);
    world.run(1000);
    const { deliveredCount } = a.group.stats;
    world.setNetworkModel((_from, to) => to === c.self.port ? [] : [1]);
    const read = c.read();
    assert.ok(world.runUntil(() => areTogether(a, b)));
    assert.deepEqual([a.group.stats.deliveredCount, read.seen], [deliveredCount + 1, null]);
    world.setNetworkModel(() => [1]);
    assert.ok(world.runUntil(() => read.seen !== null));
  });

  Deno.test(`reads share barriers, and change neither log nor position: ${order}`, () => {
    const world = new VirtualPrograms({ names: [...NAMES], order });
    const programs = begin(world, ...NAMES);
    const [a, b] = programs;
    a.say("one");
    b.group.setLagging(true); // That holds up messages, but not reads.
    world.run(1000);
    const describe = () =>
      programs.map(({ group, list }) => [group.position, group.logSizeBytes, list.length]);
    const before = describe();
    const { multicastCount } = a.group.stats;
    const reads = Array.from({ length: 100 }, () => a.read());
    assert.ok(world.runUntil(() => reads.every(({ seen }) => seen === 1)));
    world.run(1000);
    assert.deepEqual(describe(), before);
    assert.equal(a.group.stats.multicastCount, multicastCount + 1);
    a.leave();
    assert.ok(world.runUntil(() => a.group.hasLeft));
    assert.equal(a.group.leaveFailure, null);
  });
}
