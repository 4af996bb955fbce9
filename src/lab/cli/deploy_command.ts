/** `mpcomm deploy`: a remote experiment that keeps running while this machine is disconnected. */

import type { Command } from "../../cli/command.ts";
import { UsageError } from "../../cli/exit_codes.ts";
import { refuseOnWindows } from "../../cli/windows.ts";
import { type DeployOptions, deployOptions, VERBS } from "./deploy_options.ts";

export const command: Command<DeployOptions> = {
  usage: ["deploy [VERB] --inventory FILE [OPTIONS]", "deploy logs [HOST] ..."],
  description: [
    "Runs an experiment on the hosts of an inventory, through ssh. The processes stay on the " +
    "hosts, and a run continues even if this machine is switched off. After an interruption, " +
    "the same command continues where it stopped.",
    "Only the processes of the deployment can take part. Their hosts store the group's secret in " +
    "~/mpcomm-deploy/run, in files such as manager.secret.",
    ...Object.entries(VERBS).map(([verb, description]) => `${verb}: ${description}`),
    "Exit code 3: a promised property was violated.",
  ],
  parser: deployOptions,
  examples: {
    "deploy --inventory hosts.txt --order none,lamport":
      "set everything up, run, fetch the results, and clean up",
    "deploy install --inventory hosts.txt": "prepare the hosts for the five assignments",
    "deploy up --inventory hosts.txt --wait 120s":
      "wait up to two minutes for machines that are starting",
    "deploy run --inventory hosts.txt --order causal":
      "run one experiment on hosts that are already set up",
    "deploy logs tokyo --inventory hosts.txt": "the output of one host",
  },
  shortHelp: {
    description: [
      "Runs an experiment on the hosts of an inventory, through ssh. A run continues even if " +
      "this machine is switched off. After an interruption, the same command continues where it " +
      "stopped.",
      "VERB is all (the default: up, run, down), check, up, run, status, logs, fetch, stop, " +
      "down or install.",
    ],
    options: [
      "--inventory",
      "--out",
      "--messages",
      "--order",
      "--wait",
      "--ssh-config",
      "--accept-new-host-keys",
    ],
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
