/**
 * `mpcomm lab`: a whole experiment on this machine.
 *
 * @module
 */

import { merge, object } from "@optique/core/constructs";
import type { InferValue } from "@optique/core/parser";
import type { Command } from "../../core/cli/command.ts";
import { UsageError } from "../../core/cli/exit_codes.ts";
import { maybe, outputOptions, toggle } from "../../core/cli/options.ts";
import { secretOption } from "../../core/cli/secret_option.ts";
import { linkOption } from "../../core/cli/values/link.ts";
import { seconds, wholeNumber } from "../../core/cli/values/numbers.ts";
import { orderList } from "../../core/cli/values/order.ts";
import { directory, file } from "../../core/cli/values/path.ts";
import { percentage } from "../../core/cli/values/quantities.ts";
import { topology } from "../../core/cli/values/topology.ts";
import { ORDERS } from "../../core/protocol/process.ts";
import { refuseOnWindows } from "../../core/cli/windows.ts";
import {
  checkLive,
  checkLog,
  checkSenders,
  experimentOptions,
  liveOptions,
  messageCount,
} from "../../multicast/cli/experiment_options.ts";
import { checkFaults, faultOptions } from "../../multicast/cli/fault_options.ts";

/** How many processes run on this machine by default. */
export const PEERS = 6;
/** How many messages each multicasts by default. */
export const MESSAGES = 50;

/** The options of the emulated network; new ones at each call, because each parser owns its
 * options. */
export function networkOptions(topologyDefault: string) {
  return {
    topology: maybe(
      "--topology",
      topology(),
      "Delays between regions: aws-2020, lan or a file. Regions are assigned in turn, or come " +
        `from the inventory (default: ${topologyDefault})`,
    ),
    loss: maybe(
      "--loss",
      percentage(),
      "Share of datagrams to lose, such as 1%; the same as --link loss=1% (default: that of " +
        "the topology)",
    ),
    link: linkOption("What every link does to datagrams, replacing values of the topology", ""),
  };
}

/** The options for reaching other machines. */
export function hostOptions() {
  return {
    executables: maybe(
      "--executables",
      directory(),
      "The folder of a release, with an executable for each platform (default: the folder of " +
        "this executable)",
    ),
    sshConfig: maybe("--ssh-config", file(), "The ssh configuration to use (default: yours)"),
    acceptNewHostKeys: toggle(
      ["--accept-new-host-keys"],
      "Trust the keys of hosts that ssh doesn't know yet; changed keys are still refused",
    ),
    waitMs: maybe(
      "--wait",
      seconds(),
      "Keep trying to reach hosts for this long, for example while they are starting",
    ),
  };
}

const parser = merge(
  object("Options", {
    peers: maybe(
      "--peers",
      wholeNumber("N", { min: 1, max: 100 }),
      `Processes (default: ${PEERS})`,
    ),
    messages: maybe(
      "--messages",
      messageCount(),
      `Messages from each process (default: ${MESSAGES}, or enough to last until all planned ` +
        "faults are over)",
    ),
    order: maybe(
      "--order",
      orderList(),
      `Orders to run one after the other: ${ORDERS.join(", ")} (default: all, or lamport if ` +
        "faults are planned)",
    ),
    ...experimentOptions(),
  }),
  object("Crashes and partitions", faultOptions()),
  object("Watching live", liveOptions()),
  object("Emulated network", networkOptions("aws-2020, or none with --inventory")),
  object("On other machines", {
    inventory: maybe(
      "--inventory",
      file(),
      "Run the experiment on the hosts in this file, through ssh. Each line is HOST REGION " +
        "ROLES, such as 'ubuntu@203.0.113.10 us-east-1 manager,compare,peer'. Between the " +
        "hosts, UDP and TCP port 5680 and TCP port 5678 must be open. mpcomm is copied to hosts " +
        "that don't have it yet. If the connection breaks, the run continues, and the lab shows " +
        "the rest once it has connected again",
    ),
    ...hostOptions(),
    check: toggle(
      ["--check"],
      "Only see whether the hosts are ready and reach each other, and which ports to open",
    ),
  }),
  object(
    "Closed group",
    secretOption("anybody on this machine can, or with --inventory only the lab's processes"),
  ),
  outputOptions,
);

