/** Programs in virtual time, controlled by the tests. */

import assert from "node:assert/strict";
import { stepUntil } from "../../bounded_loops.ts";
import { longTest } from "../../effort.ts";
import { areTogether, begin } from "./scenes.ts";
import { VirtualPrograms } from "./virtual_programs.ts";

Deno.test("a slow program that has crashed and rejoined no longer blocks the group", () => {
  const world = new VirtualPrograms({ names: ["a", "b", "c"] });
  const [a, b, c] = begin(world, "a", "b", "c");
  b.group.setLagging(true);
  assert.ok(world.runUntil(() => a.group.laggingNames.length > 0));
  world.kill(b);
  const again = world.start("b");
  assert.ok(world.runUntil(() => areTogether(a, again, c)));
  again.say("b is back");
  a.say("a goes on");
  assert.ok(world.runUntil(() => [a, again, c].every(({ list }) => list.length === 2)));
});

Deno.test("a program that leaves while it is behind sends all its messages first", () => {
  const world = new VirtualPrograms({ names: ["a", "b"] });
  const [a, b] = begin(world, "a", "b");
  b.group.setLagging(true);
  assert.ok(world.runUntil(() => b.group.laggingNames.length > 0));
  b.say("the last word");
  b.leave();
  world.run(100);
  b.group.setLagging(false);
  assert.ok(world.runUntil(() => b.group.hasLeft));
  assert.deepEqual(a.list, ["the last word"]);
});

Deno.test("two excluded members wait for an operator if all others have died", () => {
  let cutPorts: readonly number[] = [];
  const isCut = (from: number, to: number) => cutPorts.includes(from) !== cutPorts.includes(to);
  const world = new VirtualPrograms({
    names: ["a", "b", "c", "d", "e"],
    isCut,
    networkModel: (from, to) => isCut(from, to) ? [] : [1],
  });
  const [a, b, c, d, e] = begin(world, "a", "b", "c", "d", "e");
  a.say("before");
  assert.ok(world.runUntil(() => d.list.length > 0 && e.list.length > 0));
  cutPorts = [d.self.port, e.self.port];
  assert.ok(world.runUntil(() => areTogether(a, b, c)));
  cutPorts = [];
  assert.ok(world.runUntil(() => d.group.view === null && e.group.view === null));
  for (const each of [a, b, c]) world.kill(each);
  const here = [d, e, ...["a", "b", "c"].map((name) => world.start(name))];
  assert.ok(!world.runUntil(() => here.some(({ group }) => group.view !== null), 20_000));
  const { waitingFor, reason } = d.group.status(world.now);
  assert.deepEqual([waitingFor, reason], [["a", "b", "c"], "outdated"]);
  for (const name of waitingFor) world.remove(name);
  assert.ok(world.runUntil(() => areTogether(...here)));
  for (const { list } of here) assert.deepEqual(list, ["before"]);
});

Deno.test("a joiner that never got the state doesn't keep the others from recreating the group", () => {
  let isClogged = false;
  const world = new VirtualPrograms({
    names: ["a", "b", "c"],
    networkModel: (_from, _to, _now, bytes) => isClogged && bytes.length > 600 ? [] : [1],
  });
  const [a, b, c] = begin(world, "a", "b", "c");
  a.say("long ".repeat(1000));
  assert.ok(world.runUntil(() => c.list.length > 0));
  world.kill(c);
  isClogged = true;
  const joiner = world.start("c");
  assert.ok(world.runUntil(() => a.members.length === 2));
  assert.ok(world.runUntil(() => a.members.length === 3));
  for (const each of [a, b]) world.kill(each);
  isClogged = false;
  const here = [joiner, world.start("a"), world.start("b")];
  assert.ok(world.runUntil(() => areTogether(...here), 120_000));
});

Deno.test("a process that one broken path keeps from joining or rejoining reports that path", () => {
  for (const isJoiner of [true, false]) {
    const world = new VirtualPrograms({ kind: "open" });
    const [a, b] = begin(world, "a", "b");
    const c = world.start("c");
    const from = a.self.port;
    const to = c.self.port;
    if (!isJoiner) assert.ok(world.runUntil(() => areTogether(a, b, c)));
    world.setNetworkModel((sender, receiver) => sender === from && receiver === to ? [] : [1]);
    const waiting = () => c.events.findLast((event) => event.type === "waiting");
    assert.ok(world.runUntil(() => a.members.length === 2 && waiting()?.names.join() === "a"));
    assert.deepEqual(waiting(), {
      type: "waiting",
      names: ["a"],
      answered: ["b"],
      reason: "unreachable",
    });
    world.setNetworkModel(() => [1]);
    assert.ok(world.runUntil(() => areTogether(a, b, c) && waiting()!.names.length === 0));
  }
});

