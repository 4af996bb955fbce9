/** Second processes under the name of a running voter, and the moves that they must be told from. */

import assert from "node:assert/strict";
import { recoverState } from "../../../../src/member/protocol/durable/disaster_recovery.ts";
import { DUPLICATE_DISKS, type Server } from "../../../../src/member/simulator/durable/cluster.ts";
import { DurableOperator } from "../../../../src/member/simulator/durable/durable_operator.ts";
import { stepUntil } from "../../../bounded_loops.ts";
import { Scene } from "./scene.ts";

/** The cluster reports a defect if a view of the real members includes a duplicate. */
function production(names = "abc"): Scene {
  const scene = new Scene({ members: names.length });
  scene.start(names);
  scene.send("a");
  return scene;
}

/** Returns duplicates with high start counts, whose files list each other and the other members. */
function duplicate(scene: Scene, names: string, kind): Server[] {
  const servers = [...names].map((name) => scene.cluster.addDuplicate(scene.server(name), kind, 5));
  const contacts = scene.cluster.servers
    .map(({ contact }) => servers[names.indexOf(contact.name)]?.contact ?? contact);
  for (const server of servers) server.contacts = contacts;
  return servers;
}

function start(scene: Scene, servers: Server[], durationMs = 3000): void {
  for (const server of servers) scene.cluster.start(server);
  scene.run(durationMs);
}

function cut(scene: Scene, a: Server, b: Server, durationMs: number): void {
  const ends = [a.machine, b.machine];
  scene.network.block((from, to) => ends.includes(from) && ends.includes(to), durationMs);
}

function warningsAt(scene: Scene, name: string): string {
  const { number } = scene.process(name);
  return scene.history.flatMap((event) =>
    event.event === "note" && event.process === number && /^warns/.test(event.text)
      ? event.text
      : []
  ).join("\n");
}

function assertUndisturbed(scene: Scene): void {
  for (const name of "abc") assert.equal(scene.process(name).group!.view!.number, 1);
}

for (const kind of DUPLICATE_DISKS) {
  Deno.test(`a running voter's duplicate is told to stop: ${kind}`, () => {
    const scene = production();
    start(scene, duplicate(scene, "a", kind));
    assertUndisturbed(scene);
    const { reason } = scene.history.find((event) => event.event === "ended")!;
    assert.match(reason!, /a is already running at a.example:7000/);
    assert.match(warningsAt(scene, "b") + warningsAt(scene, "c"), /a second a at \S+ is refused/);
  });

  Deno.test(`duplicates that advertise the voters' addresses are ignored: ${kind}`, () => {
    const scene = production();
    const servers = duplicate(scene, "abc", kind);
    for (const server of servers) {
      server.contact = scene.server(server.contact.name).contact;
      delete server.contacts;
    }
    start(scene, servers);
    assertUndisturbed(scene);
    assert.match(warningsAt(scene, "b"), /two processes run as a/);
    scene.switchOff("abc");
    for (const name of "abc") start(scene, [scene.server(name)], 300);
    assert.equal(scene.viewAt("a"), "abc");
  });

  Deno.test(`one voter that hears the original keeps a duplicate out: ${kind}`, () => {
    const scene = production("abcde");
    for (const name of "bcd") cut(scene, scene.server("a"), scene.server(name), 6000);
    scene.run();
    const [second] = duplicate(scene, "a", kind);
    cut(scene, second, scene.server("e"), 3000);
    start(scene, [second], 5000);
    assert.equal(scene.viewAt("a"), "abcde");
    assert.equal(second.process, null);
  });

  Deno.test(`a restarted member that hears only duplicates waits: ${kind}`, () => {
    for (const names of kind === "clone" ? ["a"] : ["a", "ab"]) {
      const scene = production();
      const servers = duplicate(scene, names, kind);
      for (const server of [...servers, scene.server("c")]) {
        for (const name of "ab") cut(scene, server, scene.server(name), 3000);
      }
      scene.switchOff("c");
      start(scene, [...servers, scene.server("c")], 5000);
      assert.equal(scene.viewAt("c"), "abc");
    }
  });

  Deno.test(`a duplicate that misses its refusal outlasts no pause or restart: ${kind}`, () => {
    const scene = production();
    const [second] = duplicate(scene, "a", kind);
    scene.network.block((_, to) => to === second.machine, 2000);
    scene.process("a").pause();
    start(scene, [second], 300);
    scene.process("a").resume();
    scene.run(1600);
    scene.process("a").kill(false);
    scene.run();
    scene.start("a");
    assert.equal(scene.viewAt("a"), "abc");
  });

  for (const names of ["ab", "abc"]) {
    Deno.test(`duplicates of ${names} together leave the group alone: ${kind}`, () => {
      const scene = production();
      scene.isChecked = false; // They may run views of their own.
      start(scene, duplicate(scene, names, kind));
      assertUndisturbed(scene);
    });
  }
}

