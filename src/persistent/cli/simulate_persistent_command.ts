/** `mpcomm simulate persistent`: simulates persistent multicast. */

import type { Command } from "../../cli/command.ts";
import {
  CAMPAIGN_SHORT_HELP,
  campaignHelpParagraphs,
  runSimulateCommand,
} from "../../simulation/cli/campaign_options.ts";
import { checkDelays } from "../../simulation/cli/knobs.ts";
import { PERSISTENT_BUGS } from "../simulator/persistent_bugs.ts";
import { parser, type SimulatePersistentOptions } from "./persistent_knobs.ts";
import { checkPersistentPlan } from "./persistent_run.ts";

export const command: Command<SimulatePersistentOptions> = {
  usage: ["simulate persistent [OPTIONS]", "simulate persistent --bug list"],
  description: [
    "Runs the same coordinator and participants as over sockets, but in virtual time, and with " +
    "faults drawn from a seed: crashes between any two steps, lost connections, late and " +
    "repeated requests, restores, deleted messages, full disks, and clocks that are changed. " +
    "Every run is checked against the td rule. While there are faults, no log may contain an " +
    "incorrect entry. After everything has healed, every online member must have all the " +
    "messages that it was promised.",
    "With --coordinators or --servers, and in some --swarm runs, the store is on servers that " +
    "crash, lag and lose calls, and the leadership moves between coordinators.",
    ...campaignHelpParagraphs("members"),
  ],
  parser,
  examples: {
    "simulate persistent --swarm --runs 1000":
      "a thousand runs with varied groups, loads and faults",
    "simulate persistent --bug online-before-replay": "see a bug being caught",
    "simulate persistent --td 2s --coordinator-crashes 20 --clock-step-max 10s --seed 7":
      "a group whose coordinator keeps crashing",
    "simulate persistent --td 1s --offline 1@1s-3s --crash 3@2s --restart 3@2.5s":
      "B returns after td, and the coordinator crashes meanwhile",
    "simulate persistent --swarm --coordinators 3 --servers 3 --runs 100":
      "three coordinators on three servers, under all faults",
  },
  shortHelp: {
    description: [
      "Runs coordinators and participants in virtual time, injects faults, and checks every run " +
      "against the td rule. Each seed determines its own members, load and faults, unless you " +
      "give options for them; add --swarm to combine both. Exit code 3: a promised property was " +
      "violated.",
    ],
    options: [
      ...CAMPAIGN_SHORT_HELP,
      "--peers",
      "--td",
      "--messages",
      "--participant-crashes",
      ["--coordinator-crashes", "How often the coordinator crashes"],
      "--coordinators",
    ],
  },
  check(options) {
    checkDelays(options);
    checkPersistentPlan(options, PERSISTENT_BUGS.get(options.bug ?? "") ?? null);
  },
  async run(options, terminal) {
    return await runSimulateCommand(
      command,
      PERSISTENT_BUGS,
      options,
      terminal,
      async (options) => {
        const { planPersistentCampaign } = await import("./persistent_campaign.ts");
        return planPersistentCampaign(options);
      },
    );
  },
};
