import assert from "node:assert/strict";
import { parseOptions } from "../../../src/cli/parse_options.ts";
import { OrderPlan } from "../../../src/multicast/cli/order_campaign.ts";
import { buildSimulationNotes } from "../../../src/multicast/cli/save_simulation.ts";
import { command } from "../../../src/multicast/cli/simulate_order_command.ts";
import { NetworkRecorder } from "../../../src/multicast/simulator/network_recorder.ts";
import { simulateOrder } from "../../../src/multicast/simulator/order_simulation.ts";
import { withoutLimits } from "../../../src/multicast/simulator/order_simulation_options.ts";
import { drawOrderRun } from "../../../src/multicast/simulator/order_swarm.ts";
import { nthSeed } from "../../../src/simulation/cli/campaign_plan.ts";
import { formatReplayCommand } from "../../../src/simulation/cli/replay_command.ts";
import { SimulationTally } from "../../../src/simulation/cli/simulation_tally.ts";
import { zeroFaultCounts } from "../../../src/simulation/simulator/faults.ts";
import { inFolder } from "../../cli/reports.ts";
import { effort } from "../../effort.ts";
import { ioTest } from "../../permissions.ts";
import { testWith } from "../../requirements.ts";

/** The plan of a command line, and its seed. */
async function planOf(line: string): Promise<{ plan: OrderPlan; seed: number }> {
  const prefix = "mpcomm simulate order ";
  assert.ok(line.startsWith(prefix), line);
  const options = parseOptions(command, line.slice(prefix.length).split(" "));
  return { plan: await OrderPlan.from(options), seed: options.seed ?? NaN };
}

/** The run that a command line repeats. */
async function runOf(line: string) {
  const { plan, seed } = await planOf(line);
  return plan.getRunOptions(seed);
}

Deno.test("a command line can say exactly what a swarm has drawn", async () => {
  const { plan } = await planOf("mpcomm simulate order --swarm");
  for (let seed = 0; seed < effort(60); seed++) {
    const drawn = drawOrderRun(seed, "lamport");
    assert.deepEqual(plan.getRunOptions(seed), drawn);
    assert.deepEqual(await runOf(formatReplayCommand(plan, seed)), drawn);
    const spelledOut = plan.explicitCommand(drawn);
    assert.ok(!spelledOut.includes("--swarm"));
    assert.deepEqual(await runOf(spelledOut), drawn, spelledOut);
  }
});

Deno.test("a swarm draws loopback's datagrams only if no option describes the links", async () => {
  const drawsLoopback = async (options) => {
    const { plan } = await planOf(`mpcomm simulate order --swarm ${options}`);
    const runs = Array.from({ length: 200 }, (_, seed) => plan.getRunOptions(seed));
    return runs.some(({ maxDatagramBytes }) => maxDatagramBytes > 1400);
  };
  assert.equal(await drawsLoopback("--loss 1%"), true);
  for (const options of ["--mtu 1500", "--bandwidth 1Mbit", "--topology aws-2020"]) {
    assert.equal(await drawsLoopback(options), false, options);
  }
});

Deno.test("options beside --swarm count more than what is drawn, in the replay too", async () => {
  const { plan } = await planOf(
    "mpcomm simulate order --swarm --order none --peers 7 --loss 0% --partition-mode isolate " +
      "--interval 1-2ms --delay-min 50ms --check total,fifo",
  );
  for (let seed = 10; seed < 20; seed++) {
    const run = plan.getRunOptions(seed);
    const drawn = withoutLimits(drawOrderRun(seed, "none"));
    assert.deepEqual(run, {
      ...drawn,
      processes: 7,
      intervalMinMs: 1,
      intervalMaxMs: 2,
      faults: {
        ...drawn.faults,
        lossRate: 0,
        partitionModes: ["isolate"],
        delayMinMs: 50,
        delayMeanMs: Math.max(50, drawn.faults.delayMeanMs),
      },
    });
    const replay = await planOf(formatReplayCommand(plan, seed));
    assert.deepEqual(replay.plan.getRunOptions(replay.seed), run);
    assert.deepEqual(replay.plan.requiredProperties, ["total", "fifo"]);
    assert.deepEqual(await runOf(plan.explicitCommand(run)), run);
  }
});

Deno.test("of two delays that don't fit, the one that wasn't asked for gives way", async () => {
  const delays = async (words: string) => {
    const { faults } = await runOf(`mpcomm simulate order --seed 1 ${words}`);
    return [faults.delayMinMs, faults.delayMeanMs];
  };
  assert.deepEqual(await delays("--delay-min 20ms"), [20, 20]);
  assert.deepEqual(await delays("--delay-mean 20ms"), [1, 20]);
  assert.deepEqual(await delays("--delay-mean 500us"), [0.5, 0.5]);
});

Deno.test("without --swarm and with an option, all others have their defaults", async () => {
  const { plan } = await planOf("mpcomm simulate order --peers 2 --messages 1000 --crashes 1");
  assert.equal(plan.isSwarm, false);
  const run = plan.getRunOptions(3);
  assert.deepEqual([run.processes, run.messages, run.payloadBytes], [2, 1000, 100]);
  assert.deepEqual([run.faults.crashes, run.faults.lossRate, run.faults.delayMeanMs], [1, 0, 1]);
  assert.equal(run.faultPeriodMs, 12_500, "as long as there is something to multicast");
  assert.deepEqual(await runOf(formatReplayCommand(plan, 3)), run);
  assert.deepEqual(await runOf(plan.explicitCommand(run)), run);
});

