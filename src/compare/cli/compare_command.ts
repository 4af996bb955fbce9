/** `mpcomm compare`: the comparison server, which also checks existing logs. */

import { MAX_LOGGED_PROCESSES } from "../../base/process.ts";
import type { Command } from "../../cli/command.ts";
import { UsageError } from "../../cli/exit_codes.ts";
import { formatOrderList } from "../../cli/values/order.ts";
import { checkFaults } from "../../multicast/cli/fault_options.ts";
import { type CompareOptions, compareOptions } from "./compare_options.ts";
import { checkLiveOptions, checkLogOptions, checkSenders } from "./experiment_options.ts";

export const command: Command<CompareOptions> = {
  usage: ["compare --manager HOST:PORT [OPTIONS]", "compare --logs DIR [OPTIONS]"],
  description: [
    "Runs the registered processes, collects their logs, and reports which properties held and " +
    "in how many rounds the processes disagreed. Without --messages, it asks how many messages " +
    "to send, runs, and asks again; 0 exits. Each round has its own logs and report: " +
    "DIR/round-2, report-2.html...",
    "With --logs, it checks existing logs: a folder's *.jsonl files as one run, or each " +
    "subfolder as a separate run, whose order is the subfolder's name. The logs of a folder may " +
    `mention up to ${MAX_LOGGED_PROCESSES} processes.`,
    "Exit code 3: a promised property was violated. Exit code 1: processes didn't finish, or the " +
    "logs aren't enough to check everything that was promised.",
  ],
  parser: compareOptions,
  examples: {
    "compare --manager 127.0.0.1:5678": "ask for the number of messages",
    "compare --manager 127.0.0.1:5678 --peers 6 --messages 50 --order none,lamport":
      "wait for six processes, run both orders",
    "compare --manager 127.0.0.1:5678 --messages 100 --seed 7 --out logs --json": "keep the logs",
    "compare --logs logs": "check them again",
    "compare --logs logs --check total,fifo": "logs that have only deliveries",
    "compare --manager 127.0.0.1:5678 --messages 50 --report report.html": "write an HTML report",
    "compare --manager 127.0.0.1:5678 --messages 500 --crash 2@3s": "kill a process during the run",
    "compare --manager 127.0.0.1:5678 --messages 50 --live": "watch it happen, in a browser",
  },
  /**
   * Rejects inconsistent options, such as several orders for one set of logs, more senders than
   * processes, or `--out` with `--log none`.
   */
  check(options) {
    if (!("logs" in options)) {
      if (options.names !== undefined && options.peers !== undefined) {
        throw new UsageError("--peers: --names already sets the number of processes");
      }
      const peerCount = options.names?.length ?? options.peers;
      checkSenders(options.senders, peerCount);
      checkFaults({ ...options, messages: options.messages ?? 0 }, peerCount);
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
    return await (await import("./run_compare.ts")).runCompare(options, terminal);
  },
};
