/**
 * Runs `mpcomm lab`: a manager, the processes of a group and a comparison server, each as a
 * separate process on this machine.
 */

import { ORDERS, type ProcessId } from "../../base/process.ts";
import { EXIT_SUCCESS } from "../../cli/exit_codes.ts";
import { nameList } from "../../cli/quote.ts";
import {
  chooseLabSecret,
  LAB_SECRET_VARIABLE,
  NO_SECRET,
  SECRET_VARIABLE,
} from "../../cli/secret_option.ts";
import { catchSignals } from "../../cli/signals.ts";
import type { Terminal } from "../../cli/terminal/terminal.ts";
import { readSharedTopology } from "../../cli/topology_file.ts";
import { resolveSocketOptions, socketEnvironment } from "../../cli/udp_option.ts";
import {
  START_PORT_VARIABLE,
  StartSignalListener,
  untilEnter,
} from "../../compare/cli/lab_messages.ts";
import { resolveSequencer } from "../../multicast/cli/sequencer_option.ts";
import { regionOf, type Topology } from "../../net/emulation/topology.ts";
import { LabProcesses } from "../host/lab_processes.ts";
import {
  acceptsEnter,
  compareArgs,
  countCrashes,
  formatLinkOption,
  labEnvironment,
  type ResolvedLabOptions,
  resolveLabOptions,
  runExperiment,
} from "./lab_experiment.ts";
import { DEFAULT_PEERS, type LabOptions } from "./lab_options.ts";

const DEFAULT_TOPOLOGY = "aws-2020";

const PLAYGROUND_HINT = "To step through the algorithms in your browser: mpcomm playground";

type LocalLabOptions = ResolvedLabOptions & { readonly topology: string };

/** Runs the experiment, and returns the exit code. */
export async function runLab(rawOptions: LabOptions, terminal: Terminal): Promise<number> {
  const { topology: topologyName = DEFAULT_TOPOLOGY, peers = DEFAULT_PEERS } = rawOptions;
  const topology = await readSharedTopology(topologyName, (text) => terminal.warn(text));
  // The comparison server doesn't know the regions that the processes take round-robin.
  const sequencer = resolveSequencer(
    rawOptions.sequencer,
    Array.from({ length: peers }, (_, p) => ({ name: peerName(p), region: regionOf(topology, p) })),
  );
  const options = {
    ...await resolveLabOptions(rawOptions, peers, terminal),
    sequencer,
    topology: topologyName,
  };
  const socketOptions = resolveSocketOptions(rawOptions);
  const secret = await chooseLabSecret(rawOptions);
  using startListener = options.live ? new StartSignalListener() : null;
  const isInteractive = await acceptsEnter(options, terminal);
  const processes = new LabProcesses({
    ...labEnvironment(options, isInteractive, "all processes on one machine"),
    ...socketEnvironment(socketOptions),
    ...(secret === null ? { [SECRET_VARIABLE]: NO_SECRET } : { [LAB_SECRET_VARIABLE]: secret }),
    ...(startListener === null ? {} : { [START_PORT_VARIABLE]: String(startListener.port) }),
  });
  using signals = catchSignals({ terminal, onForcedExit: () => processes.kill() });
  signals.stop.addEventListener("abort", () => terminal.print("Stopping"), { once: true });
  try {
    terminal.print(describeExperiment(options, topology));
    const manager = await processes.startServer(["manager", "--listen", "127.0.0.1:0"]);
    const args = compareArgs(options, manager.address, terminal);
    const startAllPeers = () => startPeers(options, topology, manager.address, processes, terminal);
    const exitCode = await runExperiment(
      options.live,
      signals,
      startAllPeers,
      async (onStartSignal) => {
        void startListener?.signaled.then(onStartSignal);
        const enter = isInteractive ? untilEnter(terminal, signals.stop) : null;
        // If a peer dies, the comparison server reports the failure and checks the other peers' logs.
        return await processes.runToCompletion(args, { signal: signals.stop, enter });
      },
    );
    if (exitCode === EXIT_SUCCESS && !signals.stop.aborted && !terminal.json) {
      // On a screen, only the default experiment is sure to leave a row for the hint.
      const isDefault = options.order === ORDERS && topologyName === DEFAULT_TOPOLOGY;
      if (!terminal.isStdoutTerminal) terminal.print(`\n${PLAYGROUND_HINT}`);
      else if (isDefault) terminal.print(PLAYGROUND_HINT);
    }
    return exitCode;
  } finally {
    await processes.stopAll();
  }
}

function peerName(process: ProcessId): string {
  return `p${process}`;
}

async function startPeers(
  options: LocalLabOptions,
  topology: Topology,
  managerAddress: string,
  processes: LabProcesses,
  terminal: Terminal,
): Promise<void> {
  const link = formatLinkOption(options);
  let startedCount = 0;
  await Promise.all(Array.from({ length: options.peers }, async (_, process) => {
    const crashCount = countCrashes(options, process);
    const name = peerName(process);
    const args = [
      "peer",
      "--manager",
      managerAddress,
      "--name",
      name,
      "--topology",
      options.topology,
      // Pin the region; otherwise the process would get a different one after a restart.
      ...(crashCount === 0 ? [] : ["--region", regionOf(topology, process)]),
      ...(link === null ? [] : ["--link", link]),
    ];
    await processes.superviseServer(args, crashCount, (reason) => {
      terminal.error(`${name} can't be restarted: ${reason}`);
    });
    // With --live, the comparison server shows how many peers have registered.
    if (!options.live) {
      terminal.progress(`Starting processes: ${++startedCount} of ${options.peers}`);
    }
  }));
  terminal.progress("");
}

/** Returns the message that announces the experiment. */
function describeExperiment({ peers, loss, link }: LocalLabOptions, topology: Topology): string {
  const usedRegions = Array.from(
    { length: Math.min(peers, topology.regions.length) },
    (_, process) => regionOf(topology, process),
  );
  const regionsSuffix = usedRegions.length === 1
    ? ""
    : `: ${nameList(usedRegions, usedRegions.length)}`;
  const override = formatLinkOption({ link, loss });
  if (peers === 1) return "Starting 1 process on this machine.";
  return `Starting ${peers} processes on this machine, with the ` +
    `network of ${topology.name} between them${regionsSuffix}` +
    `${override === null ? "" : ` (every link: ${override})`}.`;
}
