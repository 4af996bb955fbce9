/**
 * Runs `mpcomm lab --inventory`: the same experiment as on one machine, but each process runs on
 * its own host.
 *
 * @module
 */

import { EXIT_FAILURE } from "../../core/cli/exit_codes.ts";
import { formatShownTerminal, RELAY_VARIABLE } from "../../core/cli/lab_relay.ts";
import { secretLineOf } from "../../core/cli/secret_option.ts";
import { catchSignals, type Signals } from "../../core/cli/signals.ts";
import type { Terminal } from "../../core/cli/terminal/terminal.ts";
import { newSecret } from "../../core/host/secret_file.ts";
import { formatAddress } from "../../core/protocol/address.ts";
import { plural } from "../../core/protocol/plural.ts";
import { checkSenders } from "../../multicast/cli/experiment_options.ts";
import { checkFaults } from "../../multicast/cli/fault_options.ts";
import { tellOfReport } from "../../report/cli/write_report.ts";
import { LabProcesses, type OutputReader } from "../host/lab_processes.ts";
import { remotePath } from "../host/remote_executable.ts";
import { lookAtNetwork } from "./check/check_hosts.ts";
import { Executables } from "./hosts/executables.ts";
import { atEach, tellFailures } from "./hosts/host_failures.ts";
import { resolveAliases } from "./hosts/host_names.ts";
import { type Inventory, readInventory } from "./hosts/inventory_file.ts";
import { introduce, startManager, startPeers } from "./hosts/inventory_group.ts";
import { KeptHosts } from "./hosts/kept_hosts.ts";
import { LabHosts } from "./hosts/lab_hosts.ts";
import type { LabOptions } from "./lab_options.ts";
import {
  compareWords,
  crashesOf,
  type DecidedLab,
  decideLab,
  labEnvironment,
  runExperiment,
  takesEnter,
  untilEnter,
} from "./lab_experiment.ts";
import { checkForward, checkLivePlace, forwardLive } from "./relay/live_forward.ts";
import { ReceivedFiles } from "./relay/received_files.ts";
import { readRelay } from "./relay/relay_reader.ts";

/** Runs the experiment; returns the exit code. */
export async function runInventoryLab(
  given: LabOptions,
  path: string,
  terminal: Terminal,
): Promise<number> {
  const inventory = await readInventory(path, given.topology, (text) => terminal.warn(text));
  checkSenders(given.senders, inventory.peers.length);
  checkFaults(given, inventory.peers.length);
  checkLivePlace(given.liveListen);
  const options = await decideLab(given, inventory.peers.length, terminal);
  const executables = await Executables.find(options.executables);
  const secret = await secretLineOf(options, terminal) ?? newSecret(null);
  const isTyped = await takesEnter(options, terminal);
  const where = `on the ${
    plural(inventory.hosts.length, "host")
  } of an inventory, started through ssh`;
  const processes = new LabProcesses(labEnvironment(options, isTyped, where, inventory.file));
  const killAll = () => {
    processes.kill();
    labHosts.kill();
  };
  using signals = catchSignals({ terminal, onSecond: killAll });
  signals.stop.addEventListener("abort", () => terminal.say("Stopping"), { once: true });
  await using labHosts = new LabHosts(options, terminal, signals.stop);
  const kept = new KeptHosts(labHosts, secret, terminal, signals.stop);
  const lab = new InventoryLab(options, { labHosts, kept, processes, signals, isTyped }, terminal);
  try {
    terminal.say(introduce(options, inventory));
    return await lab.run(inventory, executables);
  } catch (error) {
    // Stopping the lab before the run has begun makes the current step fail.
    if (signals.stop.aborted && !lab.isOn) return signals.exitCode(EXIT_FAILURE);
    tellFailures(error, terminal);
    return signals.exitCode(EXIT_FAILURE);
  } finally {
    await processes.end();
    await kept.close();
  }
}

/** What a lab on other machines works with. */
interface Means {
  readonly labHosts: LabHosts;
  readonly kept: KeptHosts;
  readonly processes: LabProcesses;
  readonly signals: Signals;
  /** Whether the user can press Enter. */
  readonly isTyped: boolean;
}

class InventoryLab {
  readonly #options: DecidedLab;
  readonly #means: Means;
  readonly #terminal: Terminal;
  /** Whether the run has begun, so that it may have results. */
  isOn = false;

  constructor(options: DecidedLab, means: Means, terminal: Terminal) {
    this.#options = options;
    this.#means = means;
    this.#terminal = terminal;
  }

  /** Returns the exit code. */
  async run(given: Inventory, executables: Executables): Promise<number> {
    const { labHosts, kept, processes, signals } = this.#means;
    const { live } = this.#options;
    await labHosts.open();
    const inventory = await resolveAliases(given, labHosts);
    const { hosts, compare } = inventory;
    await labHosts.prepare(
      hosts,
      executables,
      (host, ssh, executable) => kept.place(host, ssh, remotePath(ssh, executable)),
    );
    const places = new Map(hosts.map((host) => [host, labHosts.at(host)]));
    await lookAtNetwork(inventory, places, signals.stop, this.#terminal);
    if (signals.stop.aborted) return signals.exitCode(0);
    await startManager(inventory, labHosts, processes);
    const startAll = () =>
      startPeers(
        inventory,
        { ...this.#options, crashesOf: (process) => crashesOf(this.#options, process) },
        labHosts,
        processes,
        this.#terminal,
      );
    return await runExperiment(live, signals, startAll, async (onRing) => {
      let code = EXIT_FAILURE;
      this.isOn = true;
      await atEach([compare], async () => {
        code = await this.#compare(inventory, onRing);
      });
      return code;
    });
  }

  /** Runs the comparison server until it ends, and writes the files that it sends. */
  async #compare(
    { manager: { manager }, compare, peers }: Inventory,
    onRing: () => void,
  ): Promise<number> {
    const { labHosts, kept, processes, signals: { stop }, isTyped } = this.#means;
    const { ssh, place } = labHosts.at(compare);
    const { live, liveListen } = this.#options;
    const page = live ? await forwardLive(ssh.ports, liveListen?.port ?? 0) : undefined;
    if (page !== undefined) kept.forwards(compare, page.port);
    // Peers from elsewhere may have registered with this manager, if an earlier one had the same
    // address.
    const names = peers.map(({ name }) => name);
    const options = { ...this.#options, names, liveListen: page };
    const args = compareWords(options, formatAddress(manager), this.#terminal);
    using files = new ReceivedFiles(
      this.#options,
      (report) => tellOfReport(report, this.#terminal),
    );
    const onLive = async () => await checkForward(page!.port);
    const targets = { terminal: this.#terminal, files, onRing, onLive };
    const reader: OutputReader = (stdout, onNews) => readRelay(stdout, targets, onNews);
    const { shown, attended, width } = this.#terminal;
    const seen = { stdout: shown, stderr: attended, columns: width };
    const code = await processes.relayToEnd(args, reader, {
      signal: stop,
      enter: isTyped ? untilEnter(this.#terminal, stop) : null,
      place,
      environment: {
        [RELAY_VARIABLE]: formatShownTerminal(seen),
        ...(Deno.noColor ? { NO_COLOR: "1" } : {}),
      },
    });
    if (files.failure === null) return code;
    this.#terminal.error(files.failure);
    return EXIT_FAILURE;
  }
}
