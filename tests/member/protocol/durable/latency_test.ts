/** How many network delays a write takes, in zones and between regions. All times are virtual. */

import assert from "node:assert/strict";
import { NO_DURABLE_FAULTS } from "../../../../src/member/simulator/durable/durable_options.ts";
import { LoadedScene, median } from "./loaded_scene.ts";

/** The way from each region to a common hub, which gives the round trips of `aws-2020`. */
const EAST = 1.3, WEST = 35, SOUTH = 55.2;
const EAST_WEST_MS = 2 * (EAST + WEST);
const EAST_SOUTH_MS = 2 * (EAST + SOUTH);
const WEST_SOUTH_MS = 2 * (WEST + SOUTH);

/** What a write may take beyond its network delays. */
const SLACK_MS = 5;

/** Returns a group whose members a, b and c are this far from a hub, one way. */
function groupAt(delaysMs: number[], changes = {}): LoadedScene {
  const faults = { ...NO_DURABLE_FAULTS, delayMinMs: 0.1, delayMeanMs: 0.1, syncMaxMs: 1 };
  const scene = new LoadedScene(3, "", { faults: { ...faults, ...changes } });
  moveTo(scene, delaysMs);
  return scene;
}

function moveTo(scene: LoadedScene, delaysMs: number[]): void {
  for (const [p, { machine }] of scene.cluster.servers.entries()) {
    machine.extraDelayMs = delaysMs[p];
  }
  scene.measureWrites(5000);
  scene.run(2000);
}

function assertTakes(scene: LoadedScene, names: string, limitMs: number, clientCount = 1): void {
  const latencyMs = median(scene.measureClients(names, clientCount, 15));
  assert.ok(latencyMs < limitMs + SLACK_MS, `${latencyMs} ms at ${names}, instead of ${limitMs}`);
}

Deno.test("a member's write takes one round trip", () => {
  const scene = groupAt([10, 10, 10]);
  for (const name of "abc") assertTakes(scene, name, 40);
  assertTakes(scene, "a", 40, 20);
});

Deno.test("a write after another member's takes three one-way delays", () => {
  assertTakes(groupAt([10, 10, 10]), "abc", 60);
});

for (const [east, west, south] of ["abc", "bac", "cab", "cba"]) {
  Deno.test(`the learner ${south} writes through ${east}, which is nearer than ${west}`, () => {
    const delaysMs = { [east]: EAST, [west]: WEST, [south]: SOUTH };
    const scene = groupAt([..."abc"].map((name) => delaysMs[name]));
    assert.deepEqual(scene.process(east).group!.learnerNames, [south]);
    assertTakes(scene, east, EAST_WEST_MS);
    assertTakes(scene, west, EAST_WEST_MS);
    assertTakes(scene, south, EAST_SOUTH_MS + EAST_WEST_MS);
  });
}

Deno.test("a distant member becomes a learner although all syncs and replies take a while", () => {
  const scene = groupAt([EAST, WEST, SOUTH], { delayMeanMs: 4 });
  const slowScene = groupAt([0, 0, 0]);
  for (const { disk } of slowScene.cluster.servers) disk.extraSyncMs = 8;
  moveTo(slowScene, [EAST, WEST, SOUTH]);
  for (const each of [scene, slowScene]) {
    assert.deepEqual(each.process("a").group!.learnerNames, ["c"]);
  }
});

Deno.test("a learner that always has messages in flight turns to a member that has come nearer", () => {
  const scene = groupAt([EAST, WEST, SOUTH]);
  scene.server("a").machine.extraDelayMs = WEST;
  scene.server("b").machine.extraDelayMs = EAST;
  const writes = scene.measureClients("c", 3, 40, 50);
  const latencyMs = median(writes.slice(-30));
  assert.ok(latencyMs < 3 * EAST_SOUTH_MS + SLACK_MS, `${latencyMs} ms`);
  assert.deepEqual(scene.process("a").group!.learnerNames, ["c"]);
});

Deno.test("a learner's clients don't wait for each other's commits", () => {
  const scene = groupAt([EAST, WEST, SOUTH]);
  const latencyMs = median(scene.measureClients("c", 2, 20, 50));
  assert.ok(latencyMs < 3 * EAST_SOUTH_MS + SLACK_MS, `${latencyMs} ms`);
});

Deno.test("a learner goes on after a failure at the nearest member, and then returns to it", () => {
  const scene = groupAt([EAST, WEST, SOUTH]);
  scene.process("c").forgetConnection();
  scene.run(12_000); // An idle learner notices that with its next keepalive.
  assertTakes(scene, "c", WEST_SOUTH_MS + EAST_WEST_MS);
  scene.run(12_000);
  assertTakes(scene, "c", EAST_SOUTH_MS + EAST_WEST_MS);
});

Deno.test("with several clients and slow disks, a write waits for two syncs at most", () => {
  const syncMs = 20;
  const scene = groupAt([0, 0, 0], { syncMaxMs: 0 });
  for (const { disk } of scene.cluster.servers) disk.extraSyncMs = syncMs;
  scene.measureClients("a", 1, 20);
  const latencyMs = median(scene.measureClients("a", 8, 20, 3));
  assert.ok(latencyMs < 2 * syncMs + SLACK_MS, `${latencyMs} ms`);
});

Deno.test("a learner that is near its provider hears of a slow commit at once", () => {
  const scene = groupAt([0, WEST, 0]);
  scene.server("c").disk.extraSyncMs = 200;
  scene.measureWrites(8000);
  assert.deepEqual(scene.process("a").group!.learnerNames, ["c"]);
  assertTakes(scene, "c", 2 * WEST);
});

Deno.test("a member that is only a third farther than the others stays a member", () => {
  const scene = groupAt([15, 15, 25]);
  assertTakes(scene, "c", 80);
});
