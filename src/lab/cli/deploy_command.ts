/**
 * `mpcomm deploy`: an experiment on other machines that continues while nobody is connected.
 *
 * @module
 */

import { merge, object } from "@optique/core/constructs";
import { text } from "@optique/core/message";
import { withDefault } from "@optique/core/modifiers";
import type { InferValue } from "@optique/core/parser";
import { argument } from "@optique/core/primitives";
import type { Command } from "../../core/cli/command.ts";
import { UsageError } from "../../core/cli/exit_codes.ts";
import {
  defaulted,
  maybeArgument,
  outputOptions,
  required,
  toggle,
} from "../../core/cli/options.ts";
import { orderList } from "../../core/cli/values/order.ts";
import { directory, file } from "../../core/cli/values/path.ts";
import { anyText } from "../../core/cli/values/value_parser.ts";
import { word } from "../../core/cli/values/words.ts";
import { refuseOnWindows } from "../../core/cli/windows.ts";
import { experimentOptions, messageCount } from "../../multicast/cli/experiment_options.ts";
import { hostOptions, networkOptions } from "./lab_command.ts";

/** Each verb, and what it does. */
const VERBS = {
  all: "up, run, down (the default)",
  check: "see whether the hosts are ready and reach each other, and which ports to open",
  up: "copy mpcomm to the hosts, and start the manager and the peers",
  run: "run the experiment, show its output, and fetch its results",
  status: "show what is running on each host",
  logs: "print the processes' output, from all hosts or from one",
  fetch: "fetch the results of the latest run again",
  stop: "stop the current run, and fetch its results so far",
  down: "stop everything, and remove it from the hosts",
};

const VERB = word({
  metavar: "VERB",
  noun: "verb",
  known: Object.keys(VERBS) as (keyof typeof VERBS)[],
});
/** Logs and report always go to the run's own folder. */
const { out: _out, report: _report, ...experiment } = experimentOptions();

const parser = merge(
  object("Arguments", {
    verb: withDefault(argument(VERB, { description: [text("What to do")] }), "all" as const),
    host: maybeArgument(anyText("HOST"), "The host whose output to print"),
  }),
  object("Options", {
    results: defaulted(
      "--results",
      directory(),
      "results",
      "Where to put the results, with a folder for each run",
    ),
    messages: defaulted("--messages", messageCount(), 50, "Messages from each process"),
    order: defaulted(
      "--order",
      orderList(),
      ["none", "lamport"],
      "Orders to run one after the other",
    ),
    ...experiment,
  }),
  object("Emulated network", networkOptions("none")),
  object("Hosts", {
    inventory: required(
      "--inventory",
      file(),
      "The file with the hosts; each line is HOST REGION ROLES",
    ),
    ...hostOptions(),
    force: toggle(
      ["--force"],
      "Also change or remove what other inventories have started on the hosts",
    ),
  }),
  outputOptions,
);

/** The options of `mpcomm deploy`. */
export type DeployOptions = InferValue<typeof parser>;

export const command: Command<DeployOptions> = {
  usage: ["deploy [VERB] --inventory FILE [OPTIONS]", "deploy logs [HOST] ..."],
  description: [
    "Runs an experiment on the hosts of an inventory, through ssh. The processes stay on the " +
    "hosts, and a run continues even if this machine is switched off. After an interruption, " +
    "the same command continues where it stopped.",
    "Only the processes of the deployment can take part. Their hosts keep the group's secret, in " +
    "~/mpcomm-deploy/run/manager.secret and beside it.",
    ...Object.entries(VERBS).map(([verb, does]) => `${verb}: ${does}`),
    "Exit code 3: a promised property was violated.",
  ],
  parser,
  examples: {
    "deploy --inventory hosts.txt --order none,lamport":
      "set everything up, run, fetch the results, and clean up",
    "deploy up --inventory hosts.txt --wait 120s":
      "wait up to two minutes for machines that are starting",
    "deploy run --inventory hosts.txt --order causal": "one of several runs",
    "deploy logs tokyo --inventory hosts.txt": "the output of one host",
  },
  check({ verb, host }) {
    if (host !== undefined && verb !== "logs") {
      throw new UsageError(`${verb} takes no argument, got "${host}"`);
    }
  },
  async run(options, terminal) {
    refuseOnWindows("deploy");
    return await (await import("./deploy/run_deploy.ts")).runDeploy(options, terminal);
  },
};
