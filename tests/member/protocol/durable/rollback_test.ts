/** Disks that go back in time: reverted virtual machines, and originals whose copies have run. */

import assert from "node:assert/strict";
import { Scene } from "./scene.ts";

/** Takes snapshots of these disks, and returns a function that reverts their machines to them. */
function takeSnapshots(scene: Scene, names: string): () => void {
  const snapshots = [...names].map((name) => scene.server(name).disk.clone());
  return () => {
    scene.switchOff(names);
    for (const [i, name] of [...names].entries()) {
      scene.cluster.replaceDisk(scene.server(name), snapshots[i]!);
      scene.recorder.recordRollback(snapshots[i]!);
    }
  };
}

/** Returns the warnings and errors of all processes with this name. */
function said(scene: Scene, name: string): string {
  return scene.history.flatMap((event) => {
    const text = event.event === "note" ? event.text : event.event === "ended" && event.reason;
    const process = "process" in event ? scene.cluster.processes[event.process ?? -1] : undefined;
    return text && process?.name === name ? text : [];
  }).join("\n");
}

function changeViews(scene: Scene, name: string, count: number): void {
  for (let i = 0; i < count; i++) {
    scene.process(name).kill(false);
    scene.cluster.start(scene.server(name), 10);
    scene.run(500);
  }
}

Deno.test("one reverted disk rejoins, and the operator is told", () => {
  const scene = new Scene();
  scene.start("abc");
  const revert = takeSnapshots(scene, "a");
  scene.send("a");
  revert();
  scene.start("a");
  assert.deepEqual([scene.viewAt("a"), scene.deliveredAt("a")], ["abc", [1]]);
  assert.match(said(scene, "a"), /is older than . has seen it/);
  assert.match(said(scene, "b"), /a at .* an outdated one/);
});

Deno.test("a reverted majority that hears the intact member first resumes with all messages", () => {
  const scene = new Scene();
  scene.start("abc");
  const revert = takeSnapshots(scene, "ab");
  scene.send("c", 3);
  revert();
  scene.start("a");
  assert.equal(scene.viewAt("c"), "");
  scene.start("b");
  for (const name of "abc") assert.deepEqual(scene.deliveredAt(name), [1, 2, 3]);
});

Deno.test("disks that are all reverted to different moments resume with the newest", () => {
  for (const order of ["cba", "abc"]) {
    const scene = new Scene();
    scene.start("abc");
    const reverts = [..."abc"].map((name) => {
      scene.send("a");
      return takeSnapshots(scene, name);
    });
    for (const revert of reverts) revert();
    for (const name of order) scene.start(name);
    for (const name of "abc") assert.deepEqual(scene.deliveredAt(name), [1, 2, 3]);
  }
});

const ENDINGS: Record<string, (scene: Scene) => void> = {
  "is killed at once": (scene) => scene.process("c").kill(false),
  "loses power a while later": (scene) => {
    scene.run(1500);
    scene.switchOff("c");
  },
  "is paused": (scene) => scene.process("c").pause(),
};

const SEQUELS: Record<string, (scene: Scene) => void> = {
  "nothing": () => {},
  "a longer log": (scene) => scene.send("a", 10),
  "snapshots and many views": (scene) => {
    changeViews(scene, "b", 40);
    for (let i = 0; i < 30; i++) scene.send("a", 10);
    assert.ok(scene.process("a").store.firstIndex > 10);
  },
};

for (const [ending, end] of Object.entries(ENDINGS)) {
  for (const [sequel, goOn] of Object.entries(SEQUELS)) {
    Deno.test(`a member that ${ending} keeps its commits from a reverted majority with ${sequel}`, () => {
      const scene = new Scene({ logBytes: 500 });
      scene.start("abc");
      const revert = takeSnapshots(scene, "ab");
      scene.send("c", 3);
      end(scene);
      revert();
      scene.isChecked = false;
      scene.start("ab");
      goOn(scene);
      const { disk, process } = scene.server("c");
      const entries = disk.synced.entries.slice();
      process?.resume();
      scene.start("c");
      assert.deepEqual([scene.server("c").process, disk.synced.entries.slice()], [null, entries]);
      assert.match(said(scene, "c"), /keep its data: .* position 3, .*member recover data\/c /);
      assert.match(said(scene, "a"), /c at .* has committed messages that this group has lost/);
      assert.equal(scene.viewAt("a"), "ab");
    });
  }
}

Deno.test("both sides of a fork keep their messages, however many views they are apart", () => {
  for (const viewCount of [1, 40]) {
    const scene = new Scene();
    scene.start("abc");
    const revert = takeSnapshots(scene, "ab");
    changeViews(scene, "b", viewCount);
    scene.send("c");
    scene.run();
    scene.switchOff("c");
    revert();
    scene.isChecked = false;
    scene.start("ab");
    scene.send("a");
    scene.start("c");
    assert.deepEqual([scene.viewAt("a"), scene.viewAt("c")], ["ab", ""]);
    assert.deepEqual(scene.deliveredAt("a"), [2]);
    assert.match(said(scene, "c"), /its history differs .*member recover data\/c /);
    assert.match(said(scene, "a"), /its history differs/);
  }
});

Deno.test("a directory whose copy has run completes no majority", () => {
  const scene = new Scene();
  scene.start("abc");
  scene.switchOff("c");
  scene.run();
  const original = scene.server("c").disk;
  scene.cluster.replaceDisk(scene.server("c"), original.copy());
  // b votes for the view that admits the copy, but never sees the copy store anything.
  scene.cluster.onMoment = (moment) => {
    if (moment === "decision") scene.switchOff("b");
  };
  scene.start("c");
  scene.cluster.onMoment = () => {};
  scene.run();
  scene.send("a");
  assert.deepEqual([scene.viewAt("a"), scene.deliveredAt("a")], ["ac", [1]]);
  scene.switchOff("ac");
  scene.cluster.replaceDisk(scene.server("c"), original);
  scene.start("bc");
  scene.run();
  assert.equal(scene.viewAt("b"), "");
  assert.match(said(scene, "c"), /a copy of the data directory has run/);
  scene.start("a");
  for (const name of "abc") assert.deepEqual(scene.deliveredAt(name), [1]);
});

Deno.test("a newer disk keeps its commits after its own older state has resumed the group", () => {
  for (const rounds of [0, 1, 30]) {
    const scene = new Scene({ logBytes: 500 });
    scene.start("abc");
    const revert = takeSnapshots(scene, "abc");
    scene.send("c", 3);
    scene.run();
    const undo = takeSnapshots(scene, "c");
    revert();
    scene.isChecked = false;
    scene.start("abc");
    for (let i = 0; i < rounds; i++) scene.send("a", 10);
    changeViews(scene, "b", 2);
    for (let i = 0; i < rounds; i++) scene.send("a", 10);
    undo();
    scene.start("c");
    assert.deepEqual(scene.server("c").disk.readHistory(0), [1, 2, 3]);
    assert.match(said(scene, "c"), /keep its data: .* position 3,/);
  }
});
