/** A durable group keeps the pace of its majority, whichever member is sick. All times are virtual. */

import assert from "node:assert/strict";
import { NO_DURABLE_FAULTS } from "../../../../src/member/simulator/durable/durable_options.ts";
import {
  describeSickness,
  makeSick,
  type Sickness,
} from "../../../../src/member/simulator/durable/sickness.ts";
import { isSampled, longTest } from "../../../effort.ts";
import { LoadedScene, median } from "./loaded_scene.ts";

const SICKNESSES: readonly Sickness[] = [
  { kind: "slow-disk", syncMs: 30 },
  { kind: "slow-disk", syncMs: 700 },
  { kind: "slow-disk", syncMs: 1200 },
  { kind: "distant", delayMs: 40 },
  { kind: "pausing", downMs: 400, upMs: 1000 },
  { kind: "flapping", downMs: 400, upMs: 1000 },
  { kind: "hung" },
];

const SICK_MS = 60_000;

/** The longest probation, and the time to catch up. */
const RETURN_MS = 65_000;

function assertKeepsPace(size: number, name: string, sickness: Sickness): void {
  const scene = new LoadedScene(size, name);
  const healthyMs = median(scene.measureWrites(3000));
  makeSick(scene, scene.server(name), sickness, SICK_MS);
  const first = scene.measureWrites(3000);
  const next = scene.measureWrites(3000);
  const countsBefore = scene.completedAt(name);
  const rest = scene.measureWrites(SICK_MS - 6000);
  const countsAfter = scene.completedAt(name);
  scene.runUntil(() => scene.isWhole, RETURN_MS);

  for (const writes of [next, rest]) {
    assert.ok(median(writes) < 1.5 * healthyMs, `p50: ${median(writes)} ms, from ${healthyMs} ms`);
  }
  const writes = [...first, ...next, ...rest];
  const slowCount = writes.filter(({ latencyMs }) => latencyMs >= 250).length;
  assert.ok(slowCount < 0.03 * writes.length, `${slowCount} of ${writes.length} writes are slow`);
  if (sickness.kind === "hung") return;
  assert.ok(countsAfter.writes - countsBefore.writes >= 45, "the sick member's writes complete");
  assert.ok(countsAfter.reads - countsBefore.reads >= 45, "the sick member's reads complete");
}

for (const [s, sickness] of SICKNESSES.entries()) {
  for (const names of ["abc", "abcde"]) {
    for (const [position, name] of [...names].entries()) {
      // CI has each sickness in a group of 3, and each position in a group of 5.
      const isInCi = position === (names.length === 3 ? s % 3 : s - 1);
      if (!isSampled(isInCi, names.length === 3 && s === 1)) continue;
      Deno.test(
        `a group of ${names.length} keeps its pace while ${name} ${describeSickness(sickness)}`,
        () => assertKeepsPace(names.length, name, sickness),
      );
    }
  }
}

for (const sickness of SICKNESSES.filter(({ kind }) => kind !== "hung")) {
  Deno.test(`a learner that ${describeSickness(sickness)} returns when it is needed`, () => {
    const scene = new LoadedScene(3, "c");
    makeSick(scene, scene.server("c"), sickness, SICK_MS);
    scene.measureWrites(10_000);
    assert.deepEqual(scene.process("a").group!.learnerNames, ["c"]);
    scene.process("b").kill(false);
    scene.send("a");
    // A view change takes a few syncs in a row, but no probation.
    const limitMs = 2000 + (sickness.kind === "slow-disk" ? 6 * sickness.syncMs : 0);
    const { program } = scene.process("a");
    scene.runUntil(() => program.sequence.includes(program.lastSent), limitMs);
    assert.equal(scene.viewAt("a"), "ac");
  });
}

longTest("a group of 5 keeps its pace with two sick members", () => {
  const scene = new LoadedScene(5, "ab");
  const healthyMs = median(scene.measureWrites(3000));
  makeSick(scene, scene.server("a"), { kind: "slow-disk", syncMs: 700 }, 20_000);
  makeSick(scene, scene.server("b"), { kind: "distant", delayMs: 40 }, 20_000);
  scene.measureWrites(3000);
  assert.ok(median(scene.measureWrites(3000)) < 1.5 * healthyMs);
  scene.runUntil(() => scene.isWhole, RETURN_MS);
});

Deno.test("the group waits while a majority of its programs hang", () => {
  const scene = new LoadedScene(3, "bc");
  for (const name of "bc") makeSick(scene, scene.server(name), { kind: "hung" }, 5000);
  scene.measureWrites(1000);
  assert.equal(median(scene.measureWrites(3000)), Infinity);
  scene.runUntil(() => scene.isWhole, 3000);
});

Deno.test("a member whose hung program has filled its log becomes a learner, and returns", () => {
  const scene = new LoadedScene(3, "c", { logBytes: 10 });
  makeSick(scene, scene.server("c"), { kind: "hung" }, 30_000);
  const writes = scene.measureWrites(20_000);
  assert.deepEqual(scene.process("a").group!.learnerNames, ["c"]);
  assert.ok(writes.slice(0, -1).every(({ latencyMs }) => latencyMs < 250));
  scene.runUntil(() => scene.isWhole, 15_000);
});

longTest("an idle group takes none of its equally erratic disks for a slow one", () => {
  const scene = new LoadedScene(5, "a", { faults: { ...NO_DURABLE_FAULTS, syncMaxMs: 30 } });
  makeSick(scene, scene.server("a"), { kind: "distant", delayMs: 200 }, 3000);
  scene.measureWrites(3000);
  const viewCount = scene.counts.views;
  scene.run(30_000);
  assert.ok(scene.isWhole);
  assert.equal(scene.counts.views, viewCount + 1);
});

Deno.test("a healthy group under load has no learner", () => {
  const scene = new LoadedScene(5, "e");
  const viewCount = scene.counts.views;
  scene.measureWrites(10_000);
  assert.equal(scene.counts.views, viewCount);
});
