/** `mpcomm test`: runs a user's program under faults and checks its behaviour. */

import type { Command } from "../../cli/command.ts";
import { UsageError } from "../../cli/exit_codes.ts";
import { quote } from "../../cli/quote.ts";
import { checkEnvironmentIsInheritable, findStrayArgument } from "../../cli/user_command.ts";
import { refuseOnWindows } from "../../cli/windows.ts";
import { TEST_WORKLOADS } from "../protocol/messages.ts";
import { normalizeMaelstromArgs } from "./maelstrom_args.ts";
import {
  ASSIGNMENTS,
  FOREIGN_OPTIONS,
  hasScenario,
  type TestOptions,
  testParser,
} from "./test_options.ts";

const USAGE = "test WORKLOAD [OPTIONS] -- COMMAND [ARG...]";

export const command: Command<TestOptions> = {
  usage: [
    USAGE,
    "test -w WORKLOAD --bin FILE [OPTIONS] [ARG...]",
    "test [WORKLOAD] --grade FILE [OPTIONS]",
  ],
  description: [
    "Starts copies of a program in any language, acts as the network between them and as their " +
    "clients, and checks their answers. Maelstrom's programs and command lines run unchanged.",
    "A node reads one JSON object per line from stdin, prints its messages to stdout in the same " +
    "format, and flushes them. Everything else goes to stderr. The first message gives the node " +
    "its name:",
    // The spaces in this JSON let the help formatter wrap it.
    '{"src": "c0", "dest": "n0", "body": {"type": "init", "msg_id": 1, "node_id": "n0", ' +
    '"node_ids": ["n0", "n1"]}}',
    '{"src": "n0", "dest": "c0", "body": {"type": "init_ok", "in_reply_to": 1}}',
    'Every request is answered like this, with "_ok" appended to its type. Nodes may send each ' +
    "other any messages, and may use the services lin-kv, seq-kv, lww-kv and lin-tso. In the " +
    'multicast workload, a node receives {"type": "multicast", "message": M}, and each node ' +
    'reports each delivery to "dest": "app" as {"type": "deliver", "message": M}. ' +
    "docs/workloads.md describes all workloads.",
    "The workload sockets runs unchanged UDP and TCP programs: see 'mpcomm test sockets --help'.",
    "Exit code 3: the program is wrong. Exit code 1: the result is inconclusive. With --json, " +
    "stdout has the events trial, verdict, grade, warning, message, stderr, out, report and scenario.",
  ],
  normalize: (args) => normalizeMaelstromArgs(args, testParser.usage),
  parser: testParser,
  foreignOptions: FOREIGN_OPTIONS,
  examples: {
    "test echo -- python3 echo.py": "the first step: does it read, answer and flush?",
    "test multicast --order causal --topology aws-2020 --report run.html -- ./node":
      "causal order between regions, with diagrams",
    "test lin-kv --faults cut,stop,crash --time 30s --runs 50 -- ./raft":
      "look for a failing run, and shrink it",
    "test --grade class.txt --runs 5 --report pages": "grade all the programs in a class",
    "test -w broadcast --bin ./node --node-count 5 --nemesis partition":
      "Maelstrom's command line, with its defaults and its verdict",
  },
  shortHelp: {
    description: [
      "Starts copies of a program in any language, acts as their network and their clients, and " +
      "checks their answers. Nodes read and print one JSON object per line. Maelstrom's " +
      "programs and command lines run unchanged.",
      "Exit code 3: the program is wrong. Exit code 1: the result is inconclusive.",
    ],
    options: [
      "WORKLOAD",
      "--peers",
      ["--time", "How long clients send requests (default: 5s)"],
      ["--order", "With multicast: reliable, fifo, causal or total (the default)"],
      ["--faults", "Random faults: cut, stop, crash, restart"],
      "--runs",
      "--trace",
      ["--report", "Write an HTML report with all messages"],
      ["--out", "Keep the history and the nodes' stderr"],
      ["--grade", "Test all programs listed in a file"],
    ],
  },
  check(options, args) {
    const { workload, workloadOption, bin, command, assignment, grade, trace, runs = 1 } = options;
    if (options.printScenario && assignment === undefined) {
      throw new UsageError(`--print-scenario: needs an --assignment: ${ASSIGNMENTS.join(", ")}`);
    }
    const isMaelstromForm = bin !== undefined || workloadOption !== undefined;
    const strayArgument = isMaelstromForm ? undefined : findStrayArgument(command, args);
    if (strayArgument !== undefined) {
      throw new UsageError(
        `unexpected ${quote(strayArgument)} before --: put the whole command after --`,
      );
    }
    if (isMaelstromForm && workload === "sockets") {
      throw new UsageError("--bin: can't be used with sockets: put the command after --");
    }
    if (trace && (grade !== undefined || runs > 1)) {
      throw new UsageError(`--trace: can't be used with ${grade ? "--grade" : "--runs"}`);
    }
    if (grade !== undefined) {
      if (command.length > 0 || bin !== undefined) {
        throw new UsageError("--grade: the commands come from the file");
      }
      if (hasScenario(options) && workload !== "sockets") {
        const option = assignment === undefined ? "--scenario" : "--assignment";
        throw new UsageError(`${option}: applies only to sockets: write test sockets --grade FILE`);
      }
    } else if (options.noSandbox) {
      throw new UsageError("--no-sandbox: applies only to --grade, which isolates the programs");
    } else if (workload === undefined) {
      throw new UsageError(`WORKLOAD is missing: one of ${TEST_WORKLOADS.join(", ")}`);
    } else if (bin === undefined && !hasScenario(options) && !command[0] && !options.roles[0]) {
      const usage = USAGE.replace("WORKLOAD", workload);
      throw new UsageError(isMaelstromForm ? "--bin is missing" : `COMMAND is missing: ${usage}`);
    }
  },
  async run(typedOptions, terminal) {
    if (typedOptions.printScenario) {
      return (await import("./sockets/assignments.ts")).printScenario(typedOptions, terminal);
    }
    refuseOnWindows("test");
    checkEnvironmentIsInheritable();
    const { applyMaelstromOptions } = await import("./maelstrom_form.ts");
    const { printWarning } = await import("./test_output.ts");
    const options = await applyMaelstromOptions(
      typedOptions,
      (text) => printWarning(text, terminal),
    );
    const { grade } = options;
    return grade === undefined
      ? await (await import("./run_seeds.ts")).runTest(options, terminal)
      : await (await import("./run_grade.ts")).runGrade(grade, options, terminal);
  },
};
