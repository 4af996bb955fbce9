import assert from "node:assert/strict";
import { openingScenario, parseScenario, SCENES } from "../../../src/playground/model/scenario.ts";
import { Replay } from "../../../src/playground/worker/replay.ts";
import { RingRun } from "../../../src/playground/worker/ring_run.ts";
import { listFlights, testSceneContract } from "./scene_contract.ts";

testSceneContract("tokenring", openingScenario("tokenring"), RingRun);

const PAUSED_HOLDER = "send=0@1s,1@2.5s&stop=0@2s-18s";

function play(actions: string): Replay {
  const text = `tokenring?${SCENES.tokenring.opening}&workload=off&${actions}`;
  return new Replay(parseScenario(text), RingRun);
}

function listViolated(actions: string, timeMs: number): string[] {
  const { verdicts } = play(actions).snapshot(timeMs);
  return verdicts.filter(({ outcome }) => outcome === "violated").map(({ property }) => property);
}

Deno.test("an idle token travels as one chip, although it is retransmitted", () => {
  const replay = play("stop=2@1ms-2ms");
  const transmissions = listFlights(replay);
  const hops = transmissions.filter(({ chip }) => chip?.text === "token, epoch 1");
  assert.ok(hops.length > 30);
  assert.ok(transmissions.some(({ description }) => description === "retransmitted token"));
  for (const [i, hop] of hops.slice(1).entries()) assert.equal(hop.from, hops[i]!.to);
  assert.deepEqual(replay.snapshot(Infinity).processes.flatMap(({ log }) => log), []);
});

Deno.test("only the token is shown until the first fault, and leases after it", () => {
  const replay = play("send=0@1s&crash=2@3s");
  const { before, after } = Object.groupBy(
    listFlights(replay),
    ({ sentAtMs }) => sentAtMs < 3000 ? "before" : "after",
  );
  assert.deepEqual(new Set(before!.map(({ chip }) => chip?.text)), new Set(["token"]));
  assert.ok(after!.some(({ chip }) => chip?.text === "lease?"));
  const countdownAt = (timeMs: number) => replay.snapshot(timeMs).processes[0].countdown?.name;
  assert.deepEqual([2999, 3000].map(countdownAt), [undefined, "lease"]);
});

Deno.test("a checker's witness names the nodes as the map does", () => {
  const [{ witness }] = play(`${PAUSED_HOLDER}&bug=no-lease`).snapshot(6000).verdicts;
  assert.match(witness!, /^p1 got the lock .* while p0 used it/);
});

Deno.test("a paused holder's lease runs out, and the next grant has a higher number", () => {
  const replay = play(PAUSED_HOLDER);
  const [holder, waiter] = replay.snapshot(2550).processes;
  assert.deepEqual([holder!.status, holder!.badge], ["paused", "lock"]);
  assert.deepEqual([waiter!.note, waiter!.queue.length], ["waiting for the token", 1]);
  assert.ok(
    holder!.countdown!.leftMs < waiter!.countdown!.leftMs,
    "the promise outlasts the lease",
  );
  const [former, next] = replay.snapshot(6000).processes;
  assert.deepEqual([former!.badge, next!.badge], ["old token", "lock"]);
  const [first, second] = [former, next].map(({ log }) => Number(log[0].text.replace(/\D/g, "")));
  assert.ok(0 < first && first < second);
});

Deno.test("without faults, the logs count the grants of all nodes", () => {
  const { processes } = play("send=2@1s,0@2s").snapshot(9000);
  const logs = processes.map(({ log }) => log.map(({ text }) => text));
  assert.deepEqual(logs, [["grant 2"], [], ["grant 1"]]);
});

Deno.test("a ring doesn't start while a node is down, and its nodes say so", () => {
  const { processes } = play("crash=2@1ms").snapshot(5000);
  for (const { note } of processes.slice(0, 2)) assert.match(note!, /^waiting for all nodes/);
});

Deno.test("with no-lease, two nodes show the lock, and the second grant is flagged", () => {
  const [former, next] = play(`${PAUSED_HOLDER}&bug=no-lease`).snapshot(6000).processes;
  assert.deepEqual([former!.badge, next!.badge], ["lock", "lock"]);
  assert.equal(former!.note, "still using the lock, although its lease has expired");
  assert.ok(next!.log[0]!.isFlagged);
});

Deno.test("no-lease shows for any holder that is paused or isolated within 2.5 s of its request", () => {
  for (const [holder, ...others] of [[0, 1, 2], [1, 2, 0], [2, 0, 1]]) {
    for (const fault of [`stop=${holder}`, `cut=${holder}/${others}`]) {
      for (const [requestMs, faultMs] of [[600, 1600], [1300, 3800], [7000, 9000]] as const) {
        const sends = `${holder}@${requestMs}ms,${others[0]}@${faultMs + 1000}ms`;
        const actions = `bug=no-lease&send=${sends}&${fault}@${faultMs}ms-18s`;
        assert.deepEqual(listViolated(actions, 14_000), ["exclusion"], actions);
      }
    }
  }
});

/** Isolates a node while the token travels to it, so that only the acknowledgement is lost. */
function isolateTokenReceiver(): string {
  const { from, to, sentAtMs } = listFlights(play(""))
    .find(({ description, sentAtMs }) => description === "token" && sentAtMs > 2000)!;
  const others = [from, 3 - from - to];
  return `cut=${to}/${others}@${Math.ceil(sentAtMs) + 20}ms-18s`;
}

const EXPOSURES: Readonly<Record<string, readonly [property: string, actions: string]>> = {
  "no-lease": ["exclusion", PAUSED_HOLDER],
  "fence-restarts": ["fencing", PAUSED_HOLDER],
  "regenerate-without-quorum": ["one-token", "cut=0/1,2@2s-18s"],
  "skip-silent-successor": ["one-token", isolateTokenReceiver()],
};

for (const { name } of SCENES.tokenring.bugs) {
  Deno.test(`a visitor can expose ${name}`, () => {
    const [property, actions] = EXPOSURES[name]!;
    assert.deepEqual(listViolated(`bug=${name}&${actions}`, 8000), [property], actions);
    assert.deepEqual(listViolated(`bug=${name}`, Infinity), []);
    assert.deepEqual(listViolated(actions, Infinity), []);
  });
}

Deno.test("the diagram doesn't claim a property that wasn't checked", () => {
  const run = new RingRun(parseScenario("tokenring"));
  run.simulation.advance(Infinity);
  const properties = run.buildDiagram().ring!.run.properties.map(({ property }) => property);
  assert.ok(properties.includes("exclusion") && !properties.includes("majority"));
});

Deno.test("a hop of the token counts when it arrives, since a visitor may still drop it", () => {
  const replay = play("send=0@1s");
  const { sentAtMs, arrivesAtMs } = listFlights(replay)[0];
  const hopsAt = (timeMs) => new Map(replay.snapshot(timeMs).measures).get("hops of the token");
  assert.deepEqual([(sentAtMs + arrivesAtMs!) / 2, arrivesAtMs].map(hopsAt), ["0", "1"]);
});