Deno.test("closed connections don't let a copy replace a voter whose heartbeats arrive", () => {
  const scene = production();
  for (const name of "bc") scene.process(name).loseConnectionTo(scene.process("a"));
  start(scene, duplicate(scene, "a", "copy"));
  assert.equal(scene.viewAt("a"), "abc");
});

Deno.test("one of two members restarts, and hears the copy before the original", () => {
  const scene = production("ab");
  scene.switchOff("b");
  cut(scene, scene.server("a"), scene.server("b"), 300);
  start(scene, [...duplicate(scene, "a", "copy"), scene.server("b")]);
  assert.equal(scene.viewAt("a"), "ab");
});

for (const kind of ["copy", "clone"]) {
  Deno.test(`a ${kind} whose file lists only itself doesn't even replace a stopped voter`, () => {
    const scene = production();
    const [second] = duplicate(scene, "a", kind);
    second.contacts = [second.contact];
    scene.switchOff("a");
    start(scene, [second]);
    assert.equal(scene.viewAt("b"), "bc");
  });
}

Deno.test("a recovered copy runs alone, and doesn't attract the group's new disk", () => {
  const scene = production();
  scene.isChecked = false;
  const [second] = duplicate(scene, "a", "clone");
  const { disk } = second;
  const state = recoverState(disk.synced.state!, 1, scene.drawId(), 1.8e12);
  disk.cached = disk.synced = { ...disk.synced, state };
  start(scene, [second]);
  assertUndisturbed(scene);
  scene.cluster.replaceDisk(scene.server("b"));
  cut(scene, scene.server("a"), scene.server("b"), 300);
  scene.start("b");
  assert.equal(scene.viewAt("b"), "abc");
  assert.equal(second.process!.group!.view!.members.length, 1);
});

Deno.test("every member logs each new disk and address, also if it was away", () => {
  const scene = production("abcde");
  const a = scene.server("a");
  scene.switchOff("e");
  scene.run();
  for (const disk of [a.disk, scene.cluster.newDisk()]) {
    a.process!.leave();
    scene.run(5);
    scene.cluster.replaceDisk(a, disk);
    scene.cluster.move(a);
    start(scene, [a], 40);
    assert.equal(scene.viewAt("a"), "abcd");
  }
  scene.cluster.replaceDisk(a, a.disk.copy());
  scene.start("a");
  scene.switchOff("a");
  scene.run();
  scene.start("e");
  for (const name of "bcd") {
    assert.match(
      warningsAt(scene, name),
      /^.*a has moved.*\n.*a has replaced disk.*moved.*\n.*uses a copy.*$/,
    );
  }
  assert.match(warningsAt(scene, "e"), /^.*a has replaced disk .* moved from a.example:7000.*$/);
});

for (const kind of ["host name", "NAT"] as const) {
  Deno.test(`a move that no source address confirms needs new members files: ${kind}`, () => {
    const scene = production();
    scene.switchOff("a");
    scene.cluster.move(scene.server("a"), kind);
    scene.start("a");
    assert.equal(scene.viewAt("b"), "bc");
    assert.match(warningsAt(scene, "a"), /update every machines file/);
    for (const name of "bc") {
      scene.switchOff(name);
      scene.start(name);
    }
    assert.equal(scene.viewAt("a"), "abc");
  });
}

Deno.test("a moved member with an empty disk needs a file that lists a member added since", () => {
  const scene = new Scene({ faultPeriodMs: 20_000 });
  const operator = new DurableOperator(scene, scene.cluster);
  const b = scene.server("b");
  scene.run();
  scene.switchOff("b");
  scene.cluster.replaceDisk(b);
  scene.cluster.move(b);
  for (const name of "ac") cut(scene, b, scene.server(name), 8000);
  scene.start("b");
  operator.addMember();
  scene.run(12_000);
  assert.equal(scene.viewAt("a"), "acd");
  assert.match(warningsAt(scene, "a"), /if it has moved, update every machines file/);
  scene.run(6000); // The operator does that after the fault period.
  assert.equal(scene.viewAt("b"), "abcd");
});