Deno.test("a run lasts until all has happened that is planned", async () => {
  const { plan } = await planOf("mpcomm simulate order --crash 2@1s --restart 2@3s");
  const run = plan.getRunOptions(3);
  assert.equal(run.messages, 320, "for 3 s and the failure timeout, one every 12.5 ms");
  assert.deepEqual(await runOf(formatReplayCommand(plan, 3)), run);
  assert.deepEqual(await runOf(plan.explicitCommand(run)), run);
  const few = "mpcomm simulate order --crash 2@1s --messages 5";
  assert.equal((await runOf(few)).messages, 5, "if the user asks for it");
});

Deno.test("what is planned may be given in several options, and counts together", async () => {
  const line = "mpcomm simulate order --cut 0/1@1s-2s --cut 1/2@3s-4s --crash 2@1s,1@2s";
  const { plan } = await planOf(line);
  const { cutPlan, crashPlan, restartPlan } = plan.getRunOptions(3);
  assert.deepEqual(cutPlan?.map(({ fromMs }) => fromMs), [1000, 3000]);
  assert.deepEqual([crashPlan?.length, restartPlan], [2, undefined]);
  assert.deepEqual(await runOf(formatReplayCommand(plan, 3)), plan.getRunOptions(3));
});

Deno.test("without any option about the runs, they are a swarm", async () => {
  assert.equal((await planOf("mpcomm simulate order --seed 3")).plan.isSwarm, true);
  assert.equal((await planOf("mpcomm simulate order --bug sort-at-end")).plan.isSwarm, true);
  assert.equal((await planOf("mpcomm simulate order --topology lan")).plan.isSwarm, false);
  assert.equal((await planOf("mpcomm simulate order --liveness 9s")).plan.isSwarm, false);
});

Deno.test("a topology's delays stand alone unless more are asked for, and are repeated", async () => {
  for (const more of ["", " --delay-min 3ms", " --swarm --loss 5%"]) {
    const { plan } = await planOf(`mpcomm simulate order --topology aws-2020${more}`);
    const run = plan.getRunOptions(5);
    assert.equal(run.links?.(0, 1).delayMs, 36.25);
    assert.equal(run.links?.(9, 9).delayMs, 0.15, "regions are given out in turn");
    if (more === "") assert.deepEqual([run.faults.delayMinMs, run.faults.delayMeanMs], [0, 0]);
    for (const line of [formatReplayCommand(plan, 5), plan.explicitCommand(run)]) {
      const { links, ...again } = await runOf(line);
      assert.deepEqual({ ...again, links: null }, { ...run, links: null });
      assert.deepEqual(links?.(0, 1), run.links?.(0, 1));
    }
  }
});

Deno.test("a run that has lost its topology is spelled out without it", async () => {
  const { plan } = await planOf("mpcomm simulate order --topology lan");
  const run = { ...plan.getRunOptions(5), links: null };
  const spelledOut = plan.explicitCommand(run);
  assert.ok(!spelledOut.includes("--topology"));
  assert.deepEqual(await runOf(spelledOut), run);
});

Deno.test("a planted bug selects its order, and appears in the replay command", async () => {
  const { plan } = await planOf("mpcomm simulate order --bug stop-overtakes");
  assert.equal(plan.order, "lamport");
  const { plan: again, seed } = await planOf(formatReplayCommand(plan, 12));
  assert.equal(again.bug, plan.bug);
  assert.equal(again.getRunOptions(seed).makeGroup, plan.bug?.makeGroup);
  assert.match(formatReplayCommand(plan, 12), /--runs 1( |$)/, "exactly this run");
});

Deno.test("seeds wrap around where the option ends", () => {
  assert.deepEqual([nthSeed(7, 0), nthSeed(7, 5), nthSeed(2 ** 32 - 1, 2)], [7, 12, 1]);
});

testWith("a POSIX shell")("names of files are quoted for the shell", async () => {
  const file = await Deno.makeTempFile({ prefix: "it's a topology " });
  try {
    await Deno.writeTextFile(file, "a b delay=5ms\n");
    const plan = await OrderPlan.from(parseOptions(command, ["--topology", file]));
    const echo = await new Deno.Command("sh", {
      args: ["-c", `printf '%s\\n' ${formatReplayCommand(plan, 1)}`],
    }).output();
    const words = new TextDecoder().decode(echo.stdout).split("\n");
    assert.ok(words.includes(file), words.join("|"));
  } finally {
    await Deno.remove(file);
  }
});

ioTest(
  "no simulated datagram is faster than the least delay that is noted of its link",
  () =>
    inFolder(async (folder) => {
      const topology = `${folder}/wild.txt`;
      await Deno.writeTextFile(topology, "a b delay=9ms,jitter=6ms\nb a delay=3ms,jitter=5ms\n");
      const { plan } = await planOf(
        "mpcomm simulate order --peers 2 --messages 200 --order fifo --interval 3ms " +
          `--topology ${topology} --delay-min 2ms`,
      );
      const options = plan.getRunOptions(7);
      const recorder = new NetworkRecorder(options);
      const result = simulateOrder(options, recorder);
      const run = {
        options,
        result,
        verdict: { violations: [], optionalViolations: [] },
        elapsedMs: 1,
      };
      const tally = new SimulationTally([], zeroFaultCounts());
      const shown = { run: run as never, plan, tally, isShrunk: false, command: "" };
      const { delaysMs } = buildSimulationNotes(shown);
      assert.deepEqual(delaysMs, [[null, 2 + 3], [2, null]]);
      for (const [from, to] of [[0, 1], [1, 0]] as const) {
        const took = recorder.trace().flights.flatMap((flight) =>
          flight.from === from && flight.arrivedAt !== null
            ? [flight.arrivedAt - flight.sentAt]
            : []
        );
        const [least, noted] = [Math.min(...took), delaysMs![from]![to]!];
        assert.ok(least >= noted - 1e-6 && least < noted + 1, `${least} of ${noted}`);
      }
    }),
);
