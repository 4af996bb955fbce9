/**
 * Runs `mpcomm lab --inventory`: the steps `up`, `run` and `down` of a deployment, in a temporary
 * folder on each host.
 */

import { EXIT_FAILURE } from "../../cli/exit_codes.ts";
import { chooseLabSecret } from "../../cli/secret_option.ts";
import { catchSignals } from "../../cli/signals.ts";
import type { Terminal } from "../../cli/terminal/terminal.ts";
import { resolveSocketOptions } from "../../cli/udp_option.ts";
import { checkSenders } from "../../compare/cli/experiment_options.ts";
import { checkFaults } from "../../multicast/cli/fault_options.ts";
import { resolveSequencer } from "../../multicast/cli/sequencer_option.ts";
import { findCommand } from "../../os/find_command.ts";
import { checkNetwork } from "./check/check_hosts.ts";
import { Executables } from "./inventory/executables.ts";
import { printFailures } from "./inventory/host_failures.ts";
import { readInventory } from "./inventory/inventory_file.ts";
import {
  describeExperiment,
  InventoryGroup,
  type StartOptions,
} from "./inventory/inventory_group.ts";
import { LabHosts } from "./inventory/lab_hosts.ts";
import { checkLiveAddress } from "./inventory/live_forward.ts";
import { RemoteRun } from "./inventory/remote_run.ts";
import { resolveAliases } from "./inventory/ssh_aliases.ts";
import { TemporaryDeployment } from "./inventory/temporary_deployment.ts";
import { countCrashes, resolveLabOptions, runExperiment } from "./lab_experiment.ts";
import type { LabOptions } from "./lab_options.ts";

/** Runs the experiment, and returns the exit code. */
export async function runInventoryLab(
  rawOptions: LabOptions,
  inventoryPath: string,
  terminal: Terminal,
): Promise<number> {
  const inventory = await readInventory(inventoryPath, rawOptions.topology, terminal);
  checkSenders(rawOptions.senders, inventory.peers.length);
  resolveSequencer(rawOptions.sequencer, inventory.peers);
  resolveSocketOptions(rawOptions);
  checkFaults(rawOptions, inventory.peers.length);
  await checkLiveAddress(rawOptions.liveListen);
  const options = await resolveLabOptions(rawOptions, inventory.peers.length, terminal);
  const executables = await Executables.find(options.executables);
  const secret = await chooseLabSecret(options);
  // Fail now rather than when the results are fetched.
  if (options.out !== undefined || options.report !== undefined) {
    await findCommand("tar").catch(() => {
      throw new Error("tar isn't installed on this machine, and is needed to fetch the results");
    });
  }
  let run: RemoteRun | undefined;
  const onForcedExit = () => {
    run?.warnIfUnfetched();
    labHosts.kill();
  };
  using signals = catchSignals({ terminal, onForcedExit });
  const { stop } = signals;
  stop.addEventListener("abort", () => terminal.print("Stopping"), { once: true });
  await using labHosts: LabHosts = new LabHosts(options, terminal, stop);
  await using deployment = new TemporaryDeployment(labHosts, terminal);
  try {
    terminal.print(describeExperiment(options, inventory));
    await labHosts.open();
    const resolved = await resolveAliases(inventory, labHosts);
    const { hosts } = resolved;
    const installedHosts = await labHosts.prepare(hosts, executables);
    await checkNetwork(resolved, installedHosts, stop, terminal);
    if (stop.aborted) return signals.exitCode(0);
    await deployment.create(hosts);
    const group = new InventoryGroup(resolved, deployment, labHosts, {
      secret,
      isRunInProgress: false,
    });
    await group.startManager();
    const peerOptions: StartOptions = {
      ...options,
      countCrashes: (process) => countCrashes(options, process),
    };
    const startPeers = () => group.startPeers(peerOptions, terminal);
    const exitCode = await runExperiment(options.live, signals, startPeers, (onStartSignal) => {
      run = new RemoteRun(options, resolved, deployment, terminal);
      return run.run(secret, stop, onStartSignal);
    });
    await group.reportFailedRestarts(peerOptions, terminal);
    return exitCode;
  } catch (error) {
    // If the user stops the lab before the run has started, the current step fails. Don't report
    // that failure.
    if (!stop.aborted || run !== undefined) printFailures(error, terminal);
    return signals.exitCode(EXIT_FAILURE);
  }
}
