/**
 * Runs `mpcomm lab --inventory`: the same experiment as on one machine, but each process runs on
 * its own host.
 */

import { formatAddress } from "../../base/address.ts";
import { plural } from "../../base/plural.ts";
import { EXIT_FAILURE } from "../../cli/exit_codes.ts";
import { formatLabTerminal, RELAY_VARIABLE } from "../../cli/lab_relay.ts";
import { chooseLabSecret } from "../../cli/secret_option.ts";
import { catchSignals, type Signals } from "../../cli/signals.ts";
import type { Terminal } from "../../cli/terminal/terminal.ts";
import { resolveSocketOptions } from "../../cli/udp_option.ts";
import { checkSenders } from "../../compare/cli/experiment_options.ts";
import { checkFaults } from "../../multicast/cli/fault_options.ts";
import { resolveSequencer } from "../../multicast/cli/sequencer_option.ts";
import { announceReport } from "../../report/cli/write_report.ts";
import { LabProcesses, type OutputReader } from "../host/lab_processes.ts";
import { remotePath } from "../host/remote_executable.ts";
import { checkNetwork } from "./check/check_hosts.ts";
import { Executables } from "./inventory/executables.ts";
import { forEachHost, printFailures } from "./inventory/host_failures.ts";
import { type Inventory, readInventory } from "./inventory/inventory_file.ts";
import { describeExperiment, startManager, startPeers } from "./inventory/inventory_group.ts";
import { LabHosts } from "./inventory/lab_hosts.ts";
import { resolveAliases } from "./inventory/ssh_aliases.ts";
import { SupervisedHosts } from "./inventory/supervised_hosts.ts";
import {
  acceptsEnter,
  compareArgs,
  countCrashes,
  labEnvironment,
  type ResolvedLabOptions,
  resolveLabOptions,
  runExperiment,
  untilEnter,
} from "./lab_experiment.ts";
import type { LabOptions } from "./lab_options.ts";
import { checkForward, checkLiveAddress, forwardLivePage } from "./relay/live_forward.ts";
import { ReceivedFiles } from "./relay/received_files.ts";
import { readRelay, type RelayTargets } from "./relay/relay_reader.ts";

/** Runs the experiment, and returns the exit code. */
export async function runInventoryLab(
  rawOptions: LabOptions,
  inventoryPath: string,
  terminal: Terminal,
): Promise<number> {
  const inventory = await readInventory(
    inventoryPath,
    rawOptions.topology,
    (text) => terminal.warn(text),
  );
  checkSenders(rawOptions.senders, inventory.peers.length);
  resolveSequencer(rawOptions.sequencer, inventory.peers);
  resolveSocketOptions(rawOptions);
  checkFaults(rawOptions, inventory.peers.length);
  await checkLiveAddress(rawOptions.liveListen);
  const options = await resolveLabOptions(rawOptions, inventory.peers.length, terminal);
  const executables = await Executables.find(options.executables);
  const secret = await chooseLabSecret(options);
  const isInteractive = await acceptsEnter(options, terminal);
  const locationPhrase = `on the ${
    plural(inventory.hosts.length, "host")
  } of an inventory, started through ssh`;
  const processes = new LabProcesses(
    labEnvironment(options, isInteractive, locationPhrase, inventory.file),
  );
  const killAll = () => {
    processes.kill();
    labHosts.kill();
  };
  using signals = catchSignals({ terminal, onForcedExit: killAll });
  signals.stop.addEventListener("abort", () => terminal.print("Stopping"), { once: true });
  await using labHosts = new LabHosts(options, terminal, signals.stop);
  const supervisedHosts = new SupervisedHosts(labHosts, secret, terminal, signals.stop);
  const lab = new InventoryLab(options, {
    labHosts,
    supervisedHosts,
    processes,
    signals,
    isInteractive,
  }, terminal);
  try {
    terminal.print(describeExperiment(options, inventory));
    return await lab.run(inventory, executables);
  } catch (error) {
    // If the user stops the lab before the run has started, the current step fails. Don't report
    // that failure.
    if (signals.stop.aborted && !lab.hasStarted) return signals.exitCode(EXIT_FAILURE);
    printFailures(error, terminal);
    return signals.exitCode(EXIT_FAILURE);
  } finally {
    await processes.stopAll();
    await supervisedHosts.close();
  }
}

