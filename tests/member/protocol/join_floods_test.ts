/** Two ways in which a group without a quorum could be flooded with join requests. */

import assert from "node:assert/strict";
import { decodeViewMessage, isViewDatagram } from "../../../src/multicast/wire/view_messages.ts";
import { areTogether, begin, Partition } from "./scenes.ts";
import { VirtualPrograms } from "./virtual_programs.ts";

Deno.test("a member that pings a silent one doesn't ask to join", () => {
  const names = [..."abcdefgh"];
  const world = new VirtualPrograms({ names });
  const [a, , , , e] = begin(world, ...names);
  world.run(3000);
  // e doesn't monitor a, but needs its message, which the broken link drops.
  const sentTypes = new Set<string>();
  world.setNetworkModel((from, to, _now, bytes) => {
    if (from === e.self.port && to === a.self.port && isViewDatagram(bytes)) {
      sentTypes.add(decodeViewMessage(bytes).body.type);
    }
    return from === a.self.port && to === e.self.port ? [] : [1];
  });
  a.say("hello");
  assert.ok(world.runUntil(() => sentTypes.size > 0));
  assert.deepEqual([...sentTypes], ["ask"]);
});

Deno.test("a member abandons an outdated group once, although it keeps hearing of a later view", () => {
  const names = [..."abcde"];
  const partition = new Partition();
  const world = new VirtualPrograms({ names, ...partition.network });
  const programs = begin(world, ...names);
  const [a, b, c, d, e] = programs;
  partition.isolate(e);
  assert.ok(world.runUntil(() => areTogether(a, b, c, d)));
  d.isStopped = true;
  assert.ok(world.runUntil(() => areTogether(a, b, c)));
  world.run(5000);
  d.isStopped = false;
  assert.ok(world.runUntil(() => d.group.view === null), "d learns that it is excluded");

  // Now d's join requests reach only e, which has no quorum, and has missed d's last view.
  partition.isolate(d, e);
  assert.ok(world.runUntil(() => e.group.view === null), "e abandons its group");
  const { incarnation } = e.group.self;
  world.run(3000);
  assert.equal(e.group.self.incarnation, incarnation);

  partition.heal();
  assert.ok(world.runUntil(() => areTogether(...programs)));
});
