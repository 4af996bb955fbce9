/** Planned events, regions and faults of timing in `simulate member`, with and without `--durable`. */

import assert from "node:assert/strict";
import { parseOptions } from "../../../src/cli/parse_options.ts";
import { planDurableCampaign } from "../../../src/member/cli/durable_campaign.ts";
import { planMemberCampaign } from "../../../src/member/cli/member_campaign.ts";
import { command } from "../../../src/member/cli/simulate_member_command.ts";

for (const variant of ["", " --durable"]) {
  const test = (title, body) => Deno.test(`simulate member${variant}: ${title}`, body);
  const plan = (words) => createPlan(words + variant);
  /** Programs send only the planned messages, and one each after the faults. */
  const run = (words) => runClean(plan(`--interval 1000s ${words}`));
  /** The time until all have delivered a message that a sends at 3 s. */
  const latencyMs = (words) => {
    const { history } = run(`--send 0@3s ${words}`);
    return select(history, "delivered")[2].at - 3000;
  };

  test("a crashed member stays down until its restart, or until the faults end", () => {
    const { history, skipped } = run("--crash 2@2s,1@7s --restart 2@5s");
    assert.deepEqual(select(history, "ended").map(({ at }) => at), [2000, 7000]);
    const restarts = select(history, "started").slice(3);
    assert.deepEqual(restarts.map(({ name, at }) => [name, Math.floor(at / 1000)]), [["c", 5], [
      "b",
      10,
    ]]);
    assert.deepEqual(skipped, []);
  });

  test("a member that is cut off gets a message only after the cut", () => {
    const { history, faults } = run("--cut 0,1/2@2s-8s --send 0@5s");
    const names = select(history, "started").map(({ name }) => name);
    const early = select(history, "delivered").filter(({ at }) => at < 8000);
    assert.deepEqual(early.map(({ process }) => names[process]).sort(), ["a", "b"]);
    assert.equal(faults.partitions, 1);
  });

  test("a send waits for the last of two overlapping pauses", () => {
    const { history } = run("--stop 0@2s-4s,0@3s-5s --send 0@2.5s");
    assert.equal(select(history, "sent")[0].at, 5000);
  });

  test("regions and slow links delay a message", () => {
    assert.ok(latencyMs("--regions us-east-1") < 70);
    assert.ok(latencyMs("--regions us-east-1,ap-southeast-2") > 90);
    assert.ok(latencyMs("--slow-link 0/1@2s-5s") > 300);
  });

  test("drops, clogs, drift and late timers take effect", () => {
    assert.ok(run("--drop 0/1@3s").faults.lost > 0);
    assert.ok(run("--clogs 5").faults.clogged > 0);
    const hashes = ["--drift 0%", "--drift 10%", "--late-max 20ms"].map((words) =>
      run(words).traceHash
    );
    assert.equal(new Set(hashes).size, 3);
  });

  test("events without effect are reported", () => {
    const skipped = (words) =>
      run(words).skipped.map(({ action, reason }) => `${action}: ${reason}`).join("\n");
    assert.equal(skipped("--crash 2@3s --restart 2@3s --send 2@3s,0@12s"), "");
    assert.match(
      skipped("--stop 0@2s-4s --send 0@2.5s --crash 0@3s"),
      /^send: the member stopped.*$/,
    );
    assert.match(skipped("--cut 0/1,2@2s-8s --send 0@5s --crash 0@6s"), /^send: no program.*$/);
    assert.equal(skipped("--stop 0@0s-1s"), "stop: the member wasn't running");
  });

  test("an impossible plan is refused", () => {
    assert.throws(() => plan("--crash 3@1s"), /--crash: there is no process 3/);
    assert.throws(() => plan("--restart 0@1s"), /process 0 is alive/);
    assert.throws(() => plan("--crash 0@5s --fault-period 2s"), /must cover the planned events/);
  });

  test("a swarm fits its runs to the plan, and draws regions and faults of timing", () => {
    const swarm = plan("--swarm --cut 0/2@1s-300s");
    const runs = Array.from({ length: 200 }, (_, seed) => swarm.getRunOptions(seed));
    for (const { members, faultPeriodMs, membersPerMachine = 1 } of runs) {
      assert.deepEqual([members >= 3, faultPeriodMs, membersPerMachine], [true, 300_000, 1]);
    }
    assert.ok(runs.some(({ regions }) => regions !== undefined));
    for (const knob of ["clogs", "driftRate", "timerDelayMaxMs"]) {
      assert.ok(runs.some(({ faults }) => faults[knob] > 0), knob);
    }
  });
}

Deno.test("a careful operator doesn't remove a new process that is only paused", () => {
  const { history } = runClean(createPlan(
    "--interval 1000s --crash 0@2s,1@2s,2@2s --restart 0@2.1s,1@2.1s,2@2.1s --stop 2@2.1s-9s " +
      "--removals 5",
  ));
  assert.ok(history.some(({ text }) => text === "waits for c (unreachable)"));
  assert.deepEqual(select(history, "removed"), []);
});

Deno.test("simulate member refuses planned link faults if members share machines", () => {
  assert.throws(() => createPlan("--per-machine 2 --cut 0/1@1s-2s"), /needs --per-machine 1/);
});

// deno-lint-ignore no-explicit-any
function createPlan(words): any {
  const options = parseOptions(command, words.split(" "));
  return options.durable ? planDurableCampaign(options) : planMemberCampaign(options);
}

function runClean(plan) {
  const options = plan.getRunOptions(1);
  const simulation = plan.simulate(options);
  simulation.advance(Infinity);
  const result = simulation.result();
  assert.deepEqual(plan.check(options, result).violations, []);
  return result;
}

function select(history, kind) {
  return history.filter(({ event }) => event === kind);
}
