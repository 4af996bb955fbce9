/**
 * `mpcomm compare`: the comparison server, and the judge of logs.
 *
 * @module
 */

import { merge, object, or } from "@optique/core/constructs";
import { text } from "@optique/core/message";
import type { InferValue } from "@optique/core/parser";
import { MAX_LOGGED_PROCESSES, ORDERS } from "../../core/protocol/process.ts";
import type { Command } from "../../core/cli/command.ts";
import { defaulted, maybe, outputOptions, required } from "../../core/cli/options.ts";
import { UsageError } from "../../core/cli/exit_codes.ts";
import { secretOption } from "../../core/cli/secret_option.ts";
import { serviceOption } from "../../core/cli/service.ts";
import { wholeNumber } from "../../core/cli/values/numbers.ts";
import { names, wordList } from "../../core/cli/values/words.ts";
import { connectAddress } from "../../core/cli/values/address.ts";
import { directory, file } from "../../core/cli/values/path.ts";
import { formatOrderList, orderList } from "../../core/cli/values/order.ts";
import { PROMISED_PROPERTIES } from "../../report/run_event.ts";
import { checkFaults, faultOptions } from "./fault_options.ts";
import {
  checkLive,
  checkLog,
  checkSenders,
  experimentOptions,
  liveOptions,
  messageCount,
} from "./experiment_options.ts";

const withManager = object("Start a run", {
  manager: required(
    "--manager",
    connectAddress(),
    "The group manager where the processes are registered",
  ),
  peers: maybe(
    "--peers",
    wholeNumber("N", { min: 1, max: 200 }),
    "Wait for N processes to register (default: run those that are registered; if there are " +
      "none, begin 5 s after the last one has come)",
  ),
  names: maybe(
    "--names",
    names(),
    "Wait for these processes, number them in this order, and leave out all others",
  ),
  messages: maybe("--messages", messageCount(), "Messages from each process (default: ask)"),
  order: defaulted(
    "--order",
    orderList(),
    ["lamport"],
    `Orders to run one after the other: ${ORDERS.join(", ")}`,
  ),
  ...experimentOptions(),
  ...faultOptions(),
  ...liveOptions(),
  ...secretOption(),
  ...serviceOption(),
});

const withLogs = object("Judge logs", {
  logs: required("--logs", directory(), "The folder with the logs"),
  order: maybe(
    "--order",
    orderList(),
    "The order whose promises count, if no subfolder is named after one (default: the one that " +
      "the logs name, or else lamport)",
  ),
  check: maybe(
    "--check",
    wordList({ metavar: "PROPERTY", noun: "property", known: PROMISED_PROPERTIES }),
    "The properties to check, in place of those that the order promises",
  ),
  report: maybe("--report", file(), "Write a page with pictures of what happened"),
});

const parser = merge(
  or(withManager, withLogs, { errors: { noMatch: [text("--manager or --logs is missing")] } }),
  outputOptions,
);

/** The options of `mpcomm compare`; `"logs" in options` tells the two forms apart. */
export type CompareOptions = InferValue<typeof parser>;

/** The options of `mpcomm compare --logs`. */
export type CompareLogsOptions = Extract<CompareOptions, { readonly logs: string }>;

/** The options of `mpcomm compare --manager`. */
export type CompareRunOptions = Exclude<CompareOptions, CompareLogsOptions>;

export const command: Command<CompareOptions> = {
  usage: ["compare --manager HOST:PORT [OPTIONS]", "compare --logs DIR [OPTIONS]"],
  description: [
    "Runs the registered processes, collects their logs, and says which properties held and " +
    "in how many rounds the processes disagreed. Without --messages, it asks how many " +
    "messages to send, runs, and asks again; 0 ends it. Each round has its own logs and report: " +
    "DIR/round-2, report-2.html...",
    "With --logs, it judges existing logs: the *.jsonl files of a folder as one run, or each " +
    "subfolder as a run of the order that it is named after. The logs of a folder may mention " +
    `up to ${MAX_LOGGED_PROCESSES} processes.`,
    "Exit code 3: a promised property was violated. Exit code 1: processes didn't finish, or " +
    "the logs aren't enough to judge everything that was promised.",
  ],
  parser,
  examples: {
    "compare --manager 127.0.0.1:5678": "ask for the number of messages",
    "compare --manager 127.0.0.1:5678 --peers 6 --messages 50 --order none,lamport":
      "wait for six processes, run both orders",
    "compare --manager 127.0.0.1:5678 --messages 100 --seed 7 --out logs --json": "keep the logs",
    "compare --logs logs": "judge them again",
    "compare --logs logs --check total,fifo": "logs that have only deliveries",
    "compare --manager 127.0.0.1:5678 --messages 50 --report report.html": "a page with pictures",
    "compare --manager 127.0.0.1:5678 --messages 500 --crash 2@3s": "the others go on without one",
    "compare --manager 127.0.0.1:5678 --messages 50 --live": "watch it happen, in a browser",
  },
  /** Refuses several orders for one set of logs, more senders than processes, and a folder for logs
   * that are not kept. */
  check(options) {
    if (!("logs" in options)) {
      if (options.names !== undefined && options.peers !== undefined) {
        throw new UsageError("--peers: --names already says how many processes there are");
      }
      const peers = options.names?.length ?? options.peers;
      checkSenders(options.senders, peers);
      checkFaults({ ...options, messages: options.messages ?? 0 }, peers);
      checkLog(options.log, options.out);
      checkLive(options);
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
