/** Tests planned events and regions in the token ring simulator. */

import assert from "node:assert/strict";
import { parseSync } from "@optique/core/parser";
import { planRingCampaign } from "../../../src/token_ring/cli/ring_campaign.ts";
import { parser } from "../../../src/token_ring/cli/ring_knobs.ts";
import { findRingViolations } from "../../../src/token_ring/cli/ring_run.ts";
import { lockRequests } from "../../../src/token_ring/report/ring_report.ts";
import {
  RingSimulation,
  type SentRingMessage,
} from "../../../src/token_ring/simulator/ring_simulation.ts";
import { effort } from "../../effort.ts";
import { finish } from "../../simulation/simulator/simulator_tests.ts";

/** Simulates a command line, and checks that it violates nothing. */
function simulate(line: string, seed = 1) {
  const parsed = parseSync(parser, line.split(" "));
  assert.ok(parsed.success);
  const options = planRingCampaign(parsed.value).getRunOptions(seed);
  const sent: SentRingMessage[] = [];
  const result = finish(new RingSimulation(options, (message) => sent.push(message)));
  assert.deepEqual(findRingViolations(result), [], `seed ${seed}`);
  const spans = result.spans.map(({ kind, at, end }) => `${kind} ${at}-${end}`);
  return {
    sent,
    spans,
    history: result.history,
    skipped: result.skipped,
    requests: lockRequests(result.history),
  };
}

Deno.test("a request at a paused node is granted after the pause, for four leases", () => {
  const { requests } = simulate("--users 0 --stop 1@1s-3s --send 1@2s");
  assert.equal(requests.length, 1);
  const { grantedAt, endedAt } = requests[0]!;
  assert.ok(grantedAt! >= 3000);
  assert.equal(Math.round(endedAt! - grantedAt!), 6000);
});

Deno.test("a crashed node stays down until its restart, or until the extended fault period ends", () => {
  const { spans } = simulate("--crash 0@1s,1@2s --restart 0@9s --cut 0/2@11s-14s");
  assert.deepEqual(spans, ["crash 1000-9000", "crash 2000-14000", "cut 11000-14000"]);
});

Deno.test("a pause that a crash has ended doesn't shorten the next process's pause", () => {
  const { spans } = simulate("--stop 0@1s-5s,0@4s-8s --crash 0@2s --restart 0@3s");
  assert.deepEqual(spans, ["pause 1000-2000", "crash 2000-3000", "pause 4000-8000"]);
});

Deno.test("regions and slow links delay datagrams, and a drop loses those of one instant", () => {
  const { sent, spans } = simulate(
    "--peers 2 --regions us-east-1,eu-west-1 --slow-link 0/1@2s-4s --drop 0/1@6s",
  );
  assert.deepEqual(spans, ["clog 2000-4000"]);
  const lossTimes = new Set<number>();
  for (const { sentAtMs, arrivesAtMs } of sent) {
    if (arrivesAtMs === null) lossTimes.add(sentAtMs);
    else assert.ok(arrivesAtMs - sentAtMs > (sentAtMs >= 2000 && sentAtMs < 4000 ? 330 : 30));
  }
  assert.equal(lossTimes.size, 1);
});

Deno.test("a swarm makes every planned request, and fits its lease to the regions", () => {
  const line = "--swarm --users 0 --regions sa-east-1,ap-southeast-1 --send 0@1s,2@4s,1@9s";
  for (let seed = 1; seed <= effort(25); seed++) {
    assert.equal(simulate(line, seed).requests.length, 3);
  }
});

Deno.test("planned holds extend the time that a ring has to adapt to a one-way fault", () => {
  const faults = "--crash 1@3s --restart 1@4s --slow-link 0/1@5s-8s";
  simulate(`--swarm --users 0 --send 0@1s,1@8s,1@8s,0@8s,2@6s ${faults}`, 1092);
});

const DISTANT = "--users 0 --regions sa-east-1,ap-southeast-2,eu-west-1";

Deno.test("the timing checks apply between regions, and with a drop", () => {
  const line = `${DISTANT} --fault-period 60s --send 0@20s --drop 1/2@24s`;
  const { crashes, faultFreePeriods } = simulate(`${line} --crash 0@24s`).history;
  assert.equal(crashes.length, 1);
  assert.ok(crashes[0].retriesMs! > 0);
  assert.deepEqual(faultFreePeriods[0], { since: 15_000, until: 24_000 });
  assert.ok(simulate(`${line} --one-way 50s`).history.persistentFault);
});

Deno.test("a long outage excuses a killed job, and a short one kills none", () => {
  const excuses = (cut) =>
    simulate(`${DISTANT} --send 0@1s --cut 0/1,2@${cut}`).history.killedJobs
      .map(({ wasHolderHealthy }) => !wasHolderHealthy);
  assert.deepEqual(excuses("4s-5s"), [true]);
  assert.deepEqual(excuses("4s-4.4s"), []);
});

Deno.test("a planned request that is never granted is reported", () => {
  const { skipped } = simulate(
    "--users 0 --send 0@1s,1@2s --crash 1@3s --restart 1@4s --stop 2@5s-6s --drop 0/2@2s",
  );
  assert.deepEqual(skipped.map(({ action, process }) => [action, process]), [["send", 1]]);
});
