/** The command-line options of `mpcomm tokenring`. */

import { merge, object } from "@optique/core/constructs";
import { text } from "@optique/core/message";
import type { NonEmptyString } from "@optique/core/nonempty";
import type { InferValue } from "@optique/core/parser";
import { machinesOption } from "../../cli/node_options.ts";
import {
  defaulted,
  maybe,
  maybeArgument,
  outputOptions,
  restArguments,
  toggle,
} from "../../cli/options.ts";
import { secretOptions } from "../../cli/secret_option.ts";
import { serviceOptions } from "../../cli/service.ts";
import { udpOptions } from "../../cli/udp_option.ts";
import { listenAddress } from "../../cli/values/address.ts";
import { name, names, word } from "../../cli/values/keywords.ts";
import { file } from "../../cli/values/path.ts";
import { duration } from "../../cli/values/quantities.ts";
import { anyText, valueParser } from "../../cli/values/value_parser.ts";
import { formatDuration } from "../../os/parse_quantity.ts";
import {
  DEFAULT_LEASE_MS,
  LOOPBACK_LEASE_MS,
  MAX_LEASE_MS,
  MIN_LEASE_MS,
} from "../protocol/messages.ts";
import { START_QUORUMS } from "../wire/ring_control_messages.ts";
import { ACTIONS, type RawArguments, type TokenringArguments } from "./tokenring_arguments.ts";

/** A word that may be an action. `interpretArguments` decides what it is, and validates it. */
function possibleAction(metavar: NonEmptyString) {
  return valueParser({
    metavar,
    example: "",
    parse: String,
    format: String,
    complete: () => ACTIONS,
  });
}

export const parser = merge(
  object("Arguments", {
    firstWord: maybeArgument(
      possibleAction("NAME"),
      "The node's name in the file (default: ask in a terminal)",
    ),
    secondWord: maybeArgument(
      possibleAction("ACTION"),
      "start, lock, unlock or status, sent to the node that runs on this machine; lock -- " +
        "COMMAND runs a program under the lock",
    ),
    otherWords: restArguments(anyText("COMMAND"), {
      description: [text("With lock: the command and its arguments")],
    }),
  }),
  object("Options", {
    machines: machinesOption(),
    name: maybe(
      "--name",
      name(),
      "The same as the argument NAME; needed if that is also an action",
    ),
    next: maybe(
      "--next",
      name(),
      "The node to pass the token to (default: the next one in the file; without a name, ask " +
        "in a terminal)",
    ),
    listen: maybe(
      "--listen",
      listenAddress(),
      "The UDP and TCP address to listen on, such as 0.0.0.0:6001 if a proxy forwards to it. " +
        "Also pass it to lock, status and the other actions (default: the node's address in the " +
        "file)",
    ),
    advertise: maybe(
      "--advertise",
      listenAddress(),
      "The address where others reach this node, which must be its address in the file; port 0 " +
        "stands for the port of --listen (default: the node's address in the file)",
    ),
    start: toggle(["--start"], "Start the ring: create the token if it doesn't exist yet"),
    startQuorum: maybe(
      "--start-quorum",
      word({ metavar: "QUORUM", noun: "start quorum", keywords: START_QUORUMS }),
      "The machines that a new or changed ring waits for: all, or a majority. With majority, " +
        "two nodes may hold the lock if the absent machines run with another file " +
        "(default: all; with an ACTION, the node's)",
    ),
    pace: defaulted(
      "--pace",
      duration({ minMs: 0, maxMs: 60_000 }),
      1000,
      "How long each node keeps the token while no other node is waiting for it",
    ),
    lease: maybe(
      "--lease",
      duration({ minMs: MIN_LEASE_MS, maxMs: MAX_LEASE_MS }),
      "How long a lease lasts unless it is extended. A longer one tolerates longer pauses, " +
        "but makes the others wait longer after the holder crashes " +
        `(default: ${formatDuration(DEFAULT_LEASE_MS)}, or if all addresses are loopback, ` +
        `${formatDuration(LOOPBACK_LEASE_MS)}; with an ACTION, the node's)`,
    ),
    state: maybe(
      "--state",
      file(),
      "The file that stores the node's last vote (default: below $XDG_STATE_HOME or " +
        "~/.local/state)",
    ),
    dead: maybe(
      "--dead",
      names(),
      "After the machines file changes: don't wait for these machines, which it no longer lists " +
        "at the same address. If they are still running, two nodes may hold the lock at the same " +
        "time",
    ),
    try: toggle(["--try"], "With lock: don't wait if the lock is taken"),
    timeout: maybe(
      "--timeout",
      duration({ minMs: 1, maxMs: 86_400_000 }),
      "With lock: how long to wait for the lock (default: forever)",
    ),
  }),
  udpOptions,
  secretOptions,
  serviceOptions,
  outputOptions,
);

/** The options as they are parsed. */
export type ParsedTokenringOptions = InferValue<typeof parser>;

/** The options, with the arguments interpreted and the machines file found. */
export type TokenringOptions =
  & Omit<ParsedTokenringOptions, keyof RawArguments>
  & TokenringArguments
  & { readonly machines: string };
