/** A learner must not cost the group its majority when another member crashes. Times are virtual. */

import assert from "node:assert/strict";
import { FetchTimer } from "../../../../src/member/protocol/durable/fetch_timer.ts";
import { ReplicationLag } from "../../../../src/member/protocol/durable/replication_lag.ts";
import { NO_DURABLE_FAULTS } from "../../../../src/member/simulator/durable/durable_options.ts";
import { LARGE_MESSAGE_INTERVAL } from "../../../../src/member/simulator/durable/program_state.ts";
import { makeSick } from "../../../../src/member/simulator/durable/sickness.ts";
import { stepUntil } from "../../../bounded_loops.ts";
import { LoadedScene } from "./loaded_scene.ts";

const FOR_GOOD_MS = 1e7;
const LOSSY = { kind: "lossy", lossRate: 0.2 } as const;
const DISTANT = { kind: "distant", delayMs: 40 } as const;

function withSick(name, ...sicknesses) {
  const scene = new LoadedScene(3, name);
  for (const sickness of sicknesses) makeSick(scene, scene.server(name), sickness, FOR_GOOD_MS);
  return scene;
}

function learnersOf(scene) {
  return scene.process("b").group.learnerNames;
}

/** Crashes one member, and waits for a write at another. */
function failOver(scene, crashed, writer, limitMs) {
  scene.process(crashed).kill(false);
  const { program } = scene.process(writer);
  let message = 0;
  program.send((sent) => message = sent);
  scene.runUntil(() => program.sequence.includes(message), limitMs);
}

for (const [crashed, writer] of ["ab", "ba"]) {
  Deno.test(`a learner replaces a connection that a firewall forgot before ${crashed} crashes`, () => {
    const scene = withSick("c", DISTANT);
    scene.measureWrites(2000);
    assert.deepEqual(learnersOf(scene), ["c"]);
    scene.process("c").forgetConnection();
    scene.send(writer);
    failOver(scene, crashed, writer, 3000);
  });
}

for (const direction of ["to", "from"] as const) {
  for (const peerName of [undefined, "a", "b"]) {
    const hole = `a black hole ${direction} ${peerName ?? "all"}`;
    const addBlackHole = (scene) => {
      const peer = peerName && scene.server(peerName);
      makeSick(scene, scene.server("c"), { kind: "black-hole", direction, peer }, FOR_GOOD_MS);
    };

    Deno.test(`a distant member with ${hole} is never demoted`, () => {
      const scene = withSick("c", DISTANT);
      scene.switchOff("abc");
      addBlackHole(scene);
      scene.start("abc");
      const viewCount = scene.counts.views;
      scene.measureWrites(4000);
      assert.deepEqual([learnersOf(scene), scene.counts.views], [[], viewCount]);
      scene.send("b", 200);
      scene.run(1000);
      failOver(scene, "a", "b", 3000);
    });

    Deno.test(`a learner becomes a member again when ${hole} appears`, () => {
      const scene = withSick("c", DISTANT);
      scene.measureWrites(2000);
      assert.deepEqual(learnersOf(scene), ["c"]);
      addBlackHole(scene);
      const viewCount = scene.counts.views;
      // Few enough messages that none of them is a large one.
      for (let i = 0; i < 20; i++) {
        scene.send("b");
        scene.run(400);
      }
      assert.deepEqual([scene.viewAt("b"), learnersOf(scene)], ["abc", []]);
      assert.equal(scene.counts.views, viewCount + 1);
    });
  }
}

Deno.test("a member copies small messages through a black hole if the majority needs it", () => {
  const scene = withSick("c", DISTANT);
  scene.measureWrites(2000);
  makeSick(scene, scene.server("c"), { kind: "black-hole", direction: "from" }, FOR_GOOD_MS);
  scene.send("b", 50);
  scene.run(5000);
  failOver(scene, "a", "b", 15_000);
});

Deno.test("a member behind a black hole outlasts a view change, and is demoted after the repair", () => {
  const scene = new LoadedScene(5, "c");
  makeSick(scene, scene.server("c"), { kind: "black-hole", direction: "to and from" }, 20_000);
  scene.run(10_000);
  makeSick(scene, scene.server("c"), DISTANT, FOR_GOOD_MS);
  scene.measureWrites(3000);
  failOver(scene, "e", "b", 3000);
  assert.deepEqual([scene.viewAt("b"), learnersOf(scene)], ["abcd", []]);
  scene.start("e");
  scene.measureWrites(20_000);
  assert.deepEqual(learnersOf(scene), ["c"]);
});

for (const syncMs of [700, 1200, 3200]) {
  for (const [sick, writer] of ["ac", "ca"]) {
    Deno.test(`a failover takes four syncs of the learner ${sick}, at ${syncMs} ms each`, () => {
      const scene = withSick(sick, { kind: "slow-disk", syncMs });
      scene.measureWrites(10 * syncMs);
      assert.deepEqual(learnersOf(scene), [sick]);
      failOver(scene, "b", writer, 500 + 4 * syncMs);
    });
  }
}

Deno.test("a member that loses a fifth of its packets isn't demoted, and completes a majority", () => {
  const scene = withSick("c", LOSSY);
  const viewCount = scene.counts.views;
  scene.measureWrites(20_000);
  assert.equal(scene.counts.views, viewCount);
  failOver(scene, "b", "a", 3000);
});

Deno.test("a lossy member isn't demoted for being distant too", () => {
  const scene = withSick("c", LOSSY);
  scene.measureWrites(2000);
  const viewCount = scene.counts.views;
  makeSick(scene, scene.server("c"), DISTANT, FOR_GOOD_MS);
  scene.measureWrites(10_000);
  assert.equal(scene.counts.views, viewCount);
});

