/** The options of `simulate member`. */

import { merge, object } from "@optique/core/constructs";
import type { InferValue } from "@optique/core/parser";
import { outputOptions, toggle } from "../../cli/options.ts";
import { campaignOptions } from "../../simulation/cli/campaign_options.ts";
import { knobOptions, KnobSet } from "../../simulation/cli/knobs.ts";
import { MEMBER_BUGS } from "../simulator/member_bugs.ts";
import {
  MEMBER_FAULT_KNOBS,
  MEMBER_LOAD_KNOBS,
  type MemberSimulationOptions,
} from "../simulator/member_options.ts";

export const parser = merge(
  object("Campaign", {
    ...campaignOptions(MEMBER_BUGS),
    seconds: toggle(["--timeline"], "Print the events of the run that --save writes"),
  }),
  object("Group and load", knobOptions(MEMBER_LOAD_KNOBS)),
  object("Faults", knobOptions(MEMBER_FAULT_KNOBS)),
  outputOptions,
);

export type SimulateMemberOptions = InferValue<typeof parser>;

export const MEMBER_KNOBS = new KnobSet<MemberSimulationOptions>(
  MEMBER_LOAD_KNOBS,
  MEMBER_FAULT_KNOBS,
);

/** The knobs that determine the size of a run, with the smallest value that shrinking tries. */
export const MEMBER_SHRINK_MINIMUMS = { "--peers": 1, "--fault-period": 1000 };
