import assert from "node:assert/strict";
import { setImmediate } from "node:timers/promises";
import type { Terminal } from "../../../src/cli/terminal/terminal.ts";
import { Campaign } from "../../../src/simulation/cli/campaign.ts";
import { processSelectedRun } from "../../../src/simulation/cli/campaign.ts";
import { nthSeed } from "../../../src/simulation/cli/campaign_plan.ts";
import type { CampaignPrinter } from "../../../src/simulation/cli/campaign_printer.ts";
import type { FinishedRun } from "../../../src/simulation/cli/finished_run.ts";
import { ioTest } from "../../permissions.ts";
import { isFromThread, planNumbers } from "./numbered_runs.ts";

/** A campaign that lasts until threads take part, since their runs fail, and the runs that it prints. */
function endlessCampaign(isCursed: boolean, stop = new AbortController()) {
  const options = { seed: 2 ** 32 - 3, runs: Infinity, jobs: 2, each: true, shrink: true };
  const campaign = new Campaign(planNumbers({ isCursed }), options, stop.signal);
  const runs: FinishedRun[] = [];
  const printer: Partial<CampaignPrinter<FinishedRun>> = {
    showProgress() {},
    printRun: (run) => void runs.push(run),
    printSkippedEvents() {},
    printViolations() {},
    // Other threads are heard between two turns only.
    waitForReader: () => setImmediate(),
  };
  return { campaign, runs, run: () => campaign.run(printer as CampaignPrinter<FinishedRun>) };
}

ioTest("threads go on where the campaign is, in the order of the seeds", async () => {
  const { campaign, runs, run } = endlessCampaign(false);
  await run();
  assert.ok(isFromThread(runs.at(-1)!) && !isFromThread(runs[0]!));
  assert.ok(runs.every(({ options }, i) => options.seed === nthSeed(campaign.seed, i)));
  assert.equal(campaign.tally.runs, runs.length);
});

ioTest("what goes wrong in a thread ends the campaign, which names the seed", async () => {
  const { campaign, runs, run } = endlessCampaign(true);
  await assert.rejects(run, ({ name, message }) => {
    assert.equal(name, "RangeError");
    assert.equal(message, `seed ${nthSeed(campaign.seed, runs.length)}: cursed`);
    return true;
  });
});

ioTest(
  "who interrupts a campaign needn't wait until a failed run has been made smaller",
  async () => {
    const stop = new AbortController();
    const { campaign, run } = endlessCampaign(false, stop);
    await run();
    stop.abort();
    assert.ok(campaign.options.shrink && campaign.failedRun !== null);
    const silent = {} as Terminal;
    await processSelectedRun(campaign, silent);
  },
);
