/**
 * Selects the run of a campaign to save and report: the first that failed, shrunk on request, or
 * else the last.
 */

import type { Terminal } from "../../cli/terminal/terminal.ts";
import type { CampaignState, KeptRun } from "./campaign_plan.ts";
import type { FinishedRun } from "./finished_run.ts";

/** Shrinks, saves and reports the selected run, as the options request. */
export async function keepRun<Run extends FinishedRun>(
  campaign: CampaignState<Run>,
  terminal: Terminal,
): Promise<void> {
  const { options: { shrink, save, report, history, seconds = false }, plan, failed, last, stop } =
    campaign;
  // A user who interrupted the campaign won't want to wait for shrinking.
  const shouldShrink = shrink && failed !== null && !stop.aborted;
  const writesFiles = [save, report, history].some((file) => file !== undefined);
  if (!shouldShrink && !writesFiles && !seconds) return;
  const selected = failed ?? last;
  if (selected === null) return terminal.print("Nothing is kept: no run was finished.");
  const run = await campaign.completeRun(selected, terminal);
  let kept: KeptRun<Run> = { run, campaign, plan, isShrunk: false };
  if (shouldShrink) {
    const { shrinkRun } = await import("./shrink_run.ts");
    kept = await shrinkRun(kept, terminal);
  }
  if (save !== undefined) {
    const { saveRun } = await import("./save_run.ts");
    await saveRun(save, kept, terminal);
  }
  await kept.plan.writeArtifacts(kept, terminal);
}
