/** The options of `simulate tokenring`. */

import { merge, object } from "@optique/core/constructs";
import type { InferValue } from "@optique/core/parser";
import { outputOptions } from "../../cli/options.ts";
import { campaignOptions } from "../../simulation/cli/campaign_options.ts";
import { knobOptions, KnobSet } from "../../simulation/cli/knobs.ts";
import { settingDefaults } from "../../simulation/simulator/knob.ts";
import { RING_BUGS } from "../simulator/ring_bugs.ts";
import { NO_RING_FAULTS, RING_FAULT_KNOBS } from "../simulator/ring_faults.ts";
import {
  RING_LOAD_KNOBS,
  RING_PHASE_KNOBS,
  type RingSimulationOptions,
} from "../simulator/ring_simulation_options.ts";

export const parser = merge(
  object("Campaign", campaignOptions(RING_BUGS)),
  object("Ring and load", knobOptions(RING_LOAD_KNOBS)),
  object("Faults", knobOptions({ ...RING_FAULT_KNOBS, ...RING_PHASE_KNOBS })),
  outputOptions,
);

export type SimulateTokenringOptions = InferValue<typeof parser>;

export const RING_KNOBS = new KnobSet<RingSimulationOptions>(
  RING_LOAD_KNOBS,
  RING_FAULT_KNOBS,
  RING_PHASE_KNOBS,
);

/** The knobs that determine the size of a run, with the smallest value that shrinking tries. */
export const RING_SHRINK_MINIMUMS = {
  "--peers": 2,
  "--users": 1,
  "--fault-period": 100,
  "--load": 0,
};

/** Returns the options of a run in which every knob has its default value. */
export function defaultRingRun(seed: number): RingSimulationOptions {
  return {
    seed,
    ...settingDefaults(RING_LOAD_KNOBS),
    ...settingDefaults(RING_PHASE_KNOBS),
    faults: NO_RING_FAULTS,
  };
}
