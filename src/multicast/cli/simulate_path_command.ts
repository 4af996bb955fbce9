/** `mpcomm simulate path`: simulates congestion control on a bottleneck path. */

import type { Command } from "../../cli/command.ts";
import { CAMPAIGN_SHORT_HELP, runSimulateCommand } from "../../simulation/cli/campaign_options.ts";
import { PATH_BUGS } from "../simulator/path_bugs.ts";
import { parser, type SimulatePathOptions } from "./path_knobs.ts";

export const command: Command<SimulatePathOptions> = {
  usage: ["simulate path [OPTIONS]", "simulate path --bug list"],
  description: [
    "Shows whether a group fills a path, and how it affects other traffic there. Its processes " +
    "multicast as fast as they can, in virtual time, over links with a rate and a queue.",
  ],
  parser,
  examples: {
    "simulate path --bandwidth 100Mbit --delay 40ms": "how much of this path the group uses",
    "simulate path --bandwidth 100Mbit --delay 40ms --beside tcp":
      "how it shares the path with a TCP connection",
    "simulate path --swarm --runs 50": "fifty random paths",
  },
  shortHelp: {
    options: [
      ...CAMPAIGN_SHORT_HELP,
      "--bandwidth",
      "--delay",
      "--loss",
      "--queue",
      "--beside",
      "--peers",
      "--timeline",
    ],
  },
  async run(options, terminal) {
    return await runSimulateCommand(command, PATH_BUGS, options, terminal, async (options) => {
      const { planPathCampaign } = await import("./path_campaign.ts");
      return planPathCampaign(options);
    });
  },
};
