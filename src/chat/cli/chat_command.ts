/**
 * `mpcomm chat`: a totally ordered chat between people.
 *
 * @module
 */

import { merge, object, or } from "@optique/core/constructs";
import { text } from "@optique/core/message";
import type { Command } from "../../core/cli/command.ts";
import { maybe, outputOptions, required, toggle } from "../../core/cli/options.ts";
import { secretOptions } from "../../core/cli/secret_option.ts";
import { serviceOptions } from "../../core/cli/service.ts";
import { wholeNumber } from "../../core/cli/values/numbers.ts";
import { name } from "../../core/cli/values/words.ts";
import { rate } from "../../core/cli/values/quantities.ts";
import { linkOption } from "../../core/cli/values/link.ts";
import { connectAddress, listenAddress } from "../../core/cli/values/address.ts";
import { file } from "../../core/cli/values/path.ts";
import type { ChatOptions } from "./run_chat.ts";

const withPeers = object("A group from a file", {
  peers: required(
    "--peers",
    file(),
    "A file with the names and UDP addresses of all members, including you",
  ),
});

const withManager = object("A group at a manager", {
  manager: required("--manager", connectAddress(), "The group manager to register with"),
});

const parser = merge(
  or(withPeers, withManager, { errors: { noMatch: [text("--peers or --manager is missing")] } }),
  object("Options", {
    name: required("--name", name(), "Your name, unique in the group"),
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
        "stands for the port of --listen (default: the address of --listen). Those who have " +
        "you in their file use the address there",
    ),
    generate: maybe(
      "--generate",
      rate(),
      "Send lines of random words at random times, at this average rate: 2/s, 0.5/s, 30/min " +
        "or off (default: off; /start begins later)",
    ),
    seed: maybe(
      "--seed",
      wholeNumber("SEED", { min: 0, max: 0xffff_ffff }),
      "Seed of the generated lines; each name gets different ones (default: a new seed)",
    ),
    witness: toggle(
      ["--witness"],
      "Say nothing and show no lines, but help to decide who is in the chat: with a third member, " +
        "a chat of two people goes on when one of them can't be reached",
    ),
    link: linkOption("Emulate a bad network for outgoing datagrams"),
  }),
  secretOptions,
  serviceOptions,
  outputOptions,
);

export const command: Command<ChatOptions> = {
  usage: [
    "chat --peers FILE --name NAME [OPTIONS]",
    "chat --manager HOST:PORT --name NAME [OPTIONS]",
  ],
  description: [
    "A chat in which everyone sees every line in the same order, using the lamport protocol. " +
    "Your own lines appear when they are delivered, in their place among the others.",
    "With --peers, the members come from a file that is the same for everyone: lines of NAME " +
    'HOST:PORT (# begins a comment), or a JSON object {"NAME": "HOST:PORT"}. They can start ' +
    "in any order; the chat begins when everyone has arrived, and until then it says who is " +
    "missing. With --manager, the members register with a group manager: the first one begins " +
    "alone, and others can join and leave while the chat goes on.",
    "Each line that you type is sent to everyone, except for commands: /start and /stop " +
    "generating lines, /who, /help and /quit. To begin a line with /, type //.",
    "The chat goes on while a majority can reach each other. Who has crashed or can't be reached is " +
    "left out, and can come back at any time; a newcomer sees the last lines.",
    "/quit, Ctrl-C, and Ctrl-D in a terminal say goodbye. " +
    "When a script's input ends, the process stays in the chat and prints what the others " +
    "say, until it is stopped by a signal. A script can also end with /quit; if it has sent " +
    "anything, /quit waits for the chat to begin.",
    "Without a terminal, stdout has lines of NAME: TEXT, with control characters escaped, and " +
    "stderr has the notices. With --json, stdout has the events listening, waiting, unanswered, " +
    "view, deliver, earlier, silent, heard, blocked, outside, who, generating, warning and " +
    "undelivered: then nobody else has seen the last lines, and the exit code is 1.",
  ],
  parser,
  examples: {
    "chat --peers peers.json --name alice": "with the members from a file",
    "chat --manager 127.0.0.1:5678 --name bob":
      "with the members registered at this machine's manager",
    "chat --peers peers.json --name carol --generate 2/s --link delay=40ms,loss=5% --json":
      "generate lines, on a bad network",
  },
  async run(options, terminal) {
    return await (await import("./run_chat.ts")).runChat(options, terminal);
  },
};
