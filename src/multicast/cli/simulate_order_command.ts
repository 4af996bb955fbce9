/**
 * `mpcomm simulate order`: ordered multicast in a simulated world.
 *
 * @module
 */

import { merge, object } from "@optique/core/constructs";
import { map } from "@optique/core/modifiers";
import type { InferValue } from "@optique/core/parser";
import type { OptionName } from "@optique/core/usage";
import type { ValueParser } from "@optique/core/valueparser";
import type { Command } from "../../core/cli/command.ts";
import { maybe, outputOptions } from "../../core/cli/options.ts";
import { UsageError } from "../../core/cli/exit_codes.ts";
import { order } from "../../core/cli/values/order.ts";
import { directory, file } from "../../core/cli/values/path.ts";
import { topology } from "../../core/cli/values/topology.ts";
import { wordList } from "../../core/cli/values/words.ts";
import type { PlannedFault } from "../../core/protocol/fault_plan.ts";
import { ORDERS } from "../../core/protocol/process.ts";
import { PROMISED_PROPERTIES } from "../../report/run_event.ts";
import {
  campaignNotes,
  campaignOptions,
  checkDelays,
  explainOrRun,
} from "../../simulation/cli/campaign_options.ts";
import { knobOptions } from "../../simulation/cli/knobs.ts";
import { ORDER_BUGS } from "../simulator/order_bugs.ts";
import { several } from "./fault_options.ts";
import { checkPlans, ORDER_FAULT_KNOBS, ORDER_LOAD_KNOBS, plainRun } from "./order_knobs.ts";

const { bug, shrink, save, replay, report: _, ...campaignOfAll } = campaignOptions(ORDER_BUGS);

const campaign = object("Campaign", {
  order: maybe("--order", order(), `The order: ${ORDERS.join(", ")} (default: lamport)`),
  ...campaignOfAll,
  check: maybe(
    "--check",
    wordList({ metavar: "PROPERTY", noun: "property", known: PROMISED_PROPERTIES }),
    "The properties to check, in place of those that the order promises",
  ),
  bug,
  shrink,
  save,
  replay,
  history: maybe(
    "--history",
    directory(),
    "Keep a run's logs as DIR/ORDER/PROCESS.jsonl, for compare --logs: the first run that " +
      "fails (with --shrink, the smaller one), or the last run if none fails",
  ),
  report: maybe(
    "--report",
    file(),
    "Write a page with pictures of the run that --history keeps, and of what the network did " +
      "to it",
  ),
});

/** The options that plan faults, which may be given several times. */
function planOptions() {
  const { "--crash": crash, "--restart": restart, "--stop": stop, "--cut": cut } =
    ORDER_FAULT_KNOBS;
  return {
    "--crash": anyOf("--crash", crash),
    "--restart": anyOf("--restart", restart),
    "--stop": anyOf("--stop", stop),
    "--cut": anyOf("--cut", cut),
  };
}

function anyOf<T extends PlannedFault>(
  name: OptionName,
  [, value, description]: readonly [string, ValueParser<"sync", readonly T[]>, string],
) {
  return map(several(name, value, description), (all) => all.length === 0 ? undefined : all);
}

const parser = merge(
  campaign,
  object("Group and load", knobOptions(ORDER_LOAD_KNOBS, plainRun(0, "lamport"))),
  object("Faults", {
    ...knobOptions(ORDER_FAULT_KNOBS, plainRun(0, "lamport")),
    ...planOptions(),
    topology: maybe(
      "--topology",
      topology(),
      "Delays between regions, which are assigned in turn: aws-2020, lan or a file. The " +
        "delays above are added, and then default to 0ms",
    ),
  }),
  outputOptions,
);

/** The options of `mpcomm simulate order`. */
export type SimulateOrderOptions = InferValue<typeof parser>;

export const command: Command<SimulateOrderOptions> = {
  usage: ["simulate order [OPTIONS]", "simulate order --bug list"],
  description: [
    "Runs the multicast protocols of the peers in virtual time, with faults drawn from a " +
    "seed, and judges every run. While things go wrong, nothing incorrect may be delivered. " +
    "Then the network heals, and everything that is due must be delivered.",
    ...campaignNotes("group"),
  ],
  parser,
  examples: {
    "simulate order --swarm --runs 1000": "a thousand groups, loads and networks",
    "simulate order --order none --swarm --runs 100": "what goes wrong without an order",
    "simulate order --bug no-tie-break --shrink": "watch a mistake being caught",
    "simulate order --peers 5 --messages 200 --loss 20% --partitions 3 --seed 7":
      "one group on a terrible network",
    "simulate order --peers 5 --messages 200 --crash 2@1s --restart 2@2s": "a crash, and a return",
    "simulate order --topology aws-2020 --peers 9 --pauses 5 --history logs":
      "around the world, keeping the logs",
    "simulate order --bug no-tie-break --shrink --report run.html": "a mistake as a picture",
  },
  check(options) {
    const { bug, order: wanted } = options;
    const known = ORDER_BUGS.get(bug ?? "");
    if (known !== undefined && wanted !== undefined && wanted !== known.order) {
      throw new UsageError(`--bug: ${known.name} is a mistake in ${known.order}, not in ${wanted}`);
    }
    checkDelays(options);
    checkPlans(options);
  },
  async run(options, terminal) {
    return await explainOrRun(command, ORDER_BUGS, options, terminal, async (options, topology) => {
      const { OrderPlan } = await import("./order_campaign.ts");
      const plan = await OrderPlan.from(options, topology, (text) => terminal.warn(text));
      if (options.history !== undefined) {
        const { prepareFolder } = await import("./protect_logs.ts");
        await prepareFolder(options.history, [plan.order], terminal, "--history");
      }
      return plan;
    }, ["--patience=none"]);
  },
};