Deno.test("a learner whose link turns lossy becomes a member again", () => {
  const scene = withSick("c", DISTANT);
  scene.measureWrites(2000);
  assert.deepEqual(learnersOf(scene), ["c"]);
  makeSick(scene, scene.server("c"), LOSSY, FOR_GOOD_MS);
  scene.measureWrites(8000);
  assert.deepEqual([scene.viewAt("b"), learnersOf(scene)], ["abc", []]);
});

Deno.test("a distant member that loses a packet now and then is still demoted", () => {
  const scene = withSick("c", DISTANT, { kind: "lossy", lossRate: 0.005 });
  scene.measureWrites(3000);
  const viewCount = scene.counts.views;
  scene.measureWrites(10_000);
  assert.deepEqual([learnersOf(scene), scene.counts.views], [["c"], viewCount]);
});

Deno.test("a learner is far behind only while it lacks old entries", () => {
  const scene = new LoadedScene(3, "c", { logBytes: 10 });
  const { group } = scene.process("c");
  // With its log full, the learner copies no more.
  makeSick(scene, scene.server("c"), { kind: "hung" }, 30_000);
  scene.measureWrites(25_000);
  assert.ok(group!.isLearner && group!.isFarBehind);
  const { lagMs } = group!;
  scene.run(2000);
  assert.ok(Math.abs(group!.lagMs - lagMs - 2000) <= 100, "the lag grows in an idle group too");
  assert.equal(scene.process("a").group!.lagMs, 0);
  scene.runUntil(() => group!.lagMs === 0 && !group!.isFarBehind, 10_000);
});

Deno.test("a learner that keeps up is never far behind", () => {
  for (const sickness of [DISTANT, { kind: "slow-disk", syncMs: 700 }]) {
    const scene = withSick("c", sickness);
    for (let i = 0; i < 20; i++) {
      scene.measureWrites(500);
      assert.ok(!scene.process("c").group!.isFarBehind);
    }
    assert.deepEqual(learnersOf(scene), ["c"]);
  }
});

Deno.test("the lag is the age of the oldest missing entry, and readiness returns below 1 s", () => {
  const lag = new ReplicationLag();
  const update = (ownIndex, groupIndex, now) => {
    lag.update(ownIndex, groupIndex, now);
    return [lag.lagMs, lag.isBehind];
  };
  for (let second = 0; second < 3; second++) update(0, 10 * (second + 1), 1000 * second);
  assert.deepEqual(update(0, 40, 3000), [3000, true]);
  assert.deepEqual(update(10, null, 3000), [2000, true]);
  assert.deepEqual(update(30, 40, 3400), [400, false]);
  assert.deepEqual(update(35, 35, 3500), [0, false], "a view change has cut off the rest");
});

/** Starts a fetch whose reply never comes, and returns when it expires. */
function timeOut(timer) {
  timer.start(0);
  let now = 0;
  stepUntil(() => timer.hasExpired(0), () => timer.update(0, now += 100));
  return now;
}

Deno.test("the timeout of fetches backs off, and is short again after a prompt reply", () => {
  const timer = new FetchTimer();
  const timeouts = Array.from({ length: 7 }, () => timeOut(timer));
  assert.deepEqual(timeouts, [1000, 2000, 4000, 8000, 16_000, 30_000, 30_000]);
  timer.start(0);
  assert.equal(timeOut(timer), 1000);
});

Deno.test("a fetch expires only while nothing arrives, and not for the process's own pause", () => {
  const timer = new FetchTimer();
  timer.start(0);
  let now = 60_000;
  for (; now < 120_000; now += 100) {
    timer.update(Math.floor((now - 60_000) / 500), now);
    assert.ok(!timer.hasExpired(0));
  }
  for (; now < 120_600; now += 100) timer.update(119, now);
  assert.ok(timer.hasExpired(0));
});

Deno.test("a group with full logs resumes after a power cut, although a learner is heard first", () => {
  const faults = { ...NO_DURABLE_FAULTS, delayMinMs: 16, delayMeanMs: 16 };
  const scene = new LoadedScene(3, "", { logBytes: 10, faults });
  faults.snapshotMaxMs = FOR_GOOD_MS;
  stepUntil(() => scene.process("a").group!.needsSnapshot, () => scene.send("a"));
  scene.run(200);
  scene.switchOff("abc");
  const viewCount = scene.counts.views;
  for (const name of "abc") scene.cluster.start(scene.server(name));
  makeSick(scene, scene.server("b"), { kind: "distant", delayMs: 1 }, FOR_GOOD_MS);
  scene.run(3000);
  assert.deepEqual([learnersOf(scene), scene.counts.views], [["c"], viewCount + 1]);
});

Deno.test("behind a black hole, the survivors of a crash have no large entry to copy", () => {
  const faults = { ...NO_DURABLE_FAULTS, delayMinMs: 5, delayMeanMs: 5, syncMaxMs: 1 };
  for (const offsetMs of [0, 4, 8, 12, 16]) {
    const scene = new LoadedScene(3, "", { faults });
    for (const direction of ["to", "from"] as const) {
      makeSick(scene, scene.server("a"), { kind: "black-hole", direction }, FOR_GOOD_MS);
    }
    scene.run(10_000);
    scene.send("a", LARGE_MESSAGE_INTERVAL - 1);
    scene.run(500);
    scene.process("c").kill(false);
    scene.time.after(offsetMs, () => scene.process("a").program.send());
    scene.runUntil(() => scene.deliveredAt("b").length === LARGE_MESSAGE_INTERVAL, 3000);
  }
});
