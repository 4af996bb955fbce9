/** Scenarios of a durable group. The simulator's checkers watch every one of them too. */

import assert from "node:assert/strict";
import { DURABLE_COVERAGE_POINTS } from "../../../../src/member/protocol/durable/coverage.ts";
import { longTest } from "../../../effort.ts";
import { Scene } from "./scene.ts";

/** Returns a group of three, in which only a and b have the second of two messages. */
function withLaggingMember(): Scene {
  const scene = new Scene();
  scene.start("abc");
  scene.send("a");
  scene.switchOff("c");
  scene.run();
  scene.send("b");
  return scene;
}

Deno.test("a group starts only when everybody in the file is there", () => {
  const scene = new Scene();
  scene.start("ab");
  scene.send("a");
  assert.deepEqual(scene.process("a").group!.status.waitingFor, ["c"]);
  assert.deepEqual(scene.deliveredAt("a"), []);
  scene.start("c");
  assert.equal(scene.viewAt("a"), "abc");
  assert.deepEqual(scene.deliveredAt("c"), [1]);
});

Deno.test("a group starts from scratch if its creator loses its disk before anybody has its view", () => {
  const scene = new Scene();
  scene.cluster.onMoment = () => {
    if (!scene.server("b").disk.synced.state?.groupId) return;
    scene.cluster.onMoment = () => {};
    scene.cluster.replaceDisk(scene.server("a"));
  };
  scene.start("abc");
  assert.equal(scene.server("b").disk.synced.state!.view, null);
  scene.start("a");
  assert.equal(scene.viewAt("b"), "abc");
});

for (const majority of ["ab", "ac", "bc"]) {
  Deno.test(`after a power cut, the majority ${majority} resumes with every message`, () => {
    const scene = withLaggingMember();
    scene.switchOff("ab");
    scene.start(majority);
    for (const name of majority) {
      assert.equal(scene.viewAt(name), majority);
      assert.deepEqual(scene.deliveredAt(name), [1, 2]);
    }
  });
}

Deno.test("a minority delivers nothing, names whom it awaits, and keeps its messages", () => {
  const scene = new Scene({ members: 5 });
  scene.start("abcde");
  scene.switchOff("cde");
  scene.send("a");
  scene.run();
  assert.deepEqual(scene.deliveredAt("a"), []);
  assert.deepEqual(scene.process("b").group!.status.waitingFor, ["c", "d", "e"]);
  scene.start("e");
  assert.deepEqual(scene.deliveredAt("e"), [1]);
});

Deno.test("a replaced disk completes no majority, and votes once it has been admitted", () => {
  const scene = withLaggingMember();
  scene.switchOff("ab");
  scene.cluster.replaceDisk(scene.server("a"));
  scene.start("ac");
  assert.equal(scene.viewAt("c"), "");
  scene.start("b");
  assert.equal(scene.viewAt("a"), "abc");
  scene.switchOff("b");
  scene.run();
  scene.send("a");
  assert.deepEqual(scene.deliveredAt("c"), [1, 2, 3]);
});

for (const age of ["from before the bootstrap", "of a member"]) {
  Deno.test(`a restored backup ${age} completes no majority`, () => {
    const scene = new Scene();
    scene.start(age === "of a member" ? "abc" : "a");
    const backup = scene.server("a").disk.copy();
    scene.start("bc");
    scene.switchOff("c");
    scene.run();
    scene.send("a");
    scene.switchOff("ab");
    scene.cluster.replaceDisk(scene.server("a"), backup);
    scene.start("ac");
    assert.equal(scene.viewAt("c"), "");
    scene.start("b");
    assert.equal(scene.viewAt("a"), "abc");
    assert.deepEqual(scene.deliveredAt("a"), [1]);
  });
}

Deno.test("a backup from before the bootstrap gives up its disk ID, which has voted since", () => {
  const scene = new Scene();
  scene.start("a");
  const backup = scene.server("a").disk.copy();
  const { diskId } = backup.synced.state!;
  scene.start("bc");
  scene.switchOff("abc");
  scene.cluster.replaceDisk(scene.server("a"), backup);
  scene.start("a");
  assert.notEqual(backup.synced.state!.diskId, diskId);
  scene.start("bc");
  assert.equal(scene.viewAt("a"), "abc");
});

Deno.test("a recent backup doesn't vote before it has what its witnesses have", () => {
  const scene = withLaggingMember();
  scene.run();
  const backup = scene.server("a").disk.copy();
  // The power fails before b has recorded that a has stored this message.
  scene.cluster.onMoment = (moment) => moment === "delivery" && scene.switchOff("ab");
  scene.send("a");
  scene.cluster.onMoment = () => {};
  scene.cluster.replaceDisk(scene.server("a"), backup);
  const [a, b] = [scene.server("a"), scene.server("b")];
  scene.start("c");
  scene.cluster.start(a);
  scene.cluster.start(b);
  // a hears b, which fails before it has served anything.
  const { fetches } = scene.counts;
  for (let i = 0; i < 100 && scene.counts.fetches === fetches; i++) scene.run(0.1);
  scene.switchOff("b");
  scene.run();
  scene.send("c");
  scene.start("b");
  assert.deepEqual(scene.deliveredAt("a"), [1, 2, 3, 4]);
});

