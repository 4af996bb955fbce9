/** `mpcomm participant`: a member of a persistent multicast. */

import type { Command } from "../../cli/command.ts";
import { UsageError } from "../../cli/exit_codes.ts";
import { quote } from "../../cli/quote.ts";
import { EXEC_HINT, isStdinSendMode, parser, type ParticipantOptions } from "./participant_args.ts";

export const command: Command<ParticipantOptions> = {
  usage: [
    "participant [CONFIG] [OPTIONS]",
    "participant [CONFIG] [OPTIONS] msend --stdin",
  ],
  description: [
    "Takes part in a persistent multicast. Messages that are sent while the participant is " +
    "online arrive immediately. When it reconnects, it gets the messages that it missed, as far " +
    "back as the coordinator's td allows. Each message is written to the log once, in the same " +
    "order for all members.",
    "register PORT makes the participant a member, and reconnect PORT brings an offline member " +
    "back, continuing where its log ends. join does whichever is needed. If the coordinator " +
    "can't be reached yet, these commands wait.",
    "The coordinator delivers messages to the participant's port. If it can't reach that port " +
    "(behind NAT or a firewall), the participant says so, and uses an outbound connection instead.",
    "CONFIG has three lines: the ID, the log file, and the coordinator's HOST PORT (or several, " +
    "separated by commas). --id, --log and --coordinator override it.",
    "Commands, one per line: register [PORT], deregister, disconnect, reconnect [PORT], msend " +
    "[MESSAGE], join [PORT], status, help, quit. Each command prints one reply: 'ok' or an " +
    "error. Without a port, any free one is used. The message is everything after 'msend' and " +
    "one space. In a terminal, 'msend' alone asks for it.",
    "While a member is offline, msend puts the message into a queue on disk, next to the log. " +
    "On reconnecting, the queue is sent first, in order, and each message exactly once.",
    "quit, Ctrl-C, and Ctrl-D in a terminal disconnect and exit. At the end of a script on " +
    "stdin, the process exits only if the participant isn't online; otherwise it keeps logging " +
    "messages until it is stopped.",
    "msend --stdin multicasts each line of stdin, on behalf of a participant that another " +
    "process keeps online; it needs no log. The bytes of each line are sent as they are, " +
    "without the line break (LF or CR LF). If it stops early, the stored lines are the first " +
    "ones of the input, and the error says how many.",
    "Without a terminal, stdout has lines of NUMBER SENDER: TEXT, and the answers. With " +
    "--json, stdout has the events ready, listening, outbound, connected, unconnected, " +
    "unanswered, message, sent, ok, error, changed, restored, deleted and warning.",
  ],
  parser,
  examples: {
    "participant a.conf": "type 'register 6001', then 'msend hello'",
    "participant --id a --log a.log --coordinator 127.0.0.1:5100": "the same without a config file",
    "participant a.conf --exec join": "register or reconnect immediately",
    "participant a.conf msend --stdin": "meanwhile, multicast the lines of stdin",
    "participant a.conf --no-listen --exec join": "join without opening a port",
  },
  shortHelp: {
    exampleCount: 4,
    description: [
      "A participant logs each multicast message once. When it reconnects, it gets the messages " +
      "that it missed, as far back as the coordinator's td allows. CONFIG has three lines: the " +
      "ID, the log file, and the coordinator's HOST PORT.",
      "Commands: register PORT, deregister, disconnect, reconnect PORT, msend MESSAGE, join " +
      "(register or reconnect, on any port), status, help, quit.",
    ],
    options: [
      "CONFIG",
      "--id",
      "--log",
      "--coordinator",
      ["--exec", "Run these commands first, separated by semicolons"],
    ],
  },
  check(options) {
    const { config, action, stdin } = options;
    if (action !== undefined && action !== "msend") {
      throw new UsageError(`${quote(action)}: ${EXEC_HINT}`);
    }
    const isStdinSend = isStdinSendMode(options);
    if (isStdinSend && !stdin) throw new UsageError("msend: needs --stdin");
    if (stdin && !isStdinSend) {
      throw new UsageError("--stdin: only works with msend, as in msend --stdin");
    }
    for (const name of ["listen", "advertise"] as const) {
      if (!options.noListen || options[name] === undefined) continue;
      throw new UsageError(`--${name}: can't be used with --no-listen`);
    }
    for (const name of ["exec", "metrics", "rotate"] as const) {
      if (!isStdinSend || options[name] === undefined) continue;
      throw new UsageError(`--${name}: can't be used with msend --stdin`);
    }
    if (config !== undefined && !(isStdinSend && action === undefined)) return;
    for (const name of ["id", "log", "coordinator"] as const) {
      if (options[name] !== undefined || isStdinSend && name === "log") continue;
      throw new UsageError(`--${name} is missing (or a config file)`);
    }
  },
  async run(options, terminal) {
    return await (await import("./run_participant.ts")).runParticipant(options, terminal);
  },
};
