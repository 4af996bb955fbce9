/** `mpcomm lab`: a whole experiment, on this machine or on the hosts of an inventory. */

import type { Command } from "../../cli/command.ts";
import { UsageError } from "../../cli/exit_codes.ts";
import { refuseOnWindows } from "../../cli/windows.ts";
import {
  checkLiveOptions,
  checkLogOptions,
  checkSenders,
} from "../../compare/cli/experiment_options.ts";
import { checkFaults } from "../../multicast/cli/fault_options.ts";
import { DEFAULT_PEERS, type LabOptions, labOptions } from "./lab_options.ts";

export const command: Command<LabOptions> = {
  usage: ["lab [OPTIONS]"],
  description: [
    "Runs a whole experiment on this machine: a manager, a comparison server and a group of " +
    "processes, all talking over real sockets. The network between cloud regions is emulated. " +
    "Shows how often the processes disagree without coordination, and that they agree with it.",
    "Exit code 3: a promised property was violated.",
  ],
  parser: labOptions,
  foreignOptions: {
    "--trace": "run the lab's parts: 'mpcomm manager', 'mpcomm peer --trace' and 'mpcomm compare'",
  },
  examples: {
    "lab": "compare unordered multicast with each order",
    "lab --order none,lamport --report report.html": "write an HTML report",
    "lab --interval 50-200ms --live": "watch it happen, in a browser",
    "lab --peers 5 --messages 200 --order lamport --loss 20%": "total order on a terrible network",
    "lab --peers 5 --crash 2@3s --restart 2@6s": "kill a process and restart it",
    "lab --inventory hosts.txt --report report.html": "run the experiment on cloud hosts",
    "lab --topology lan --link duplicate=10%,reorder=20% --seed 7":
      "a bad local network, with a seed",
    "lab --peers 3 --messages 100000 --payload 64 --interval 0ms --topology lan":
      "as fast as possible",
    "lab --messages 1000 --interval 0ms --outstanding 1 --senders 1 --topology lan --warm-up 10":
      "one message at a time, to measure latency",
    "lab --peers 3 --messages 1000000 --interval 0ms --topology lan --log-mode none":
      "millions of messages in little memory",
    "lab --peers 5 --cut 0,1/2,3,4@2s-8s": "partition the group, then heal it",
    "lab --order sequencer --sequencer auto": "put the sequencer where delivery is fastest",
    "lab --out logs --json": "keep the logs, and print JSON",
    "lab --inventory hosts.txt --check-hosts": "check that cloud hosts can reach each other",
  },
  shortHelp: {
    exampleCount: 6,
    options: [
      "--peers",
      ["--messages", "Messages from each process (default: 50)"],
      ["--order", "Orders to run: none, fifo, causal, lamport, sequencer (default: all)"],
      ["--interval", "Time between a process's multicasts"],
      ["--topology", "Delays between regions: aws-2020 (the default), lan or a file"],
      ["--loss", "Share of datagrams to drop, such as 1%"],
      ["--crash", "Kill a process: 2@3s kills process 2 after 3s"],
      ["--seed", "Seed for all random numbers"],
      ["--out", "Keep the logs in this folder"],
      "--report",
      ["--live", "Serve a page that shows the run as it happens"],
      ["--inventory", "Run on the hosts in this file, through ssh"],
    ],
  },
  /**
   * Rejects conflicting options: two loss rates, more senders than processes, `--out` without logs,
   * and options that either require `--inventory` or can't be combined with it.
   */
  check(options) {
    const isLocal = options.inventory === undefined;
    const peerCount = isLocal ? options.peers ?? DEFAULT_PEERS : undefined;
    checkSenders(options.senders, peerCount);
    checkFaults(options, peerCount);
    checkLogOptions(options.log, options.out);
    checkLiveOptions(options);
    if (options.loss !== undefined && options.link?.lossRate !== undefined) {
      throw new UsageError("--loss: --link already sets a loss");
    }
    if (isLocal) checkLocalOptions(options);
    else if (options.peers !== undefined) {
      throw new UsageError("--peers: the inventory already sets the number of processes");
    }
  },
  async run(options, terminal) {
    const { inventory } = options;
    if (inventory === undefined) {
      return await (await import("./run_lab.ts")).runLab(options, terminal);
    }
    refuseOnWindows("lab --inventory");
    const run = options.check
      ? (await import("./check/run_check.ts")).runCheck
      : (await import("./run_inventory_lab.ts")).runInventoryLab;
    return await run(options, inventory, terminal);
  },
};

/** Rejects options that need `--inventory`. */
function checkLocalOptions(
  { executables, sshConfig, acceptNewHostKeys, waitMs, check }: LabOptions,
): void {
  const givenOptions = {
    "--executables": executables !== undefined,
    "--ssh-config": sshConfig !== undefined,
    "--accept-new-host-keys": acceptNewHostKeys,
    "--check-hosts": check,
    "--wait": waitMs !== undefined,
  };
  for (const [option, isGiven] of Object.entries(givenOptions)) {
    if (isGiven) throw new UsageError(`${option}: there are no other machines without --inventory`);
  }
}
