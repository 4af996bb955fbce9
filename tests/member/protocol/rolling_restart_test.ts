/** Members that leave and rejoin keep the group's state, or report what is lost. */

import assert from "node:assert/strict";
import { longTest } from "../../effort.ts";
import { areTogether, begin, Partition } from "./scenes.ts";
import { type VirtualProgram, VirtualPrograms } from "./virtual_programs.ts";

/** One member with 1 MB of messages, and a joiner whose transfer takes about a minute. */
function slowTransfer() {
  const bytesPerMs = 50;
  let freeAt = 0;
  const world = new VirtualPrograms({
    kind: "open",
    networkModel: (_from, _to, now, { length }) => {
      if (length < 500) return [1];
      if (freeAt > now + 300) return [];
      freeAt = Math.max(freeAt, now) + length / bytesPerMs;
      return [freeAt - now];
    },
  });
  const [a] = begin(world, "a");
  for (let i = 0; i < 10; i++) a.say("x".repeat(100_000));
  assert.ok(world.runUntil(() => a.list.length === 10));
  return { world, a, b: world.start("b") };
}

longTest(
  "a member that leaves during a state transfer stays until the joiner has the state",
  () => {
    const { world, a, b } = slowTransfer();
    assert.ok(world.runUntil(() => a.members.length === 2));
    a.leave();
    world.run(10_000);
    assert.ok(a.group.isHandingOverState);
    assert.ok(world.runUntil(() => a.group.hasLeft, 180_000));
    assert.equal(b.list.length, 10);
    assert.equal(a.group.leaveFailure, null);
  },
);

Deno.test("the last member admits a joiner that is already asking before it leaves", () => {
  const { world, a, b } = slowTransfer();
  assert.ok(world.runUntil(() => a.group.status(world.now).joiners.length > 0));
  assert.deepEqual(a.members, ["a"]);
  a.leave();
  assert.ok(world.runUntil(() => a.group.hasLeft, 180_000));
  assert.equal(b.list.length, 10);
});

Deno.test("a leave fails if the joiner crashes before it has the state", () => {
  const { world, a, b } = slowTransfer();
  assert.ok(world.runUntil(() => a.members.length === 2));
  a.leave();
  world.run(3000);
  world.kill(b);
  assert.ok(world.runUntil(() => a.group.hasLeft, 180_000));
  assert.match(a.group.leaveFailure!, /state is lost, because b didn't receive it/);
});

Deno.test("a leave fails if the member is cut off, and names its undelivered messages", () => {
  const partition = new Partition();
  const world = new VirtualPrograms({ names: ["a", "b"], ...partition.network });
  const [a, b] = begin(world, "a", "b");
  a.say("delivered");
  assert.ok(world.runUntil(() => a.list.length === 1 && b.list.length === 1));
  partition.isolate(a);
  for (const text of ["one", "two"]) a.say(text);
  a.leave();
  assert.ok(world.runUntil(() => a.group.hasLeft, 180_000));
  assert.match(a.group.leaveFailure!, /last 2 messages were not delivered.*b didn't answer/);
});

for (const order of ["lamport", "sequencer", "causal", "fifo"] as const) {
  Deno.test(`members that all leave at once do so without a failure: ${order}`, () => {
    const world = new VirtualPrograms({ names: ["a", "b", "c"], order });
    const programs = begin(world, "a", "b", "c");
    for (const program of programs) {
      program.say("the last word");
      program.leave();
    }
    assert.ok(world.runUntil(() => programs.every(({ group }) => group.hasLeft), 4000));
    for (const { group } of programs) assert.equal(group.leaveFailure, null);
  });
}

/** Starts a member whose file has these names. */
function startWithFile(world: VirtualPrograms, name: string, file: string, settingsHash = 7) {
  const portOf = (each: string) => each.charCodeAt(0);
  const contacts = [...file].map((each) => ({ name: each, host: "10.0.0.1", port: portOf(each) }));
  world.settings = { listId: Number.parseInt(file, 36) + settingsHash, settingsHash };
  const self = contacts.find((contact) => contact.name === name)!;
  const program = world.add({ ...self, id: world.processes.length + 1, incarnation: 0 });
  program.contacts = contacts;
  return program;
}

for (const [before, after] of [["ab", "abc"], ["abc", "ab"], ["abc", "acd"]] as const) {
  Deno.test(`a rolling restart from the members file ${before} to ${after} keeps the state`, () => {
    const world = new VirtualPrograms();
    const running = new Map<string, VirtualProgram>();
    const settle = () => assert.ok(world.runUntil(() => areTogether(...running.values()), 2000));
    for (const name of before) running.set(name, startWithFile(world, name, before));
    settle();
    running.get("a")!.say("kept");
    for (const name of new Set([...after].reverse().concat(...before))) {
      const old = running.get(name);
      running.delete(name);
      old?.leave();
      assert.ok(world.runUntil(() => old?.group.hasLeft ?? true));
      if (after.includes(name)) running.set(name, startWithFile(world, name, after));
      settle();
    }
    for (const { list } of running.values()) assert.deepEqual(list, ["kept"]);
    assert.ok(
      world.processes.every(({ events }) => events.every(({ type }) => type !== "warning")),
    );
  });
}

for (const after of ["a", "ac"]) {
  Deno.test(`a member whose new file ${after} lists no running member finds the group all the same`, () => {
    const world = new VirtualPrograms();
    const [a, b] = ["a", "b"].map((name) => startWithFile(world, name, "ab"));
    assert.ok(world.runUntil(() => areTogether(a!, b!)));
    a!.say("kept");
    a!.leave();
    assert.ok(world.runUntil(() => a!.group.hasLeft));
    world.run(1234);
    const fresh = [...after].map((name) => startWithFile(world, name, after));
    assert.ok(world.runUntil(() => areTogether(b!, ...fresh), 5000));
    assert.ok(fresh.every(({ events }) => events.every(({ type }) => type !== "bootstrap")));
    for (const { list } of fresh) assert.deepEqual(list, ["kept"]);
  });
}

Deno.test("a joiner with another file and other terms is not admitted, and reports why", () => {
  const world = new VirtualPrograms();
  const group = ["a", "b"].map((name) => startWithFile(world, name, "ab"));
  assert.ok(world.runUntil(() => areTogether(...group)));
  const c = startWithFile(world, "c", "abc", 8);
  world.run(10_000);
  assert.ok(areTogether(...group));
  assert.match(c.events.find((event) => event.type === "warning")!.reason, /--order/);
});

Deno.test("only the first members of an empty group get the bootstrap event", () => {
  const world = new VirtualPrograms({ names: ["a", "b"] });
  const [a, b] = begin(world, "a", "b");
  world.kill(b);
  const again = world.start("b");
  assert.ok(world.runUntil(() => areTogether(a, again)));
  const bootstraps = [a, b, again].map(({ events }) =>
    events.some(({ type }) => type === "bootstrap")
  );
  assert.deepEqual(bootstraps, [true, true, false]);
});
