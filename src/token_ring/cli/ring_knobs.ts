/** The options of `simulate tokenring`. */

import { merge, object } from "@optique/core/constructs";
import type { InferValue } from "@optique/core/parser";
import { outputOptions } from "../../cli/options.ts";
import { campaignOptions } from "../../simulation/cli/campaign_options.ts";
import { knobOptions } from "../../simulation/cli/knob_options.ts";
import { RING_BUGS } from "../simulator/ring_bugs.ts";
import { RING_FAULT_KNOBS } from "../simulator/ring_faults.ts";
import {
  RING_LOAD_KNOBS,
  RING_PHASE_KNOBS,
  RING_PLAN_KNOBS,
} from "../simulator/ring_simulation_options.ts";

export const parser = merge(
  object("Campaign", campaignOptions(RING_BUGS)),
  object("Ring and load", knobOptions(RING_LOAD_KNOBS)),
  object("Faults", knobOptions({ ...RING_FAULT_KNOBS, ...RING_PHASE_KNOBS })),
  object("Planned events", knobOptions(RING_PLAN_KNOBS)),
  outputOptions,
);

export type SimulateTokenringOptions = InferValue<typeof parser>;

/** The knobs that determine the size of a run, with the smallest value that shrinking tries. */
export const RING_SHRINK_MINIMUMS = {
  "--peers": 2,
  "--users": 1,
  "--fault-period": 100,
  "--load": 0,
};
