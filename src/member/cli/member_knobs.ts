/** The options of `simulate member`. */

import { merge, object } from "@optique/core/constructs";
import type { InferValue } from "@optique/core/parser";
import { UsageError } from "../../cli/exit_codes.ts";
import { outputOptions, toggle } from "../../cli/options.ts";
import { campaignOptions } from "../../simulation/cli/campaign_options.ts";
import type { BugDescription } from "../../simulation/cli/campaign_plan.ts";
import { knobOptions } from "../../simulation/cli/knob_options.ts";
import { KnobSet } from "../../simulation/cli/knobs.ts";
import { DURABLE_BUGS } from "../simulator/durable/durable_bugs.ts";
import {
  DISK_KNOBS,
  DURABLE_KNOBS,
  type DurableSimulationOptions,
} from "../simulator/durable/durable_options.ts";
import { MEMBER_BUGS } from "../simulator/member_bugs.ts";
import {
  MEMBER_FAULT_KNOBS,
  MEMBER_LOAD_KNOBS,
  MEMBER_PLAN_KNOBS,
  type MemberSimulationOptions,
} from "../simulator/member_options.ts";

export const ALL_MEMBER_BUGS: ReadonlyMap<string, BugDescription> = new Map<string, BugDescription>(
  [...MEMBER_BUGS, ...DURABLE_BUGS],
);

export const parser = merge(
  object("Campaign", {
    ...campaignOptions(ALL_MEMBER_BUGS),
    seconds: toggle(["--timeline"], "Print the events of the run that --save writes"),
  }),
  object("Group and load", knobOptions(MEMBER_LOAD_KNOBS)),
  object("Faults", knobOptions(MEMBER_FAULT_KNOBS)),
  object("Planned events", knobOptions(MEMBER_PLAN_KNOBS)),
  object("Durable groups", {
    durable: toggle(
      ["--durable"],
      "Simulate a durable group, as with 'mpcomm member --data'; the options below and the bugs " +
        "of durable groups imply it",
    ),
    ...knobOptions(DISK_KNOBS),
  }),
  outputOptions,
);

export type SimulateMemberOptions = InferValue<typeof parser>;

export const MEMBER_KNOBS = new KnobSet<MemberSimulationOptions>(
  MEMBER_LOAD_KNOBS,
  MEMBER_FAULT_KNOBS,
  MEMBER_PLAN_KNOBS,
);

export const DURABLE_KNOB_SET = new KnobSet<DurableSimulationOptions>(DURABLE_KNOBS);

/** Whether the options ask for a durable group. */
export function isDurable(options: SimulateMemberOptions): boolean {
  return options.durable || DURABLE_BUGS.has(options.bug ?? "") ||
    Object.values(DISK_KNOBS).some(({ flag }) => options[flag] !== undefined);
}

/** @throws {UsageError} if a durable group is combined with an option that it doesn't have. */
export function checkDurableOptions(options: SimulateMemberOptions): void {
  if (!isDurable(options)) return;
  const [flag] = MEMBER_KNOBS.toArgs({ ...options, ...DURABLE_KNOB_SET.unsetAll() });
  if (flag !== undefined) {
    throw new UsageError(`${flag} doesn't apply to a durable group (--durable)`);
  }
  if (MEMBER_BUGS.has(options.bug ?? "")) {
    throw new UsageError(`--bug ${options.bug} doesn't apply to a durable group (--durable)`);
  }
}

/** The knobs that determine the size of a run, with the smallest value that shrinking tries. */
export const MEMBER_SHRINK_MINIMUMS = { "--peers": 1, "--fault-period": 1000 };
