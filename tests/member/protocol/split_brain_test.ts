/** A group of programs doesn't split, and doesn't undo what it has delivered without an error. */

import assert from "node:assert/strict";
import type { Order } from "../../../src/base/process.ts";
import { areTogether, begin, Partition } from "./scenes.ts";
import { type VirtualProgram, VirtualPrograms } from "./virtual_programs.ts";

function partitioned(names: string[], kind: "static" | "open" = "static", order?: Order) {
  const partition = new Partition();
  const listed = kind === "static" ? names : [];
  const world = new VirtualPrograms({
    kind,
    names: listed,
    order: order ?? "lamport",
    ...partition.network,
  });
  return { world, partition, programs: begin(world, ...names) };
}

/** Each side's connections to the other are closed and refused, as by a firewall or a dead proxy. */
function reject(these: readonly VirtualProgram[], those: readonly VirtualProgram[]): void {
  for (const one of these) {
    for (const other of those) {
      one.group.suspect(other.self);
      other.group.suspect(one.self);
    }
  }
}

function waiting({ group }: VirtualProgram, world: VirtualPrograms) {
  const { waitingFor, reason } = group.status(world.now);
  return [reason, ...waitingFor];
}

function failureOf({ events }: VirtualProgram): string | undefined {
  return events.find((event) => event.type === "failed")?.reason;
}

Deno.test("refused connections speed up the majority, and don't let the minority go on", () => {
  const { world, partition, programs } = partitioned(["a", "b", "c", "d", "e"]);
  const majority = programs.slice(0, 3);
  const minority = programs.slice(3);
  partition.isolate(...minority);
  reject(majority, minority);
  assert.ok(world.runUntil(() => areTogether(...majority), 100));
  majority[0]!.say("lock for a");
  minority[0]!.say("lock for d");
  world.run(30_000);
  assert.deepEqual(minority[0]!.list, []);
  assert.deepEqual(waiting(minority[0]!, world), ["unreachable", "a", "b", "c"]);
  partition.heal();
  assert.ok(world.runUntil(() => programs.every(({ list }) => list.length === 2)));
  for (const { list } of programs) assert.deepEqual(list, ["lock for a", "lock for d"]);
});

for (const names of [["a", "b"], ["a", "b", "c"], ["a", "b", "c", "d", "e", "f"]]) {
  Deno.test(`${names.length} members that all suspect each other wait, and then go on together`, () => {
    const { world, partition, programs } = partitioned(names);
    partition.isolateEach();
    for (const [i, program] of programs.entries()) reject([program], programs.slice(i + 1));
    for (const program of programs) program.say(program.name);
    world.run(10_000);
    for (const { list } of programs) assert.deepEqual(list, []);
    partition.heal();
    assert.ok(world.runUntil(() => programs.every(({ list }) => list.length === names.length)));
  });
}

Deno.test("a minority doesn't outbid the majority when only connections are refused", () => {
  const { world, programs } = partitioned(["a", "b", "c", "d", "e"]);
  world.setNetworkModel(() => [30]);
  const majority = programs.slice(0, 3);
  const minority = programs.slice(3);
  reject(majority, minority);
  majority[0]!.say("later");
  assert.ok(world.runUntil(() => majority.every(({ list }) => list.length === 1), 900));
});

Deno.test("every member of a minority learns that it is cut off, and from whom", () => {
  const { world, partition, programs } = partitioned(["a", "b", "c", "d", "e"]);
  const minority = programs.slice(3);
  partition.isolate(...minority);
  world.run(10_000);
  for (const each of minority) {
    assert.deepEqual(waiting(each, world), ["unreachable", "a", "b", "c"]);
  }
});

for (const [deaf, size] of [[1, 5], [5, 5], [1, 4], [4, 4]]) {
  Deno.test(`member ${deaf} of ${size}, which hears only one other, doesn't block the rest`, () => {
    const { world, programs } = partitioned(["a", "b", "c", "d", "e"].slice(0, size));
    world.setNetworkModel((from, to) => to === deaf && from !== 3 ? [] : [1]);
    const healthy = programs.filter(({ self }) => self.port !== deaf);
    healthy[0]!.say("later");
    assert.ok(world.runUntil(() => healthy.every(({ list }) => list.length === 1), 10_000));
  });
}

