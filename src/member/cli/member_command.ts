/**
 * `mpcomm member`: a group for programs.
 *
 * @module
 */

import { merge, object, or } from "@optique/core/constructs";
import { text } from "@optique/core/message";
import type { Command } from "../../core/cli/command.ts";
import {
  defaulted,
  maybe,
  outputOptions,
  renamed,
  required,
  toggle,
} from "../../core/cli/options.ts";
import { secretOptions } from "../../core/cli/secret_option.ts";
import { serviceOptions } from "../../core/cli/service.ts";
import { connectAddress, listenAddress } from "../../core/cli/values/address.ts";
import { linkOption } from "../../core/cli/values/link.ts";
import { file } from "../../core/cli/values/path.ts";
import { duration } from "../../core/cli/values/quantities.ts";
import { name, word } from "../../core/cli/values/words.ts";
import { refuseOnWindows } from "../../core/cli/windows.ts";
import type { MemberOptions } from "./run_member.ts";

/** How the path of a named pipe begins on Windows: `\\.\pipe\`. */
const NAMED_PIPE = /^[\\/]{2}[.?][\\/]pipe[\\/]/i;

const withManager = object("A group at a manager", {
  manager: required(
    "--manager",
    connectAddress(),
    "The group manager, where members find each other; mpcomm manager starts one",
  ),
  group: required("--group", name(), "The group's name, the same for all its members"),
  name: maybe(
    "--name",
    name(),
    "Your name, unique in the group (default: this machine's, and a number)",
  ),
});

const withMembers = object("A group from a file", {
  members: required(
    "--members",
    file(),
    "A file with the names and UDP addresses of all members, including you",
  ),
  group: maybe("--group", name(), "The group's name, if several have the same members"),
  name: required("--name", name(), "Your name in the file"),
});

const parser = merge(
  or(withManager, withMembers, {
    errors: { noMatch: [text("--manager or --members is missing")] },
  }),
  object("Options", {
    order: defaulted(
      "--order",
      word({
        metavar: "ORDER",
        noun: "order",
        known: ["lamport", "sequencer", "causal", "fifo"] as const,
      }),
      "lamport",
      "The order of messages, the same for all members; see mpcomm help order",
    ),
    patienceMs: defaulted(
      renamed("--failure-timeout", "--patience"),
      duration({ minMs: 50, maxMs: 3_600_000 }),
      1000,
      "How long a member may be silent before the others go on without it",
    ),
    fromNowOn: toggle(
      ["--from-now-on"],
      "Newcomers get only what is multicast after they have come: for programs without a state",
    ),
    bootstrap: defaulted(
      "--bootstrap",
      word({ metavar: "WHEN", noun: "policy", known: ["always", "first", "never"] as const }),
      "always",
      "When this member may start the group with an empty state: always; first, unless the group " +
        "is known to have run before; or never. Otherwise it exits with an error",
    ),
    replace: toggle(
      ["--replace"],
      "Declare an unreachable earlier process of this name dead, instead of waiting for it. If " +
        "that process is alive, the group can split",
    ),
    format: defaulted(
      "--format",
      word({ metavar: "FORMAT", noun: "format", known: ["json", "msgpack"] as const }),
      "json",
      "How the program and this process speak: a JSON object a line, or msgpack after its length " +
        "in 4 bytes, for binary messages and high rates",
    ),
    socket: maybe(
      "--socket",
      file(),
      "Speak with the program through a Unix socket at this path, instead of stdin and stdout",
    ),
    listen: maybe(
      "--listen",
      listenAddress(),
      "The UDP address where you receive; port 0 means any free port (default: your address " +
        "in the file, or any port of the address from which the manager is reached)",
    ),
    advertise: maybe(
      "--advertise",
      listenAddress(),
      "The UDP address where others reach you, if you are behind NAT or in a cloud; port 0 " +
        "stands for the port of --listen (default: the address of --listen)",
    ),
    link: linkOption("Emulate a bad network for outgoing datagrams"),
  }),
  secretOptions,
  serviceOptions,
  outputOptions,
);

export const command: Command<MemberOptions> = {
  usage: [
    "member --group NAME --manager HOST:PORT",
    "member --members FILE --name NAME",
  ],
  description: [
    "Takes part in a group for another program, in any language. The program starts this command, " +
    "writes what it wants to multicast, and reads what the group delivers: the same messages in the same " +
    "order as all other members. So all programs that begin alike, and change only by what they read, " +
    "always have the same state, even while some of them crash and come back.",
    'A program writes one JSON object a line: {"multicast":"TEXT"} to send a text to all, {"leave":true} ' +
    "to leave. The end of its output, or of the program itself, means the same as leave.",
    'It reads one JSON object a line. {"event":"deliver","sender":"a","seq":1,"text":"TEXT"} is the first ' +
    'message of the member a. The program\'s own messages come like all others, with "self":true, and take ' +
    "effect then. So a program that is asked for something multicasts the request, and answers when it " +
    "reads it.",
    "A newcomer first reads everything from the beginning. To keep that short, answer " +
    '{"event":"snapshot-wanted"} with {"snapshot":STATE}, any JSON value with your state at that line; and ' +
    'at {"event":"restore","snapshot":STATE,"own":N}, begin again with that state (null: the first one), ' +
    "which has the first N of your messages.",
    '{"event":"ready","start":START} says that the member is in the group and the program has caught ' +
    "up. START is joined, first (a new group) or after-loss (the group has run before, and its state is " +
    "lost). READY=1 for systemd and /ready at the address of --metrics mean the same.",
    "Other events are listening, view (who is in the group), waiting, cut-off (too many can't be " +
    "reached; it goes on with the next view), pause and resume, warning, error and left. Ignore those " +
    "that you don't need. docs/programs.md has more about each, and clients for Python, Go and Deno.",
    "The group goes on while more than half of its members can reach each other, and also if the others " +
    "are proven dead. Otherwise it waits: mpcomm member status shows for whom, and mpcomm member remove " +
    "NAME declares a member dead. The state is in memory: if all members end, it is lost.",
    "The exit code is 1 if the member leaves with undelivered messages, or before a joiner has received " +
    "the only copy of the state.",
  ],
  takesStdout: true,
  parser,
  examples: {
    "member --manager 127.0.0.1:5678 --group counter":
      "join the group counter, or begin it, and speak JSON on stdin and stdout",
    "member --members members.txt --name a --format msgpack":
      "with the members from a file, and binary messages",
  },
  async run(options, terminal) {
    // On Windows, node:net takes the path for that of a named pipe.
    const isFile = options.socket !== undefined && !NAMED_PIPE.test(options.socket);
    if (isFile) refuseOnWindows("member --socket FILE");
    return await (await import("./run_member.ts")).runMember(options, terminal);
  },
};
