/** Runs `mpcomm deploy`. */

import { formatAddress } from "../../../base/address.ts";
import { EXIT_FAILURE } from "../../../cli/exit_codes.ts";
import { catchSignals } from "../../../cli/signals.ts";
import type { Terminal } from "../../../cli/terminal/terminal.ts";
import { resolveSocketOptions } from "../../../cli/udp_option.ts";
import { checkSenders } from "../../../compare/cli/experiment_options.ts";
import { checkSequencerOrder, resolveSequencer } from "../../../multicast/cli/sequencer_option.ts";
import { makeOutputFolder } from "../../../report/cli/write_report.ts";
import { createClaim } from "../../host/deploy/claims.ts";
import type { DeployOptions } from "../deploy_options.ts";
import { Executables } from "../inventory/executables.ts";
import { printFailures } from "../inventory/host_failures.ts";
import { readInventory } from "../inventory/inventory_file.ts";
import { LabHosts } from "../inventory/lab_hosts.ts";
import { Deployment } from "./deployment.ts";
import { DeploymentHosts } from "./deployment_hosts.ts";

/** Runs the {@linkcode Deployment} method named by the verb, and returns the exit code. */
export async function runDeploy(options: DeployOptions, terminal: Terminal): Promise<number> {
  const { verb, results } = options;
  const inventory = await readInventory(options.inventory, options.topology, terminal);
  checkSenders(options.senders, inventory.peers.length);
  checkSequencerOrder(options.sequencer, options.order);
  resolveSequencer(options.sequencer, inventory.peers);
  resolveSocketOptions(options);
  if (verb === "run" && options.udp !== undefined) {
    terminal.warn('--udp has no effect on "run": the peers keep the mode that "up" gave them');
  }
  if (["all", "run", "fetch", "stop"].includes(verb)) {
    await makeOutputFolder(results, "--out", terminal);
  }
  const executables = ["all", "up", "check", "install"].includes(verb)
    ? await Executables.find(options.executables)
    : null;
  using signals = catchSignals({ terminal });
  await using labHosts = new LabHosts(options, terminal, signals.stop);
  signals.stop.addEventListener("abort", () => labHosts.kill());
  const { file, hosts, manager } = inventory;
  const hostsJson = JSON.stringify(
    hosts.map((host) => ({ ...host, roles: [...host.roles], line: 0 })),
  );
  const claim = await createClaim(file, hostsJson, formatAddress(manager.manager));
  const deploymentHosts = new DeploymentHosts(inventory, claim, options.force, labHosts, terminal);
  const deployment = new Deployment(options, deploymentHosts, executables, labHosts, terminal);
  try {
    await labHosts.open();
    if (verb === "run" || verb === "stop" || verb === "fetch") return await deployment.runs[verb]();
    return await deployment[verb]();
  } catch (error) {
    if (signals.stop.aborted) {
      const hint = verb === "install" ? "" : ' ("stop" ends a run, "down" removes everything)';
      terminal.error(`interrupted: run the same command again to continue${hint}`);
      return signals.exitCode(EXIT_FAILURE);
    }
    printFailures(error, terminal);
    return EXIT_FAILURE;
  }
}
