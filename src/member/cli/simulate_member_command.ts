/** `mpcomm simulate member`: simulates a group of `mpcomm member` processes. */

import type { Command } from "../../cli/command.ts";
import { checkSequencerOrder } from "../../multicast/cli/sequencer_option.ts";
import {
  CAMPAIGN_SHORT_HELP,
  campaignHelpParagraphs,
  runSimulateCommand,
} from "../../simulation/cli/campaign_options.ts";
import type { CampaignPlan } from "../../simulation/cli/campaign_plan.ts";
import type { FinishedRun } from "../../simulation/cli/finished_run.ts";
import { checkDelays } from "../../simulation/cli/knobs.ts";
import {
  ALL_MEMBER_BUGS,
  checkDurableOptions,
  isDurable,
  parser,
  type SimulateMemberOptions,
} from "./member_knobs.ts";
import { checkMemberPlan } from "./simulated_run.ts";

export const command: Command<SimulateMemberOptions> = {
  usage: ["simulate member [OPTIONS]", "simulate member --bug list"],
  description: [
    "Runs the protocol of 'mpcomm member' and the manager's registry in virtual time, with the " +
    "faults that operators encounter: firewalls that drop or reject, crashes, leaves, slow state " +
    "transfers, members replaced while they still run, changed machines files, restarted " +
    "managers, and wrong removals. Every run is checked. A group name must have one sequence of " +
    "messages, and no delivered message may be undone without an error. After everything has " +
    "healed, all members must converge on one view, without an operator if a majority has " +
    "survived.",
    "With --durable, it runs durable groups on disks that lose unsynced writes, fill up, rot and " +
    "vanish, with power cuts of all machines. What any program has read must keep its position, " +
    "and any majority must resume by itself.",
    ...campaignHelpParagraphs("group"),
  ],
  parser,
  examples: {
    "simulate member --swarm --runs 1000": "a thousand runs with random groups, loads and faults",
    "simulate member --durable --runs 1000": "the same for durable groups",
    "simulate member --bug refusal-is-proof": "see a bug being caught",
    "simulate member --peers 5 --partitions 2 --rejects 100% --seed 7 --timeline":
      "show how five members behave behind rejecting firewalls",
    "simulate member --crash 2@1s --restart 2@3s --cut 0/1,2@5s-8s --timeline":
      "crash c, restart it, and then cut a off",
  },
  shortHelp: {
    description: [
      "Runs the protocol of 'mpcomm member' in virtual time, injects the faults that operators " +
      "encounter, and checks every run. Each seed determines its own group, load and faults, " +
      "unless you give options for them; add --swarm to combine both. Exit code 3: a promised " +
      "property was violated.",
    ],
    options: [
      ...CAMPAIGN_SHORT_HELP,
      "--timeline",
      ["--durable", "Simulate a durable group, with disk faults and power cuts"],
      "--peers",
      "--discovery",
      "--loss",
      "--partitions",
      "--crashes",
    ],
  },
  check(options) {
    checkDelays(options);
    checkDurableOptions(options);
    checkMemberPlan(options);
    checkSequencerOrder(options["--sequencer"], [options["--order"] ?? "lamport"]);
  },
  async run(options, terminal) {
    return await runSimulateCommand(command, ALL_MEMBER_BUGS, options, terminal, loadPlan);
  },
};

async function loadPlan(options: SimulateMemberOptions): Promise<CampaignPlan<FinishedRun>> {
  if (isDurable(options)) {
    const { planDurableCampaign } = await import("./durable_campaign.ts");
    return planDurableCampaign(options);
  }
  const { planMemberCampaign } = await import("./member_campaign.ts");
  return planMemberCampaign(options);
}
