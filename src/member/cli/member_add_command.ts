/** `mpcomm member add`: adds a name to a durable group's roster. */

import { merge, object } from "@optique/core/constructs";
import { text } from "@optique/core/message";
import { argument } from "@optique/core/primitives";
import type { Command } from "../../cli/command.ts";
import { outputOptions } from "../../cli/options.ts";
import { secretOptions } from "../../cli/secret_option.ts";
import { connectAddress } from "../../cli/values/address.ts";
import { name } from "../../cli/values/keywords.ts";
import { groupFileOptions, timeoutOption } from "./operator_options.ts";
import type { MemberAddOptions } from "./run_roster_change.ts";

const parser = merge(
  object("Arguments", {
    name: argument(name(), { description: [text("The new member's name")] }),
    address: argument(connectAddress(), { description: [text("Where the others reach it")] }),
  }),
  groupFileOptions,
  object("Options", { timeoutMs: timeoutOption }),
  secretOptions,
  outputOptions,
);

export const command: Command<MemberAddOptions> = {
  usage: ["member add NAME HOST:PORT --machines FILE"],
  description: [
    "Adds a member to the roster of a group that runs with --data. A majority of the group must " +
    "be running.",
    "Start the new member before or after this command, with an empty directory and a file that " +
    "lists it. It is a non-voter until it has caught up, and only then counts towards the majority. " +
    "If it has been a member before, start it with --replace.",
  ],
  parser,
  examples: {
    "member add d 127.0.0.1:7004 --machines machines.txt": "a fourth member",
  },
  async run(options, terminal) {
    return await (await import("./run_roster_change.ts")).runMemberAdd(options, terminal);
  },
};
