/**
 * `mpcomm test`: runs anybody's program under faults, and judges it.
 *
 * @module
 */

import type { Command } from "../../core/cli/command.ts";
import { UsageError } from "../../core/cli/exit_codes.ts";
import { WORKLOADS } from "../protocol/messages.ts";
import { FOREIGN_OPTIONS, type TestOptions, testParser } from "./test_options.ts";
import { quote } from "../../core/cli/quote.ts";
import { refuseLostVariables, wordBeforeSeparator } from "../../core/cli/user_command.ts";
import { refuseOnWindows } from "../../core/cli/windows.ts";

const USAGE = "test WORKLOAD [OPTIONS] -- COMMAND [ARG...]";

export const command: Command<TestOptions> = {
  usage: [USAGE, "test [WORKLOAD] --grade FILE [OPTIONS]"],
  description: [
    "Starts copies of a program in any language, is the network between them and their clients, " +
    "and judges what they answer. Programs that were written for Maelstrom run unchanged.",
    "A node reads one JSON object a line from stdin, prints the same to stdout, and flushes it. " +
    "Everything else goes to stderr. The first message says who it is:",
    // With blanks, where lines may break.
    '{"src": "c0", "dest": "n0", "body": {"type": "init", "msg_id": 1, "node_id": "n0", ' +
    '"node_ids": ["n0", "n1"]}}',
    '{"src": "n0", "dest": "c0", "body": {"type": "init_ok", "in_reply_to": 1}}',
    'Each request is answered so, with "_ok" behind its type. Nodes send each other what they ' +
    "like, and may use the services lin-kv, seq-kv, lww-kv and lin-tso. In the workload " +
    'multicast, a node is asked {"type": "multicast", "message": M}, and each node tells each ' +
    'delivery to "dest": "app" as {"type": "deliver", "message": M}. docs/workloads.md has all ' +
    "workloads.",
    "Exit code 3: the program is wrong. Exit code 1: too little happened to tell. With --json, " +
    "stdout has the events trial, verdict, grade, message, stderr and report.",
  ],
  parser: testParser,
  foreignOptions: FOREIGN_OPTIONS,
  examples: {
    "test echo -- python3 echo.py": "the first step: does it read, answer and flush?",
    "test multicast --order causal --topology aws-2020 --report run.html -- ./node":
      "causal order between regions, with pictures",
    "test broadcast --link loss=1% --cut 0,1/2,3,4@2s-5s -- ruby broadcast.rb":
      "does it catch up after a cut?",
    "test lin-kv --faults cut,stop,crash --time 30s --runs 50 -- ./raft":
      "look for a run that fails, and make it small",
    "test --grade class.txt --runs 5 --report pages": "a table of all programs of a class",
  },
  check({ workload, command, grade, trace, runs = 1 }, args) {
    const stray = wordBeforeSeparator(command, args);
    if (stray !== undefined) {
      throw new UsageError(`unexpected ${quote(stray)} before --: the whole command goes after it`);
    }
    if (trace && (grade !== undefined || runs > 1)) {
      throw new UsageError(`--trace: is for one run, not for ${grade ? "--grade" : "--runs"}`);
    }
    if (grade !== undefined) {
      if (command.length > 0) throw new UsageError("--grade: the file has the commands");
    } else if (workload === undefined) {
      throw new UsageError(`WORKLOAD is missing: one of ${WORKLOADS.join(", ")}`);
    } else if (!command[0]) throw new UsageError(`COMMAND is missing: ${USAGE}`);
  },
  async run(options, terminal) {
    refuseOnWindows("test");
    refuseLostVariables();
    const { grade } = options;
    return grade === undefined
      ? await (await import("./run_seeds.ts")).runTest(options, terminal)
      : await (await import("./run_grade.ts")).runGrade(grade, options, terminal);
  },
};