/** The options of `mpcomm lab`. */
export type LabOptions = InferValue<typeof parser>;

export const command: Command<LabOptions> = {
  usage: ["lab [OPTIONS]"],
  description: [
    "Runs a whole experiment on this machine: a manager, a comparison server and a group of " +
    "processes, all talking over real sockets. The network between cloud regions is emulated. " +
    "Shows how often the processes disagree without coordination, and that they agree with it.",
    "Exit code 3: a promised property was violated.",
  ],
  parser,
  examples: {
    "lab": "see disorder, then its cure",
    "lab --peers 5 --messages 200 --order lamport --loss 20%": "total order on a terrible network",
    "lab --topology lan --link duplicate=10%,reorder=20% --seed 7":
      "a bad local network, with a seed",
    "lab --peers 3 --messages 100000 --payload 64 --interval 0ms --topology lan":
      "as fast as possible",
    "lab --messages 1000 --interval 0ms --outstanding 1 --senders 1 --topology lan --warm-up 10":
      "one message at a time, to measure latency",
    "lab --peers 3 --messages 1000000 --interval 0ms --topology lan --log none":
      "millions of messages in little memory",
    "lab --peers 5 --crash 2@3s --restart 2@6s": "a process is killed, and comes back",
    "lab --peers 5 --cut 0,1/2,3,4@2s-8s": "a group that is split, and heals",
    "lab --out logs --json": "keep the logs, and print JSON",
    "lab --order none,lamport --report report.html": "see it in pictures",
    "lab --interval 50-200ms --live": "watch it happen, in a browser",
    "lab --inventory hosts.txt --check": "see whether hosts in a cloud reach each other",
    "lab --inventory hosts.txt --report report.html": "the same experiment on them",
  },
  /** Refuses two values for the loss, more senders than processes, a folder for logs that aren't
   * kept, and options that don't work with or without an inventory. */
  check(options) {
    const isHere = options.inventory === undefined;
    const peers = isHere ? options.peers ?? PEERS : undefined;
    checkSenders(options.senders, peers);
    checkFaults(options, peers);
    checkLog(options.log, options.out);
    checkLive(options);
    if (options.loss !== undefined && options.link?.lossRate !== undefined) {
      throw new UsageError("--loss: --link already sets a loss");
    }
    if (isHere) checkHere(options);
    else if (options.peers !== undefined) {
      throw new UsageError("--peers: the inventory already says how many processes there are");
    }
  },
  async run(options, terminal) {
    if (options.inventory !== undefined) refuseOnWindows("lab --inventory");
    if (options.inventory !== undefined && options.check) {
      return await (await import("./check/run_check.ts")).runCheck(
        options,
        options.inventory,
        terminal,
      );
    }
    if (options.inventory !== undefined) {
      const { runInventoryLab } = await import("./run_inventory_lab.ts");
      return await runInventoryLab(options, options.inventory, terminal);
    }
    return await (await import("./run_lab.ts")).runLab(options, terminal);
  },
};

/** Refuses options that only make sense for other machines. */
function checkHere(
  { executables, sshConfig, acceptNewHostKeys, waitMs, check }: LabOptions,
): void {
  const isGiven = {
    "--executables": executables !== undefined,
    "--ssh-config": sshConfig !== undefined,
    "--accept-new-host-keys": acceptNewHostKeys,
    "--check": check,
    "--wait": waitMs !== undefined,
  };
  for (const [option, is] of Object.entries(isGiven)) {
    if (is) throw new UsageError(`${option}: there are no other machines without --inventory`);
  }
}
