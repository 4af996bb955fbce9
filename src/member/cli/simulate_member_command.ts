/**
 * `mpcomm simulate member`: a group of programs in a simulated world.
 *
 * @module
 */

import { merge, object } from "@optique/core/constructs";
import type { InferValue } from "@optique/core/parser";
import type { Command } from "../../core/cli/command.ts";
import { outputOptions, toggle } from "../../core/cli/options.ts";
import {
  campaignNotes,
  campaignOptions,
  checkDelays,
  explainOrRun,
} from "../../simulation/cli/campaign_options.ts";
import { knobOptions } from "../../simulation/cli/knobs.ts";
import { MEMBER_BUGS } from "../simulator/member_bugs.ts";
import { plainMemberRun } from "../simulator/member_swarm.ts";
import { MEMBER_FAULT_KNOBS, MEMBER_LOAD_KNOBS } from "./member_knobs.ts";

const parser = merge(
  object("Campaign", {
    ...campaignOptions(MEMBER_BUGS),
    seconds: toggle(["--timeline"], "Print what happened in the run that --save keeps"),
  }),
  object("Group and load", knobOptions(MEMBER_LOAD_KNOBS, plainMemberRun(0))),
  object("Faults", knobOptions(MEMBER_FAULT_KNOBS, plainMemberRun(0))),
  outputOptions,
);

/** The options of `mpcomm simulate member`. */
export type SimulateMemberOptions = InferValue<typeof parser>;

export const command: Command<SimulateMemberOptions> = {
  usage: ["simulate member [OPTIONS]", "simulate member --bug list"],
  description: [
    "Runs the protocol of 'mpcomm member' and the manager's registry in virtual time, with what " +
    "operators meet: firewalls that drop or reject, crashes, leaves, slow state transfers, " +
    "members replaced while they still run, changed members files, restarted managers, and " +
    "wrong removals. Every run is judged. A group name must have one sequence of messages, and " +
    "nothing that was delivered may be undone without an error. After everything has healed, all " +
    "members must come together, without an operator if a majority has survived.",
    ...campaignNotes("group"),
  ],
  parser,
  examples: {
    "simulate member --swarm --runs 1000": "a thousand groups, loads and faults",
    "simulate member --bug refusal-is-proof": "see a bug being caught",
    "simulate member --peers 5 --partitions 2 --rejecting 100% --seed 7 --timeline":
      "what five members do behind firewalls that reject",
  },
  check: checkDelays,
  async run(options, terminal) {
    return await explainOrRun(command, MEMBER_BUGS, options, terminal, async (options) => {
      const { planMembers } = await import("./member_campaign.ts");
      return planMembers(options);
    });
  },
};