Deno.test("a replacement waits for its unreachable predecessor until an operator removes that", () => {
  const { world, partition, programs } = partitioned(["a", "b", "c"], "open");
  const [a, b, c] = programs as [VirtualProgram, VirtualProgram, VirtualProgram];
  partition.isolate(b, c);
  world.run(5000);
  const replacements = [b, c].map(({ self }, i) => world.add({ ...self, id: 1 + i, port: 11 + i }));
  a.say("lock for a");
  world.run(30_000);
  assert.deepEqual(a.list, []);
  assert.deepEqual(waiting(replacements[0]!, world), ["name-conflict", "b"]);
  assert.ok(
    replacements.every(({ events }) => !events.some(({ type }) => type === "warning")),
  );
  for (const each of [b, c]) world.kill(each);
  assert.deepEqual(world.remove("b", [a]), ["removed"]);
  world.run(5000);
  assert.deepEqual(waiting(a, world), ["unreachable", "c"]);
  world.remove("c", [a]);
  assert.ok(world.runUntil(() => areTogether(a, ...replacements) && a.list.length === 1));
});

Deno.test("an operator can't remove a member that is being heard, or one that doesn't exist", () => {
  const { world, programs } = partitioned(["a", "b"]);
  assert.deepEqual(world.remove("b"), ["reachable", "reachable"]);
  assert.deepEqual(world.remove("x"), ["unknown", "unknown"]);
  world.run(5000);
  assert.ok(areTogether(...programs));
});

for (const isAddressForwarded of [false, true]) {
  const title = isAddressForwarded ? "a forwarded address proves nothing" : "its own port is proof";
  Deno.test(`a member that is restarted at the same address: ${title}`, () => {
    const world = new VirtualPrograms({ names: ["a", "b"], hasLivenessConnections: false }, {
      isAddressForwarded,
    });
    const [a, b] = begin(world, "a", "b");
    world.kill(b);
    const again = world.start("b");
    assert.equal(world.runUntil(() => areTogether(a, again), 20_000), !isAddressForwarded);
  });
}

Deno.test("a survivor that was in contact up to the others' crash goes on, with a warning", () => {
  const { world, programs: [a, b, c] } = partitioned(["a", "b", "c"]);
  world.run(1000);
  for (const each of [a!, b!]) world.kill(each);
  assert.ok(world.runUntil(() => areTogether(c!), 200));
  assert.ok(c!.events.some((event) => event.type === "warning" && event.isMinority));
});

for (const absence of ["cut off", "paused"]) {
  Deno.test(`a survivor that was ${absence} doesn't undo what the others delivered meanwhile`, () => {
    const { world, partition, programs } = partitioned(["a", "b", "c"]);
    const [a, b, c] = programs as [VirtualProgram, VirtualProgram, VirtualProgram];
    world.run(1000);
    if (absence === "paused") c.isStopped = true;
    else partition.isolate(c);
    a.say("two");
    assert.ok(world.runUntil(() => b.list.length === 1));
    for (const each of [a, b]) world.kill(each);
    const here = [world.start("a"), world.start("b"), c];
    partition.heal();
    c.isStopped = false;
    c.say("three");
    world.run(30_000);
    assert.deepEqual(c.list, []);
    assert.deepEqual(waiting(c, world), ["outdated", "a", "b"]);
    for (const name of ["a", "b"]) world.remove(name);
    assert.ok(world.runUntil(() => here.every(({ list }) => list.join() === "three")));
  });
}

/** Two groups that the manager knows separately, until their partition heals. */
function twoGroups(first: string[], second: string[], order?: Order) {
  const { world, partition, programs: old } = partitioned(first, "open", order);
  partition.isolate(...old);
  world.forget();
  const fresh = begin(world, ...second);
  const heal = () => {
    partition.heal();
    world.register(...old);
  };
  return { world, old, fresh, heal };
}

for (const [first, second] of [[["a"], ["c", "d"]], [["a", "b"], ["c"]]]) {
  Deno.test(`a second group of ${second!.length} that has delivered nothing joins the first`, () => {
    const { world, old, fresh, heal } = twoGroups(first!, second!);
    old[0]!.say("kept");
    world.run(100);
    heal();
    assert.ok(world.runUntil(() => areTogether(...old, ...fresh), 5000));
    for (const { list } of [...old, ...fresh]) assert.deepEqual(list, ["kept"]);
  });
}

