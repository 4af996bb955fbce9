/** The options of `simulate persistent`. */

import { merge, object } from "@optique/core/constructs";
import type { InferValue } from "@optique/core/parser";
import { outputOptions } from "../../cli/options.ts";
import { campaignOptions } from "../../simulation/cli/campaign_options.ts";
import { knobOptions } from "../../simulation/cli/knob_options.ts";
import { PERSISTENT_BUGS } from "../simulator/persistent_bugs.ts";
import {
  PERSISTENT_FAULT_KNOBS,
  PERSISTENT_LOAD_KNOBS,
  PERSISTENT_PLAN_KNOBS,
} from "../simulator/persistent_simulation_options.ts";
import { REPLICATION_KNOBS } from "../simulator/replication/replication_options.ts";

export const parser = merge(
  object("Campaign", campaignOptions(PERSISTENT_BUGS)),
  object("Members and load", knobOptions(PERSISTENT_LOAD_KNOBS)),
  object("Faults", knobOptions(PERSISTENT_FAULT_KNOBS)),
  object("Links and planned events", knobOptions(PERSISTENT_PLAN_KNOBS)),
  object("Several coordinators", knobOptions(REPLICATION_KNOBS)),
  outputOptions,
);

export type SimulatePersistentOptions = InferValue<typeof parser>;

/** The knobs that determine the size of a run, with the smallest value that shrinking tries. */
export const PERSISTENT_SHRINK_MINIMUMS = { "--peers": 1, "--messages": 1, "--payload": 0 };
