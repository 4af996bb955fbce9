/** The options of `mpcomm participant`, shared by the command and its lazily loaded runner. */

import { merge, object } from "@optique/core/constructs";
import { optional } from "@optique/core/modifiers";
import type { InferValue } from "@optique/core/parser";
import { argument } from "@optique/core/primitives";
import { maybe, maybeArgument, outputOptions, toggle } from "../../cli/options.ts";
import { quote } from "../../cli/quote.ts";
import { secretOptions } from "../../cli/secret_option.ts";
import { serviceOptions } from "../../cli/service.ts";
import { connectAddresses, listenAddress } from "../../cli/values/address.ts";
import { completePath, file, parsePath } from "../../cli/values/path.ts";
import { duration, formatByteSize, parseByteSize } from "../../cli/values/quantities.ts";
import { anyText, valueParser } from "../../cli/values/value_parser.ts";
import { memberIdParser } from "../../persistent/cli/persistent_config.ts";

const CONFIG_PARSER = valueParser({
  metavar: "CONFIG",
  example: "a.conf",
  parse: parsePath,
  format: String,
  complete: (prefix) => prefix.startsWith("-") ? [] : [completePath(prefix, "file")],
});

/** Accepts any text, so that a user who types a command here gets a helpful error. */
const ACTION_PARSER = valueParser({
  metavar: "msend",
  example: "msend",
  parse: String,
  format: String,
  complete: () => ["msend"],
});

const ROTATION_SIZE_LIMITS = { min: 1024, max: 1024 * 2 ** 30 };

const ROTATION_PARSER = valueParser<number | "daily">({
  metavar: "WHEN",
  example: "daily",
  parse(text) {
    if (text === "daily") return text;
    if (/^\d/.test(text)) return parseByteSize(text, ROTATION_SIZE_LIMITS);
    throw new SyntaxError(`expected daily, or a size such as 100MiB, got ${quote(text)}`);
  },
  format: (rotation) => rotation === "daily" ? rotation : formatByteSize(rotation),
  complete: () => ["daily"],
});

export const parser = merge(
  object("Arguments", {
    config: maybeArgument(CONFIG_PARSER, "A file with the ID, the log file and the coordinator"),
    action: optional(argument(ACTION_PARSER, { hidden: true })),
  }),
  object("Options", {
    id: maybe(
      "--id",
      memberIdParser(),
      "The participant's ID, unique in the group",
    ),
    log: maybe("--log", file(), "The file to log messages to; an existing log is continued"),
    rotate: maybe(
      "--rotate",
      ROTATION_PARSER,
      "Start a new log file daily (UTC), or at a size such as 100MiB; the earlier files stay " +
        "next to it, and mpcomm log reads them all",
    ),
    coordinator: maybe(
      "--coordinator",
      connectAddresses(),
      "The coordinator, or several separated by commas",
    ),
    listen: maybe(
      "--listen",
      listenAddress(),
      "Where to listen for messages (TCP), unless a command names a port; port 0 means any " +
        "free port (default: --advertise, or any port of the address from which the coordinator is reached)",
    ),
    advertise: maybe(
      "--advertise",
      listenAddress(),
      "The address where the coordinator reaches this participant, behind port forwarding or in " +
        "a cloud; port 0 means the port that it listens on (default: the address of --listen)",
    ),
    noListen: toggle(
      ["--no-listen"],
      "Open no port, and receive messages over an outbound connection to the coordinator, as " +
        "happens automatically if the coordinator can't reach the port",
    ),
    exec: maybe(
      "--exec",
      anyText("COMMANDS"),
      "Run these commands first, separated by semicolons; write \\; for a semicolon in a " +
        "message, and \\\\ for a backslash. If one of them fails, the exit code will be 1",
    ),
    takeOver: toggle(
      ["--take-over"],
      "Replace another process with this ID that is online, instead of being refused",
    ),
    timeout: maybe(
      "--timeout",
      duration({ minMs: 1, maxMs: 3_600_000 }),
      "How long to try to reach the coordinator before a command fails (default: 10s; join, " +
        "register and reconnect wait until it can be reached)",
    ),
    stdin: toggle(["--stdin"], "With msend: multicast each line of stdin"),
  }),
  secretOptions,
  serviceOptions,
  outputOptions,
);

export type ParticipantOptions = InferValue<typeof parser>;

/** The hint for users who type commands after the options. */
export const EXEC_HINT = "pass commands with --exec, as in --exec 'join; msend hello'";

/**
 * Whether the command multicasts the lines of stdin. If no config file is given, the parser takes
 * the word `msend` for the config argument.
 */
export function isStdinSendMode({ config, action, stdin }: ParticipantOptions): boolean {
  return action !== undefined || stdin && config === "msend";
}
