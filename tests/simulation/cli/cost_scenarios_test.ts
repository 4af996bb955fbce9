/** When a campaign runs its fixed scenarios, with a token ring whose every repair is slow. */

import assert from "node:assert/strict";
import type { Terminal } from "../../../src/cli/terminal/terminal.ts";
import { runCampaign } from "../../../src/simulation/cli/campaign.ts";
import { only } from "../../app/cli/simulations.ts";
import type { PrintedEvent } from "../../cli/processes.ts";
import { ioTest } from "../../permissions.ts";
import { planNumbers } from "./numbered_runs.ts";

const INTERRUPTED_SEED = 1100;

function planSlowRepairs(isDefaultSwarm: boolean) {
  const result = { events: 1, virtualMs: 1, faults: {}, traceHash: "0", costs: { repair: 1e6 } };
  return Object.assign(planNumbers({ isCursed: false }), {
    protocol: "tokenring",
    isDefaultSwarm,
    commandLine: { knobs: { parse: () => ({}) }, plan: () => planSlowRepairs(false) },
    simulate: () => ({ ...result, advance: () => true, result: () => result }),
    listCountRows: () => [],
    hadNoFaults: () => false,
  });
}

async function simulate(runs: number) {
  const events: PrintedEvent[] = [];
  const lines: string[] = [];
  const reader = new AbortController();
  const terminal: Partial<Terminal> = {
    closed: reader.signal,
    width: 100,
    event(event) {
      events.push(event as PrintedEvent);
      if (events.at(-1)!.seed === INTERRUPTED_SEED) reader.abort();
    },
    result: (line) => void lines.push(line),
    print: () => {},
    progress: () => {},
    waitForRoom: () => Promise.resolve(),
    red: String,
    dim: String,
    bold: String,
  };
  const options = { seed: 1, runs, each: true, jobs: 1 };
  await runCampaign(planSlowRepairs(true), options, terminal as Terminal);
  return { events, text: lines.join("\n") };
}

for (const runs of [1000, Infinity]) {
  ioTest(`a campaign of ${runs} runs compares its scenarios with the baseline`, async () => {
    const ending = await simulate(runs);
    assert.equal(only(ending, "violation").property, "costs");
    assert.match(ending.text, /in 100 of 100 runs/);
  });
}

ioTest("a campaign that is interrupted before its scenarios shows no baseline", async () => {
  const { text } = await simulate(2000);
  assert.match(text, /costs of a run/);
  assert.doesNotMatch(text, /baseline/);
});
