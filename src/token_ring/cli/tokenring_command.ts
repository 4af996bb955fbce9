/** `mpcomm tokenring`: mutual exclusion between machines. */

import type { Command } from "../../cli/command.ts";
import { UsageError } from "../../cli/exit_codes.ts";
import { findMachinesFile } from "../../cli/local_node.ts";
import { quote } from "../../cli/quote.ts";
import { findStrayArgument } from "../../cli/user_command.ts";
import { refuseOnWindows } from "../../cli/windows.ts";
import { checkNameComesFirst, interpretArguments } from "./tokenring_arguments.ts";
import { type ParsedTokenringOptions, parser } from "./tokenring_options.ts";

export const command: Command<ParsedTokenringOptions> = {
  usage: [
    "tokenring [NAME] [OPTIONS]",
    "tokenring NAME [OPTIONS] lock -- COMMAND...",
    "tokenring NAME start|lock|unlock|status",
  ],
  description: [
    "Passes a token around a ring of machines. Only the node that holds the token can have the " +
    "lock. This holds through crashes, pauses and partitions. The lock can be granted as long as " +
    "a majority of the machines in the file can talk to each other; a minority reports no " +
    "quorum, and grants nothing.",
    'The file has lines of NAME HOST:PORT (# starts a comment), or is a JSON object {"NAME": ' +
    '"HOST:PORT"}. All nodes must list the same machines, in any order, and use the same --lease.',
    "A new ring waits for all its machines. To add, remove or move machines, restart the nodes " +
    "with the new file, together or one by one. The ring continues once all machines of the new " +
    "file run with it, if they include a majority of the previous one. A node that waits says " +
    "for whom, and how to start without them.",
    "Commands, one per line: start (create the token if it doesn't exist yet; once, at any " +
    "node), lock, unlock, status, help, quit. quit, Ctrl-C, and Ctrl-D in a terminal pass the " +
    "token on and leave the ring. When a script's input on stdin ends, the node keeps running " +
    "until it is stopped.",
    "start, lock, unlock and status also work as an ACTION, which is sent to the node running on " +
    "this machine, and uses its lease. lock only works in a terminal. It returns once the node " +
    "has the lock, and the node keeps it until unlock.",
    "lock -- COMMAND waits for the lock, and runs a command while holding it. If a node with the " +
    "given name runs on this machine, the command uses it; otherwise it becomes that node, which " +
    "stays in the background while another node holds or awaits the lock. The command can't take " +
    "the same lock again. It finds its fencing number, which grows with every grant, in " +
    "MPCOMM_FENCE. If the lease can't be extended, the command is terminated before the lease " +
    "expires. Its background processes keep the lock for up to 10 s, and are then killed. " +
    "Exit codes: the command's own; 75 if the lock is taken (--try), 124 if the " +
    "--timeout ran out, 76 if the lock was lost, 126 or 127 if the command can't be run or " +
    "wasn't found, 2 for a nested lock, 1 for any other failure.",
    "With --json, stdout has the events listening, token, view, holder, quorum, locked, " +
    "unlocked, busy, lost, ok, error and warning.",
  ],
  parser,
  examples: {
    "tokenring ada": "as ada of machines.txt or peers.json; type 'start', then 'lock'",
    "tokenring ada status": "ask the running node, from another terminal",
    "tokenring ada lock --timeout 10s -- make deploy": "only one of the machines deploys at a time",
    "tokenring ada unlock": "make the running node release the lock",
    "tokenring ada --machines m.txt --start --json":
      "a node for a program, or to run in the background",
  },
  shortHelp: {
    exampleCount: 3,
    description: [
      "Only the node that holds the token can have the lock, even through crashes and " +
      "partitions. The machines file has a line of NAME HOST:PORT for each node, and a new ring " +
      "waits for all of them. From then on, a majority must be running.",
      "Commands: start (create the token; once, at any node), lock, unlock, status, help, quit.",
    ],
    options: ["NAME", "ACTION", "--machines", "--next", "--start", "--pace", "--try", "--timeout"],
  },
  check(options, args) {
    const { start, json, metrics } = options;
    const { name, action, command } = interpretArguments(options);
    checkNameComesFirst({ name, action, command }, args);
    if (action === undefined && args.includes("--") && args.at(-1) !== "--") {
      throw new UsageError("the action is missing: tokenring NAME lock -- COMMAND");
    }
    // An empty variable in a script must not turn `lock -- COMMAND` into a bare `lock`, which holds
    // the lock until an explicit `unlock`.
    const isCommandMissing = command.length === 0 ? args.includes("--") : command[0] === "";
    if (action === "lock" && isCommandMissing) {
      throw new UsageError("COMMAND is missing: lock -- COMMAND");
    }
    const strayArgument = action === "lock" ? findStrayArgument(command, args) : undefined;
    if (strayArgument !== undefined) {
      throw new UsageError(
        `unexpected ${
          quote(strayArgument)
        } before --: a ring has one lock, which has no name. For ` +
          "separate locks, use one machines file for each, with different ports",
      );
    }
    if (action !== "lock" && command.length > 0) {
      throw new UsageError(`${action} takes no arguments`);
    }
    if (action !== undefined && start) {
      throw new UsageError(`--start: can't be used with ${action}`);
    }
    if (action !== undefined && metrics !== undefined) {
      throw new UsageError(`--metrics: can't be used with ${action}, only for a node`);
    }
    if ((action ?? "start") !== "start" && command.length === 0 && options.dead !== undefined) {
      throw new UsageError(`--dead: can't be used with ${action}, only with start`);
    }
    if (command.length > 0 && json) {
      throw new UsageError(
        "--json: can't be used with lock -- COMMAND, because stdout belongs to the command",
      );
    }
    for (const option of ["try", "timeout"] as const) {
      if (action !== "lock" && options[option] !== undefined && options[option] !== false) {
        throw new UsageError(`--${option}: only works with lock, as in lock --${option}`);
      }
    }
  },
  async run(parsedOptions, terminal) {
    const options = {
      ...parsedOptions,
      ...interpretArguments(parsedOptions),
      machines: await findMachinesFile(parsedOptions.machines, terminal),
    };
    const { action } = options;
    if (options.command.length > 0) {
      refuseOnWindows("tokenring lock -- COMMAND");
      return await (await import("./run_tokenring_lock.ts")).runTokenringLock(options, terminal);
    }
    if (action === "lock" && !(terminal.isStdinTerminal && terminal.isStdoutTerminal)) {
      throw new UsageError(
        "lock without a command only works in a terminal, because a script wouldn't notice if the " +
          "lock were lost. Use: mpcomm tokenring NAME lock -- COMMAND",
      );
    }
    if (action === "start" || action === "lock" || action === "unlock") {
      return await (await import("./run_tokenring_action.ts")).runTokenringAction(
        options,
        action,
        terminal,
      );
    }
    if (action === "status") {
      return await (await import("./run_tokenring.ts")).runTokenringStatus(
        options,
        terminal,
      );
    }
    return await (await import("./run_tokenring.ts")).runTokenring(options, terminal);
  },
};