Deno.test("two restored backups of five don't complete a majority together", () => {
  const scene = new Scene({ members: 5 });
  scene.start("abcde");
  const backups = [..."ab"].map((name) => scene.server(name).disk.copy());
  scene.switchOff("cd");
  scene.run();
  scene.send("a");
  scene.switchOff("abe");
  scene.cluster.replaceDisk(scene.server("a"), backups[0]);
  scene.cluster.replaceDisk(scene.server("b"), backups[1]);
  scene.start("abcd");
  for (const name of "abcd") assert.deepEqual(scene.process(name).group!.status.waitingFor, ["e"]);
  scene.start("e");
  assert.equal(scene.viewAt("a"), "abcde");
  assert.deepEqual(scene.deliveredAt("a"), [1]);
});

Deno.test("a restored backup that has forgotten its vote doesn't overturn the decision", () => {
  const scene = new Scene();
  scene.start("abc");
  const backup = scene.server("a").disk.copy();
  scene.cluster.onMoment = (moment) => moment === "decision" && scene.switchOff("ab");
  scene.switchOff("c");
  scene.run();
  scene.cluster.replaceDisk(scene.server("a"), backup);
  // Only b remembers the decided proposal, and it fails as soon as the next ballot starts.
  scene.cluster.onMoment = (moment) => moment === "vote" && scene.switchOff("b");
  scene.start("abc");
  assert.equal(scene.viewAt("c"), "");
  scene.cluster.onMoment = () => {};
  scene.start("b");
  assert.equal(scene.viewAt("c"), "abc");
});

for (const names of ["a", "ab", "abc", "abcde"]) {
  Deno.test(`the group ${names} resumes after all its directories have been moved`, () => {
    const scene = new Scene({ members: names.length });
    scene.start(names);
    scene.send("a");
    scene.switchOff(names);
    for (const server of scene.cluster.servers) {
      scene.cluster.replaceDisk(server, server.disk.copy());
    }
    scene.start(names);
    assert.equal(scene.viewAt("a"), names);
    const majority = names.slice(0, Math.floor(names.length / 2) + 1);
    scene.switchOff(names);
    scene.start(majority);
    assert.equal(scene.viewAt("a"), majority);
    assert.deepEqual(scene.deliveredAt("a"), [1]);
  });
}

Deno.test("a backup from when a member was alone doesn't start a second group", () => {
  const scene = new Scene({ members: 1 });
  scene.start("a");
  const backup = scene.server("a").disk.copy();
  for (const name of "bc") {
    const { contact } = scene.cluster.addServer(name);
    scene.request("a", { type: "add", ...contact });
    scene.start(name);
  }
  scene.send("a");
  scene.switchOff("abc");
  scene.cluster.replaceDisk(scene.server("a"), backup);
  scene.start("a");
  assert.deepEqual(scene.process("a").group!.status.waitingFor, ["b", "c"]);
  scene.start("bc");
  assert.equal(scene.viewAt("a"), "abc");
  assert.deepEqual(scene.deliveredAt("a"), [1]);
});

Deno.test("backups of a whole earlier roster don't start a second group", () => {
  const scene = new Scene({ members: 2 });
  scene.start("ab");
  const backups = [..."ab"].map((name) => scene.server(name).disk.copy());
  for (const name of "cde") {
    scene.request("a", { type: "add", ...scene.cluster.addServer(name).contact });
    scene.start(name);
  }
  scene.send("a");
  scene.switchOff("abcde");
  scene.cluster.replaceDisk(scene.server("a"), backups[0]);
  scene.cluster.replaceDisk(scene.server("b"), backups[1]);
  scene.start("ab");
  assert.deepEqual(scene.process("a").group!.status.waitingFor, ["c", "d", "e"]);
  scene.start("cde");
  assert.equal(scene.viewAt("a"), "abcde");
  assert.deepEqual(scene.deliveredAt("a"), [1]);
});

Deno.test("a restored, a moved and an intact directory resume together", () => {
  const scene = new Scene();
  scene.start("abc");
  const backup = scene.server("a").disk.copy();
  scene.send("a");
  scene.run();
  scene.switchOff("abc");
  scene.cluster.replaceDisk(scene.server("a"), backup);
  scene.cluster.replaceDisk(scene.server("b"), scene.server("b").disk.copy());
  scene.start("abc");
  assert.equal(scene.viewAt("a"), "abc");
  assert.deepEqual(scene.deliveredAt("a"), [1]);
});

