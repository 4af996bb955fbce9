/** `mpcomm simulate order`: simulates ordered multicast. */

import type { Command } from "../../cli/command.ts";
import { UsageError } from "../../cli/exit_codes.ts";
import {
  CAMPAIGN_SHORT_HELP,
  campaignHelpParagraphs,
  runSimulateCommand,
} from "../../simulation/cli/campaign_options.ts";
import { checkDelays } from "../../simulation/cli/knobs.ts";
import { ORDER_BUGS } from "../simulator/order_bugs.ts";
import { parser, type SimulateOrderOptions } from "./order_knobs.ts";
import { checkFaultPlans } from "./order_run.ts";
import { checkSequencerOrder } from "./sequencer_option.ts";

export const command: Command<SimulateOrderOptions> = {
  usage: ["simulate order [OPTIONS]", "simulate order --bug list"],
  description: [
    "Runs the multicast protocols of the peers in virtual time, with faults drawn from a seed, " +
    "and checks every run. While faults occur, nothing incorrect may be delivered. Then the " +
    "network heals, and every message that is due must be delivered.",
    ...campaignHelpParagraphs("group"),
  ],
  parser,
  examples: {
    "simulate order --swarm --runs 1000": "a thousand runs with random groups, loads and networks",
    "simulate order --order none --swarm --runs 100": "what goes wrong without an order",
    "simulate order --bug no-tie-break --shrink --report run.html":
      "catch a planted bug, and write a report",
    "simulate order --peers 5 --messages 200 --loss 20% --partitions 3 --seed 7":
      "one group on a terrible network",
    "simulate order --bug no-tie-break --shrink": "see a bug being caught",
    "simulate order --peers 5 --messages 200 --crash 2@1s --restart 2@2s": "a crash and a restart",
    "simulate order --topology aws-2020 --peers 9 --pauses 5 --out logs":
      "around the world, keeping the logs",
  },
  shortHelp: {
    exampleCount: 4,
    description: [
      "Runs the multicast protocols in virtual time, injects faults, and checks every run. Each " +
      "seed determines its own group, load and faults, unless you give options for them; add " +
      "--swarm to combine both. Exit code 3: a promised property was violated.",
    ],
    options: [
      ...CAMPAIGN_SHORT_HELP,
      "--order",
      "--peers",
      "--messages",
      "--loss",
      "--partitions",
      ["--crash", "Crashes at given times, such as 2@3s"],
      ["--topology", "Delays between regions: aws-2020, lan or a file"],
    ],
  },
  check(options) {
    const { bug, order: requestedOrder } = options;
    const selectedBug = ORDER_BUGS.get(bug ?? "");
    if (
      selectedBug !== undefined && requestedOrder !== undefined &&
      requestedOrder !== selectedBug.order
    ) {
      throw new UsageError(
        `--bug: ${selectedBug.name} is a bug in ${selectedBug.order}, not in ${requestedOrder}`,
      );
    }
    checkSequencerOrder(options["--sequencer"], [
      requestedOrder ?? selectedBug?.order ?? "lamport",
    ]);
    if (options["--regions"] !== undefined && options.topology !== undefined) {
      throw new UsageError("--regions and --topology both place the processes: give only one");
    }
    checkDelays(options);
    checkFaultPlans(options);
  },
  async run(options, terminal) {
    return await runSimulateCommand(
      command,
      ORDER_BUGS,
      options,
      terminal,
      async (options, topology) => {
        const { OrderPlan } = await import("./order_campaign.ts");
        const plan = await OrderPlan.from(options, topology, (text) => terminal.warn(text));
        if (options.history !== undefined) {
          const { prepareLogFolder } = await import("./protect_logs.ts");
          await prepareLogFolder(options.history, [plan.order], terminal, "--out");
        }
        return plan;
      },
      ["--failure-timeout=none"],
    );
  },
};
