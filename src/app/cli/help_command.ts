/** `mpcomm help`: the program's overview and the help topics. */

import { merge, object } from "@optique/core/constructs";
import type { InferValue } from "@optique/core/parser";
import type { Command, CommandTable } from "../../cli/command.ts";
import { UsageError } from "../../cli/exit_codes.ts";
import { type HelpLayout, printHelp } from "../../cli/help_page.ts";
import { maybeArgument, outputOptions } from "../../cli/options.ts";
import { quote } from "../../cli/quote.ts";
import { anyText } from "../../cli/values/value_parser.ts";
import { commandHint } from "./command_hints.ts";
import { findTopic, TOPICS } from "./topics.ts";

const parser = merge(
  object("Arguments", {
    topic: maybeArgument(anyText("TOPIC"), "A topic, or a command"),
  }),
  outputOptions,
);

export type HelpOptions = InferValue<typeof parser>;

export const command: Command<HelpOptions> = {
  usage: ["help", "help COMMAND", "help TOPIC"],
  description: [
    "Prints the help for a command, like its --help, or for a topic: " +
    `${Object.keys(TOPICS).join(", ")}. Without an argument, it lists the main commands.`,
    "The man page contains all of it: see mpcomm man --help.",
  ],
  parser,
  examples: {
    "help": "the main commands",
    "help order": "what each order guarantees",
    "help coordinator": "the same as mpcomm coordinator --help",
    "help coordinator --help-all": "its full reference",
    "help td --json": "a topic, as JSON",
  },
  /** `help COMMAND` never gets here: `runProgram` rewrites it to `COMMAND --help`. */
  async run({ topic }, terminal, table) {
    printHelp(terminal, await loadPageFormatter(topic, table));
    return 0;
  },
};

async function loadPageFormatter(
  topic: string | undefined,
  table: CommandTable,
): Promise<(layout: HelpLayout) => string> {
  if (topic === undefined) {
    const { formatProgramHelp } = await import("./program_help.ts");
    return (layout) => formatProgramHelp(table, layout);
  }
  const entry = findTopic(topic);
  if (entry !== undefined) {
    const { formatTopicHelp } = await import("./topic_help.ts");
    const topicContent = await entry.load();
    return (layout) => formatTopicHelp(topicContent, entry.commands, layout);
  }
  const hint = commandHint(topic, table, "help") ?? " (see 'mpcomm help')";
  throw new UsageError(`unknown command or topic ${quote(topic)}${hint}`);
}
