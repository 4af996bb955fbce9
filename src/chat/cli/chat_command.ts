/** `mpcomm chat`: a totally ordered chat between people. */

import type { Command } from "../../cli/command.ts";
import { UsageError } from "../../cli/exit_codes.ts";
import { givenName } from "../../cli/node_options.ts";
import { replaceSynonyms } from "../../cli/options.ts";
import { type ChatOptions, parser } from "./chat_options.ts";

export const command: Command<ChatOptions> = {
  usage: [
    "chat [NAME] [OPTIONS]",
    "chat NAME --manager HOST:PORT [OPTIONS]",
  ],
  description: [
    "A chat in which everyone sees every line in the same order, using the lamport protocol. " +
    "Your own lines appear when they are delivered, in their place among the others.",
    "By default, the members come from a file that is the same for everyone: lines of NAME " +
    'HOST:PORT (# starts a comment), or a JSON object {"NAME": "HOST:PORT"}. They can start in ' +
    "any order; the chat starts when everyone has arrived, and until then it lists who is " +
    "missing. With --manager, the members register with a group manager: the first one starts " +
    "alone, and others can join and leave at any time.",
    "Each line that you type is sent to everyone, except for commands: /start and /stop " +
    "generating lines, /who, /new, /help and /quit. To start a line with /, type //.",
    "The chat continues while a majority of members can reach each other. A member that has " +
    "crashed or is unreachable is removed, and can rejoin at any time. New members see the most " +
    "recent lines. Without a majority, or while earlier members may still be chatting, you wait; " +
    "if they are gone for good, /new starts the chat without them.",
    "/quit, Ctrl-C, and Ctrl-D in a terminal leave the chat. When a script's input ends, the " +
    "process stays in the chat and prints the others' lines until a signal stops it. A script " +
    "can also end with /quit; if it has sent anything, /quit waits for the chat to start.",
    "Without a terminal, stdout has lines of NAME: TEXT, with control characters escaped, and " +
    "stderr has the notices. With --json, stdout has the events listening, waiting, " +
    "view, deliver, earlier, silent, heard, blocked, outside, who, generating, trace, warning and " +
    "undelivered. 'undelivered' means that no other member has seen your final lines; the exit " +
    "code is then 1, as it is if a line of a script was refused.",
  ],
  normalize: (args) => replaceSynonyms(args, { "--peers": "--machines" }),
  parser,
  examples: {
    "chat ada": "as ada, with the members in machines.txt or peers.json",
    "chat ben --generate 2/s": "also send two random lines per second",
    "chat cem --manager 127.0.0.1:5678": "without a file: members meet at a manager",
    "chat ada --trace --link delay=200ms": "see why each line waits, and when it is delivered",
    "chat cem --machines team.txt --generate 30s --link delay=40ms,loss=5% --json":
      "with another file, on a bad network",
  },
  shortHelp: {
    exampleCount: 3,
    description: [
      "Everyone sees every line in the same order, including their own. The machines file has a " +
      "line of NAME HOST:PORT for each member, and the chat starts when all of them are running.",
      "Each line that you type is sent to everyone, except for the commands /start and /stop " +
      "(generating lines), /who, /new, /help and /quit.",
    ],
    options: ["NAME", "--machines", "--manager", "--generate", "--link", "--trace"],
  },
  check(options) {
    const name = givenName(options);
    if (options.manager === undefined) return;
    if (options.machines !== undefined) {
      throw new UsageError("--machines and --manager cannot be used together");
    }
    if (name === undefined) throw new UsageError("NAME is missing: chat NAME --manager HOST:PORT");
  },
  async run(options, terminal) {
    return await (await import("./run_chat.ts")).runChat(options, terminal);
  },
};
