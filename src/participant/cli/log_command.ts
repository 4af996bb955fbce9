/** `mpcomm log`: prints a participant's log. */

import { merge, object } from "@optique/core/constructs";
import { text } from "@optique/core/message";
import type { InferValue } from "@optique/core/parser";
import { argument } from "@optique/core/primitives";
import type { Command } from "../../cli/command.ts";
import { outputOptions } from "../../cli/options.ts";
import { file } from "../../cli/values/path.ts";

const parser = merge(
  object("Arguments", { log: argument(file(), { description: [text("A participant's log")] }) }),
  outputOptions,
);

export const command: Command<InferValue<typeof parser>> = {
  usage: ["log FILE"],
  description: [
    "Prints the messages in a participant's log, oldest first, as NUMBER TIME SENDER: TEXT. " +
    "Older files created by participant --rotate are printed first. The participant may be " +
    "running.",
    "With --json, stdout has the events store, message, deregistered, restored and deleted. A " +
    "message that isn't valid UTF-8 has its exact bytes in the field base64.",
  ],
  parser,
  examples: {
    "log a.log": "a line for each message",
    "log a.log --json": "the same as JSON",
  },
  async run({ log }, terminal) {
    return await (await import("./print_log.ts")).printLog(log, terminal);
  },
};