for (const order of ["lamport", "fifo"] as const) {
  Deno.test(`of two groups that have both delivered, the smaller stops and says what is lost: ${order}`, () => {
    const { world, old, fresh, heal } = twoGroups(["a", "b", "c"], ["d", "e"], order);
    old[0]!.say("from a");
    for (const text of ["one", "two"]) fresh[0]!.say(text);
    world.run(100);
    heal();
    assert.ok(world.runUntil(() => fresh.every(({ group }) => group.hasLeft), 8000));
    for (const program of fresh) {
      assert.match(failureOf(program)!, /delivered only here: messages 1 to 2 of d\./);
      assert.deepEqual(program.list, ["one", "two"]);
    }
    old[0]!.say("later");
    assert.ok(world.runUntil(() => areTogether(...old) && old[1]!.list.length === 2));
    assert.deepEqual(old[1]!.list, ["from a", "later"]);
  });
}

Deno.test("a side that has yielded and isn't admitted stops, and reports what it had delivered", () => {
  const { world, old, fresh, heal } = twoGroups(["a", "b"], ["c"]);
  old[0]!.say("from a");
  fresh[0]!.say("from c");
  world.run(100);
  heal();
  world.setNetworkModel((from, to) =>
    from === old[1]!.self.port && to === fresh[0]!.self.port ? [] : [1]
  );
  assert.ok(world.runUntil(() => fresh[0]!.group.hasLeft, 8000));
  assert.match(failureOf(fresh[0]!)!, /didn't admit it.*: message 1 of c$/);
});

Deno.test("a working group doesn't yield to a larger one that has lost its quorum", () => {
  const { world, old, fresh, heal } = twoGroups(["a", "b", "c", "d"], ["e"]);
  old[0]!.say("from a");
  fresh[0]!.say("from e");
  world.run(100);
  for (const each of old.slice(1)) each.isStopped = true;
  world.run(5000);
  heal();
  assert.ok(world.runUntil(() => old[0]!.group.hasLeft, 8000));
  assert.match(failureOf(old[0]!)!, /message 1 of a/);
  assert.deepEqual([fresh[0]!.group.hasLeft, fresh[0]!.list], [false, ["from e"]]);
});

Deno.test("a working group doesn't yield to a larger one that can send but not receive", () => {
  const { world, old, fresh, heal } = twoGroups(["a", "b", "c", "d"], ["e", "f"]);
  old[0]!.say("from a");
  fresh[0]!.say("from e");
  world.run(100);
  for (const each of old.slice(1)) each.isStopped = true;
  world.run(5000);
  heal();
  world.setNetworkModel((_from, to) => to === old[0]!.self.port ? [] : [1]);
  world.run(20_000);
  assert.ok(fresh.every(({ group }) => group.status(world.now).state === "member"));
});

Deno.test("members that suspect each other on a working network don't flood it with ballots", () => {
  const { world, programs } = partitioned(["a", "b", "c", "d", "e"]);
  const before = world.datagrams;
  for (const [i, program] of programs.entries()) reject([program], programs.slice(i + 1));
  programs[0]!.say("later");
  world.run(1000);
  assert.ok(world.datagrams - before < 3000, `${world.datagrams - before} datagrams`);
  assert.ok(world.runUntil(() => programs.every(({ list }) => list.length === 1)));
});

Deno.test("after an operator has removed living members, one branch stops once they can talk", () => {
  const { world, partition, programs } = partitioned(["a", "b", "c"]);
  const [a, b, c] = programs as [VirtualProgram, VirtualProgram, VirtualProgram];
  partition.isolate(a);
  world.run(5000);
  for (const name of ["b", "c"]) world.remove(name, [a]);
  a.say("lock for a");
  b.say("lock for b");
  assert.ok(world.runUntil(() => a.list.length === 1 && c.list.length === 1));
  partition.heal();
  assert.ok(world.runUntil(() => a.group.hasLeft, 8000));
  assert.match(failureOf(a)!, /delivered only here: message 1 of a\./);
  assert.deepEqual(c.list, ["lock for b"]);
});