Deno.test("an abandoned member's stats show it in no group", () => {
  const world = new VirtualPrograms({ names: ["a", "b"] });
  const [a, b] = begin(world, "a", "b");
  a.say("something");
  assert.ok(world.runUntil(() => b.list.length === 1));
  a.group.abandon();
  const { memberCount, viewNumber, undeliveredCount, multicastCount } = a.group.stats;
  assert.deepEqual([memberCount, viewNumber, undeliveredCount, multicastCount], [0, 0, 0, 1]);
});

Deno.test("a joiner is asked for a snapshot if its log is too long for it to send", () => {
  const world = new VirtualPrograms({ names: ["a", "b"] }, { logBytes: 100 });
  const [a, b] = begin(world, "a", "b");
  stepUntil(() => a.group.needsSnapshot, () => {
    (b.group.needsSnapshot ? a : b).say("something");
    world.run(5);
  });
  world.kill(b);
  const joiner = world.start("b");
  assert.ok(world.runUntil(() => areTogether(a, joiner)));
  joiner.say("the latest");
  joiner.answer();
  assert.ok(world.runUntil(() => a.list.at(-1) === "the latest"));
});

Deno.test("a program with a malformed snapshot is asked again, but not immediately", () => {
  const world = new VirtualPrograms({ names: ["a"] }, { logBytes: 100 });
  const [a] = begin(world, "a");
  const sayMuch = () => {
    for (let i = 0; i < 10; i++) a.say("something");
    world.run(100);
  };
  sayMuch();
  assert.equal(a.asked, 1);
  assert.ok(a.group.rejectSnapshot());
  assert.ok(!a.group.rejectSnapshot(), "that was all");
  sayMuch();
  assert.equal(a.asked, 1);
  a.group.requestSnapshot();
  assert.equal(a.asked, 2);
});

Deno.test("a program's messages are sent although it has exited without a snapshot", () => {
  const world = new VirtualPrograms({ names: ["a", "b"] }, { logBytes: 100 });
  const [a, b] = begin(world, "a", "b");
  stepUntil(() => a.group.needsSnapshot, () => {
    (b.group.needsSnapshot ? a : b).say("something");
    world.run(5);
  });
  a.say("the last word");
  a.group.expectNoSnapshot();
  a.leave();
  assert.ok(world.runUntil(() => a.group.hasLeft, 5000));
  assert.equal(b.list.at(-1), "the last word");
});

longTest(
  "a program that crashes again and again doesn't keep others from getting a large state",
  () => {
    const world = new VirtualPrograms({ kind: "open", networkModel: () => [50] });
    const [a, b] = begin(world, "a", "b");
    for (let i = 0; i < 60; i++) a.say("x".repeat(100_000));
    assert.ok(world.runUntil(() => b.list.length === 60));
    const joiner = world.start("c");
    for (let i = 0; i < 10; i++) {
      const restless = world.start("d");
      world.run(1000);
      world.kill(restless);
    }
    assert.equal(joiner.list.length, 60);
  },
);

longTest("a joiner on a slow link gets the state, though it takes more than a minute", () => {
  const bytesPerMs = 100;
  let slowPort = 0;
  let freeAt = 0;
  const world = new VirtualPrograms({
    kind: "open",
    networkModel: (_from, to, now, { length }) => {
      if (to !== slowPort) return [5];
      if (freeAt > now + 300) return [];
      freeAt = Math.max(freeAt, now) + length / bytesPerMs;
      return [freeAt - now + 5];
    },
  });
  const [a, b] = begin(world, "a", "b");
  for (let i = 0; i < 70; i++) a.say("x".repeat(100_000));
  assert.ok(world.runUntil(() => b.list.length === 70));
  const joiner = world.start("c");
  slowPort = joiner.self.port;
  assert.ok(world.runUntil(() => joiner.list.length === 70, 180_000));
});

Deno.test("a joiner counts as another copy of the state only once it has multicast something", () => {
  let isClogged = false;
  const world = new VirtualPrograms({
    kind: "open",
    networkModel: (_from, _to, _now, bytes) => isClogged && bytes.length > 600 ? [] : [1],
  });
  const [a] = begin(world, "a");
  a.say("long ".repeat(1000));
  assert.ok(world.runUntil(() => a.list.length > 0));
  isClogged = true;
  const joiner = world.start("b");
  joiner.group.setLagging(false);
  assert.ok(world.runUntil(() => a.members.length === 2));
  world.run(500);
  assert.ok(!a.group.hasOtherCopy);
  isClogged = false;
  assert.ok(world.runUntil(() => a.group.hasOtherCopy));
  assert.equal(joiner.list.length, 1);
  assert.ok(joiner.group.hasOtherCopy);
});

Deno.test("a joiner that only listens shows that it has the state when a member pauses the group", () => {
  const world = new VirtualPrograms({ kind: "open" });
  const [a] = begin(world, "a");
  const listener = world.start("b");
  assert.ok(world.runUntil(() => areTogether(a, listener)));
  world.run(1000);
  a.group.setLagging(true);
  assert.ok(world.runUntil(() => a.group.hasOtherCopy, 1000));
});
