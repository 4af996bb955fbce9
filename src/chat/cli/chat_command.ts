/** `mpcomm chat`: a totally ordered chat between people. */

import { merge, object, or } from "@optique/core/constructs";
import { text } from "@optique/core/message";
import type { Command } from "../../cli/command.ts";
import { maybe, outputOptions, required, toggle } from "../../cli/options.ts";
import { secretOptions } from "../../cli/secret_option.ts";
import { serviceOptions } from "../../cli/service.ts";
import { connectAddress, listenAddress } from "../../cli/values/address.ts";
import { name } from "../../cli/values/keywords.ts";
import { linkOption } from "../../cli/values/link.ts";
import { wholeNumber } from "../../cli/values/numbers.ts";
import { file } from "../../cli/values/path.ts";
import { rate } from "../../cli/values/quantities.ts";
import type { ChatOptions } from "./run_chat.ts";

const fileGroupOptions = object("A group from a file", {
  peers: required(
    "--peers",
    file(),
    "A file with the names and UDP addresses of all members, including you",
  ),
});

const managerGroupOptions = object("A group at a manager", {
  manager: required("--manager", connectAddress(), "The group manager to register with"),
});

const parser = merge(
  or(fileGroupOptions, managerGroupOptions, {
    errors: { noMatch: [text("--peers or --manager is missing")] },
  }),
  object("Options", {
    name: required("--name", name(), "Your name, unique in the group"),
    listen: maybe(
      "--listen",
      listenAddress(),
      "The UDP address to listen on; port 0 means any free port (default: your address in the " +
        "file, or any port on the local address used to reach the manager)",
    ),
    advertise: maybe(
      "--advertise",
      listenAddress(),
      "The UDP address where others reach you, if you are behind NAT or in a cloud; port 0 means " +
        "the port of --listen (default: the address of --listen). Members that have you in their " +
        "file use the address in that file",
    ),
    generate: maybe(
      "--generate",
      rate(),
      "Send lines of random words at random times, at this average rate: 2/s, 0.5/s, 30/min or " +
        "off (default: off; /start turns it on later)",
    ),
    seed: maybe(
      "--seed",
      wholeNumber("SEED", { min: 0, max: 0xffff_ffff }),
      "Seed of the generated lines; each name gets different ones (default: a new seed)",
    ),
    witness: toggle(
      ["--witness"],
      "Only vote on membership, without sending or showing lines: with a witness as a third " +
        "member, a chat of two people continues when one of them is unreachable",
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
    'HOST:PORT (# starts a comment), or a JSON object {"NAME": "HOST:PORT"}. They can start in ' +
    "any order; the chat starts when everyone has arrived, and until then it lists who is " +
    "missing. With --manager, the members register with a group manager: the first one starts " +
    "alone, and others can join and leave at any time.",
    "Each line that you type is sent to everyone, except for commands: /start and /stop " +
    "generating lines, /who, /help and /quit. To start a line with /, type //.",
    "The chat continues while a majority of members can reach each other. A member that has " +
    "crashed or is unreachable is removed, and can rejoin at any time. New members see the most " +
    "recent lines.",
    "/quit, Ctrl-C, and Ctrl-D in a terminal leave the chat. When a script's input ends, the " +
    "process stays in the chat and prints the others' lines until a signal stops it. A script " +
    "can also end with /quit; if it has sent anything, /quit waits for the chat to start.",
    "Without a terminal, stdout has lines of NAME: TEXT, with control characters escaped, and " +
    "stderr has the notices. With --json, stdout has the events listening, waiting, unanswered, " +
    "view, deliver, earlier, silent, heard, blocked, outside, who, generating, warning and " +
    "undelivered. 'undelivered' means that no other member has seen your final lines; the exit " +
    "code is then 1.",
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