Deno.test("a moved directory keeps its vote", () => {
  const scene = new Scene();
  scene.start("abc");
  scene.send("a");
  scene.switchOff("a");
  const { disk } = scene.server("a");
  scene.cluster.replaceDisk(scene.server("a"), disk.copy());
  scene.start("a");
  assert.equal(scene.viewAt("a"), "abc");
  assert.equal(scene.process("a").store.state!.diskId, disk.synced.state!.diskId);
});

Deno.test("an added member gets the history, and a removed one stops", () => {
  const scene = new Scene();
  scene.start("abc");
  scene.send("a");
  const { contact } = scene.cluster.addServer("d");
  scene.start("d");
  assert.equal(scene.viewAt("d"), "");
  assert.equal(scene.request("b", { type: "add", ...contact }), "done");
  scene.run();
  assert.equal(scene.viewAt("d"), "abcd");
  assert.deepEqual(scene.deliveredAt("d"), [1]);
  assert.equal(scene.request("b", { type: "remove", name: "a" }), "done");
  scene.run();
  assert.equal(scene.viewAt("d"), "bcd");
  assert.match(scene.history.find((event) => event.event === "ended")!.reason!, /has been removed/);
});

Deno.test("changes that the group can't make are refused", () => {
  const scene = withLaggingMember();
  assert.deepEqual(scene.request("a", { type: "remove", name: "b" }), {
    refusal: "without b, the running members wouldn't be a majority",
  });
  assert.deepEqual(scene.request("a", { type: "add", name: "b", host: "b.example", port: 1 }), {
    refusal: "b is already a member, at another address",
  });
  scene.switchOff("b");
  scene.run();
  assert.deepEqual(scene.request("a", { type: "remove", name: "c" }), {
    refusal: "the group has no majority: it waits for b, c",
  });
  const alone = new Scene({ members: 1 });
  alone.start("a");
  assert.deepEqual(alone.request("a", { type: "remove", name: "a" }), {
    refusal: "a is the last member with the data",
  });
});

/** Returns a group in which c was killed while it downloaded a snapshot. */
function withBrokenDownload(): Scene {
  const scene = new Scene({ logBytes: 100, stateBytes: 1000, fetchBytes: 100 });
  scene.start("abc");
  for (let i = 0; i < 20; i++) scene.send("a", 10);
  const server = scene.server("c");
  scene.cluster.replaceDisk(server);
  scene.cluster.onMoment = () => {
    if (server.disk.download?.parts.length === 5) server.process?.kill(false);
  };
  scene.start("c");
  scene.cluster.onMoment = () => {};
  assert.equal(server.process, null);
  return scene;
}

Deno.test("a download goes on after a restart where it had stopped", () => {
  const scene = withBrokenDownload();
  const { hits } = DURABLE_COVERAGE_POINTS.downloadResumed;
  scene.start("c");
  assert.equal(DURABLE_COVERAGE_POINTS.downloadResumed.hits, hits + 1);
  assert.equal(scene.deliveredAt("c").length, 200);
});

Deno.test("a damaged download is discarded and repeated", () => {
  const scene = withBrokenDownload();
  const { hits } = DURABLE_COVERAGE_POINTS.downloadDiscarded;
  scene.server("c").disk.download!.parts[0] = new Uint8Array(100);
  scene.start("c");
  assert.equal(DURABLE_COVERAGE_POINTS.downloadDiscarded.hits, hits + 1);
  assert.equal(scene.deliveredAt("c").length, 200);
});

Deno.test("a member that leaves without a majority says what may be lost", () => {
  const scene = withLaggingMember();
  scene.switchOff("b");
  scene.send("a");
  scene.process("a").leave();
  scene.run(10_000);
  const exit = scene.history.findLast((event) => event.event === "ended")!;
  assert.match(exit.reason!, /1 message of the program may be lost/);
});

Deno.test("a leave that slow programs block gives up after a minute", () => {
  const scene = new Scene();
  scene.start("abc");
  for (const name of "bc") scene.process(name).program.pipe.slowDown(1, 100_000);
  scene.send("a", 2);
  const leaver = scene.process("a");
  assert.deepEqual(leaver.group!.laggingNames, ["b", "c"]);
  scene.send("a");
  leaver.leave();
  scene.run(59_000);
  assert.ok(leaver.isRunning);
  scene.run(2500);
  const exit = scene.history.findLast((event) => event.event === "ended")!;
  assert.match(exit.reason!, /1 message of the program may be lost/);
});

longTest("a member that is the first to end a view doesn't report that it was excluded", () => {
  const scene = new Scene();
  scene.start("abc");
  // The reports are periodic, so try every phase of their period.
  for (let i = 0; i < 100; i++) {
    scene.process("a").loseConnectionTo(scene.process("c"));
    scene.run(701);
  }
  const reports = scene.history.filter((event) =>
    event.event === "note" && event.process === 0 && event.text.includes("continued without it")
  );
  assert.deepEqual(reports, []);
});
