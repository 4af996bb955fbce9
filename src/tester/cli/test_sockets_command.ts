/** `mpcomm test sockets`: `mpcomm test` with the workload `sockets`, and help for that alone. */

import { merge, object } from "@optique/core/constructs";
import type { Command } from "../../cli/command.ts";
import { faultListOption } from "../../cli/fault_list_option.ts";
import { maybe, outputOptions, toggle } from "../../cli/options.ts";
import { linkOption } from "../../cli/values/link.ts";
import { directory, file } from "../../cli/values/path.ts";
import { command as testCommand } from "./test_command.ts";
import {
  commandArgument,
  declareOption,
  OPTION_PARSERS,
  runOptions,
  SHARED_OPTIONS,
  socketOptions,
  type TestOptions,
} from "./test_options.ts";

/** The options of `mpcomm test` that apply to socket programs, described for those. */
const documentedParser = merge(
  object("Arguments", { command: commandArgument }),
  object("Hosts and time", {
    nodes: declareOption(
      OPTION_PARSERS.nodes,
      "How many copies of the program to run, each on its own host (default: 5)",
    ),
    timeMs: declareOption(
      OPTION_PARSERS.timeMs,
      "The programs' time limit is this plus --settle (default: 20s)",
    ),
    settleMs: declareOption(
      OPTION_PARSERS.settleMs,
      "How long the logs may stay unchanged before they count as stalled (default: 10s)",
    ),
    timeoutMs: declareOption(
      OPTION_PARSERS.timeoutMs,
      "How long a step of a scenario's script may take; the start of a role gets twice as long " +
        "(default: 5s)",
    ),
  }),
  socketOptions,
  object("What the program promises", {
    order: declareOption(
      OPTION_PARSERS.order,
      "reliable (no order), fifo, total or fifo,total; fifo needs a --pattern with sender and " +
        "seq (default: total)",
    ),
    uniform: toggle(["--uniform"], "A host's deliveries count even if it crashes"),
  }),
  object("Faults", {
    topology: declareOption(
      OPTION_PARSERS.topology,
      "Assign the hosts to regions in turn: aws-2020, lan or a file",
    ),
    link: linkOption("Delay, loss and other faults of each IP packet"),
    latencyMs: declareOption(
      OPTION_PARSERS.latencyMs,
      "The delay of a packet; a plain number is milliseconds (default: 40 if an order is checked)",
    ),
    cuts: faultListOption(
      ...OPTION_PARSERS.cuts,
      "Partition the hosts, such as 0,1/2,3,4@2s-4s; 'mpcomm test --help-all' has other shapes",
    ),
    crashes: faultListOption(
      ...OPTION_PARSERS.crashes,
      "Kill a program, as by kill -9, such as 2@3s",
    ),
    stops: faultListOption(
      ...OPTION_PARSERS.stops,
      "Pause a program, as by SIGSTOP, such as 2@1s-3s",
    ),
    faults: declareOption(
      OPTION_PARSERS.faults,
      "Generate random faults of these kinds from each seed: cut, stop, crash",
    ),
  }),
  runOptions,
  object("Options", {
    ...SHARED_OPTIONS,
    trace: toggle(
      ["--trace"],
      "Print the programs' stderr during the run, and the packets after it",
    ),
    report: maybe(
      "--report",
      file(),
      "Write an HTML report with the delivery matrix and the packets; with --grade, a folder of " +
        "reports",
    ),
    out: maybe("--out", directory(), "Keep the logs and a packet capture in this folder"),
    grade: maybe("--grade", file(), "Test all programs listed in a file of NAME COMMAND lines"),
  }),
  outputOptions,
);

const SUMMARY =
  "Runs unchanged UDP and TCP programs, each on its own host in a private network, and compares " +
  "their logs. It needs Linux, but no root. Each line on stdout is a delivery. In the arguments, " +
  "{index}, {name}, {address} and {machines} (a file of NAME HOST:PORT lines) are replaced.";

const EXIT_CODES = "Exit code 3: the program is wrong. Exit code 1: the result is inconclusive.";

export const command: Command<TestOptions> = {
  ...testCommand,
  usage: [
    "test sockets [OPTIONS] -- COMMAND [ARG...]",
    "test sockets --assignment NAME [OPTIONS]",
    "test sockets --scenario FILE [OPTIONS]",
  ],
  description: [
    SUMMARY,
    "Log entries with the same text are the same message, so print each message's sender and " +
    "number. Without --deliveries, all hosts must send equally many. Total order passes only if " +
    "several hosts send at the same time.",
    "A scenario describes programs with several roles, and what to type into them. Each of the " +
    "five assignments has one built in. See docs/sockets.md.",
    "Your own program runs with your rights, but no packet leaves the private network. --grade " +
    "isolates the programs of a class.",
    EXIT_CODES,
  ],
  normalize: (args) => testCommand.normalize!(["sockets", ...args]),
  documentedParser,
  examples: {
    "test sockets --peers 3 --topology aws-2020 -- python3 peer.py {index} {machines}":
      "do three copies deliver in one order, across regions?",
    "test sockets --deliveries 50 --link delay=40ms,loss=5% -- ./peer {index}":
      "each log must have 50 entries, although packets are lost",
    'test sockets --assignment chat --role peer="./chat {machines}"':
      "a solution of one of the five assignments",
    'test sockets --pattern "^deliver (?<message>.*)" -- ./peer {index}':
      "only some of the printed lines are deliveries",
    "test sockets --assignment multicast --print-scenario": "a scenario to adapt, for --scenario",
  },
  shortHelp: {
    exampleCount: 3,
    description: [SUMMARY, EXIT_CODES],
    options: [
      ["--peers", "How many copies to run (default: 5)"],
      ["--deliveries", "How many entries each log must have"],
      ["--pattern", "Only the lines that match are deliveries"],
      ["--order", "reliable, fifo or total (the default)"],
      ["--link", "Delay and loss, such as delay=40ms,loss=1%"],
      ["--topology", "Delays between regions: aws-2020, lan or a file"],
      ["--faults", "Random faults: cut, stop, crash"],
      "--time",
      "--assignment",
      ["--role", "The command of one of the scenario's roles"],
      ["--scenario", "Run the roles in this file"],
      ["--report", "Write an HTML report with deliveries and packets"],
      ["--out", "Keep the logs and a packet capture"],
    ],
  },
};
