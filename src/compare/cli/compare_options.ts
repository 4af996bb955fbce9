/** The options of `mpcomm compare`. */

import { merge, object, or } from "@optique/core/constructs";
import { text } from "@optique/core/message";
import type { InferValue } from "@optique/core/parser";
import { ORDERS } from "../../base/process.ts";
import { defaulted, maybe, outputOptions, renamed, required } from "../../cli/options.ts";
import { secretOption } from "../../cli/secret_option.ts";
import { serviceOptionFields } from "../../cli/service.ts";
import { connectAddress } from "../../cli/values/address.ts";
import { keywordList, names } from "../../cli/values/keywords.ts";
import { wholeNumber } from "../../cli/values/numbers.ts";
import { orderList } from "../../cli/values/order.ts";
import { directory, file } from "../../cli/values/path.ts";
import { faultOptions } from "../../multicast/cli/fault_options.ts";
import { PROMISED_PROPERTIES } from "../../report/run_event.ts";
import { experimentOptions, liveOptions, messageCount } from "./experiment_options.ts";

const runOptions = object("Start a run", {
  manager: required(
    "--manager",
    connectAddress(),
    "The group manager where the processes are registered",
  ),
  peers: maybe(
    renamed("--peers", "--nodes"),
    wholeNumber("N", { min: 1, max: 200 }),
    "Wait for N processes to register (default: run those that are registered; if there are " +
      "none, start 5 s after the last one registers)",
  ),
  names: maybe(
    "--names",
    names(),
    "Wait for these processes, number them in this order, and ignore all others",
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
  ...serviceOptionFields(),
});

const logsOptions = object("Check logs", {
  logs: required("--logs", directory(), "The folder with the logs"),
  order: maybe(
    "--order",
    orderList(),
    "The order whose promises to check, unless subfolder names specify it (default: the one that " +
      "the logs name, or else lamport)",
  ),
  check: maybe(
    "--check",
    keywordList({ metavar: "PROPERTY", noun: "property", keywords: PROMISED_PROPERTIES }),
    "The properties to check, instead of those that the order promises",
  ),
  report: maybe("--report", file(), "Write an HTML report with diagrams of the run"),
});

export const compareOptions = merge(
  or(runOptions, logsOptions, { errors: { noMatch: [text("--manager or --logs is missing")] } }),
  outputOptions,
);

/** The options of `mpcomm compare`; `"logs" in options` distinguishes the two forms. */
export type CompareOptions = InferValue<typeof compareOptions>;

/** The options of `mpcomm compare --logs`. */
export type CompareLogsOptions = Extract<CompareOptions, { readonly logs: string }>;

/** The options of `mpcomm compare --manager`. */
export type CompareRunOptions = Exclude<CompareOptions, CompareLogsOptions>;
