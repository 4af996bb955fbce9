import assert from "node:assert/strict";
import type { Chip } from "../../../src/playground/model/run_state.ts";
import { openingScenario, parseScenario, SCENES } from "../../../src/playground/model/scenario.ts";
import { GossipRun } from "../../../src/playground/worker/gossip_run.ts";
import { Replay } from "../../../src/playground/worker/replay.ts";
import { longTest } from "../../effort.ts";
import { listFlights, testSceneContract } from "./scene_contract.ts";

testSceneContract("gossip", openingScenario("gossip"), GossipRun);

/** Replays three nodes that do nothing but these actions. */
function play(actions: string): Replay {
  return new Replay(parseScenario(`gossip?workload=off&${actions}`), GossipRun);
}

function texts(chips: readonly Chip[]): string {
  return chips.map(({ text }) => text).join(" ");
}

Deno.test("the opening rumor takes four hops, and anti-entropy repairs the nodes that it missed", () => {
  const replay = new Replay(openingScenario("gossip"), GossipRun);
  const [origin, ...others] = replay.snapshot(2010).processes;
  assert.deepEqual([origin.badge, texts(origin.queue)], ["has 0:1", "0:1"]);
  assert.ok(others.every(({ badge }) => badge === null));
  const { processes } = replay.snapshot(4400);
  assert.deepEqual(processes.map(({ log }) => texts(log)), [
    "0:1",
    "0:1",
    "0:1",
    "0:1",
    "0:1",
    "0:1*",
    "0:1*",
  ]);
  assert.deepEqual(processes[1].facts.at(-1), ["hops of 0:1", "4"]);
  assert.ok(processes.every(({ badge, queue }) => badge === "has 0:1" && queue.length === 0));
  const labels = listFlights(replay).map(({ chip }) => chip?.text);
  for (const label of ["0:1", "known", "0:1 by anti-entropy"]) {
    assert.ok(labels.includes(label), label);
  }
});

Deno.test("a crashed node is suspected, and declared dead when the countdown ends", () => {
  const replay = play("crash=2@2s");
  const { note, countdown } = replay.snapshot(4000).processes[0];
  assert.equal(note, "suspects p2, and is waiting for a refutation");
  const expiresAtMs = 4000 + countdown!.leftMs;
  assert.equal(replay.snapshot(expiresAtMs - 1).processes[0].note, note);
  assert.equal(replay.snapshot(expiresAtMs + 1).processes[0].note, "has declared p2 dead");
});

Deno.test("a restarted node recovers its rumors by anti-entropy, and its new ones have new names", () => {
  const replay = play("send=1@2s,1@9s&crash=1@4s&restart=1@5s");
  assert.equal(texts(replay.snapshot(5000).processes[1].log), "");
  assert.equal(texts(replay.snapshot(Infinity).processes[1].log), "1:1* 1.1:1");
});

const BUG_SCENARIOS: Readonly<Record<string, readonly [actions: string, property: string]>> = {
  "no-anti-entropy": ["send=0@2s&crash=2@5s&restart=2@6s", "everywhere"],
  "forgets-seen": ["send=0@2s", "once"],
  "highest-only": ["send=0@2s,0@3s&cut=1/0,2@1.9s-3s", "everywhere"],
  "no-refutation": ["stop=2@2s-7s", "members"],
};

for (const { name } of SCENES.gossip.bugs) {
  Deno.test(`a visitor can expose the bug ${name}`, () => {
    const [actions, property] = BUG_SCENARIOS[name];
    const listViolated = (replay: Replay) =>
      replay.snapshot(Infinity).verdicts.filter(({ outcome }) => outcome === "violated").map((
        { property },
      ) => property);
    assert.deepEqual(listViolated(play(actions)), []);
    assert.ok(!listViolated(play(`bug=${name}`)).includes(property));
    const replay = play(`${actions}&bug=${name}`);
    assert.ok(listViolated(replay).includes(property));
    assert.ok(replay.timeline().durationMs < SCENES.gossip.faultPeriodMs + 3000);
  });
}

Deno.test("a rumor's hops are the distances in the chosen shape", () => {
  const distances = { line: "01234", ring: "01221", tree: "01122", star: "01111" };
  for (const [shape, expected] of Object.entries(distances)) {
    const replay = play(`peers=5&regions=us-east-1&neighbors=${shape}&send=0@2s`);
    const { processes } = replay.snapshot(4000);
    assert.equal(processes.map(({ facts }) => facts.at(-1)![1]).join(""), expected, shape);
  }
});

longTest("in the infection tree, each node is one hop further than its parent", () => {
  for (const faults of ["", "loss=30%25", "stop=3@1.9s-3s", "crash=3@1.9s&restart=3@3s"]) {
    for (let seed = 1; seed <= 5; seed++) {
      const { processes, infections } = play(`peers=6&seed=${seed}&send=0@2s&${faults}`).snapshot(
        Infinity,
      );
      const hops = processes.map(({ facts }) => Number(facts.at(-1)![1]));
      assert.equal(infections!.length, 5);
      for (const { from, to } of infections!) {
        assert.equal(hops[to], hops[from] + 1, `${faults}, seed ${seed}`);
      }
    }
  }
});
