import assert from "node:assert/strict";
import { parse } from "@optique/core/parser";
import { planPersistentCampaign } from "../../../src/persistent/cli/persistent_campaign.ts";
import { parser } from "../../../src/persistent/cli/persistent_knobs.ts";
import { findPersistentViolations } from "../../../src/persistent/cli/persistent_run.ts";
import { PersistentSimulation } from "../../../src/persistent/simulator/persistent_simulation.ts";
import { effort } from "../../effort.ts";

/** Simulates the run of a command line, which must violate nothing. */
function simulate(line: string, seed = 1) {
  const parsed = parse(parser, line.split(" "));
  assert.ok(parsed.success, line);
  const simulation = new PersistentSimulation(
    planPersistentCampaign(parsed.value).getRunOptions(seed),
  );
  simulation.advance(Infinity);
  const result = simulation.result();
  assert.deepEqual(findPersistentViolations(result), [], `${line} --seed ${seed}`);
  return result;
}

/** Returns when events of a kind happen, rounded down to 100 ms, in a run without other load. */
function timesOf(kind: string, line: string): number[] {
  const { history, eventTimes } = simulate(`--messages 0 ${line}`);
  return eventTimes.filter((_, i) => history.events[i].event === kind)
    .map((atMs) => 100 * Math.floor(atMs / 100));
}

Deno.test("a planned send waits for a pause, an offline period or a cut to end", () => {
  assert.deepEqual(timesOf("stored", "--send 0@1s,0@1s"), [1000, 1000]);
  for (const fault of ["--stop 0", "--stop 3", "--offline 0", "--cut 0/3"]) {
    assert.deepEqual(
      timesOf("stored", `--send 0@1s,0@1.1s ${fault}@0.5s-1.5s`),
      [1500, 1500],
      fault,
    );
  }
});

Deno.test("overlapping offline periods are merged, and one within a pause follows it", () => {
  assert.deepEqual(timesOf("disconnect", "--offline 0@1s-3s,0@2s-4s"), [1000]);
  assert.deepEqual(timesOf("reconnect", "--offline 0@1s-3s,0@2s-4s"), [4000]);
  assert.deepEqual(timesOf("reconnect", "--offline 0@2s-3s --stop 0@1s-4s"), [4000]);
});

Deno.test("a dropped transmission is sent again, and blocks only its own connection", () => {
  const times = timesOf("logged", "--peers 2 --send 0@500ms,0@600ms --drop 2/1@500ms");
  assert.deepEqual(times, [500, 600, 700, 700]);
});

Deno.test("slow links and regions delay a request, its fencing token and its repetition", () => {
  assert.deepEqual(timesOf("stored", "--send 0@1s --slow-link 0/3@1s-3s"), [1900]);
  assert.deepEqual(timesOf("stored", "--send 0@1s --regions ap-northeast-1,us-east-1"), [1200]);
});

Deno.test("planned faults have spans, and a crash without a restart lasts for the fault period", () => {
  const { spans } = simulate(
    "--crash 3@1s,0@2s --restart 3@4s --stop 1@3s-5s,1@4s-6s --cut 2/3@5s-6s --slow-link 2/3@6s-7s",
  );
  assert.deepEqual(spans.map(({ kind, process, at, end }) => [kind, process, at, end]), [
    ["crash", null, 1000, 4000],
    ["crash", 0, 2000, 8000],
    ["pause", 1, 3000, 6000],
    ["cut", 2, 5000, 6000],
    ["clog", 2, 6000, 7000],
  ]);
});

Deno.test("a swarm's random faults don't end planned crashes", () => {
  const line = "--swarm --regions us-east-1,ap-south-1 --loss 5% --send 1@2s --crash 0,3@1s " +
    "--restart 0,3@2s --stop 1,3@2.5s-3s --cut 2/3@3s-4s --slow-link 0/3@2s-5s --offline 2@0.5s-3s";
  for (let seed = 1; seed <= effort(30); seed++) {
    const crashes = simulate(line, seed).spans
      .filter(({ kind, at, end }) => kind === "crash" && at <= 1000 && end === 2000);
    assert.deepEqual(new Set(crashes.map(({ process }) => process)), new Set([0, null]));
  }
});