Deno.test("a whole group moves to other addresses without waiting for a timeout", () => {
  const scene = production();
  scene.switchOff("abc");
  for (const server of scene.cluster.servers) {
    scene.cluster.replaceDisk(server, server.disk.copy());
    scene.cluster.move(server);
  }
  start(scene, scene.cluster.servers, 40);
  assert.equal(scene.viewAt("a"), "abc");
});

Deno.test("a minority admits a moved voter that it saw leave, or that its file lists", () => {
  const scene = production();
  scene.switchOff("c");
  scene.process("a").leave();
  scene.run();
  scene.cluster.move(scene.server("a"));
  scene.start("a");
  assert.equal(scene.viewAt("b"), "ab");
  scene.switchOff("a");
  scene.cluster.move(scene.server("a"));
  scene.start("a");
  assert.equal(scene.viewAt("b"), "");
  assert.match(warningsAt(scene, "b"), /if it has moved, update every machines file/);
  assert.match(warningsAt(scene, "a"), /this member has a new address/);
  scene.switchOff("b");
  scene.start("b");
  assert.equal(scene.viewAt("b"), "ab");
});

Deno.test("a member that missed a move resumes with the moved voter", () => {
  const scene = production();
  scene.server("c").contacts = scene.cluster.servers.map(({ contact }) => contact);
  scene.switchOff("abc");
  scene.cluster.move(scene.server("a"));
  scene.start("ab");
  scene.switchOff("b");
  scene.start("c");
  assert.equal(scene.viewAt("c"), "ac");
});

Deno.test("a member that is cut off doesn't take a clone with a later view for a missed move", () => {
  const scene = production();
  for (const name of "ab") cut(scene, scene.server("c"), scene.server(name), 5000);
  scene.run();
  start(scene, duplicate(scene, "a", "clone"), 6000);
  assert.equal(scene.viewAt("c"), "abc");
});

Deno.test("a member that has missed the first view doesn't run the next one with a clone", () => {
  const scene = new Scene();
  for (const name of "abc") scene.cluster.start(scene.server(name));
  stepUntil(
    () => [..."bc"].every((name) => scene.process(name)?.store.state?.view),
    () => scene.time.step(),
  );
  for (const name of "bc") cut(scene, scene.server("a"), scene.server(name), 6000);
  scene.run();
  assert.equal(scene.process("a").store.state!.view!.number, 0);
  const [clone] = duplicate(scene, "c", "clone");
  cut(scene, clone, scene.server("b"), 3000);
  start(scene, [clone], 6000);
  assert.equal(scene.viewAt("a"), "abc");
});

Deno.test("a duplicate that is heard first after an outage doesn't overtake the voter", () => {
  const scene = production();
  const [clone] = duplicate(scene, "a", "clone");
  scene.network.block(() => true, 2000);
  for (const name of "bc") cut(scene, scene.server("a"), scene.server(name), 2150);
  start(scene, [clone], 5000);
  assert.equal(scene.viewAt("a"), "abc");
});

Deno.test("a member that has missed the first view resumes with a moved voter in its file", () => {
  const scene = new Scene();
  for (const name of "abc") scene.cluster.start(scene.server(name));
  stepUntil(
    () => [..."bc"].every((name) => scene.process(name)?.store.state?.view),
    () => scene.time.step(),
  );
  scene.switchOff("a");
  scene.run();
  scene.switchOff("bc");
  scene.cluster.move(scene.server("c"));
  scene.start("ac");
  assert.equal(scene.viewAt("a"), "ac");
});

Deno.test("a duplicate that has waited for a quorum doesn't overtake the voter", () => {
  for (const lagMs of [50, 150]) {
    const scene = production();
    const [clone] = duplicate(scene, "a", "clone");
    cut(scene, scene.server("b"), scene.server("c"), 4000);
    for (const name of "bc") cut(scene, scene.server("a"), scene.server(name), 4000 + lagMs);
    scene.run(2000);
    start(scene, [clone], 6000);
    assert.equal(scene.viewAt("a"), "abc");
  }
});