interface LabContext {
  readonly labHosts: LabHosts;
  readonly supervisedHosts: SupervisedHosts;
  readonly processes: LabProcesses;
  readonly signals: Signals;
  /** Whether the user can press Enter. */
  readonly isInteractive: boolean;
}

class InventoryLab {
  readonly #options: ResolvedLabOptions;
  readonly #context: LabContext;
  readonly #terminal: Terminal;
  /** Whether the run has started, in which case there may be results. */
  hasStarted = false;

  constructor(options: ResolvedLabOptions, context: LabContext, terminal: Terminal) {
    this.#options = options;
    this.#context = context;
    this.#terminal = terminal;
  }

  /** Returns the exit code. */
  async run(unresolvedInventory: Inventory, executables: Executables): Promise<number> {
    const { labHosts, supervisedHosts, processes, signals } = this.#context;
    const { live } = this.#options;
    await labHosts.open();
    const inventory = await resolveAliases(unresolvedInventory, labHosts);
    const { hosts, compare } = inventory;
    await labHosts.prepare(
      hosts,
      executables,
      (host, ssh, executable) =>
        supervisedHosts.createLauncher(host, ssh, remotePath(ssh, executable)),
    );
    const installedHosts = new Map(hosts.map((host) => [host, labHosts.getReadyHost(host)]));
    await checkNetwork(inventory, installedHosts, signals.stop, this.#terminal);
    if (signals.stop.aborted) return signals.exitCode(0);
    await startManager(inventory, labHosts, processes);
    const startAllPeers = () =>
      startPeers(
        inventory,
        { ...this.#options, countCrashes: (process) => countCrashes(this.#options, process) },
        labHosts,
        processes,
        this.#terminal,
      );
    return await runExperiment(live, signals, startAllPeers, async (onStartSignal) => {
      let exitCode = EXIT_FAILURE;
      this.hasStarted = true;
      await forEachHost([compare], async () => {
        exitCode = await this.#runCompare(inventory, onStartSignal);
      });
      return exitCode;
    });
  }

  /** Runs the comparison server to completion, and writes the files that it sends. */
  async #runCompare(
    { manager: { manager }, compare, peers }: Inventory,
    onStartSignal: () => void,
  ): Promise<number> {
    const { labHosts, supervisedHosts, processes, signals: { stop }, isInteractive } =
      this.#context;
    const { ssh, launcher } = labHosts.getReadyHost(compare);
    const { live, liveListen } = this.#options;
    const pageAddress = live ? await forwardLivePage(ssh.ports, liveListen?.port ?? 0) : undefined;
    if (pageAddress !== undefined) supervisedHosts.recordForwardedPort(compare, pageAddress.port);
    // Name the peers explicitly: peers of an earlier manager at the same address may have
    // registered too.
    const names = peers.map(({ name }) => name);
    const options = { ...this.#options, names, liveListen: pageAddress };
    const args = compareArgs(options, formatAddress(manager), this.#terminal);
    using files = new ReceivedFiles(
      this.#options,
      (report) => announceReport(report, this.#terminal),
    );
    const onLive = async () => await checkForward(pageAddress!.port);
    const targets: RelayTargets = {
      terminal: this.#terminal,
      files,
      onStartSignal,
      onLive,
    };
    const reader: OutputReader = (stdout, onActivity) => readRelay(stdout, targets, onActivity);
    const { isStdoutTerminal, isStderrTerminal, width } = this.#terminal;
    const display = { stdout: isStdoutTerminal, stderr: isStderrTerminal, columns: width };
    const exitCode = await processes.relayToCompletion(args, reader, {
      signal: stop,
      enter: isInteractive ? untilEnter(this.#terminal, stop) : null,
      launcher,
      environment: {
        [RELAY_VARIABLE]: formatLabTerminal(display),
        ...(Deno.noColor ? { NO_COLOR: "1" } : {}),
      },
    });
    if (files.failure === null) return exitCode;
    this.#terminal.error(files.failure);
    return EXIT_FAILURE;
  }
}
