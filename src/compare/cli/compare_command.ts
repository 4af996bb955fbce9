/** `mpcomm compare`: the comparison server, which also checks existing logs. */

import { MAX_LOGGED_PROCESSES } from "../../base/process.ts";
import type { Command } from "../../cli/command.ts";
import { UsageError } from "../../cli/exit_codes.ts";
import { formatOrderList } from "../../cli/values/order.ts";
import { checkFaults } from "../../multicast/cli/fault_options.ts";
import { checkSequencerOrder } from "../../multicast/cli/sequencer_option.ts";
import { type CompareOptions, compareOptions, withRunDefaults } from "./compare_options.ts";
import { checkLiveOptions, checkLogOptions, checkSenders } from "./experiment_options.ts";

export const command: Command<CompareOptions> = {
  usage: ["compare [OPTIONS]", "compare --logs DIR [OPTIONS]"],
  description: [
    "Runs the registered processes, collects their logs, and reports which properties held and " +
    "in how many rounds the processes disagreed. Without --messages, it asks how many messages " +
    "to send, runs, and asks again; 0 stops the peers and exits. An answer may name the orders " +
    "for its round, as in '50 none,lamport'. Each round has its own logs and report: " +
    "DIR/round-2, report-2.html...",
    "With --logs, it checks existing logs: a folder's files as one run, or each " +
    "subfolder as a separate run, whose order is the subfolder's name. The logs of a folder may " +
    `mention up to ${MAX_LOGGED_PROCESSES} processes. Logs without events, such as *.log files ` +
    "with sentences or Python lists, are compared as text, by line or list element.",
    "Exit code 3: a promised property was violated. Exit code 1: processes didn't finish, or the " +
    "logs aren't enough to check everything that was promised.",
  ],
  parser: compareOptions,
  foreignOptions: { "--trace": "start the peers with 'mpcomm peer --trace'" },
  examples: {
    "compare": "with this machine's manager and peers; asks for the number of messages",
    "compare --messages 300 --order none,lamport --report report.html":
      "see disorder, then order, and write an HTML report",
    "compare --manager 10.0.0.5:5678 --peers 6 --out logs":
      "wait for six processes at another manager, and keep the logs",
    "compare --logs logs": "check them again",
    "compare --logs logs --check total,fifo": "logs that have only deliveries",
    "compare --logs logs --pattern delivered": "compare only the lines with this word",
    "compare --messages 100 --seed 7 --json": "with a fixed seed, and JSON output",
    "compare --messages 500 --crash 2@3s": "kill a process during the run",
    "compare --messages 50 --live": "watch it happen, in a browser",
  },
  shortHelp: {
    exampleCount: 4,
    description: [
      "Makes the registered peers multicast, collects their logs, and reports which properties " +
      "held and in how many rounds the peers disagreed. At the prompt, type a number of " +
      "messages, optionally with orders ('50 none,lamport'); 0 stops the peers and exits.",
    ],
    options: [
      "--manager",
      ["--peers", "Wait for N processes to register"],
      "--messages",
      "--order",
      ["--out", "Keep the logs in this folder"],
      "--report",
      ["--live", "Serve a page that shows the run as it happens"],
      ["--logs", "Check existing logs instead of starting a run"],
    ],
  },
  /**
   * Rejects inconsistent options, such as several orders for one set of logs, more senders than
   * processes, or `--out` with `--log-mode none`.
   */
  check(options) {
    if (!("logs" in options)) {
      if (options.names !== undefined && options.peers !== undefined) {
        throw new UsageError("--peers: --names already sets the number of processes");
      }
      const peerCount = options.names?.length ?? options.peers;
      checkSenders(options.senders, peerCount);
      checkFaults({ ...options, messages: options.messages ?? 0 }, peerCount);
      // At the prompt, an answer may still ask for the order sequencer.
      if (options.messages !== undefined) {
        checkSequencerOrder(options.sequencer, options.order ?? []);
      }
      checkLogOptions(options.log, options.out);
      checkLiveOptions(options);
    }
    if ("logs" in options && options.order !== undefined && options.order.length > 1) {
      throw new UsageError(
        `--order: --logs takes one order, got "${formatOrderList(options.order)}"`,
      );
    }
  },
  async run(options, terminal) {
    if ("logs" in options) {
      return await (await import("./run_compare_logs.ts")).runCompareLogs(options, terminal);
    }
    return await (await import("./run_compare.ts")).runCompare(withRunDefaults(options), terminal);
  },
};
