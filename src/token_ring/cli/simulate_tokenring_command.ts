/** `mpcomm simulate tokenring`: simulates the token ring and its lock. */

import type { Command } from "../../cli/command.ts";
import {
  CAMPAIGN_SHORT_HELP,
  campaignHelpParagraphs,
  runSimulateCommand,
} from "../../simulation/cli/campaign_options.ts";
import { checkDelays } from "../../simulation/cli/knobs.ts";
import { RING_BUGS } from "../simulator/ring_bugs.ts";
import { parser, type SimulateTokenringOptions } from "./ring_knobs.ts";
import { checkRingOptions } from "./ring_run.ts";

export const command: Command<SimulateTokenringOptions> = {
  usage: ["simulate tokenring [OPTIONS]", "simulate tokenring --bug list"],
  description: [
    "Runs the same nodes as over sockets, but in virtual time, each with its own clock, and with " +
    "faults drawn from a seed: lost, duplicated and late datagrams, partitions, long-lived " +
    "one-way faults, changes of the machines file, and crashes and pauses between any two steps, " +
    "even of the node that holds the lock. Every run is checked. While there are faults, no two " +
    "nodes may ever hold the lock at the same time. After everything has healed, there must be " +
    "one token, and every waiting node must get the lock within one rotation.",
    ...campaignHelpParagraphs("ring"),
  ],
  parser,
  examples: {
    "simulate tokenring --swarm --runs 1000": "a thousand runs with varied rings, loads and faults",
    "simulate tokenring --bug start-twice": "see a bug being caught",
    "simulate tokenring --peers 5 --holder-crashes 20 --fault-period 60s --seed 7":
      "a ring in which the node with the token keeps crashing",
  },
  shortHelp: {
    description: [
      "Runs a token ring in virtual time, injects faults, and checks that no two nodes ever " +
      "hold the lock at the same time. Each seed determines its own ring, load and faults, " +
      "unless you give options for them; add --swarm to combine both. Exit code 3: a promised " +
      "property was violated.",
    ],
    options: [
      ...CAMPAIGN_SHORT_HELP,
      "--peers",
      "--lease",
      "--loss",
      "--partitions",
      "--crashes",
      "--holder-crashes",
      "--pauses",
    ],
  },
  check(options) {
    checkDelays(options);
    checkRingOptions(options);
  },
  async run(options, terminal) {
    return await runSimulateCommand(command, RING_BUGS, options, terminal, async (options) => {
      const { planRingCampaign } = await import("./ring_campaign.ts");
      return planRingCampaign(options);
    });
  },
};
