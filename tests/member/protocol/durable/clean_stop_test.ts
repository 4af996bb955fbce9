/** After a clean stop, no program applies a message that any program had applied before. */

import assert from "node:assert/strict";
import { makeSick } from "../../../../src/member/simulator/durable/sickness.ts";
import { stepUntil } from "../../../bounded_loops.ts";
import { Scene } from "./scene.ts";

function started(): Scene {
  const scene = new Scene();
  scene.start("abc");
  return scene;
}

function stop(scene: Scene, names: string): void {
  for (const name of names) scene.process(name).leave();
  scene.run(8000);
}

function snapshotIndices(scene: Scene): (number | undefined)[] {
  return [..."abc"].map((name) => scene.server(name).disk.synced.state!.snapshot?.index);
}

/** Starts members, and returns the messages that they apply although that was done before. */
function listReapplied(scene: Scene, names: string): number[] {
  const applied = new Set(scene.deliveredMessages);
  const { length } = scene.history;
  scene.start(names);
  for (const name of names) assert.ok(scene.deliveredAt(name).length >= applied.size);
  return scene.history.slice(length)
    .flatMap((event) => event.event === "delivered" ? [event.message] : [])
    .filter((message) => applied.has(message));
}

Deno.test("a member that stopped first gets the others' later snapshot instead of their log", () => {
  const scene = started();
  scene.send("a", 2);
  stop(scene, "a");
  scene.send("b", 3);
  stop(scene, "b");
  scene.send("c"); // Without a majority, this is never delivered.
  stop(scene, "c");
  assert.deepEqual(snapshotIndices(scene), [2, 5, 5]);
  assert.deepEqual(listReapplied(scene, "abc"), []);
});

Deno.test("members that stop at any step of a commit store the same snapshot", () => {
  for (let stepCount = 0; stepCount < 20; stepCount++) {
    const scene = started();
    scene.send("a");
    scene.process("a").program.send();
    for (let i = 0; i < stepCount; i++) scene.time.step();
    stop(scene, "abc");
    const count = scene.deliveredMessages.size;
    assert.deepEqual(snapshotIndices(scene), [count, count, count], `step ${stepCount}`);
  }
});

Deno.test("a member that stops before the next view commits its last entry doesn't apply it later", () => {
  const scene = started();
  scene.send("b");
  makeSick(scene, scene.server("c"), { kind: "slow-disk", syncMs: 100 }, 2000);
  scene.process("b").program.send();
  scene.run(30);
  assert.equal(scene.process("a").store.lastIndex, 2);
  stop(scene, "a");
  stop(scene, "bc");
  assert.deepEqual(listReapplied(scene, "abc"), []);
});

Deno.test("a member that stops while it catches up isn't taken for proof of lost commits", () => {
  const scene = started();
  const process = scene.process("c");
  const [b, c] = [..."bc"].map((name) => scene.server(name).machine);
  scene.network.block((from, to) => from === c || to === c, 3000);
  scene.network.block((from, to) => from === b && to === c, 9000); // So c isn't admitted again.
  scene.run(2500);
  scene.send("a", 3);
  assert.equal(scene.viewAt("a"), "ab");
  process.program.send(); // The leave waits for this message, and copies the log meanwhile.
  stop(scene, "c");
  assert.equal(process.store.lastIndex, 3);
  stop(scene, "b");
  scene.start("b");
  scene.start("c");
  assert.equal(scene.viewAt("c"), "abc");
});

Deno.test("a stop waits for an earlier request, and then asks again", () => {
  const scene = started();
  scene.send("a");
  scene.process("c").program.hang(4000);
  scene.run(2000); // A comparison asks for a snapshot.
  scene.send("a");
  stop(scene, "c");
  assert.equal(snapshotIndices(scene)[2], 2);
});

Deno.test("a program that never answers delays its stop, but not the group, and is warned", () => {
  const scene = started();
  const process = scene.process("c");
  process.program.hang(600_000);
  scene.send("a");
  process.leave();
  scene.run(500);
  assert.equal(scene.viewAt("a"), "ab");
  stepUntil(() => !process.isRunning, () => scene.run(1000));
  const event = scene.history.find(({ event }) => event === "left-unsaved");
  assert.partialDeepStrictEqual(event, { count: 1, isWarned: true });
});

Deno.test("a leave that times out with unsent messages still stores a snapshot", () => {
  const scene = started();
  scene.send("a");
  const process = scene.process("c");
  process.program.pipe.endTurn = (group) => group.isSendingPaused = true;
  scene.run(200);
  scene.send("c");
  process.leave();
  stepUntil(() => !process.isRunning, () => scene.run(10_000));
  assert.equal(scene.counts.failedLeaves, 1);
  assert.equal(snapshotIndices(scene)[2], 1);
});

Deno.test("the checker finds a stop that doesn't wait for the snapshot", () => {
  const scene = started();
  scene.send("a");
  Object.assign(scene.process("c").program, { canAnswer: false });
  assert.throws(() => stop(scene, "c"), /left without a snapshot of its last 1 messages/);
});

Deno.test("a member that is stopped often doesn't keep its whole log", () => {
  const scene = started();
  scene.send("a", 5);
  stop(scene, "abc");
  scene.start("abc");
  assert.ok(scene.server("a").disk.synced.firstIndex > 1);
});
